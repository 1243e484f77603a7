#!/usr/bin/env python3
"""What the server does over gRPC, against its goals: bench/grpc/run.py [BUILD_FOLDER]. Two minutes; SCALE=5 takes more events.

Needs h2load (nghttp2-client) for the rates. Ends with 1 if a goal is missed; those of rates are for a machine with nothing else to do.
"""
import json, os, re, subprocess, sys, tempfile
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/cluster"))
from ports import reserve_port  # noqa: E402
from server import Server  # noqa: E402

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
SCALE = int(os.environ.get("SCALE", "1"))
KEY = b"w/000001"
missed = []


def report(text, good):
    print(f"{text}{'' if good else '   <-- missed'}", flush=True)
    if not good:
        missed.append(text)


def watches(server, *arguments):
    command = [f"{BUILD}/bench/grpc_bench_watches", str(server.port), str(server.process.pid), *map(str, arguments)]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=300).stdout)


def range_rate(port, serializable=False):
    """Ranges of one key a second, from 8 connections with 50 calls each."""
    message = b"\x0a" + bytes([len(KEY)]) + KEY + (b"\x38\x01" if serializable else b"")
    with tempfile.NamedTemporaryFile() as data:
        data.write(b"\0" + len(message).to_bytes(4, "big") + message)
        data.flush()
        out = subprocess.run(["h2load", "-n", str(60_000 * SCALE), "-c8", "-m50", "-t1", "-H", "content-type: application/grpc", "-H",
                              "te: trailers", "-d", data.name, f"http://127.0.0.1:{port}/etcdserverpb.KV/Range"],
                             stdout=subprocess.PIPE, check=True, timeout=300, text=True).stdout
    assert " 0 failed, 0 errored" in out, out
    return float(re.search(r"([0-9.]+) req/s", out).group(1))


@contextmanager
def constant_server(size):
    port = reserve_port()
    with subprocess.Popen([f"{BUILD}/bench/grpc_bench_constant", str(port), str(size)]) as process:
        try:
            yield port
        finally:
            process.kill()


def best(measure, rounds=3):
    return max(measure() for _ in range(rounds))


def rates():
    with Server(f"{BUILD}/bin/conclave") as server:
        watches(server, "write", 1000, 1)
        idle = best(lambda: range_rate(server.port))
        with constant_server(290) as port:  # about what a range of a value of 256 bytes answers
            range_rate(port)
            limit = best(lambda: range_rate(port))
        report(f"range: {idle:,.0f}/s, {idle / limit:.2f} of a constant answer's {limit:,.0f}/s (goal 0.5)", idle >= 0.5 * limit)
        command = [f"{BUILD}/bench/grpc_bench_watches", str(server.port), str(server.process.pid), "write", "5000", str(6 * SCALE)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as writer:
            beside = range_rate(server.port)
            while writer.poll() is None:
                beside = max(beside, range_rate(server.port)) if writer.poll() is None else beside
            written = json.loads(writer.stdout.read())["rate"]
        report(f"range beside {written:,.0f} writes/s: {beside:,.0f}/s, {beside / idle:.2f} of alone (goal 0.6)", beside >= 0.6 * idle)


def many_watches():
    for what, count, puts, memory, delay in (("one-stream", 10_000, 10_000, 100, 50), ("streams", 1_000, 300, 100, 100)):
        with Server(f"{BUILD}/bin/conclave") as server:
            told = watches(server, what, count, puts * SCALE)
        grown = told["rss_mb"] - told["rss_before_mb"]
        report(f"{what} {count:,}: {told['events']:,} events, p50 {told['p50_ms']:.1f} ms, p99 {told['p99_ms']:.1f} ms (goal {delay}), "
               f"memory +{grown} MB (goal {memory})", told["p99_ms"] < delay and grown < memory)


def readers_that_stopped():
    with Server(f"{BUILD}/bin/conclave") as server:
        told = watches(server, "stopped", 300, 200 * SCALE)
    grown = told["rss_mb"] - told["rss_before_mb"]
    report(f"300 streams: p99 {told['alone_p99_ms']:.1f} ms, beside 300 that nobody reads {told['p99_ms']:.1f} ms (goal: three times, or 20 ms), "
           f"memory +{grown} MB for {told['unread_mb']} MB that wait (goal 150)",
           told["p99_ms"] < max(20, 3 * told["alone_p99_ms"]) and grown < 150)


def late_watches():
    with Server(f"{BUILD}/bin/conclave") as server:
        told = watches(server, "late", 1_000, 50_000 * SCALE)
    ratio = told["many_busy_ms"] / max(told["one_busy_ms"], 10)
    report(f"late watches: one {told['one_ms']:.0f} ms ({told['one_busy_ms']:.0f} of processor), 1,000 on one stream {told['many_ms']:.0f} ms "
           f"({told['many_busy_ms']:.0f}): {ratio:.0f} times the work (goal 20)", ratio < 20)


if __name__ == "__main__":
    many_watches()
    readers_that_stopped()
    late_watches()
    rates()
    sys.exit(1 if missed else 0)
