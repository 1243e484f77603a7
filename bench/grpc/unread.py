#!/usr/bin/env python3
"""What unread gRPC responses cost the server and its other clients: bench/grpc/unread.py PROGRAM [PROGRAM...]

Figures of later programs are also shown as ratios to those of the first.
"""
import sys
import time
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/cluster"))
from cluster import Cluster
from http2 import Http2, field
from server import Server, b64

VALUE_BYTES = 100_000
TIMEOUT = 10  # seconds; a slower range is reported as this value
EVERYTHING = field(1, b"r") + field(2, b"s")
ONE_MEGABYTE = field(1, b"r") + field(2, b"r00010")
# Name, members, store in MB, connections, calls per connection, request.
CASES = [
    ("5 MB store, 40 ranges on one connection", 1, 5, 1, 40, EVERYTHING),
    ("100 MB store, 40 ranges on one connection", 1, 100, 1, 40, EVERYTHING),
    ("100 MB store, one range on each of 40 connections", 1, 100, 40, 1, EVERYTHING),
    ("three members, 8,000 gets of 100 kB on one connection", 3, 5, 1, 8000, field(1, b"r00000")),
]


def wait_until_idle(server: Server) -> None:
    before = -100
    for _ in range(120):
        fields = Path(f"/proc/{server.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        ticks = int(fields[11]) + int(fields[12])
        if ticks - before < 3:
            return
        before = ticks
        time.sleep(0.5)
    raise TimeoutError("the server stays busy")


def peak_rss_mb(server: Server) -> float:
    return int(Path(f"/proc/{server.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) * 1024 / 1e6


def range_ms(server: Server, count: int) -> float:
    """The time for `count` concurrent ranges of 1 MB on a new connection."""
    with closing(Http2(server.port, TIMEOUT)) as client:
        began = time.monotonic()
        client.send(b"".join(client.request("KV/Range", ONE_MEGABYTE) for _ in range(count)))
        try:
            assert min(client.response_sizes(count)) > 10 * VALUE_BYTES
        except TimeoutError:
            return TIMEOUT * 1000
        return (time.monotonic() - began) * 1000


def measure(program: str, members: int, megabytes: int, connections: int, calls: int, request: bytes) -> dict[str, float]:
    with Cluster(program, members) as cluster, ExitStack() as stack:
        server = next(iter(cluster))
        for i in range(megabytes * 1_000_000 // VALUE_BYTES):
            status, response = server.post("/v3/kv/put", {"key": b64(f"r{i:05}"), "value": b64("v" * VALUE_BYTES)}, 30)
            assert status == 200, response
        for _ in range(connections):
            client = stack.enter_context(closing(Http2(server.port)))
            client.send(b"".join(client.request("KV/Range", request) for _ in range(calls)))
        wait_until_idle(server)
        figures = {"another client's 1 MB range, ms": range_ms(server, 1), "peak RSS, MB": peak_rss_mb(server)}
        stack.close()
        wait_until_idle(server)
        return {**figures, "200 such ranges afterwards, ms": min(range_ms(server, 200) for _ in range(3))}


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    for case in CASES:
        first, *others = [measure(program, *case[1:]) for program in sys.argv[1:]]
        print(case[0])
        for what, value in first.items():
            compared = "".join(f" -> {other[what]:.0f} ({other[what] / value:.2g}x)" for other in others)
            print(f"  {what}: {value:.0f}{compared}", flush=True)


if __name__ == "__main__":
    main()
