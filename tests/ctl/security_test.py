"""TLS, logins and password input, against a member with mutual TLS and authentication."""
import signal
import unittest
from pathlib import Path

from accounts import FAST_HASHES
from cluster import Cluster
from ctl_harness import SERVER, TIMEOUT, Ctl, read_until
from terminal import Terminal


class Security(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(SERVER, 1, flags=FAST_HASHES, tls=True))
        cls.members, cls.authority, cls.folder = list(cluster), cluster.authority, Path(cluster.folder)
        cls.tls = ["--cacert", cls.authority.cert, "--cert", cls.authority.anonymous.cert,
                   "--key", cls.authority.anonymous.key]
        cls.ctl = Ctl(cls.members, *cls.tls)
        cls.ctl("user", "add", "root:se:cret")
        cls.ctl("auth", "enable")
        cls.root = Ctl(cls.members, *cls.tls, "--user", "root:se:cret")
        cls.file = cls.folder / "password"
        cls.file.write_bytes(b"\xef\xbb\xbfse:cret\r\n")

    def test_tls_variables(self):
        files = (self.authority.cert, *self.authority.anonymous)
        for names in (("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"),
                      ("CONCLAVE_CA_FILE", "CONCLAVE_SDK_CERT_FILE", "CONCLAVE_SDK_KEY_FILE")):
            client = Ctl(env=dict(zip(names, files, strict=True)))
            self.assertEqual(client("--endpoints", f"127.0.0.1:{self.members[0].port}", "--user", "root:se:cret",
                                    "--command-timeout=30s", "put", "k", "v"), "OK\n")

    def test_untrusted_members_are_refused(self):
        self.root("get", "k", "--tls-server-name", "localhost")
        self.assertIn("certificate is not valid for other.test",
                      self.root.fails(2, "get", "k", "--tls-server-name", "other.test", "--command-timeout=3s"))
        without_ca = Ctl(self.members, *self.tls[2:], "--user", "root:se:cret")
        for command in "get", "watch":
            self.assertRegex(without_ca.fails(2, command, "k", "--command-timeout=3s").splitlines()[-1],
                             "certificate verify failed.*: (unable to get local issuer|self.signed) certificate")
        self.assertIn("missing.pem", self.root.fails(128, "get", "k", "--cacert", self.folder / "missing.pem"))

    def test_a_denied_config_command_names_the_permissions(self):
        self.root("user", "add", "unprivileged:secret")
        self.assertIn("begin with config/a/ and with /config-releases/v1/config/a/#",
                      self.ctl.fails(1, "--user", "unprivileged:secret", "config", "publish", "config/a", "--set", "k=v"))

    def test_a_certificate_user_lists_their_config_prefixes(self):
        for name in "mine/", "theirs/":
            self.root("config", "publish", name, "--set", "k=v")
        self.root("user", "add", "deployer", "--no-password")
        self.root("role", "add", "deployer")
        self.root("role", "grant-permission", "deployer", "read", "--prefix", "/config-releases/v1/mine/#")
        self.root("user", "grant-role", "deployer", "deployer")
        cert, key = self.authority.issue("deployer")
        self.assertEqual(Ctl(self.members, *self.tls[:2], "--cert", cert, "--key", key)("config", "list"), "mine/, 1, none\n")

    def test_a_refused_registration_is_reported_and_fails(self):
        process = self.ctl.start(self, "service", "register", "web", "10.0.0.7:80")
        read_until(process.stderr.fileno(), b"user name is empty")
        process.terminate()
        read_until(process.stderr.fileno(), b"the instance was never registered")
        self.assertEqual(process.wait(TIMEOUT), 1)

    def test_running_commands_report_and_survive_a_password_change(self):
        password = self.folder / "rotated"
        password.write_text("first")
        self.root("user", "add", "rotated:first")
        self.root("user", "grant-role", "rotated", "root")
        user = Ctl(self.members, *self.tls, "--user", "rotated", "--password-file", password)
        revision = self.root.json("put", "watched", "before")["header"]["revision"]
        watch = user.start(self, "watch", "watched", "--rev", revision)
        keeper = user.start(self, "lease", "keep-alive", self.root("lease", "grant", 12).split()[1])
        read_until(watch.stdout.fileno(), b"before")
        read_until(keeper.stdout.fileno(), b"TTL(12)\n")
        self.root("user", "passwd", "rotated", "--new-user-password", "second")
        for process in watch, keeper:
            read_until(process.stderr.fileno(), b"authentication failed")
        password.write_text("second")
        self.root("put", "watched", "after")
        read_until(watch.stdout.fileno(), b"after")
        read_until(keeper.stdout.fileno(), b"TTL(12)\n")

    def test_plain_http_to_a_tls_port_changes_nothing(self):
        plain = Ctl((), "--endpoints", f"http://127.0.0.1:{self.members[0].port}")
        self.assertIn("the port requires TLS", plain.fails(2, "put", "k", "v", "--command-timeout=10m"))

    def test_password_sources(self):
        for flags, env in ((["--user", "root", "--password", "se:cret"], {}),
                           (["--user", "root", "--password-file", self.file], {"ETCDCTL_PASSWORD": "wrong"}),
                           (["--user", "root:se:cret"], {"CONCLAVE_PASSWORD_FILE": "/nonexistent"}),
                           ([], {"ETCDCTL_USER": "root:se:cret"}),
                           ([], {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": "se:cret"}),
                           (["--password", "se:cret"], {"ETCDCTL_USER": "root:wrong"}),
                           ([], {"CONCLAVE_USER": "root", "CONCLAVE_PASSWORD_FILE": str(self.file),
                                 "ETCDCTL_USER": "other:wrong"})):
            self.assertEqual(Ctl(self.members, *self.tls, env=env)(*flags, "put", "k", "v"), "OK\n")
        self.assertIn("authentication failed", self.ctl.fails(1, "--user", "root:wrong", "get", "k"))
        self.assertRegex(self.ctl.fails(1, "get", "k"), "user name is empty; .* --user")

    def test_hints_survive_the_timeout_of_a_view(self):
        [plain] = self.enterContext(Cluster(SERVER, 1))
        not_tls = Ctl((), "--endpoints", f"https://127.0.0.1:{plain.port}", "--cacert", self.authority.cert)
        sync = ["config", "sync", "p/", self.folder / "synced", "--once"]
        for command in (["get", "k"], ["watch", "k"]):
            self.assertIn("try http://", not_tls.fails(2, *command, "--command-timeout=2s"))
        for command in (sync, ["elect", "--listen", "e"]):
            self.assertIn("log in with --user", self.ctl.fails(2, *command, "--command-timeout=2s"))

    def test_login_prompt_hides_the_password(self):
        terminal = Terminal(self, self.ctl, "--user", "root", "put", "k", "v")
        terminal.answer("Password: ", "se:cret\n")
        terminal.expect("OK\r\n")
        self.assertEqual((terminal.wait(), terminal.screen, terminal.echoes()), (0, b"Password: \r\nOK\r\n", True))

    def test_interrupted_prompt_restores_the_echo(self):
        terminal = Terminal(self, self.ctl, "--user", "root", "get", "k")
        terminal.expect("Password: ")
        self.assertFalse(terminal.echoes())
        terminal.answer("", "\x03")
        self.assertEqual((terminal.wait(), terminal.echoes()), (-signal.SIGINT, True))

    def test_new_passwords(self):
        def logs_in(password):
            return self.ctl.run("--user", f"alice:{password}", "user", "get", "alice", code=None).returncode == 0

        for again, code in (("typo", 128), ("two words", 0)):
            terminal = Terminal(self, self.root, "user", "add", "alice")
            terminal.answer("Password of alice: ", "two words\n")
            terminal.answer("confirmation: ", again + "\n")
            self.assertEqual(terminal.wait(), code)
        self.assertTrue(logs_in("two words"))
        self.root("user", "passwd", "alice", "--interactive=false", stdin="from a pipe\r\n")
        self.assertIn("empty", self.root.fails(128, "user", "passwd", "alice", "--interactive=false"))
        self.assertEqual((logs_in("from a pipe"), logs_in("two words")), (True, False))
        self.root("user", "passwd", "alice", "--new-user-password-file", self.file)
        self.assertTrue(logs_in("se:cret"))

    def test_maintenance_needs_root_but_health_does_not(self):
        self.root("user", "add", "bob:pw")
        backup = self.folder / "backup.db"
        self.assertIn("is healthy", self.ctl("--user", "bob:pw", "endpoint", "health", "--cluster"))
        self.assertIn("permission denied", self.ctl.fails(1, "--user", "bob:pw", "snapshot", "save", backup))
        self.assertEqual(list(self.folder.glob("backup*")), [])
        self.root("snapshot", "save", backup)
        self.assertTrue(backup.exists())


if __name__ == "__main__":
    unittest.main()
