"""A member with a fixed peer URL, and everything that a client can read from it."""
import base64
import hashlib
import json
from pathlib import Path
from typing import Any

import accounts
from cluster import EVERYTHING
from server import Server

Json = dict[str, Any]


def peer_url(number: int) -> str:
    return f"http://127.14.0.{number + 1}:9380"


def describe(kv: Json) -> str:
    value = base64.b64decode(kv.get("value", ""))
    shown = repr(value) if len(value) < 40 else f"{len(value)} bytes {hashlib.sha256(value).hexdigest()[:32]}"
    numbers = " ".join(f"{name}={kv.get(name, 0)}" for name in ("create_revision", "mod_revision", "version", "lease"))
    return f"{base64.b64decode(kv['key'])!r} {shown} {numbers}"


class GoldenMember(Server):
    """Member 0 bootstraps the cluster; the others join it in order."""

    def __init__(self, program: str, root: Path, number: int) -> None:
        self.number, self.name = number, f"m{number}"
        self.data = root / self.name
        super().__init__(program, folder=str(root))
        self.log_path = str(root / f"{self.name}.log")

    def identity_flags(self) -> list[str]:
        return ["--name", self.name, "--data-dir", str(self.data),
                "--initial-advertise-peer-urls", peer_url(self.number),
                "--initial-cluster", ",".join(f"m{n}={peer_url(n)}" for n in range(self.number + 1))]

    def command(self) -> list[str]:
        client = f"http://127.0.0.1:{self.port}"
        return [self.program, *self.identity_flags(), "--listen-peer-urls", peer_url(self.number),
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--auth-token-ttl", str(2**31 - 1),  # keeps the recorded token valid
                "--initial-cluster-state", "existing" if self.number else "new"]

    def call(self, method: str, **request: Any) -> Json:
        status, response = self.post(f"/v3/{method}", request, timeout=20)
        assert status == 200, f"{self.name}: {method}: {response}"
        return dict(response)

    def log_in(self) -> None:
        accounts.act_as("root", self)

    def auth(self) -> Json:
        """Users, roles and the hash that covers them. Also checks the stored password of the user "app"."""
        accounts.log_in(self, "app")
        status = self.call("auth/status")
        return {"enabled": status["enabled"], "revision": status["authRevision"],
                "hash": self.call("maintenance/hash")["hash"],
                "users": {name: self.call("auth/user/get", name=name)["roles"]
                          for name in self.call("auth/user/list")["users"]},
                "roles": {name: self.call("auth/role/get", role=name)["perm"]
                          for name in self.call("auth/role/list")["roles"]}}

    def repeat(self, write: Json) -> Json:
        """Sends an exactly-once write as its user. Returns the error, or the response with only the header's revision."""
        root_token = self.headers["Authorization"]
        accounts.act_as(write["user"], self)
        response = dict(self.post("/v3/once/write", write["request"], timeout=20)[1])
        self.headers["Authorization"] = root_token
        if "header" in response:
            response["header"] = {"revision": response["header"]["revision"]}
        return response

    def events(self, first: int, last: int) -> list[str]:
        connection = self.connect(20)
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {**EVERYTHING, "start_revision": first}}),
                           self.headers)
        stream = connection.getresponse()
        events: list[Json] = []
        while not events or int(events[-1]["kv"]["mod_revision"]) < last:
            events += json.loads(stream.readline())["result"].get("events", [])
        connection.close()
        return [f"{event.get('type', 'PUT')} {describe(event['kv'])}" for event in events]

    def content(self) -> Json:
        revision = int(self.call("kv/range", **EVERYTHING, count_only=True)["header"]["revision"])
        hashed = self.call("maintenance/hashkv", revision=revision)
        compacted = int(hashed["compact_revision"])
        leases = [self.call("lease/timetolive", ID=lease["ID"], keys=True) for lease in self.call("lease/leases")["leases"]]
        return {
            "hash": hashed["hash"],
            "before_compaction": self.post("/v3/kv/range", {**EVERYTHING, "revision": compacted - 1})[1].get("message"),
            "revisions": {str(at): [describe(kv) for kv in self.call("kv/range", **EVERYTHING, revision=at)["kvs"]]
                          for at in range(compacted, revision + 1)},
            "events": self.events(compacted, revision),
            "leases": {lease["ID"]: [lease["grantedTTL"], *sorted(lease.get("keys", []))] for lease in leases},
        }

    def save_snapshot(self, path: Path) -> None:
        connection = self.connect(20)
        connection.request("POST", "/v3/maintenance/snapshot", "{}", self.headers)
        lines = connection.getresponse().read().splitlines()
        connection.close()
        path.write_bytes(b"".join(base64.b64decode(json.loads(line)["result"].get("blob", "")) for line in lines))

    def membership(self) -> Json:
        listed = self.call("cluster/member/list")
        return {"cluster_id": listed["header"]["cluster_id"],
                "members": {member["ID"]: [member["name"], *member["peerURLs"]] for member in listed["members"]}}
