"""check_test.py PROGRAM: `conclave check` predicts whether a start succeeds, and changes nothing."""
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from certificates import Authority, expired_validity, openssl
from server import Server


class Check(unittest.TestCase):
    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.directory = Path(self.server.folder)
        self.authority = Authority(self.server.folder)
        self.server.use_tls(self.authority)

    def run_server(self, command, flags):
        # The server warns of unknown CONCLAVE_ variables, such as the settings of the test suite.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("CONCLAVE_")}
        return subprocess.run([PROGRAM, *command, *self.server.command()[1:], *flags], cwd=self.directory, text=True,
                              env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=30, check=False)

    def check(self, status, *flags):
        def files():
            return {path: path.stat().st_mtime_ns for path in self.directory.rglob("*")}
        before = files()
        done = self.run_server(["check"], flags)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertEqual(files(), before)
        return done.stdout

    def test_binds_and_writes_nothing(self):
        self.server.flags += [f"--log-outputs={self.directory}/logs/a", f"--audit-log={self.directory}/logs/b",
                              f"--backup-dir={self.directory}/backups"]
        with socket.create_server(("127.0.0.1", self.server.port)), socket.create_server(("127.0.0.1", self.server.peer_port)):
            self.assertEqual(self.check(0), "the configuration is valid\n")
            self.check(0, "--auto-tls", "--peer-auto-tls", "--cert-file=", "--key-file=", "--peer-cert-file=", "--peer-key-file=",
                       "--peer-trusted-ca-file=", "--peer-client-cert-auth=false")
        self.server.start()

    def test_refuses_what_a_start_refuses(self):
        for cause, *flags in (("not defined", "--nmae=a"), ("local name", "--name=other"), ("RC5", "--cipher-suites=RC5"),
                              ("another certificate", "--key-file=ca.key"), ("another certificate", "--peer-key-file=ca.key"),
                              ("ca.key", "--trusted-ca-file=ca.key"), ("none.crl", "--peer-crl-file=none.crl"),
                              ("none.key", "--auth-token=jwt,sign-method=RS256,priv-key=none.key"),
                              ("ca.crt/log", "--log-outputs=ca.crt/log"), ("none/log", "--audit-log=none/log"),
                              ("max-files", "--audit-log=log", "--audit-log-max-files=0"),
                              ("--backup-dir", "--backup-dir=ca.crt"), ("ca.crt", "--data-dir=ca.crt")):
            with self.subTest(flags):
                self.assertIn(cause, self.check(1, *flags))
                started = self.run_server([], flags)
                self.assertEqual(started.returncode, 1)
                self.assertIn(cause, started.stdout)

    def test_an_etcd_directory_is_a_note_and_all_errors_are_reported(self):
        (self.directory / "data/member/snap").mkdir(parents=True)
        (self.directory / "data/member/snap/db").touch()
        self.assertRegex(self.check(0), "note: .* is an etcd data directory.*conclave snapshot restore")
        self.assertEqual(self.check(1, "--name=other", "--key-file=none", "--peer-key-file=none").count("error: "), 3)

    def test_certificates_that_others_would_refuse(self):
        own = f"https://127.0.0.1:{self.server.peer_port}"
        other = Authority(tempfile.mkdtemp(dir=self.directory))
        self.assertIn("warning: peers", self.check(0, "--peer-trusted-ca-file", other.cert))
        self.server.flags += [f"--initial-cluster=m0={own},m1=https://127.0.0.1:1"]
        self.check(0)
        self.assertIn("is not trusted", self.check(1, "--peer-trusted-ca-file", other.cert))
        for cause, names, usage in (("not valid for 127.0.0.1", "DNS:a.test", "serverAuth,clientAuth"),
                                    ("as a client certificate", "IP:127.0.0.1", "serverAuth")):
            cert, key = self.authority.create("peer", "/CN=peer", "-CA", self.authority.cert, "-CAkey", self.authority.key,
                                              "-addext", f"subjectAltName={names}", "-addext", f"extendedKeyUsage={usage}")
            self.assertIn(cause, self.check(1, "--peer-cert-file", cert, "--peer-key-file", key))
        self.assertIn("not valid for the advertised", self.check(0, "--advertise-client-urls=https://a.test:1"))
        openssl("x509", "-in", cert, "-signkey", key, *expired_validity(), "-out", cert + ".old")
        self.assertIn("has expired", self.check(1, "--cert-file", cert + ".old", "--key-file", key))


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
