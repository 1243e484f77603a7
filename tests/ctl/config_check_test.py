"""config check, which must not need the cluster, and the exit codes of config diff."""
import contextlib
import json
import subprocess
import unittest

from config_harness import PrefixTest
from ports import reserve_port

SECRET = "hunter2-horse-staple"


class CheckTest(PrefixTest):
    def setUp(self):
        super().setUp()
        self.common = self.file("common/app.yaml", "db: {host: a, password: changeme}\npool: {size: 4}\n").parent
        self.orders = self.file("orders/app.yaml", "pool: {size: 8}\n").parent
        self.nowhere = f"--endpoints=127.0.0.1:{reserve_port()}"

    def check(self, *arguments, code=0):
        return self.ctl.run("config", "check", self.nowhere, self.orders, "--inherits", self.common, *arguments, code=code)

    def test_a_directory_within_the_current_one_is_not_listed_twice(self):
        with contextlib.chdir(self.directory):
            listed = self.ctl.json("config", "check", "orders", "--inherits", ".")
        self.assertEqual({value["key"] for value in listed}, {"app.yaml", "common/app.yaml"})

    def schema(self, schema):
        return "--schema", self.file("schema.json", json.dumps(schema)), "--document", "app.yaml"

    def encrypt(self, text):
        identity = self.directory / "key.txt"
        subprocess.run(["age-keygen", "-o", identity], check=True, capture_output=True)
        subprocess.run(["age", "-e", "-i", identity, "-o", self.orders / "app.yaml.age"], input=text.encode(), check=True)
        return "--identity", identity

    def test_prints_the_effective_values_or_a_merged_file(self):
        self.assertEqual(self.check().stdout.splitlines(), [f"app.yaml: db.host = a  [{self.common}/]",
                                                            f"app.yaml: db.password = changeme  [{self.common}/]",
                                                            f"app.yaml: pool.size = 8  [{self.orders}/]"])
        for prefix, directory in ("config/common/", self.common), (self.prefix, self.orders):
            self.ctl("config", "publish", prefix, directory)
        self.assertEqual(self.check("app.yaml").stdout, self.config("get", "app.yaml", "--inherits", "config/common/"))

    def test_documents_without_settings_are_valid(self):
        for directory in self.common, self.orders:
            (directory / "app.yaml").write_text("# nothing yet\n")
        self.assertEqual(self.check().stdout, "")

    def test_refuses_what_publish_or_a_reloader_would(self):
        for name, text, cause in (("common/b.json", '{\n"a" 1}', "common/b.json: line 2"), ("orders/a ", "", "trailing space"),
                                  ("orders/app.yaml", "- a", "expected a mapping")):
            path = self.file(name, text)
            done = self.check(code=1)
            self.assertIn(cause, done.stderr)
            self.assertEqual(done.stdout, "")
            path.unlink()
        self.assertIn("contains no files", self.check(code=3).stderr)
        self.file("orders/app.yaml", "a: 1")
        self.assertIn("is not a directory", self.check("--inherits", self.common / "app.yaml", code=128).stderr)
        self.assertIn("a layer twice", self.check("--inherits", f"{self.common}/", code=128).stderr)
        self.assertIn("need --schema", self.check("--document", "app.yaml", code=128).stderr)

    def test_the_schema_sees_the_merged_values(self):
        self.check(*self.schema({"required": ["db", "pool"]}))
        small = self.schema({"properties": {"pool": {"properties": {"size": {"maximum": 4}}}}})
        self.assertIn("orders/app.yaml: pool.size: 8 is more than 4", self.check(*small, code=1).stderr)
        self.assertIn("--document app.yaml", self.check(*small[:2], code=1).stderr)

    def test_secrets_are_checked_but_printed_only_by_name(self):
        identity = self.encrypt(f"db: {{password: {SECRET}}}")
        self.assertIn("app.yaml.age = (encrypted)", self.check().stdout)
        listing = self.check(*identity).stdout
        self.assertIn("db.password = (encrypted)", listing)
        self.assertIn("db.host = a", listing)
        self.assertNotIn(SECRET, listing + self.check(*identity, "-w", "json").stdout)
        self.assertIn(SECRET, self.check("app.yaml", *identity).stdout)
        short = self.schema({"properties": {"db": {"properties": {"password": {"pattern": "^[a-z]+$"}}}}})
        self.check(*short)
        message = self.check(*short, *identity, code=1).stderr
        self.assertIn("db.password", message)
        self.assertNotIn("hunter2", message)
        self.check(*self.schema({"required": ["token"]}))
        self.assertIn("token: missing", self.check(*self.schema({"required": ["token"]}), *identity, code=1).stderr)

    def test_an_identity_does_not_excuse_a_placeholder_that_publish_would_refuse(self):
        identity = self.encrypt(f"db: {{password: {SECRET}}}")
        long = self.schema({"properties": {"db": {"properties": {"password": {"minLength": 12}}}}})
        self.assertIn("db.password", self.check(*long, *identity, code=1).stderr)

    def test_diff_exits_with_1_for_differences_on_request(self):
        self.config("publish", "--set", "a=1")
        self.config("diff", "--exit-code")
        self.ctl("put", self.prefix + "a", "2")
        for options in (), ("-w", "json"):
            done = self.ctl.run("config", "diff", self.prefix, "--exit-code", *options, code=1)
            self.assertEqual((done.stdout, done.stderr), (self.config("diff", *options), ""))

    def test_diff_does_not_take_a_deleted_release_for_an_empty_one(self):
        self.config("retention", 1)
        for value in 1, 2, 3:
            self.config("publish", "--set", f"a={value}")
        self.assertIn("release 1 does not exist or is no longer retained", self.refused(1, "diff", 1, 2))


if __name__ == "__main__":
    unittest.main()
