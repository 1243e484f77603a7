"""Runs conclavectl against real members. CMakeLists.txt sets TEST_SERVER, TEST_CTL and PYTHONPATH."""
import base64
import json
import os
import select
import shutil
import subprocess
import time
import unittest
from collections.abc import Iterable
from typing import Any

from cluster import Cluster
from server import Server

SERVER, CTL = os.environ["TEST_SERVER"], os.environ["TEST_CTL"]
TIMEOUT = 60


def url(member: Server) -> str:
    return f"{member.scheme}://127.0.0.1:{member.port}"


def etcd_program() -> str:
    program = shutil.which("etcd")
    assert program, "etcd is not installed (package etcd-server)"
    return program


def read_until(descriptor: int, wanted: bytes, seen: bytes = b"") -> bytes:
    """Reads until the output contains `wanted`, and returns all of it."""
    end = time.monotonic() + TIMEOUT
    while wanted not in seen:
        assert select.select([descriptor], [], [], max(0, end - time.monotonic()))[0], f"no {wanted!r} in {seen!r}"
        more = os.read(descriptor, 65536)
        assert more, f"the output ended without {wanted!r}: {seen!r}"
        seen += more
    return seen


class Ctl:
    """A command-line client with fixed endpoints and options: ctl("put", "k", "v") returns its output."""

    def __init__(self, members: Iterable[Server] = (), *options: str, program: str = CTL,
                 env: dict[str, str] | None = None) -> None:
        endpoints = ["--endpoints", ",".join(map(url, members)), "--command-timeout=30s"] if members else []
        self.command = [program, *endpoints, *options]
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith(("CONCLAVE_", "ETCDCTL_"))} | (env or {})

    def run(self, *arguments: object, stdin: str = "", code: int | None = 0) -> subprocess.CompletedProcess[str]:
        """Returns the CompletedProcess. With code=None, any exit code is accepted."""
        done: Any = subprocess.run([*self.command, *map(str, arguments)], input=stdin.encode(errors="surrogateescape"),
                                   capture_output=True, env=self.env, timeout=TIMEOUT, start_new_session=True, check=False)
        done.stdout, done.stderr = (text.decode(errors="surrogateescape") for text in (done.stdout, done.stderr))
        assert code in (None, done.returncode), f"{arguments}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    def __call__(self, *arguments: object, stdin: str = "") -> str:
        return self.run(*arguments, stdin=stdin).stdout

    def json(self, *arguments: object, stdin: str = "") -> Any:
        return json.loads(self("-w", "json", *arguments, stdin=stdin))

    def fails(self, code: int, *arguments: object, stdin: str = "") -> str:
        """Requires this exit code and returns stderr."""
        return self.run(*arguments, stdin=stdin, code=code).stderr

    def start(self, test: unittest.TestCase, *arguments: object, **popen: Any) -> subprocess.Popen[bytes]:
        """Starts the command with binary pipes. It is killed when the test ends."""
        pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        process = test.enterContext(subprocess.Popen([*self.command, *map(str, arguments)], env=self.env,
                                                     start_new_session=True, **(pipes | popen)))
        test.addCleanup(process.kill)
        return process


def stored(ctl: Ctl, prefix: str = "") -> dict[str, str]:
    """The keys with this prefix and their values."""
    def text(encoded: str) -> str:
        return base64.b64decode(encoded).decode(errors="surrogateescape")

    return {text(kv["key"]): text(kv.get("value", "")) for kv in ctl.json("get", "--prefix", "--", prefix).get("kvs", [])}


class ClusterTest(unittest.TestCase):
    """The tests of a class share one cluster. `ctl` uses all of its members."""

    size = 1
    flags = ()
    maxDiff = None
    cluster: Cluster
    members: list[Server]
    ctl: Ctl

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(SERVER, cls.size, flags=cls.flags))
        cls.members = list(cls.cluster)
        cls.ctl = Ctl(cls.members)
