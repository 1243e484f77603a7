"""Starts a cluster of any etcd-compatible server from a command template."""
import re
import shlex
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException
from pathlib import Path
from subprocess import TimeoutExpired
from typing import Any

from accounts import act_as, add_user, enable_auth, span
from certificates import Authority
from server import Server, b64

FAILURES = (AssertionError, HTTPException, KeyError, OSError, RuntimeError, TimeoutExpired, ValueError)  # of a run
QUOTA_BYTES = 8 << 30
READY_SECONDS = 60
USER = "bench"  # not root, whose requests skip the permission checks


class Member(Server):
    def __init__(self, template: str, name: str) -> None:
        super().__init__(template, ["--name", name, "--quota-backend-bytes", str(QUOTA_BYTES)])
        self.name = name
        self.ca_file = ""
        self.keys = 0  # how many keys the workload has stored
        self.starts = 0
        self.ready_at = 0.0

    def use_tls(self, authority: Authority) -> None:
        """Clients need no certificate, because h2load and wrk cannot send one."""
        super().use_tls(authority)
        self.flags = [flag for flag in self.flags if not flag.startswith(("--trusted-ca-file", "--client-cert-auth"))]
        self.ca_file = authority.cert

    @property
    def url(self) -> str:
        return f"{self.scheme}://127.0.0.1:{self.port}"

    def metrics(self) -> str:
        return self.get("/metrics")[1]

    def successes(self, method: str) -> int:
        """Returns how many calls of a gRPC method, such as "Put", have ended with status OK."""
        pattern = rf'^grpc_server_handled_total{{grpc_code="OK",grpc_method="{method}",.*}} (\S+)$'
        return sum(int(float(count)) for count in re.findall(pattern, self.metrics(), re.MULTILINE))

    def revision(self) -> int:
        return int(self.call("kv/range", key=b64("ready"))["header"]["revision"])

    def count(self) -> int:
        """Returns the number of keys."""
        return int(self.call("kv/range", key=b64("\0"), range_end=b64("\0"), count_only=True).get("count", 0))

    def proc_value(self, file: str, field: str) -> int:
        """Returns a number from /proc/PID/FILE."""
        return int(Path(f"/proc/{self.process.pid}/{file}").read_text().split(f"\n{field}:")[1].split()[0])

    def command(self) -> list[str]:
        template, *flags = super().command()
        return shlex.split(template.replace("{tls}", "").replace("{auth}", "").replace("{flags}", shlex.join(flags)))

    def start(self, wait: bool = True) -> None:
        self.starts += 1
        super().start(wait)
        if self.headers:  # tokens do not survive a restart
            act_as(USER, self)

    def wait_ready(self, seconds: float = READY_SECONDS) -> None:
        """Polls every millisecond, and sets ready_at to the time of the first linearizable read."""
        deadline = time.monotonic() + seconds
        while self.process.poll() is None and time.monotonic() < deadline:
            with suppress(OSError, ValueError, HTTPException):
                status, _ = self.post("/v3/kv/range", {"key": b64("ready")}, timeout=1)
                if status == 200 or status in (400, 401) and self.is_healthy():  # refused if authentication is enabled
                    self.ready_at = time.monotonic()
                    return
            time.sleep(0.001)
        raise RuntimeError(f"{self.name} exited or was not ready within {seconds} s:\n{self.log()[-2000:]}")

    def call(self, method: str, timeout: float = 60, **request: Any) -> dict[str, Any]:
        status, response = self.post(f"/v3/{method}", request, timeout)
        if status != 200:
            raise RuntimeError(f"{method} failed with status {status}: {response}")
        return response


@contextmanager
def running_cluster(template: str, size: int, route: Callable[[int], int] = lambda port: port) -> Iterator[list[Member]]:
    """`route` returns the port through which the other members reach a peer port."""
    with ExitStack() as cleanup:
        members = [cleanup.push(Member(template, f"m{index}")) for index in range(size)]
        if "{tls}" in template:
            authority = Authority(members[0].folder)
            for member in members:
                member.use_tls(authority)
        urls = {member.name: f"{member.scheme}://127.0.0.1:{route(member.peer_port)}" for member in members}
        peers = ",".join(f"{name}={url}" for name, url in urls.items())
        for member in members:
            member.flags += ["--initial-cluster", peers, "--initial-advertise-peer-urls", urls[member.name]]
            member.start(wait=False)
        for member in members:
            member.wait_ready()
        if "{auth}" in template:
            add_user(members[0], USER, readwrite=span("\0", "\0"))
            enable_auth(*members)
            act_as(USER, *members)
        yield members


def leader(members: list[Member]) -> Member:
    deadline = time.monotonic() + READY_SECONDS
    while time.monotonic() < deadline:
        for member in members:
            status = member.call("maintenance/status")
            if status.get("leader") == status["header"]["member_id"]:
                return member
        time.sleep(0.05)
    raise RuntimeError(f"no leader within {READY_SECONDS} s")


def settle(members: list[Member]) -> None:
    """Waits until all members have the same leader and have applied the same entries."""
    deadline = time.monotonic() + READY_SECONDS
    while time.monotonic() < deadline:
        statuses = [member.call("maintenance/status") for member in members]
        if len({(s.get("leader"), s.get("raftAppliedIndex")) for s in statuses}) == 1 and statuses[0].get("leader"):
            return
        time.sleep(0.05)
    raise RuntimeError(f"the members did not agree within {READY_SECONDS} s")


def follower(members: list[Member]) -> Member:
    return members[1] if leader(members) is members[0] else members[0]
