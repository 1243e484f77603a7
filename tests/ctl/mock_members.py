"""Mock members, for figures and states that are hard to provoke in real ones."""
import http.server
import json
import threading
import unittest
from typing import Any

from ctl_harness import TIMEOUT

STALL = "member is stalled: the store has made no progress for 12 s"


class MockMember(http.server.ThreadingHTTPServer):
    def __init__(self, members: list[dict[str, Any]]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.scheme, self.port = "http", self.server_port
        self.id, self.members, self.index, self.metrics = len(members) + 1, members, "1", ""
        self.syncs: dict[str, int] = {}  # cumulative buckets since the start
        self.syncs_per_scrape: dict[str, int] = {}
        self.stalled = self.login_hangs = False
        self.stopped = threading.Event()
        members.append({"ID": str(self.id), "name": f"n{self.id}", "clientURLs": [f"http://127.0.0.1:{self.port}"]})

    def scrape(self) -> str:
        for bound, count in self.syncs_per_scrape.items():
            self.syncs[bound] = self.syncs.get(bound, 0) + count
        lines = [f'etcd_disk_wal_fsync_duration_seconds_bucket{{le="{bound}"}} {count}' for bound, count in self.syncs.items()]
        return "\n".join([*lines, f"etcd_disk_wal_fsync_duration_seconds_count {self.syncs.get('+Inf', 0)}",
                          "etcd_server_has_leader 1", 'conclave_member_stalled{part="log"} 0',
                          f'conclave_member_stalled{{part="store"}} {self.stalled:d}', self.metrics])


class Handler(http.server.BaseHTTPRequestHandler):
    server: MockMember

    def reply(self, body: str, status: int = 200) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self) -> None:
        if self.path == "/metrics":
            self.reply(self.server.scrape())
        elif self.server.stalled:
            self.reply(json.dumps({"health": "false", "reason": STALL}), 503)
        else:
            self.reply(json.dumps({"health": "true"}))

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        member = self.server
        if member.login_hangs and self.path == "/v3/auth/authenticate":
            member.stopped.wait(TIMEOUT)
        elif member.stalled and self.path != "/v3/maintenance/status":
            self.reply(json.dumps({"code": 14, "message": STALL}), 503)
        elif self.path == "/v3/clients/list":  # as 0.4.0
            self.reply(json.dumps({"code": 5, "message": "Not Found"}), 404)
        else:
            header = {"cluster_id": "7", "member_id": str(member.id), "revision": "1"}
            self.reply(json.dumps({"header": header, "leader": "1", "version": "3.7.1", "raftIndex": member.index,
                                   "raftAppliedIndex": member.index, "members": member.members, "token": "token",
                                   "errors": [STALL] if member.stalled else []}))

    def log_message(self, *_: Any, **__: Any) -> None:
        pass


def mock_members(test: unittest.TestCase, count: int) -> list[MockMember]:
    """Starts the members n1, n2, ... of one cluster, which stop when the test ends."""
    members: list[dict[str, Any]] = []
    servers = [test.enterContext(MockMember(members)) for _ in range(count)]
    for server in servers:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        test.addCleanup(server.shutdown)
        test.addCleanup(server.stopped.set)
    return servers
