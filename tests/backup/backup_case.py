"""The base of the backup tests: a member, a scratch directory, and conclavectl with a location."""
import json
import os
import subprocess
import tempfile
import unittest
from collections.abc import Iterable
from pathlib import Path

from ctl_harness import SERVER, Ctl
from server import Server


class BackupCase(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.location = self.scratch / "new directory" / "backups"
        self.environment = {"CONCLAVE_BACKUP_LOCATION": str(self.location), "HOME": str(self.scratch)}
        self.ctl = self.client()

    def client(self, members: Iterable[Server] = (), **variables: str) -> Ctl:
        ctl = Ctl(members)
        ctl.env = {name: value for name, value in ctl.env.items() if not name.startswith("AWS_")}
        ctl.env |= {"no_proxy": "*"} | self.environment | variables
        return ctl

    def start_member(self, *flags: str) -> Server:
        member = self.enterContext(Server(SERVER, flags))
        self.ctl = self.client([member])
        self.ctl("put", "order", "paid")
        return member

    def save(self, *options: object, ctl: Ctl | None = None) -> str:
        return json.loads((ctl or self.ctl)("backup", "run", "-w", "json", *options).splitlines()[0])["saved"]["name"]

    def names(self) -> list[str]:
        return [backup["name"] for backup in self.ctl.json("backup", "list")]

    def warnings(self) -> list[str]:
        """Returns what doctor objects to in the backups."""
        return [one["finding"] for one in self.ctl.json("doctor") if one["check"] == "backups" and one["result"] != "ok"]

    def fetch(self, name: str, *options: object) -> Path:
        """Returns the file, which the server has accepted."""
        path = self.scratch / f"{os.urandom(6).hex()}.snap"
        self.ctl("backup", "fetch", name, path, *options)
        subprocess.run([SERVER, "snapshot", "status", path], check=True, stdout=subprocess.DEVNULL)
        return path

    def fetch_error(self, code: int, name: str, *options: object) -> str:
        error = self.ctl.fails(code, "backup", "fetch", name, self.scratch / "refused", *options)
        self.assertEqual(list(self.scratch.glob("refused*")), [])
        return error

    def new_key(self) -> tuple[str, Path]:
        """Returns the public key and the private key's file."""
        path = self.scratch / f"{os.urandom(6).hex()}.key"
        subprocess.run(["age-keygen", "-o", path], check=True, capture_output=True)
        return subprocess.check_output(["age-keygen", "-y", path], text=True).strip(), path


def flipped(content: bytes, offset: int) -> bytes:
    changed = bytearray(content)
    changed[offset] ^= 1
    return bytes(changed)
