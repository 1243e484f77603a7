"""A certificate authority for tests and benchmarks, made with the openssl command."""
import ssl
import subprocess
from functools import cached_property
from pathlib import Path
from typing import NamedTuple


class Identity(NamedTuple):
    cert: str
    key: str


def openssl(*arguments: str) -> None:
    done = subprocess.run(["openssl", *arguments], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr


def expired_validity() -> list[str]:
    """Options of `openssl x509`. Versions that take dates refuse a negative number of days."""
    usage = subprocess.run(["openssl", "x509", "-help"], capture_output=True, text=True, timeout=60, check=True)
    if "-not_after" in usage.stdout + usage.stderr:
        return ["-not_before", "20200101000000Z", "-not_after", "20210101000000Z"]
    return ["-days", "-1"]


class Authority:
    def __init__(self, directory: str) -> None:
        self.directory = Path(directory)
        self.cert, self.key = self.create("ca", "/CN=Test CA", "-addext", "keyUsage=keyCertSign,cRLSign")

    def create(self, name: str, subject: str, *options: str) -> Identity:
        made = Identity(f"{self.directory}/{name}.crt", f"{self.directory}/{name}.key")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
                "-subj", subject, "-out", made.cert, "-keyout", made.key, *options)
        return made

    def issue(self, common_name: str = "") -> Identity:
        """Returns a certificate for clients and for servers on the loopback interface."""
        return self.create(f"cn-{common_name}", "/O=Test" + (f"/CN={common_name}" if common_name else ""),
                           "-CA", self.cert, "-CAkey", self.key, "-addext", "basicConstraints=CA:FALSE",
                           "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost")

    @cached_property
    def member(self) -> Identity:
        return self.issue("member")

    @cached_property
    def anonymous(self) -> Identity:
        """Has no common name, so it passes the handshake but identifies no user."""
        return self.issue()

    def revoke(self, identity: Identity) -> str:
        """Returns the path of a certificate revocation list, in DER as etcd requires."""
        config, index, crl = (self.directory / name for name in ("ca.cnf", "index.txt", "crl"))
        config.write_text(f"[ca]\ndefault_ca=test\n[test]\ndatabase={index}\ndefault_md=sha256\ndefault_crl_days=1\n"
                          f"certificate={self.cert}\nprivate_key={self.key}\ncrlnumber={crl}.number\n")
        index.touch()
        Path(f"{crl}.number").write_text("01\n")
        openssl("ca", "-config", str(config), "-revoke", identity.cert)
        openssl("ca", "-config", str(config), "-gencrl", "-out", f"{crl}.pem")
        openssl("crl", "-in", f"{crl}.pem", "-outform", "DER", "-out", str(crl))
        return str(crl)

    def server_flags(self) -> list[str]:
        """Mutual TLS on the client and peer ports."""
        flags = [f"cert-file={self.member.cert}", f"key-file={self.member.key}", f"trusted-ca-file={self.cert}",
                 "client-cert-auth"]
        return [prefix + flag for prefix in ("--", "--peer-") for flag in flags]

    def context(self, identity: Identity) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.cert)
        context.load_cert_chain(*identity)
        return context
