"""A client of docs/reference/exactly-once.md, which leaves the numbering to the test."""
import json
from collections.abc import Iterable
from contextlib import closing

from accounts import Json, call
from harness import SECONDS, Client, Outcome, outcome_of
from server import Server, b64

BARRED = (10, "etcdserver: the write was refused or abandoned earlier; send it with a new sequence number")
NO_SPACE = (8, "etcdserver: mvcc: database space exceeded")


def put(key: str, value: str = "", **options: object) -> Json:
    return {"request_put": {"key": b64(key), "value": b64(value), **options}}


def delete(key: str, **options: object) -> Json:
    return {"request_delete_range": {"key": b64(key), **options}}


def version(server: Server, key: str) -> int:
    """How often the key has been put."""
    return sum(int(kv["version"]) for kv in call(server, "kv/range", key=b64(key)).get("kvs", []))


def portable(response: Json) -> Json:
    """The response without the header fields that depend on the member and its term."""
    assert "header" in response, response
    return {**response, "header": {"revision": response["header"]["revision"]}}


def as_repeat(response: Json) -> Json:
    return {**response, "repeated": True}


def send_batch(server: Server, calls: list[Json]) -> list[Json]:
    with closing(server.connect(SECONDS)) as connection:
        connection.request("POST", "/v3/kv/batch", json.dumps({"calls": calls}), server.headers)
        count, *responses = map(json.loads, connection.getresponse().read().splitlines())
    assert count == {"responses": len(calls)}, count
    return responses


class OnceClient:
    """Sends through `server`, which a test may change, with that server's token. `protocol`: json, grpc or batch."""

    def __init__(self, server: Server, protocol: str = "json") -> None:
        self.server, self.protocol = server, protocol
        self.id = self.send("register", {})["client"]

    def send(self, method: str, request: Json) -> Json:
        if self.protocol == "batch" and method == "write":
            return send_batch(self.server, [{"request_once": request}])[0]
        if self.protocol != "grpc":
            return self.server.post(f"/v3/once/{method}", request, timeout=SECONDS)[1]
        client = Client(self.server, "grpc", self.server.headers.get("Authorization", ""))
        with closing(client.open(f"/conclavepb.Once/{method.capitalize()}", request)) as opened:
            return opened.next()

    def identity(self, sequence: int, floor: int = 1, abandoned: Iterable[int] = ()) -> Json:
        return {"client": self.id, "sequence": str(sequence), "floor": str(floor), "abandoned": list(map(str, abandoned))}

    def write(self, sequence: int, operation: Json, floor: int = 1, abandoned: Iterable[int] = ()) -> Json:
        return portable(self.send("write", {"identity": self.identity(sequence, floor, abandoned), **operation}))

    def abandon(self, sequence: int) -> Json:
        return portable(self.send("abandon", {"identity": self.identity(sequence)}))

    def outcome(self, sequence: int, operation: Json, floor: int = 1, abandoned: Iterable[int] = ()) -> Outcome:
        """The code and message of a write."""
        return outcome_of(self.send("write", {"identity": self.identity(sequence, floor, abandoned), **operation}))

    def abandon_outcome(self, sequence: int) -> Outcome:
        return outcome_of(self.send("abandon", {"identity": self.identity(sequence)}))
