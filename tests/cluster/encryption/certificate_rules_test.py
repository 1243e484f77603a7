"""certificate_rules_test.py SERVER CONCLAVECTL ETCD: the server and the SDK accept the certificates that etcd accepts."""
import http.client
import itertools
import re
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from certificates import Identity, expired_validity, openssl
from cluster import eventually
from ports import reserve_port
from server import Server

CA = "basicConstraints=critical,CA:TRUE"
LOOPBACK = "subjectAltName=IP:127.0.0.1"


class Rules(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.numbers = itertools.count()
        self.ca = self.issue("ca", None, CA)

    def file(self, text=""):
        path = self.directory / str(next(self.numbers))
        path.write_text(text)
        return str(path)

    def bundle(self, identities):
        return self.file("".join(Path(identity.cert).read_text() for identity in identities))

    def issue(self, name, issuer, *extensions, key=None, expired=False, digest="-sha256"):
        """Self-signed without an issuer. It has no key identifiers unless `extensions` names them."""
        made, request = Identity(self.file(), key or self.file()), self.file()
        if not key:
            openssl("ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", made.key)
        openssl("req", "-new", "-key", made.key, "-subj", f"/CN={name}", "-out", request)
        settings = self.file("\n".join(["subjectKeyIdentifier=none", "authorityKeyIdentifier=none", *extensions]))
        validity = expired_validity() if expired else ["-days", "1"]
        openssl("x509", "-req", "-in", request, *validity, digest, "-extfile", settings, "-out", made.cert,
                *(["-CA", issuer.cert, "-CAkey", issuer.key] if issuer else ["-signkey", made.key]))
        return made

    def leaf(self, *extensions, issuer=None, name="leaf", **options):
        return self.issue(name, issuer or self.ca, LOOPBACK, *extensions, **options)

    def serve(self, program, identity, *flags):
        """Returns the TLS port."""
        server, port = Server(program), reserve_port()
        server.flags = [f"--listen-client-urls=http://127.0.0.1:{server.port},https://127.0.0.1:{port}",
                        "--heartbeat-interval=10", "--election-timeout=100", "--cert-file", identity.cert,
                        "--key-file", identity.key, *flags]
        self.addCleanup(server.__exit__)
        # The JSON gateway of etcd 3.5 may connect to the TLS port, which refuses it, so a read does not show readiness.
        server.start(wait=False)
        eventually(server.is_healthy, 30, f"{program} is healthy")
        return port

    def expect_client(self, accepted, identity, ca_file, *flags):
        context = ssl.create_default_context(cafile=self.ca.cert)
        context.verify_flags = ssl.VERIFY_DEFAULT
        context.set_ciphers("ALL:@SECLEVEL=0")
        context.load_cert_chain(*identity)
        own = self.leaf()
        for program in (ETCD, SERVER):
            port = self.serve(program, own, "--client-cert-auth", "--trusted-ca-file", ca_file, *flags)
            connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=context)
            self.addCleanup(connection.close)
            connection.connect()  # in TLS 1.3, the server's verdict follows the handshake
            try:
                connection.request("GET", "/version")
                served = connection.getresponse().status == 200
            except (ssl.SSLError, ConnectionError):
                served = False
            with self.subTest(program):
                self.assertEqual(served, accepted)

    def expect_server(self, accepted, identity, ca_file):
        url = f"https://127.0.0.1:{self.serve(SERVER, identity)}"
        # The SDK repeats a refused handshake until its timeout, so the long one is used only if the short one gives no verdict.
        for timeout in ("200ms", "10s"):
            done = subprocess.run([CTL, "--endpoints", url, "--cacert", ca_file, "--command-timeout", timeout, "get", "key"],
                                  capture_output=True, text=True, timeout=60, check=False)
            refused = bool(re.search("TLS|SSL", done.stderr))
            if refused or done.returncode == 0:
                break
        with self.subTest("SDK"):
            self.assertEqual((done.returncode == 0, refused), (accepted, not accepted), done.stderr)

    def expect(self, accepted, *chain, trusted=None):
        identity, ca_file = Identity(self.bundle(chain), chain[0].key), self.bundle(trusted or [self.ca])
        self.expect_client(accepted, identity, ca_file)
        self.expect_server(accepted, identity, ca_file)

    def test_only_the_extended_key_usage_of_a_leaf_counts(self):
        self.expect(True, self.leaf("keyUsage=keyEncipherment,dataEncipherment", "extendedKeyUsage=serverAuth,clientAuth"))
        self.expect(True, self.leaf("keyUsage=nonRepudiation", "nsCertType=email"))
        self.expect(True, self.leaf("extendedKeyUsage=anyExtendedKeyUsage"))
        self.expect_client(False, self.leaf("extendedKeyUsage=serverAuth"), self.ca.cert)
        self.expect_server(False, self.leaf("extendedKeyUsage=clientAuth"), self.ca.cert)

    def test_cas_may_share_a_name(self):
        second = self.issue("ca", None, CA)
        for issuer in (self.ca, second):
            self.expect(True, self.leaf(issuer=issuer), trusted=[self.ca, second])
        self.expect(False, self.leaf(issuer=second))

    def test_a_ca_may_be_renewed_with_its_key(self):
        expired = self.issue("ca", None, CA, key=self.ca.key, expired=True)
        leaf = self.leaf("authorityKeyIdentifier=issuer:always", issuer=expired)
        self.expect(True, leaf, trusted=[expired, self.ca])
        self.expect(False, leaf, trusted=[expired])

    def test_a_leaf_may_have_the_name_of_its_ca(self):
        self.expect(True, self.leaf(name="ca"))
        self.expect(False, self.issue("ca", None, LOOPBACK))
        self.expect(False, self.leaf(name="ca", expired=True))
        no_ca = self.leaf("basicConstraints=CA:FALSE")
        self.expect(False, self.leaf(issuer=no_ca), trusted=[no_ca])

    def test_an_intermediate_must_be_allowed_to_issue_the_leaf(self):
        for accepted, *extensions in ((True, CA), (False, "basicConstraints=CA:FALSE"), (False, "keyUsage=keyCertSign"),
                                      (False, CA, "keyUsage=digitalSignature"), (False, CA, "extendedKeyUsage=codeSigning"),
                                      (False, CA, "nameConstraints=permitted;IP:10.0.0.0/255.0.0.0")):
            with self.subTest(extensions):
                intermediate = self.issue("intermediate", self.ca, *extensions)
                self.expect(accepted, self.leaf(issuer=intermediate), intermediate)

    def test_the_path_length_is_limited(self):
        root = self.issue("root", None, CA + ",pathlen:0")
        intermediate = self.issue("intermediate", root, CA)
        self.expect(False, self.leaf(issuer=intermediate), intermediate, trusted=[root])

    def test_unknown_critical_extensions_and_sha1_are_refused(self):
        self.expect(False, self.leaf("1.2.3.4=critical,ASN1:NULL"))
        self.expect_client(False, self.leaf(digest="-sha1"), self.ca.cert)

    def test_host_names(self):
        leaf = self.leaf("subjectAltName=DNS:*.etcd,DNS:*.my_net.test,DNS:m*.partial.test", "keyUsage=nonRepudiation")
        for accepted, host in ((True, "M0.etcd"), (True, "m0.my_net.test"), (False, "a.m0.etcd"), (False, "etcd"),
                               (False, "m0.partial.test"), (False, "leaf")):
            with self.subTest(host):
                self.expect_client(accepted, leaf, self.ca.cert, "--client-cert-allowed-hostname", host)
        self.expect_server(False, leaf, self.ca.cert)

    def test_name_constraints_ignore_the_common_name(self):
        root = self.issue("root", None, CA, "nameConstraints=permitted;DNS:example.test")
        self.expect_client(True, self.leaf(issuer=root, name="alice.smith"), root.cert)


if __name__ == "__main__":
    SERVER, CTL, ETCD = sys.argv[1:4]
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
