"""config publish --encrypt-to, checked against the programs age and age-keygen."""
import base64
import json
import subprocess
import unittest

from config_harness import PrefixTest
from encryption.age_keys import AgeKey

SECRET = "marked-s3cret-7f2a"


class Secrets(PrefixTest):
    def setUp(self):
        super().setUp()
        self.public, self.identity = self.new_key("first.key")
        self.encrypt = ("--encrypt-to", self.public)

    def new_key(self, name):
        key = AgeKey(self.directory / name)
        return key.recipient, key.path

    def opened(self, name, identity=None):
        stored = self.config("get", name).encode(errors="surrogateescape")
        return subprocess.check_output(["age", "-d", "-i", identity or self.identity], input=stored).decode()

    def age_file(self, name, *options):
        made = subprocess.check_output(["age", "-r", self.public, *options], input=SECRET.encode())
        return self.file(name, made.decode(errors="surrogateescape"))

    def refused_quietly(self, code, *arguments):
        message = self.refused(code, "publish", *arguments)
        self.assertNotIn(SECRET, message)
        return message

    def test_age_opens_files_directories_and_values_for_every_recipient(self):
        keys = [self.new_key(name) for name in ("second.key", "third.key")]
        recipients = self.directory / "recipients.txt"
        recipients.write_text(f"# team\r\n {keys[0][0].upper()} # Ada\r\n\r\n{keys[1][0]}", encoding="utf-16")
        large = "x" * 70_000
        self.config("publish", "--set", "app.yaml=size: 1")
        self.config("publish", self.file("app.yaml", f"password: {SECRET}\n"), self.file("tree/tls/key.pem", large).parents[1],
                    "--set", f"token={SECRET}", *self.encrypt, "--encrypt-to", recipients)
        self.assertEqual(set(self.live()), {"app.yaml", "app.yaml.age", "tls/key.pem.age", "token.age"})
        for identity in (self.identity, keys[0][1], keys[1][1]):
            self.assertEqual([self.opened(name, identity) for name in ("app.yaml.age", "tls/key.pem.age", "token.age")],
                             [f"password: {SECRET}\n", large, SECRET])

    def test_a_secret_that_readers_could_not_lay_over_its_plain_key_is_refused(self):
        for name, plain, secret, cause in (
                ("app.yaml", "a: 1\n---\na: 2\n", f"b: {SECRET}", "several documents"),
                ("list.yaml", "- a\n", f"b: {SECRET}", "expected a mapping"),
                ("text.yaml", "a: 1\n", SECRET, "one document of names and values"),
                ("app.ini", "[db]\nhost=a\n", f"[db]\npassword={SECRET}\n", "does not merge")):
            self.config("publish", "--set", f"{name}={plain}")
            self.assertIn(cause, self.refused_quietly(1, "--set", f"{name}={secret}", *self.encrypt))

    def test_a_plain_key_that_no_longer_fits_below_its_secret_is_refused(self):
        self.config("publish", "--set", "app.yaml=a: 1", "--set", "token=Y2hhbmdlbWU=")
        self.config("publish", "--set", f"app.yaml=b: {SECRET}", "--set", f"token={SECRET}", "--set", f"app.ini=a={SECRET}",
                    *self.encrypt)
        self.assertIn("several documents", self.refused_quietly(1, "--set", "app.yaml=a: 1\n---\na: 2"))
        self.assertIn("does not merge", self.refused_quietly(1, "--set", "app.ini=host=a"))

    def test_a_secret_merges_into_an_env_file_with_a_suffix(self):
        self.config("publish", self.file(".env.production", "PW=\nURL=pg://app:${PW}@db\n"))
        self.config("publish", "--set", f".env.production=PW={SECRET}", *self.encrypt)
        self.config("sync", self.directory / "out", "--once", "--identity", self.identity)
        self.assertEqual((self.directory / "out/.env.production").read_text(), f"PW={SECRET}\nURL=pg://app:${{PW}}@db\n")

    def test_plain_text_is_in_no_output_and_not_in_the_cluster(self):
        secret = ("config", "publish", self.prefix, "--set", f"token={SECRET}", *self.encrypt)
        outputs = [self.ctl.run(*command) for command in (
            secret, (*secret, "--dry-run"), (*secret, "-w", "json"), ("config", "diff", self.prefix, 1, 2))]
        self.assertIn("(1 added; 1 encrypted)", outputs[0].stdout)
        self.assertIn("Encrypted value changed", outputs[1].stdout)
        self.assertEqual(json.loads(outputs[2].stdout)["changes"], [
            {"name": "token.age", "kind": "changed", "before": {"encrypted": True}, "after": {"encrypted": True}}])
        self.assertEqual(outputs[3].stdout, "--- a/token.age\n+++ b/token.age\nEncrypted value changed\n")
        self.assertEqual([output.stderr for output in outputs], [""] * 4)
        self.ctl("put", self.prefix + "token.age", stdin=self.age_file("other", "-a").read_text())
        self.assertEqual(self.status()["drift"][0]["after"], {"encrypted": True})
        stored = self.ctl("get", "--prefix", self.prefix) + self.ctl("get", "--prefix", f"/config-releases/v1/{self.prefix}")
        for form in (SECRET, base64.b64encode(SECRET.encode()).decode()):
            self.assertNotIn(form, stored + "".join(output.stdout for output in outputs))

    def test_files_of_age_are_stored_unchanged(self):
        files = [self.age_file("binary.age"), self.age_file("armored.AGE", "-a")]
        self.assertEqual(self.warnings("publish", *files), "")
        before = self.live()
        self.assertIn("already encrypted", self.warnings("publish", *files, f"renamed={files[0]}", *self.encrypt))
        self.assertEqual(self.live(), before | {"renamed.age": before["binary.age"]})
        self.assertEqual((self.opened("binary.age"), self.opened("armored.AGE")), (SECRET, SECRET))
        self.assertIn("both in plain text", self.refused_quietly(1, files[0], "--set", f"binary={SECRET}", *self.encrypt))

    def test_syntax_findings_give_only_the_position(self):
        for name, text in (("a.yaml", f"a: 1\nb: *{SECRET}\n"), ("a.json", f'{{\n"a": {SECRET}}}'),
                           ("a.toml", f"{SECRET} = 1\n{SECRET} = 2\n")):
            message = self.refused_quietly(1, self.file(name, text), *self.encrypt)
            self.assertRegex(message, name + r": line 2, column \d+: the syntax check failed")
        warning = self.warnings("publish", self.file("a.env", "MARKED=1\nMARKED=2\n"), *self.encrypt)
        self.assertIn("a.env: line 2", warning)
        self.assertNotIn("MARKED", warning)
        self.config("publish", "--set", "a.json={{ x }}", "--no-validate", *self.encrypt)
        self.assertEqual(self.opened("a.json.age"), "{{ x }}")

    def test_mistakes_are_refused_without_quoting(self):
        for argument in (SECRET, f"={SECRET}", f"{SECRET}==", "token="):
            self.assertIn("KEY=VALUE", self.refused_quietly(128, "--set", argument, *self.encrypt))
        self.assertIn("needs --set", self.refused_quietly(6, f"token={SECRET}", *self.encrypt))
        for blank in "\n", "\r\n".encode("utf-16").decode(errors="surrogateescape"):
            self.assertIn("secret is empty", self.refused_quietly(1, self.file("token", blank), *self.encrypt))
        for recipient in ("", SECRET, self.public[:-1]):
            self.assertIn("public key", self.refused_quietly(128, "--set", f"token={SECRET}", "--encrypt-to", recipient))
        self.assertIn("no public key", self.refused_quietly(3, "--set", "a=b", "--encrypt-to", self.file("none", "# a\n")))
        self.assertIn("private key", self.refused_quietly(3, "--set", "a=b", "--encrypt-to", self.identity))

    def test_plain_text_under_an_encrypted_name(self):
        self.assertEqual(self.warnings("publish", "--set", "cache.max.age=60", "--set", "log.age=7d"), "")
        self.assertIn("max.age: is stored in plain text", self.warnings("publish", "--set", "max.age=forever"))
        self.config("schema set", self.file("schema.json", '{"additionalProperties": {"type": "integer"}}'), "--force")
        for options in (self.encrypt, (*self.encrypt, "--no-validate")):
            self.assertIn("not an age file", self.refused_quietly(1, "--set", f"token.age={SECRET}", *options))
        appended = self.age_file("token.age", "-a").read_text() + SECRET
        self.assertIn("corrupt", self.refused_quietly(1, self.file("token.age", appended)))

    def test_plain_text_does_not_replace_an_encrypted_value(self):
        self.config("publish", "--set", "token=first", *self.encrypt)
        self.assertIn("the new value is plain text", self.refused_quietly(1, "--set", f"token.age={SECRET}"))
        self.assertEqual(self.opened("token.age"), "first")

    def test_a_secret_that_reloaders_cannot_use_gets_a_warning(self):
        for name, text, expected in (("a.yaml", f"a: 1\nb: !{SECRET} x", "need quotes"), ("a.env", f"A=1\nB=${{{SECRET}", "need quotes"),
                                     ("b.yaml", f"db:\n  {SECRET}:\n", "has no value")):
            warning = self.warnings("publish", self.file(name, text), *self.encrypt)
            self.assertRegex(warning, f"{name}: line 2: .*{expected}")
            self.assertNotIn(SECRET, warning)

    def test_a_rollback_names_the_secrets_that_it_undoes(self):
        self.config("publish", "--set", "a=1")
        for password in ("first", "second"):
            self.config("publish", "--set", f"token={password}", *self.encrypt)
        self.assertIn("token.age: the rollback replaces this secret", self.warnings("rollback", 2))
        self.assertIn("token.age: the rollback removes this secret", self.warnings("rollback", 1))
        self.assertEqual(self.warnings("rollback", 3), "")

    def test_plain_text_in_the_history_is_reported(self):
        self.config("publish", "--set", f"old.env=PASSWORD={SECRET}", "--set", "app.yaml=pin: 1234\nsize: 8\ntls: true")
        self.config("publish", "--remove", "old.env", "--set", "short=abc")
        self.ctl("put", self.prefix + "direct", "written-directly")
        self.config("rollback", 2)
        for secret, expected in ((f"token={SECRET}\n", '"old.env" in release 1'),
                                 (f"db.yaml=a: 1\nb: {SECRET}", 'line 2 is already stored as "old.env"'),
                                 ("app.yaml=key: new\npin: 1234", 'line 2 is already stored as "app.yaml" in the live keys'),
                                 ("other=abc", '"short" in the live keys'),
                                 ("token=written-directly", "that release 3 overwrote")):
            warning = self.warnings("publish", "--set", secret, *self.encrypt)
            self.assertIn(expected, warning)
            self.assertIn("change the secret", warning)
            self.assertNotIn(SECRET, warning)
        self.assertEqual(self.warnings("publish", "--set", "app.yaml=pin: 9876\nretries: 8\ntls: true", *self.encrypt), "")

    def test_canary_is_widened_by_the_suggested_command(self):
        self.config("publish", "--set", "a=1")
        secret = ("--set", f"token={SECRET}", *self.encrypt)
        self.config("publish", *secret, "--canary", 10)
        self.assertIn(f"config rollback {self.prefix} 2", self.refused_quietly(1, *secret, "--canary", 50))
        self.assertRegex(self.config("rollback", 2, "--canary", 50), "The canary, release 2 .* goes to 50%")

    def test_plain_and_encrypted_directories_leave_each_other_alone(self):
        plain = self.file("plain/app.yaml", "size: 1\n").parent
        secrets = self.file("secrets/app.yaml", f"password: {SECRET}\n").parent
        nested = self.file("secrets/tls/key.pem", "key")
        for arguments in ((plain,), (secrets, *self.encrypt)) * 2:
            self.assertEqual(self.warnings("publish", *arguments), "")
        self.assertIn(f"tls/key.pem={nested} or key.pem={nested}", self.refused(128, "publish", nested, *self.encrypt))
        self.config("publish", f"key.pem={nested}", *self.encrypt)
        nested.unlink()
        self.assertIn("--replace: key.pem.age, tls/key.pem.age\n", self.warnings("publish", secrets, *self.encrypt))
        self.config("publish", secrets, "--replace", *self.encrypt)
        self.assertEqual(set(self.live()), {"app.yaml", "app.yaml.age"})
        self.assertIn("app.yaml.age: this secret is removed", self.warnings("publish", plain, "--replace"))

    def test_schema_of_keys_counts_encrypted_keys_as_present(self):
        schema = self.file("schema.json", json.dumps({
            "required": ["size", "db"], "additionalProperties": False,
            "properties": {"size": {"maximum": 4}, "db": {"required": ["password"], "properties": {"password": {}}}}}))
        self.config("publish", "--set", f"db.password={SECRET}", *self.encrypt)
        for options in ((), ("--coerce",)):
            self.config("schema set", schema, "--force", *options)
            self.config("publish", "--set", "size=2")
            self.assertIn("more than 4", self.refused(1, "publish", "--set", "size=8"))
            self.assertIn("size: missing", self.refused(1, "publish", "--remove", "size"))
            self.assertIn("db: missing", self.refused(1, "publish", "--remove", "db.password.age"))
        self.config("schema set", self.file("stored.json", '{"required": ["db.password.age"]}'))
        self.config("publish", "--set", "size=3")

    def test_schema_of_a_document_checks_its_plain_part(self):
        schema = self.file("schema.json", json.dumps({
            "required": ["password"], "minProperties": 2, "properties": {"size": {"maximum": 4}},
            "oneOf": [{"required": ["password"]}, {"required": ["token"]}]}))
        for options in ((), ("--coerce",)):
            self.config("schema set", schema, "--document", "app.yaml", *options)
            self.config("publish", "--set", f"app.yaml=password: {SECRET}", *self.encrypt)
            self.config("publish", "--set", "app.yaml=size: 2")
            self.assertIn("more than 4", self.refused(1, "publish", "--set", "app.yaml=size: 8"))
            self.assertIn("password: missing", self.refused(1, "publish", "--remove", "app.yaml.age"))


if __name__ == "__main__":
    unittest.main()
