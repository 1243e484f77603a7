"""Certificate authorities for tests, made with the openssl command."""
import os
import subprocess
from pathlib import Path

CONFIG = """
[req]
distinguished_name = name
[name]
[ca]
default_ca = own
[own]
database = {database}
default_md = sha256
default_crl_days = 1
"""


def replace(path: str, content: str) -> None:
    """Replaces a file atomically."""
    Path(path + ".new").write_text(content, encoding="ascii")
    os.rename(path + ".new", path)


class Ca:
    """A self-signed CA whose files, and those that it issues, are in `folder`."""

    def __init__(self, folder: str, name: str) -> None:
        self.folder = folder
        self.config = f"{folder}/{name}.cnf"
        replace(f"{folder}/{name}.index", "")
        replace(self.config, CONFIG.format(database=f"{folder}/{name}.index"))
        self.cert, self.key = self._issue(name, "-addext", "basicConstraints=critical,CA:TRUE")
        self.pem = Path(self.cert).read_text(encoding="ascii")

    def sign(self, name: str) -> tuple[str, str]:
        """Issues a certificate for 127.0.0.1 as NAME.pem and NAME.key, replacing both. Returns their paths."""
        return self._issue(name, "-addext", "subjectAltName=IP:127.0.0.1", "-CA", self.cert, "-CAkey", self.key)

    def revoke(self, cert: str) -> None:
        """Adds the certificate to the lists that crl() returns from now on."""
        self._openssl("ca", "-cert", self.cert, "-keyfile", self.key, "-revoke", cert)

    def crl(self) -> str:
        return self._openssl("ca", "-cert", self.cert, "-keyfile", self.key, "-gencrl")

    def _issue(self, name: str, *options: str) -> tuple[str, str]:
        cert, key = f"{self.folder}/{name}.pem", f"{self.folder}/{name}.key"
        self._openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
                      "-subj", f"/CN={name}", "-keyout", key + ".new", "-out", cert + ".new", *options)
        os.rename(key + ".new", key)
        os.rename(cert + ".new", cert)
        return cert, key

    def _openssl(self, command: str, *options: str) -> str:
        done = subprocess.run(["openssl", command, "-config", self.config, *options], capture_output=True, text=True,
                              timeout=30, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout
