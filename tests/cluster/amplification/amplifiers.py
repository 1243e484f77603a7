"""Requests that cause far more work than their size, and the observers that check a member under them."""
import http.client
import json
import threading
import time
from collections.abc import Iterable
from contextlib import closing
from typing import Self

from server import Server, b64

MIB = 1 << 20
MEMORY_CAP = 512 * MIB  # the memory request of the Kubernetes manifest


def prefix(name: str) -> dict:
    return {"key": b64(name + "/"), "range_end": b64(name + "0")}


def put(key: str, value: str = "", **more: object) -> dict:
    return {"request_put": {"key": b64(key), "value": b64(value), **more}}


def smallest_value(name: str) -> dict:
    return {"request_range": {**prefix(name), "sort_target": "VALUE", "sort_order": "ASCEND", "limit": 1}}


def every_value_differs(name: str) -> dict:
    return {**prefix(name), "target": "VALUE", "result": "NOT_EQUAL", "value": b64("other")}


def call(server: Server, route: str, body: dict) -> dict:
    """The response, or the error with its "code" and "message"."""
    return server.post("/v3/" + route, body, timeout=120)[1]


def must(server: Server, route: str, body: dict) -> dict:
    response = call(server, route, body)
    assert "code" not in response, response
    return response


def batch(server: Server, calls: list[dict]) -> list[dict]:
    with closing(server.connect(120)) as connection:
        connection.request("POST", "/v3/kv/batch", json.dumps({"calls": calls}))
        lines = [json.loads(line) for line in connection.getresponse().read().splitlines()]
    assert lines[0] == {"responses": len(calls)}, lines[0]
    return lines[1:]


def fill(server: Server, name: str, keys: int, value_bytes: int, **more: object) -> None:
    step = max(1, min(128, MIB // value_bytes))
    for first in range(0, keys, step):
        puts = [put(f"{name}/{i:06}", "v" * value_bytes, **more) for i in range(first, min(keys, first + step))]
        must(server, "kv/txn", {"success": puts})


def version(server: Server, key: str) -> int:
    found = must(server, "kv/range", {"key": b64(key), "keys_only": True}).get("kvs")
    return int(found[0]["version"]) if found else 0


def outcome(response: dict) -> str:
    """What a response says about its write: "applied", "refused" or "unknown"."""
    if "code" not in response or "the request was applied" in response["message"]:
        return "applied"
    unknown, deadline_exceeded, unavailable = 2, 4, 14
    return "unknown" if response["code"] in (unknown, deadline_exceeded, unavailable) else "refused"


def open_watch(server: Server, **request: object) -> http.client.HTTPResponse:
    """Returns once the watch exists."""
    connection = server.connect(120)
    connection.request("POST", "/v3/watch", json.dumps({"create_request": request}), {"Connection": "close"})
    response = connection.getresponse()
    assert json.loads(response.readline())["result"]["created"]
    return response


class Observer(threading.Thread):
    """Calls check() repeatedly during a `with` block, and fails the block with its first error."""

    period = 0.02

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.stop = threading.Event()
        self.error: Exception | None = AssertionError("the observer crashed")

    def check(self) -> None:
        raise NotImplementedError

    def run(self) -> None:
        try:
            while not self.stop.wait(self.period):
                self.check()
            self.check()
            self.error = None
        except (AssertionError, OSError, ValueError, http.client.HTTPException) as error:
            self.error = error

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.join()
        if self.error:
            raise self.error


class MemoryCap(Observer):
    """Kills a member whose peak resident memory exceeds the cap, as a container runtime would."""

    def __init__(self, servers: Iterable[Server]) -> None:
        super().__init__()
        self.servers, self.peak = list(servers), 0

    def check(self) -> None:
        for server in self.servers:
            process = server.process
            try:
                with open(f"/proc/{process.pid}/status") as status:
                    peak = next((int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM:")), 0)
            except (FileNotFoundError, ProcessLookupError):  # it is being restarted
                continue
            self.peak = max(self.peak, peak)
            if peak > MEMORY_CAP:
                for each in self.servers:
                    each.process.kill()
                raise AssertionError(f"a member used {peak // MIB} MiB")


class Bystander(Observer):
    """Keeps a lease of three seconds alive. It is lost if the server says so, or is silent for that long."""

    ttl, period = 3, 0.5

    def __init__(self, server: Server) -> None:
        super().__init__()
        self.server, self.longest = server, 0.0
        self.lease = must(server, "lease/grant", {"TTL": self.ttl})["ID"]

    def check(self) -> None:
        began = time.monotonic()
        _, response = self.server.post("/v3/lease/keepalive", {"ID": self.lease}, timeout=self.ttl)
        self.longest = max(self.longest, time.monotonic() - began)
        assert response.get("result", {}).get("TTL") == str(self.ttl), f"the bystander lost its lease: {response}"
