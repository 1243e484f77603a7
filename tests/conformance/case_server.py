"""The single-member server that cases run against."""
import json
from collections.abc import Sequence

from cluster import eventually
from corpus import CaseError
from http_target import HttpTarget
from server import Server


class CaseServer(Server):
    def __init__(self, program: str, flags: Sequence[str] = ()) -> None:
        super().__init__(program, list(flags))
        # The recorded member lists contain etcd's default name.
        self.flags += ["--name", "default", "--initial-cluster", f"default=http://127.0.0.1:{self.peer_port}"]
        self.identity: dict[str, str] = {}  # see Normalizer

    def wait_ready(self, seconds: float = 15) -> None:
        try:
            eventually(self.is_ready, seconds, "the server is healthy")
        except BaseException:
            self.kill()
            raise

    def is_ready(self) -> bool:
        """Reads no key, because a case may have enabled authentication before a restart."""
        if exit_report := self.fate():
            raise CaseError(f"cannot start {self.program}{exit_report}")
        target = HttpTarget(self.port)
        status, _, health = target.request("GET", "/health", None, {})
        _, _, version = target.request("GET", "/version", None, {})
        return status == 200 and json.loads(health).get("health") == "true" and "not_decided" not in version
