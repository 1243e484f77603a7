#!/usr/bin/env python3
"""Kills one of two gateways that share the HTTP checks of many instances.

Exits with status 1 unless each instance is probed once per interval, the survivor takes over all of them without a
write to /services/, and it then detects real failures. TEST_SERVER and TEST_CTL override build/bin.
"""
import argparse
import asyncio
import os
import resource
import socket
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / "tests" / name) for name in ("cluster", "ctl", "gateway")]
os.environ.setdefault("TEST_SERVER", "build/bin/conclave")
os.environ.setdefault("TEST_CTL", "build/bin/conclavectl")
from workloads.measurements import expect
from workloads.servers import Member, running_cluster

from cluster import eventually
from ctl_harness import SERVER, TIMEOUT, Ctl
from gateway_harness import Gateway
from server import b64

SERVICES = 50


class Backend:
    """Serves the check of instance N at /N, and counts its probes."""

    def __init__(self, instances: int) -> None:
        self.probes = [0] * instances
        self.failing: set[int] = set()
        listener = socket.create_server(("127.0.0.1", 0))
        self.port = listener.getsockname()[1]
        loop = asyncio.new_event_loop()
        loop.run_until_complete(asyncio.start_server(self.respond, sock=listener, backlog=4096))
        threading.Thread(target=loop.run_forever, daemon=True).start()

    async def respond(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError, asyncio.IncompleteReadError):
            number = int((await reader.readuntil(b"\r\n\r\n")).split()[1][1:])
            self.probes[number] += 1
            writer.write(b"HTTP/1.0 %d Status\r\n\r\n" % (503 if number in self.failing else 200))

    def probes_since(self, before: list[int]) -> list[int]:
        return [now - then for now, then in zip(self.probes, before, strict=True)]


def revisions(member: Member) -> dict[str, str]:
    found = member.call("kv/range", key=b64("/services/"), range_end=b64("/services0"), keys_only=True)
    return {kv["key"]: kv["mod_revision"] for kv in found["kvs"]}


def passing(gateway: Gateway) -> set[int]:
    time.sleep(0.2)  # leaves the processors to the gateways
    return {int(entry["Service"]["ID"]) for service in range(SERVICES)
            for entry in gateway.get(f"/v1/health/service/s{service}?passing").json}


def processor_seconds(gateway: Gateway) -> float:
    fields = Path(f"/proc/{gateway.process.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def measure(member: Member, victim: Gateway, survivor: Gateway, instances: int, interval: int) -> None:
    backend, everyone = Backend(instances), set(range(instances))

    def register(number: int) -> None:
        response = (victim, survivor)[number % 2].put("/v1/agent/service/register", {
            "Name": f"s{number % SERVICES}", "ID": str(number), "Address": "127.0.0.1", "Port": backend.port,
            "Check": {"HTTP": f"http://127.0.0.1:{backend.port}/{number}", "Interval": f"{interval}s"}})
        expect("response to a registration", (response.status, response.text), (200, ""))

    def reach(goal: str, start: float, condition: Callable[[], bool]) -> None:
        eventually(condition, TIMEOUT + interval, goal)
        print(f"| {goal} | {time.monotonic() - start:.1f} s |", flush=True)

    def observe(phase: str) -> None:
        before, used = list(backend.probes), processor_seconds(survivor)
        time.sleep(3 * interval)
        expect("unexpected numbers of probes in three intervals", set(backend.probes_since(before)) - {2, 3, 4}, set())
        expect("records written", len(records.items() - revisions(member).items()), 0)
        print(f"| Processor use of {phase} | {(processor_seconds(survivor) - used) / (3 * interval):.0%} of a core |")

    print(f"| {instances:,} instances, checked every {interval} s | Result |\n|---|---|")
    start = time.monotonic()
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(register, everyone))
    reach("All registered and passing", start, lambda: passing(survivor) == everyone)
    records = revisions(member)
    observe("one of two gateways")
    expect("the victim has a share", victim.metric("probed_instances") > instances / 3, True)

    victim.kill()
    start = time.monotonic()
    time.sleep(0.5)  # the victim's last requests must not count
    at_kill = list(backend.probes)
    reach("All probed again after the kill", start, lambda: all(backend.probes_since(at_kill)))
    observe("the survivor")

    backend.failing = set(range(0, instances, 11))
    reach(f"{len(backend.failing)} real failures detected", time.monotonic(),
          lambda: passing(survivor) == everyone - backend.failing)
    expect("records written", len(records.items() - revisions(member).items()), len(backend.failing))
    expect("unprobed instances", survivor.metric("unprobed_instances"), 0)
    peak_kb = int(Path(f"/proc/{survivor.process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
    print(f"| Peak memory of the survivor | {peak_kb * 1024 / 1e6:.0f} MB |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--instances", type=int, default=5000)
    parser.add_argument("--interval", type=int, default=10, help="seconds between the probes of an instance")
    args = parser.parse_args()
    if args.instances < 100 or args.interval < 1:
        parser.error("--instances must be at least 100, and --interval at least 1")
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    networks = "--check-networks=127.0.0.0/8"
    with (running_cluster(SERVER + " {flags}", 1) as (member,), Gateway(Ctl([member]), networks) as victim,
          Gateway(Ctl([member]), networks) as survivor):
        measure(member, victim, survivor, args.instances, args.interval)


if __name__ == "__main__":
    main()
