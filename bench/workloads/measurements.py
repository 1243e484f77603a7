"""Measurements that need no external load generator."""
import base64
import json
import selectors
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass, field

from server import b64

from .servers import Member

MS = "ms, lower is better"
MIB = "MiB, lower is better"


@dataclass(frozen=True)
class Figures:
    """A workload's result, and further results of the same run as name: (value, unit)."""
    value: float
    extras: dict[str, tuple[float, str]] = field(default_factory=dict)


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise RuntimeError(f"{what}: expected {expected}, found {found}")


def ms_since(begin: float) -> float:
    return 1000 * (time.monotonic() - begin)


def resident_mib(members: list[Member]) -> float:
    return members[0].proc_value("status", "VmRSS") / 1024


def restart_ms(members: list[Member]) -> float:
    """Time from a start after SIGKILL to the first linearizable read."""
    member = members[0]
    revision = member.revision()
    member.kill()
    begin = time.monotonic()
    member.start()
    expect("revision after the restart", member.revision(), revision)
    expect("keys after the restart", member.count(), member.keys)
    return 1000 * (member.ready_at - begin)


def list_ms(members: list[Member]) -> float:
    """Reads all keys at one revision in pages of 500, as Kubernetes does."""
    request = {"key": b64("key/"), "range_end": b64("key0"), "limit": 500}
    counts, listed = [], 0
    begin = time.monotonic()
    while True:
        page = members[0].call("kv/range", **request)
        counts.append(listed + int(page["count"]))
        listed += len(page["kvs"])
        if not page.get("more"):
            break
        request.setdefault("revision", page["header"]["revision"])
        request["key"] = b64(base64.b64decode(page["kvs"][-1]["key"]) + b"\0")
    elapsed = ms_since(begin)
    expect("keys listed", listed, members[0].keys)
    expect("total according to each page's count", set(counts), {listed})
    return elapsed


def delete_ms(members: list[Member]) -> float:
    member = members[0]
    revision = member.revision()
    begin = time.monotonic()
    response = member.call("kv/deleterange", key=b64("\0"), range_end=b64("\0"))
    elapsed = ms_since(begin)
    expect("keys deleted", int(response.get("deleted", 0)), member.keys)
    expect("revision after the delete", member.revision(), revision + 1)
    expect("keys after the delete", member.count(), 0)
    return elapsed


def delete_after_restart_ms(members: list[Member]) -> float:
    restart_ms(members)
    return delete_ms(members)


def receive_markers(streams: selectors.BaseSelector, marker: bytes, expected: int) -> None:
    received = 0
    tails: dict[int, bytes] = {}  # a marker can span two reads
    buffer = bytearray(1 << 20)  # reused: allocating one per read costs the client more than the read itself
    while received < expected:
        ready = streams.select(20)
        if not ready:
            raise RuntimeError(f"timed out after {received} of {expected} watch notifications")
        for key, _ in ready:
            chunk = buffer[:key.data.recv_into(buffer)]
            if not chunk:
                raise RuntimeError("the server closed a watch stream")
            data = tails.get(key.fd, b"") + chunk
            received += data.count(marker)
            tails[key.fd] = data[1 - len(marker):]


def watch_fan_out(members: list[Member], watchers: int = 500, puts: int = 200) -> float:
    """Events per second delivered to JSON watch streams on one key."""
    member = members[0]
    body = json.dumps({"create_request": {"key": b64("foo")}})
    request = f"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}"

    def write() -> None:
        with closing(member.connect()) as connection:
            for _ in range(puts):
                member.post("/v3/kv/put", {"key": b64("foo"), "value": b64("v")}, connection=connection)

    with ExitStack() as cleanup, selectors.DefaultSelector() as streams, ThreadPoolExecutor(1) as pool:
        for _ in range(watchers):
            stream = cleanup.enter_context(socket.create_connection(("127.0.0.1", member.port)))
            stream.sendall(request.encode())
            streams.register(stream, selectors.EVENT_READ, stream)
        receive_markers(streams, b'"created"', watchers)
        begin = time.monotonic()
        writer = pool.submit(write)
        receive_markers(streams, b'"mod_revision"', watchers * puts)
        writer.result()
        return watchers * puts / (time.monotonic() - begin)
