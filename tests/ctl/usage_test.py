"""Help, completion, options and exit codes."""
import re
import subprocess
import unittest
from pathlib import Path

from ctl_harness import CTL, ClusterTest, Ctl, url
from ports import reserve_port

ctl = Ctl()
MANUAL = Path(__file__).resolve().parents[2] / "docs/reference/ctl.md"


def help_pages(*path):
    text = ctl(*path, "--help")
    yield path, text
    section = re.search(r"^Commands:\n(.*?)\n\n", text, re.MULTILINE | re.DOTALL)
    for name in re.findall(r"^  (\S+)", section[1], re.MULTILINE) if section else []:
        yield from help_pages(*path, name)


class Help(unittest.TestCase):
    def test_every_command_has_an_example_and_a_manual_entry(self):
        pages, manual = dict(help_pages()), ctl("man").replace("\\-", "-")
        self.assertIn(("role", "grant-permission"), pages)
        for path, text in pages.items():
            example = text.split("\nExample:\n")[1].split('"conclavectl --help"')[0]
            self.assertRegex(example, r"conclavectl .*" + " ".join(path))
            self.assertIn(" ".join(("conclavectl", *path)), manual)
            self.assertNotIn("\n\n\n", text)

    def test_the_reference_has_all_global_options_variables_and_exit_codes(self):
        text, reference = ctl("help"), MANUAL.read_text()
        for name in re.findall(r"--[a-z-]+|CONCLAVE_\w+", text.split("Global options:")[1].split("Example:")[0]):
            self.assertIn(f"`{name}", reference)
        codes = re.findall(r"^  (\d+) +(.*)", text, re.MULTILINE)
        self.assertEqual(codes, re.findall(r"^\| (\d+) \| (.*) \|$", reference, re.MULTILINE))

    def test_version(self):
        self.assertRegex(ctl("version"), r"^conclavectl version: \d+\.\d+\.\d+\nAPI version: 3\.\d+\n$")

    def test_bash_completion(self):
        script = ctl("completion", "bash") + ('COMP_LINE="conclavectl $2"; COMP_POINT=${#COMP_LINE}\n'
                                              '_conclavectl "$1"; echo "${COMPREPLY[@]}"')
        for line, expected in (("lea", "lease"), ("--user get lease r", "revoke"), ("get k --pre", "--prefix"),
                               ("-w ", "simple json table fields"), ("get --order=D", "DESCEND"), ("snapshot ", "save"),
                               ("endpoint status --cl", "--cluster"), ("snapshot save ", ""), ("__", "")):
            self.assertEqual(subprocess.check_output(["bash", "-c", script, "bash", CTL, line], text=True),
                             expected + "\n", line)
        self.assertTrue(ctl("completion", "zsh").startswith("#compdef conclavectl\n"))
        self.assertIn("complete -c conclavectl", ctl("completion", "fish"))


class Options(ClusterTest):
    def test_mistakes_are_named(self):
        for code, message, line in (
                (128, '"gte"', "gte k"), (128, "--prefx (did you mean --prefix?)", "get k --prefx"),
                (128, "--nope;", "--nope get k"), (128, "did you mean member?", "memebr list"),
                (128, 'put "--" before a command', "lock l ls -l"),
                (128, "unknown option -hello;", "put k -hello"), (128, "unknown option -h5;", "put k -h5"),
                (128, "KEY [RANGE_END]", "get"), (128, "command is required", "lease"), (128, "--limit", "get k --limit"),
                (128, '--limit: "-1"', "get k --limit=-1"), (128, '--limit: ""', "get --limit= 5"),
                (128, "--command-timeout", "get k --command-timeout 5"), (128, "true or false", "get k --prefix=maybe"),
                (128, "--from-key", "del k --prefix --from-key"), (128, "hexadecimal", "member remove m1"),
                (128, "--peer-urls", "member add m1"), (128, "needs --user", "get k --password x"),
                (128, "without a terminal", "get k --user alice"), (4, "simple, json, table, fields", "get k -w protobuf"),
                (4, "no fields output", "config list -w fields"), (4, "no fields output", "locks l -w fields"),
                (4, "--insecure-skip-tls-verify is not", "get k --insecure-skip-tls-verify"),
                (4, "--discovery-srv is not", "-d example.test get k"), (4, "tcsh", "completion tcsh"),
                (4, "conclave snapshot restore", "snapshot restore a.db --data-dir d"),
                (4, "conclave snapshot status", "snapshot status a.db")):
            self.assertIn(message, self.ctl.fails(code, *line.split()), line)
        refused = Ctl(self.members, env={"ETCDCTL_KEEPALIVE_TIME": "2s"})
        self.assertIn("ETCDCTL_KEEPALIVE_TIME is not supported", refused.fails(4, "get", "k"))

    def test_global_options_go_anywhere(self):
        for line in ("-w json lease list", "lease -w=JSON list", "lease list -wjson", "lease list --write-out=json"):
            self.assertIn('"leases":[]', self.ctl(*line.split()))

    def test_flags_precede_conclave_variables_which_precede_etcdctl_variables(self):
        good, bad = url(self.members[0]), f"127.0.0.1:{reserve_port()}"
        for flags, env in (([], {"ETCDCTL_ENDPOINTS": f" {bad}, {good}\r", "CONCLAVE_ENDPOINTS": ""}),
                           ([], {"ETCDCTL_ENDPOINTS": bad, "CONCLAVE_ENDPOINTS": good}),
                           (["--endpoints", good], {"ETCDCTL_ENDPOINTS": bad, "CONCLAVE_ENDPOINTS": bad})):
            client = Ctl((), *flags, env=env | {"ETCDCTL_WRITE_OUT": "json", "ETCDCTL_COMMAND_TIMEOUT": "1m"})
            self.assertIn('{"header":', client("put", "k", "v"))

    def test_exit_code_tells_whether_a_write_may_have_happened(self):
        closed = f"127.0.0.1:{reserve_port()}"
        for command in ("put k v", "watch k", "snapshot save unused.db"):
            self.assertIn(closed, ctl.fails(2, "--endpoints", closed, "--command-timeout=2s", *command.split()))
        self.members[0].pause()
        self.addCleanup(self.members[0].resume)
        self.assertIn("may have been applied", self.ctl.fails(7, "compaction", 1, "--command-timeout=3s"))
        self.assertIn("timed out", self.ctl.fails(2, "put", "k", "v", "--command-timeout=1s"))  # it could not register

    def test_unwritable_output_fails(self):
        with open("/dev/full", "wb") as full:
            self.assertEqual(self.ctl.start(self, "put", "k", "v", stdout=full).wait(), 6)

    def test_debug_logs_requests(self):
        self.assertIn("debug: kv/range on http://127.0.0.1", self.ctl.run("get", "k", "--debug").stderr)


if __name__ == "__main__":
    unittest.main()
