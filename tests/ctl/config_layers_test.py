"""config get --inherits, and config sync with --inherits and --identity."""
import stat
import unittest
from pathlib import Path

from accounts import FAST_HASHES, add_user, enable_auth, password, prefix
from config_harness import PrefixTest
from ctl_harness import TIMEOUT, Ctl, read_until
from encryption.age_keys import AgeKey, reveals
from sync_harness import SyncCase

SECRET = "marked-s3cret-7f2a"


class Get(PrefixTest):
    flags = FAST_HASHES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        enable_auth(*cls.members)
        cls.ctl = Ctl(cls.members, "--user", f"root:{password('root')}")

    def setUp(self):
        super().setUp()
        self.prefix, self.inherits = "orders/", ("--inherits", "common", "--inherits", "eu/")
        for key, value in {"common/app.yaml": "db: {host: a, pool: 1, port: 5}", "common/level": "info",
                           "eu/app.yaml": "db: {host: b, pool: 2}", "eu/level": "two\nlines",
                           "orders/app.yaml": "db: {pool: 3}",
                           "orders/app.yaml.age": AgeKey(self.directory / "key").encrypt(f"password: {SECRET}")}.items():
            self.members[0].put(key, value)

    def test_text_has_each_value_and_its_layer(self):
        self.assertEqual(self.config("get", *self.inherits).splitlines(), [
            "app.yaml: db.host = b  [eu/]", "app.yaml: db.pool = 3  [orders/]", "app.yaml: db.port = 5  [common/]",
            "app.yaml.age = (encrypted)  [orders/]", r"level = two\nlines  [eu/]"])
        self.assertIn("the layer typo/ has no keys", self.warnings("get", "--inherits", "typo"))

    def test_json(self):
        self.assertEqual(self.ctl.json("config", "get", self.prefix, *self.inherits)[2:], [
            {"key": "app.yaml", "name": "db.port", "value": {"text": "5"}, "layer": "common/"},
            {"key": "app.yaml.age", "name": "", "value": {"encrypted": True}, "layer": "orders/"},
            {"key": "level", "name": "", "value": {"text": "two\nlines"}, "layer": "eu/"}])

    def test_a_name_prints_the_merged_document(self):
        merged = "db:\n  host: b\n  pool: 3\n  port: 5\n"
        done = self.ctl.run("config", "get", self.prefix, "app.yaml", *self.inherits)
        self.assertEqual(done.stdout, merged)
        self.assertIn("orders/app.yaml.age is encrypted, and is left out", done.stderr)
        self.assertEqual(self.ctl.json("config", "get", self.prefix, "app.yaml", *self.inherits), {"text": merged})
        self.assertIn('no layer has a readable key "other"', self.refused(1, "get", "other", *self.inherits))

    def test_mistakes_name_the_layer(self):
        self.assertIn("would be a layer twice", self.refused(128, "get", "--inherits", "orders"))
        self.assertIn("excludes --release", self.refused(128, "get", "--release", 1, *self.inherits))
        self.members[0].put("eu/app.yaml", "db: [")
        self.assertIn("eu/app.yaml: line", self.refused(1, "get", *self.inherits))

    def test_a_denied_layer_is_an_error(self):
        add_user(self.members[0], "reader", read=prefix("orders/"), readwrite=prefix("common/"))
        reader = Ctl(self.members, "--user", f"reader:{password('reader')}")
        done = reader.run("config", "get", self.prefix, *self.inherits, code=1)
        self.assertRegex(done.stderr, "cannot read the layer eu/: .*permission denied")
        self.assertEqual(done.stdout, "")
        files = self.directory / "files"
        timed_out = reader.fails(2, "config", "sync", self.prefix, files, "--once", *self.inherits, "--command-timeout=2s")
        self.assertRegex(timed_out, 'cannot read the layer "eu/": .*permission denied')
        self.assertFalse((files / "app.yaml").exists())

    def test_a_sync_that_may_not_report_says_so_once(self):
        self.members[0].put("plain/app", "1")
        for user, readable, files in (("blind", "other/", 2), ("mute", "/config-releases/", 3)):
            add_user(self.members[0], user, read=prefix("plain/"))
            self.ctl("role", "grant-permission", user, "read", readable, "--prefix")
            reader = Ctl(self.members, "--user", f"{user}:{password(user)}")
            process = reader.start(self, "config", "sync", "plain/", self.directory / user)
            log = read_until(process.stderr.fileno(), b"synced")
            self.members[0].put(f"plain/{user}", "2")
            log += read_until(process.stderr.fileno(), b"synced %d files" % files)
            process.terminate()
            log += process.communicate(timeout=TIMEOUT)[1]
            self.assertEqual(len([line for line in log.splitlines() if b"synced" not in line]), 1, log)


