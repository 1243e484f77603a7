"""Which files config publish accepts: syntax, names and schemas."""
import json
import re
import unittest

from config_harness import PrefixTest

WELL_FORMED = {
    "profiles.yaml": "a: 1\n---\nprofile: docker\n---\n",
    "tags.yaml": "password: !secret web\narn: !GetAtt [a, Arn]\nlogo: !!binary AA==\n<<: !include base.yaml\n",
    "comments.yaml": "# nothing yet\n",
    "list.yml": "- hosts: all\n  items:\n  - a\n  -\n",
    "unindented.yaml": 'a:\n  text: "one\n  two"\n  list: [1,\n2]\n',
    "version-1.2.yaml": "a: &x 1\n\t\nb: [*x, ::1]\n",
    "merges.yaml": "a: &a {x: 1}\nb: &b {y: 1, self: *b}\nc:\n  <<: *a\n  <<: *b\nc.x: 2\n",
    "large.yaml": "- 1\n" * 10001,
    "utf16.yaml": "a: é\r\n".encode("utf-16").decode(errors="surrogateescape"),
    "list.json": '[{"resource":"/pay"}]',
    "scalar.json": "8",
    "comments.json": '\ufeff// a "note\r\n{"url": "http://a/*\\"", /* b */ "c": [1, /**/ ],\r\n} // end',
    "appsettings.Production.json": '{"a": 1,}',
    "dotted.json": '{"a.b":1,"a":{"b":2}}',
    "deep.json": "[" * 60 + "]" * 60,
    "dotted.toml": '"a.b" = 1\na = {\n  b = nan,\n}\n',
    ".env": 'A=1\nB="${A}"\nC=${A:-x}\nINHERITED\nLogging:Level=Debug\nD: 1\nE=`one\ntwo three`\nF=caf\udce9\n',
    "shell.env": "set -a\n; note\nA=\"$HOME\"/bin\nB='it'\\''s'\nexport A B\nC=-a \\\n  -b c \\\n  -d e\n",
    "profiles.properties": "port=1\n#---\nprofile=test\nport=2\r\n!---\r\nport=3\n",
    "java.properties": "flag\n=nameless\nname=caf\udce9\n",
    **{f"empty.{extension}": "" for extension in ("yaml", "toml", "env", "properties")},
}

# Each has its finding in line 3.
SUSPECT = {
    "twice.yaml": "a: 1\n\na: 2\n",
    "twice.json": '{"a": 1,\n\n"a": 2}',
    "twice.env": "A=1\n\nA=2\n",
    "escape.properties": "a=1\n\nb=C:\\data\n",
    "template.yaml": "a: 1\n\nb: {{ value }}\n",
    "null.json": "\n\nnull",
    "conflict.conf": "a\n\n<<<<<<< HEAD\nb\n=======\nc\n>>>>>>> topic\n",
    "colon.yaml": "\n\nworkers:8\n",
}
BROKEN = {
    "second.yaml": "a: 1\n---\nb: }\n",
    "quote.yaml": 'a: !Ref b\n\nc: "d\ne: 1\n',
    "later.yaml": "a: [1,\n2]\nb: c: d\n",
    "alias.yaml": "a: 1\n\nb: *c\n",
    "latin1.yaml": "a: 1\n\nb: caf\udce9\n",
    "comma.json": '{\n"url": "http://a",\n}',
    "commas.json": "// a\n[1,\n,]",
    "lone-comma.json": "/*\n*/ [\n,]",
    "comment.json": "{}\n\n/* a",
    "twice.toml": "a = 1\n\na = 2\n",
    "words.env": "A=${B}\n\nC some value\n",
    "quote.env": 'A=1\n\nB="one\nC="two"\n',
    "escape.properties": "a=1\n#---\nb=\\u12\n",
}


