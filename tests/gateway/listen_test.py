"""The gateway's listening addresses and certificate renewal."""
import os
import subprocess
import tempfile
import unittest

import listen_cases
from certificates import Authority, openssl
from gateway_case import put_record


class Gateway(listen_cases.ListenCases):
    command, listeners, path = "gateway", ("--listen", "--dns-listen"), "/v1/catalog/services"
    header_bytes_max = 12 << 10

    def setUp(self):
        put_record(self.members[0], "web", "a")

    def expect_served(self, host):
        super().expect_served(host)
        for transport in ("+tcp", "+notcp"):
            query = ["dig", "-r", f"@{host}", "-p", str(self.ports[1]), "+short", transport, "web.service.conclave"]
            self.assertEqual(subprocess.check_output(query, text=True), "10.0.0.1\n")

    def test_a_key_from_a_pipe_is_kept_for_a_renewed_certificate(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        cert, key = authority.member
        with subprocess.Popen(["cat", key], stdout=subprocess.PIPE) as source:
            self.start("127.0.0.1", "--tls-cert", cert, "--tls-key=/dev/stdin", stdin=source.stdout)
        openssl("req", "-x509", "-key", key, "-CA", authority.cert, "-CAkey", authority.key, "-subj", "/CN=renewed",
                "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE", "-out", f"{cert}.new")
        os.replace(f"{cert}.new", cert)
        self.assertNotIn(b"Warning", self.expect_log("reloaded the TLS certificate"))
        self.connect(authority, cert)


if __name__ == "__main__":
    unittest.main()
