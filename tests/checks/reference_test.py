"""Generates the API reference with scripts/reference, which fails on warnings, and checks the pages."""
import ast
import html
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parents[2]
HEADERS = [path for path in ROOT.glob("sdk/*/include/*/*.h") if path.name != "language.h"]  # it declares nothing


def plain(markup):
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def letters(text):
    return re.sub(r"[\W_]", "", text)


def public_part(header):
    """The header without its internal namespaces and private sections."""
    text = re.sub(r"(?ms)^namespace internal\S* \{\n([^\n]*;\n\}$|.*?// namespace internal)", "", header.read_text())
    return re.sub(r"(?ms)^ private:$.*?^(?=\};| public:)", "", text)


def generate(*arguments):
    return subprocess.run([ROOT / "scripts/reference", *arguments], capture_output=True, text=True, check=False)


class ReferenceTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        cls.top = cls.work / "the reference"
        cls.top.mkdir()
        for name in (".conclave-reference", "removed_class.html"):
            (cls.top / name).touch()
        done = generate(cls.top)
        assert (done.returncode, done.stderr, done.stdout) == (0, "", f"{cls.top}/index.html\n"), done.stderr
        cls.pages = {path: path.read_text() for path in cls.top.rglob("*.html")}
        cls.api_pages = {path: text for path, text in cls.pages.items()
                         if re.match(r"class|struct|namespace|.*_8h\.html", path.name)}
        rows = re.findall(r'<a class="el" href="((?:class|struct)[^"]*)"[^>]*>([^<]*)</a></td><td class="desc">(.*?)</td>',
                          cls.pages[cls.top / "annotated.html"], re.DOTALL)
        cls.briefs = {name: plain(brief) for _, name, brief in rows}
        cls.class_pages = {name: cls.pages[cls.top / file] for file, name, _ in rows}
        cls.python = cls.pages[cls.top / "python/index.html"]

    def description(self, name):
        match = re.search(r'Detailed Description</h2>(.*?)(<h2 class="groupheader"|<hr/>)', self.class_pages[name], re.DOTALL)
        self.assertTrue(match, f"{name} has no description")
        return match[1]

    def member(self, owner, name):
        match = re.search(rf"</span>{name}(\(\))?</h2>.*?<div class=\"memdoc\">(.*?)</div>", self.class_pages[owner], re.DOTALL)
        self.assertTrue(match, f"{owner}::{name} is missing")
        return plain(match[2])

    def python_entry(self, name):
        """The signature and the text up to the first member."""
        match = re.search(rf'id="conclave_sdk\.{name}">(.*?)</dt>\s*<dd>(.*?)(<dl|</dd>)', self.python, re.DOTALL)
        self.assertTrue(match, f"{name} is missing from docs/python/index.rst")
        return plain(match[1]), plain(match[2])

    def test_opening_comments_describe_their_classes(self):
        headers = {"Client": "client", "Mutex": "mutex", "Session": "session", "Registry": "registry",
                   "ConfigReloader": "config", "AuthAdmin": "auth", "Queue": "queue", "Cluster": "testing"}
        for name, stem in headers.items():
            with self.subTest(name):
                opening = (ROOT / f"sdk/cpp/include/conclave/{stem}.h").read_text().partition("#pragma")[0]
                self.assertIn(letters(opening), letters(plain(self.description(name))))
        self.assertNotIn("rounds.enter", plain(self.description("Barrier")))
        self.assertIn("rounds.enter", plain(self.description("DoubleBarrier")))

    def test_every_public_class_has_a_brief(self):
        names = {name for header in HEADERS
                 for name in re.findall(r"(?m)^class (?:\[\[nodiscard\]\] )?(\w+).*\{$", public_part(header))}
        self.assertGreater(len(names), 30)
        self.assertEqual({name for name in names if not self.briefs.get(name)}, set(),
                         "add a comment above the class, or list it in MAIN_CLASSES in docs/doxygen_filter.py")

    def test_no_comment_is_dropped(self):
        rendered = letters(plain("".join(self.api_pages.values())))
        dropped = [f"{header.name}: {comment}" for header in HEADERS
                   for comment in re.findall(r"(?m)(?:^| )// (?!namespace|NOLINT|The next three)(.*)", public_part(header))
                   if letters(comment)[1:] not in rendered and not re.match(r"\w*Barrier: ", comment)]
        self.assertEqual(dropped, [])

    def test_comments_are_on_their_members(self):
        self.assertIn("where the next page starts", self.member("RangePager", "position"))
        self.assertIn("was refused", self.member("InformerSnapshot", "find"))
        self.assertIn("wait until the cluster has stored it", self.member("Registration", "set_metadata"))
        self.assertNotIn("root", self.member("AuthAdmin", "disable"))
        self.assertNotIn("destructor", self.member("Informer", "wait_ready"))
        self.assertIn("--max-txn-ops", self.member("PublisherOptions", "operations_max"))
        self.assertIn('{"--max-txn-ops=1000"}', self.member("ClusterOptions", "flags"))
        self.assertIn("</span>or_throw()</h2>", self.class_pages["Result"])

    def test_examples_and_lists_keep_their_layout(self):
        lines = re.findall(r'<div class="line">(.*?)</div>', self.description("Mutex"))
        self.assertIn("if (!lock) return fail(lock.error());", map(plain, lines))
        self.assertRegex(self.class_pages["Lock"], r"<li>unchanged after any other error[^<]*</li>\s*</ul>")

    def test_internal_names_are_not_listed(self):
        self.assertEqual([path.name for path, text in self.api_pages.items()
                          if "internal" in path.name or re.search(r"::v1\b|NOLINT|tuple_size|internal::\w*Access", text)], [])
        self.assertEqual(re.findall(r"\b_[a-z]\w+|Pointer|Acquisition", plain(self.python)), [])

    def test_every_python_name_is_described(self):
        module = ast.parse((ROOT / "sdk/python/src/conclave_sdk/__init__.py").read_text())
        (names,) = (ast.literal_eval(node.value) for node in module.body
                    if isinstance(node, ast.Assign) and node.targets[0].id == "__all__")
        self.assertIn("Client", names)
        for name in names:
            with self.subTest(name):
                text = re.sub(r"^Bases: \w+(, \w+)*", "", self.python_entry(name)[1])
                # Python invents a docstring for a dataclass or an enum that has none.
                self.assertRegex(text, rf"^(?!{name}\(|An enumeration|Enum where).*\w")

    def test_python_members_have_signatures_and_descriptions(self):
        signature, text = self.python_entry("Client.lock")
        self.assertRegex(signature, r"^lock\(name: str, \*, timeout: .* = None\) → Lock")
        self.assertIn("not reentrant", text)
        self.assertIn("session_ttl: int = 10", self.python_entry("Client")[0])
        methods = re.findall(r'<dl class="py (?:method|property)">\s*<dt[^>]* id="conclave_sdk\.(\w+\.[a-z]\w*)"', self.python)
        self.assertIn("AsyncLock.commit", methods)
        for name in (*methods, "Lock.token", "Error.outcome", "Outcome.NEVER_WORKS", "Instance.usable"):
            self.assertTrue(self.python_entry(name)[1], f"{name} has no docstring")

    def test_pages_work_offline(self):
        start = self.pages[self.top / "index.html"]
        for target in ("annotated.html", "python/index.html"):
            self.assertIn(f'href="{target}"', start)
        links = set()
        for path, text in self.pages.items():
            self.assertEqual(re.findall(r'<(?:script|link|img)[^>]*(?:src|href)="(?:https?:)?//[^"]*', text), [], path)
            links.update((path.parent, link) for link in re.findall(r'<\w[^>]* (?:src|href)="([^":#]+)["#]', text))
        self.assertEqual({link for base, link in links if not (base / unquote(link.partition("?")[0])).is_file()}, set())

    def test_only_an_earlier_reference_is_replaced(self):
        self.assertFalse((self.top / "removed_class.html").exists())
        done = generate(self.work)
        self.assertEqual(done.returncode, 2)
        self.assertIn("neither an empty directory nor an earlier reference", done.stderr)
        self.assertTrue((self.top / "index.html").exists())

    def test_doxygen_alone_needs_no_build_directory(self):
        clone = self.work / "clone"
        (clone / "docs/images").mkdir(parents=True)
        (clone / "sdk").symlink_to(ROOT / "sdk")
        (clone / "docs/doxygen_filter.py").symlink_to(ROOT / "docs/doxygen_filter.py")
        configuration = (ROOT / "docs/Doxyfile").read_text() + "INPUT = sdk/cpp/include/conclave/mutex.h\n"
        subprocess.run(["doxygen", "-"], input=configuration, text=True, cwd=clone, check=True)
        self.assertTrue((clone / "build/reference/index.html").is_file())


if __name__ == "__main__":
    unittest.main()