class ValidationTest(PrefixTest):
    def files(self, texts):
        return [self.file(name, text) for name, text in texts.items()]

    def lines(self, output):
        return dict(re.findall(r"([-\w.]+): line (\d+)", output))

    def set_schema(self, schema, *options):
        self.config("schema set", self.file("schema.json", json.dumps(schema)), *options)

    def accepts(self, name, text):
        done = self.ctl.run("config", "publish", self.prefix, self.file(name, text), "--dry-run", code=None)
        self.assertIn(done.returncode, (0, 1), done.stderr)
        return done.returncode == 0

    def test_the_documents_of_a_release_share_one_budget(self):
        lines = [f"{name}: &{name} [{f'*{before},' * 10}]" for before, name in zip("abcd", "bcde", strict=True)]
        aliases = "\n".join(["a: &a [1, 1, 1, 1, 1, 1, 1, 1, 1, 1]", *lines])  # 123,456 values
        self.config("publish", self.file("1.yaml", aliases), self.file("2.yaml", aliases))
        self.assertIn("3.yaml: the documents together have more than 300000 values",
                      self.refused(1, "publish", self.file("3.yaml", aliases)))

    def test_well_formed_files_are_stored_unchanged(self):
        self.assertEqual(self.warnings("publish", *self.files(WELL_FORMED)), "")
        self.assertEqual(self.live(), WELL_FORMED)

    def test_probable_mistakes_are_warnings(self):
        self.assertEqual(self.lines(self.warnings("publish", *self.files(SUSPECT))), dict.fromkeys(SUSPECT, "3"))
        self.assertEqual(self.live(), SUSPECT)

    def test_broken_syntax_is_refused_with_its_line(self):
        message = self.refused(1, "publish", *self.files(BROKEN))
        self.assertEqual(self.lines(message), dict.fromkeys(BROKEN, "3"))
        self.assertIn("pass --no-validate", message)

    def test_a_blank_file_does_not_replace_settings(self):
        self.config("publish", "--set", "app.yaml=a: 1", "--set", "site.conf=a")
        for name in "app.yaml", "new.json":
            self.assertIn("the document is empty", self.refused(1, "publish", self.file(name, "\n")))
        self.assertIn("site.conf: the new value is empty", self.warnings("publish", self.file("site.conf", "")))

    def test_the_remedy_for_a_blank_file_fits_its_format(self):
        for name, live, advice, remedy in (("a.json", '{"a": 1}', "write {}", "{}"), ("a.yml", "a: 1", "write {}", "{}"),
                                           ("a.toml", "a = 1", "comment", "# none"), ("a.env", "A=1", "comment", "# none"),
                                           ("a.properties", "a=1", "comment", "# none")):
            self.config("publish", self.file(name, live))
            for blank in "\n", "\r\n".encode("utf-16").decode(errors="surrogateescape"):
                self.assertIn(advice, self.refused(1, "publish", self.file(name, blank)))
            self.assertEqual(self.warnings("publish", self.file(name, remedy)), "")

    def test_a_file_that_reloaders_would_begin_to_reject_gets_a_warning(self):
        live = {"tag.yaml": "a: 1", "list.json": "{}", "variable.env": "A=1", "latin1.properties": "a=1"}
        unloadable = {"tag.yaml": "\n\na: !secret b", "list.json": "\n\n[]", "variable.env": "\n\nA=${B}",
                      "latin1.properties": "\n\na=caf\udce9"}
        self.config("publish", *self.files(live | {"appsettings.json": "{}"}))
        warnings = self.warnings("publish", *self.files(unloadable | {"appsettings.json": '{"a": 1,}'}))
        self.assertEqual(self.lines(warnings), dict.fromkeys(unloadable, "3"))
        self.assertEqual(warnings.count("would reject this one"), len(unloadable))
        self.assertEqual(self.warnings("publish", self.file("list.json", "[1]")), "")

    def test_a_template_never_blocks_a_later_step(self):
        text = "{{- if .on }}\na: 1\n{{- end }}\n"
        template = self.file("app.yaml", text)
        self.refused(1, "publish", template)
        self.config("publish", template, "--no-validate", "--canary", 1)
        self.config("publish", template, "--canary", 50)
        self.config("promote")
        self.assertEqual(self.warnings("publish", template, "--set", "b=1"), "")
        self.config("publish", "--set", "app.yaml=a: 1")
        self.config("rollback", 1)
        self.assertEqual(self.live(), {"app.yaml": text})

    def test_an_unchanged_key_never_blocks(self):
        for name, value in ("broken.json", "{"), ("", "marker"), ("padded ", "1"), ("app.yaml", "a: 1"):
            self.ctl("put", self.prefix + name, value)
        self.set_schema({"required": ["b"]}, "--document", "app.yaml", "--force")
        self.assertRegex(self.warnings("publish", "--set", "a=1"), r"Warning: broken.json: line 1.*\nWarning: app.yaml: ")
        self.config("publish", "--remove", "padded ", "--remove", "broken.json")
        self.config("rollback", 1)
        self.assertEqual(self.live()["padded "], "1")
        self.assertNotIn("--no-validate", self.refused(1, "publish", "--set", "app.yaml=a: 2"))
        self.assertIn("needs a well-formed document", self.refused(1, "publish", "--set", "app.yaml=}", "--no-validate"))

    def test_look_alikes_are_refused(self):
        good = self.file("app.json", "{}")
        for name, cause in ("app.yaml ", "trailing space"), ("a\u00a0/b", "trailing space"), (" a", "leading space"):
            self.assertIn(cause, self.refused(1, "publish", f"{name}={good}", "--no-validate"))
        self.assertIn("trailing space", self.refused(1, "publish", self.file("app.yaml ", "}")))
        for self.prefix, cause in ("a/ ", "trailing space"), ("a\u00a0", "trailing space"), ("a/\r", "control character"):
            for step in ("publish", good), ("schema set", good), ("retention", 5):
                self.assertIn(cause, self.refused(1, *step))

    def test_new_names_that_cannot_be_files_are_refused(self):
        self.ctl("put", self.prefix + "/old", "1")
        self.config("publish", "--set", "file=1", "--set", "directory/a=1")
        for name in "/extra.yaml", "a//b", "a/", "../a", "a/./b", ".Conclave/a", "a/" * 32 + "b", "a" * 256, "file/a", "directory":
            self.assertIn("cannot be that of a file", self.refused(1, "publish", "--set", name + "={}", "--no-validate"))
        self.config("publish", "--set", "/old=2")

    def test_a_document_is_checked_with_its_own_types(self):
        lists = [{"type": "array", "items": {"type": kind}} for kind in ("integer", "string")]
        schema = {"properties": {"hosts": {"type": "array"}, "version": {"type": "string"}, "ports": {"oneOf": lists},
                                 "size": {"not": {"type": "string"}, "maximum": 64}, "on": {"type": "boolean"}}}
        for name, verdicts in {
            "app.yaml": {"hosts: a": False, "hosts: [a]": True, "version: 1.10": False, "version: '1.10'": True,
                         "version: 1.2.3": True, "version: !secret v": True, "ports: [80, 443]": True, "size: 8": True,
                         "size: 0x50": False, "size: .inf": False, "size: -.inf": True, "size: 1e999": False,
                         "on: True": True, "on: yes": False, "size: 8\n---\nsize: 80": False,
                         "size: 8\nsize: 80": False, "a: &a {size: 80}\n<<: *a": False},
            "app.json": {'// a\n{"size": 8}': True, '{"size": "8"}': False},
            "app.toml": {"version = 1.10": False, "version = inf": False, "size = 8": True},
            "app.properties": {"size=8\nversion=1.10": True, "size=80\n#---\nsize=8": False},
        }.items():
            self.set_schema(schema, "--document", name)
            self.assertEqual({text: self.accepts(name, text) for text in verdicts}, verdicts)

    def test_dotted_keys_are_checked_as_nested_objects(self):
        pool = {"type": "object", "properties": {"size": {"type": "integer", "maximum": 64}}}
        self.set_schema({"patternProperties": {"^pool[0-9]$": pool}, "properties": {"pools": {"additionalProperties": pool}}})
        for name in "pool1.size", "pools.a.size":
            self.assertEqual([self.accepts(name, size) for size in ("8", "80")], [True, False])

    def test_a_schema_for_another_document_names_the_one_that_it_replaces(self):
        self.set_schema({}, "--document", "a.yaml")
        self.assertIn("replaces the one for a.yaml", self.warnings("schema set", self.file("s", "{}"), "--document", "b.yaml"))

    def test_a_schema_of_0_2_0_keeps_its_coercion(self):
        schema = {"properties": {"hosts": {"type": "array"}, "version": {"type": "string"}}, "required": ["hosts"]}
        key = f"/config-releases/v1/{self.prefix}#schema"
        record = {"version": 1, "document": "app.yaml", "text": json.dumps(schema)}
        self.ctl("put", key, json.dumps(record))
        self.assertTrue(self.accepts("app.yaml", "hosts: a\nversion: 1.10"))
        self.assertFalse(self.accepts("app.yaml", "# no hosts"))
        self.set_schema(schema, "--document", "app.yaml", "--coerce")
        self.assertEqual(json.loads(self.ctl("get", key, "--print-value-only")), record)


if __name__ == "__main__":
    unittest.main()