class Sync(SyncCase):
    def setUp(self):
        super().setUp()
        self.key, self.other = AgeKey(self.outer / "first.key"), AgeKey(self.outer / "second.key")
        self.common = self.prefix.replace("config/", "common/")
        self.options = ("--inherits", self.common, "--identity", str(self.key.path))
        self.members[0].put(self.common + "app.yaml", "host: a\npool: 1")
        self.store({"app.yaml": "pool: 2", "app.yaml.age": self.key.encrypt(f"password: {SECRET}"),
                    "tls/key.age": self.key.encrypt(SECRET)})
        self.merged = {"app.yaml": f"host: a\npool: 2\npassword: {SECRET}\n", "tls/key": SECRET}

    def modes(self, wanted=lambda path: True):
        paths = (path for path in (self.dir, *self.dir.rglob("*")) if not path.is_symlink() and path.name != "layers")
        return {stat.S_IMODE(path.stat().st_mode) for path in paths if wanted(path)}

    def test_once_writes_the_merged_files_privately(self):
        self.once(*self.options, "--exec", 'find "$CONCLAVE_SYNC_DIR" ! -type l -printf "%m\n" >"$CONCLAVE_SYNC_DIR/../runs"')
        self.assertEqual(self.files(), self.merged)
        self.assertEqual(set(self.runs()), {"600", "700"})
        self.members[0].put(self.common + "level", "info")
        self.once(*self.options)
        self.assertEqual(self.files(), self.merged | {"level": "info"})
        self.assertEqual(self.modes(), {0o600, 0o700})

    def test_only_a_group_can_be_given_access(self):
        self.assertIn("must not give access to all users", self.once(*self.options, "--mode=0644", code=128))
        self.assertIn("must not be empty", self.once("--identity=", code=128))
        self.assertFalse(self.dir.exists())
        self.once(*self.options, "--mode=0640")
        self.assertEqual(self.modes(), {0o640, 0o750})
        record = self.dir / ".conclave/layers"
        self.assertEqual(stat.S_IMODE(record.stat().st_mode), 0o600)
        self.assertFalse(reveals(record.read_bytes(), SECRET))

    def test_a_secret_is_private_and_leaves_no_copy(self):
        def has_secret(path):
            return path.is_file() and reveals(path.read_bytes(), SECRET)

        self.store({"app.yaml.age": None, "tls/key.age": None})
        self.once("--inherits", self.common, "--mode=0644")
        self.store({"app.yaml.age": self.key.encrypt(f"password: {SECRET}")})
        self.once(*self.options)
        self.assertEqual(self.modes(has_secret), {0o600})
        self.assertEqual(self.modes(lambda path: path.name in ("etc", ".conclave")), {0o700})
        for options in (self.options, self.options[:2]):
            self.store({"app.yaml.age": self.key.encrypt(f"password: {SECRET}")})
            self.once(*self.options)
            self.store({"app.yaml.age": None})
            self.once(*options)
            self.assertEqual(self.modes(has_secret), set())

    def test_a_new_directory_does_not_skip_a_deleted_layer(self):
        self.ctl("config", "publish", self.common, "-m", "Record the live keys")
        self.ctl("del", self.common, "--prefix")
        self.assertIn(self.common + ": the prefix no longer has any keys", self.once(*self.options, code=1))
        self.log_until(self.follow(*self.options, "--no-adoption"), "no longer has any keys")
        self.assertEqual(self.files(), {})

    def test_only_its_own_keys_count_for_an_outer_layer(self):
        outer, self.prefix = self.prefix + "outer/", self.prefix + "outer/eu/"
        self.ctl("config", "publish", outer, "--set", "eu/a=1")
        self.log_until(process := self.follow("--inherits", outer), "synced")
        self.stop(process)
        self.ctl("config", "publish", outer, "--set", "b=1")
        self.ctl("del", outer + "b")
        self.dir = self.outer / "new"
        self.assertIn(outer + ": the prefix no longer has any keys", self.once("--inherits", outer, code=1))

    def test_a_secret_leaves_no_copy_after_a_rejection(self):
        self.store({"tls/key.age": None})
        self.once(*self.options)
        self.store({"app.yaml.age": None})
        self.once(*self.options[:2], "--exec", "exit 75", code=1)
        self.once(*self.options[:2])
        self.assertEqual([copy.read_text() for copy in self.dir.glob(".conclave/files-*/app.yaml")], ["host: a\npool: 2\n"])

    def test_a_secret_leaves_no_copy_while_the_command_has_never_succeeded(self):
        self.store({"tls/key.age": None})
        self.log_until(self.follow(*self.options, "--exec", "false"), "status 1")
        self.assertIn(SECRET, self.files()["app.yaml"])
        self.store({"app.yaml.age": None})
        self.wait_for(lambda: [copy.read_text() for copy in self.dir.glob(".conclave/files-*/app.yaml")] == ["host: a\npool: 2\n"],
                      "the removal of every copy of the secret")

    def test_a_rejected_first_release_is_aborted_for_a_waiting_instance(self):
        self.ctl("del", self.prefix, "--prefix")
        self.follow("--exec", "false")
        self.wait_for(lambda: self.ctl.json("config", "status", self.prefix)["adoption"]["rejected"], "the rejection")
        self.assertIn("the release was aborted", self.ctl.fails(1, "config", "publish", self.prefix, "--set", "a=1", "--wait"))

    def test_a_missing_identity_keeps_the_files(self):
        self.once(*self.options[2:])
        files = self.files()
        self.assertRegex(self.once(code=1), r"^Error: \S+app.yaml.age: cannot decrypt it: no identity .*--identity\n$")
        self.follow()
        self.wait_for(lambda: "no identity is given" in self.ctl("config", "status", self.prefix), "the rejection")
        self.assertEqual(self.files(), files)

    def test_a_private_key_in_place_of_a_file_is_not_quoted(self):
        body = "Q7RZ" * 15
        backups = self.outer / "backups"
        backups.mkdir()
        self.ctl("backup", "run", "--location", backups, "--recipient", self.key.recipient)
        backup, = backups.rglob("*.age")
        for key in (f"AGE-SECRET-KEY-1{body}", f"AGE-SECRET-KEY-PQ-1{body}", f"age-secret-key-pq-1{body}",
                    f"AGE-PLUGIN-YUBIKEY-1{body}", f"-----BEGIN OPENSSH PRIVATE KEY-----\n{body}\n"):
            for command in (("config", "sync", self.prefix, self.dir, "--once", "--identity"),
                            ("config", "sync", self.prefix, self.dir, "--identity"),
                            ("config", "publish", self.prefix, "--set", "a=1", "--encrypt-to"),
                            ("backup", "run", "--location", backups, "--recipient"),
                            ("backup", "fetch", "--location", backups, backup.relative_to(backups), self.outer / "snapshot", "--identity")):
                with self.subTest(key=key[:20], command=command[:2]):
                    done = self.ctl.run(*command, key, code=1 if command[1] == "sync" and "--once" in command else 128)
                    self.assertRegex(done.stderr, "private key|not the key itself|expected a public key")
                    self.assertNotIn(body, done.stdout + done.stderr)
        for command in (("publish", self.prefix), ("check",)):
            self.assertNotIn(body, self.ctl.fails(128, "config", *command, f"AGE-SECRET-KEY-PQ-1{body}"))

    def test_once_fails_and_keeps_the_files(self):
        self.once(*self.options)
        self.assertRegex(self.once(*self.options[:3], str(self.other.path), code=1), r"^Error: \S+app.yaml.age: cannot decrypt it.*\n$")
        self.assertIn("identity_file", self.once(*self.options[:3], str(self.outer / "missing"), code=1))
        self.members[0].put(self.common + "app.yaml", "host: [")
        self.assertIn(self.common + "app.yaml: line", self.once(*self.options, code=1))
        self.assertEqual(self.files(), self.merged)

    def test_a_wrong_key_keeps_the_files_until_the_identity_is_rotated(self):
        process = self.follow(*self.options)
        self.log_until(process, "synced 2 files")
        self.store({"tls/key.age": self.other.encrypt("next")})
        self.log_until(process, self.prefix + "tls/key.age: cannot decrypt it")
        self.assertEqual(self.files(), self.merged)
        with self.key.path.open("a") as identities:
            identities.write(self.other.path.read_text())
        self.log_until(process, "synced 2 files")
        self.assertEqual(self.files(), self.merged | {"tls/key": "next"})
        self.members[0].put(self.common + "app.yaml", "host: b")
        self.log_until(process, "synced 2 files")
        self.assertIn("host: b", self.files()["app.yaml"])
        self.stop(process)
        self.assertEqual(self.modes(), {0o600, 0o700})

    def test_a_lost_layer_keeps_the_files(self):
        own = {"app.yaml": "pool: 3"}
        process = self.follow(*self.options)
        self.log_until(process, "synced 2 files")
        self.wipe_cluster()
        self.store(own)
        self.log_until(process, self.common + ": the prefix no longer has any keys")
        self.assertEqual(self.files(), self.merged)
        self.members[0].put(self.common + "app.yaml", "host: b")
        self.log_until(process, "synced 1 file")
        self.assertEqual(self.files(), {"app.yaml": "host: b\npool: 3\n"})
        self.stop(process)
        self.ctl("del", self.common + "app.yaml")
        self.assertIn(self.common + ": the prefix no longer has any keys", self.once(*self.options, code=1))
        self.assertIn(f'the layer "{self.common}" has no keys', self.once(*self.options, "--allow-empty"))
        self.assertEqual(self.files(), own)

    def test_a_layer_that_was_lost_before_the_start_keeps_the_files(self):
        own = {"app.yaml": "pool: 3"}
        self.once(*self.options)
        self.wipe_cluster()
        self.store(own)
        self.assertIn(self.common + ": the prefix no longer has any keys", self.once(*self.options, code=1))
        process = self.follow(*self.options)
        self.log_until(process, self.common + ": the prefix no longer has any keys")
        self.stop(process)
        self.assertEqual(self.files(), self.merged)
        self.once(*self.options, "--allow-empty")
        self.once(*self.options)
        self.assertEqual(self.files(), own)

    def test_a_mistyped_or_forgotten_layer_keeps_the_files(self):
        self.once(*self.options)
        for inherits in ((), ("--inherits", "typo/")):
            self.assertIn(f'the files of the layer "{self.common}"', self.once(*inherits, code=6))
        self.once("--inherits", "further/", "--inherits", self.common.rstrip("/"), *self.options[2:])
        self.assertEqual(self.files(), self.merged)
        record = self.dir / ".conclave/inherits"
        record.unlink()
        self.once("--inherits", "config/common", "--inherits", "config/zone-eu/", *self.options[2:])
        self.assertEqual(self.files()["app.yaml"], f"pool: 2\npassword: {SECRET}\n")
        self.assertEqual(record.read_bytes(), (Path(__file__).resolve().parents[1] / "golden/layers-1/inherits").read_bytes())

    def test_once_needs_the_cluster(self):
        self.once(*self.options)
        self.members[0].kill()
        self.addCleanup(self.members[0].start)
        self.assertIn("timed out", self.once(*self.options, "--command-timeout=1s", code=2))

    def test_reports_omit_the_output_of_the_command(self):
        for layer in (self.common, self.prefix):
            self.ctl("config", "publish", layer, "--set", "level=info")
        command = 'cd "$CONCLAVE_SYNC_DIR"; if [ -e bad ]; then (cat tls/key; echo; base64 tls/key) >&2; exit 3; fi'
        self.log_until(self.follow(*self.options, "--id=one", "--exec", command), "synced 3 files")
        for layer in (self.common, self.prefix):
            self.wait_for(lambda layer=layer: self.ctl.json("config", "status", layer)["instances"], "the report")
            done = self.ctl.run("config", "publish", layer, "--set", "bad=1", "--canary=100", "--wait", code=1)
            self.assertIn("the command exited with status 3", done.stdout + done.stderr)
            self.assertFalse(reveals(done.stdout + done.stderr + self.ctl("get", "--prefix", "/config-releases/"), SECRET))


if __name__ == "__main__":
    unittest.main()
