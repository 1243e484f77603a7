"""Starts a cluster of any etcd-compatible server from a command template."""
import shlex
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from server import Server

QUOTA_BYTES = 8 << 30
READY_SECONDS = 60


class Member(Server):
    def __init__(self, template: str, name: str) -> None:
        super().__init__(template, ["--name", name, "--quota-backend-bytes", str(QUOTA_BYTES)])
        self.name = name

    def command(self) -> list[str]:
        template, *flags = super().command()
        return shlex.split(template.replace("{flags}", shlex.join(flags)))

    def wait_ready(self, seconds: float = READY_SECONDS) -> None:
        super().wait_ready(seconds)

    def call(self, method: str, timeout: float = 60, **request: Any) -> dict[str, Any]:
        status, response = self.post(f"/v3/{method}", request, timeout)
        if status != 200:
            raise RuntimeError(f"{method} failed with status {status}: {response}")
        return response


@contextmanager
def running_cluster(template: str, size: int) -> Iterator[list[Member]]:
    with ExitStack() as cleanup:
        members = [cleanup.push(Member(template, f"m{index}")) for index in range(size)]
        peers = ",".join(f"{member.name}=http://127.0.0.1:{member.peer_port}" for member in members)
        for member in members:
            member.flags += ["--initial-cluster", peers]
            member.start(wait=False)
        for member in members:
            member.wait_ready()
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


def follower(members: list[Member]) -> Member:
    return members[1] if leader(members) is members[0] else members[0]
