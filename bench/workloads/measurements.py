"""Measurements that need no external load generator."""
import base64
import json
import selectors
import socket
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from http.client import HTTPException
from pathlib import Path

from server import b64

from .servers import Member, leader

FAILOVER_SECONDS = 60


def ms_since(begin: float) -> float:
    return 1000 * (time.monotonic() - begin)


def resident_mib(members: list[Member]) -> float:
    status = Path(f"/proc/{members[0].process.pid}/status").read_text()
    return int(status.split("VmRSS:")[1].split()[0]) / 1024


def restart_ms(members: list[Member]) -> float:
    """Time from a start after SIGKILL to the first linearizable read."""
    members[0].kill()
    begin = time.monotonic()
    members[0].start()
    return ms_since(begin)


def list_ms(members: list[Member]) -> float:
    """Reads all keys at one revision in pages of 500, as Kubernetes does."""
    request = {"key": b64("key/"), "range_end": b64("key0"), "limit": 500}
    begin = time.monotonic()
    while (page := members[0].call("kv/range", **request)).get("more"):
        request.setdefault("revision", page["header"]["revision"])
        request["key"] = b64(base64.b64decode(page["kvs"][-1]["key"]) + b"\0")
    return ms_since(begin)


def delete_ms(members: list[Member]) -> float:
    begin = time.monotonic()
    members[0].call("kv/deleterange", key=b64("\0"), range_end=b64("\0"))
    return ms_since(begin)


def delete_after_restart_ms(members: list[Member]) -> float:
    restart_ms(members)
    return delete_ms(members)


def accepts_write(members: list[Member]) -> bool:
    put = {"key": b64("f"), "value": b64("v")}
    with suppress(OSError, ValueError, HTTPException):
        return any(member.post("/v3/kv/put", put, timeout=0.5)[0] == 200 for member in members)
    return False


def failover_ms(members: list[Member]) -> float:
    """Time from killing the leader to the next successful write; the median of three."""
    gaps = []
    for _ in range(3):
        killed = leader(members)
        killed.kill()
        begin = time.monotonic()
        while not accepts_write([member for member in members if member is not killed]):
            if time.monotonic() - begin > FAILOVER_SECONDS:
                raise RuntimeError(f"no write succeeded within {FAILOVER_SECONDS} s")
            time.sleep(0.01)
        gaps.append(ms_since(begin))
        killed.start()
    return statistics.median(gaps)


def receive_markers(streams: selectors.BaseSelector, marker: bytes, expected: int) -> None:
    received = 0
    tails: dict[int, bytes] = {}  # a marker can span two reads
    while received < expected:
        ready = streams.select(20)
        if not ready:
            raise RuntimeError(f"timed out after {received} of {expected} watch notifications")
        for key, _ in ready:
            chunk = key.data.recv(1 << 20)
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
