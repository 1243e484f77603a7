#!/usr/bin/env python3
"""Measures one AsyncClient with many tasks that wait for locks through an outage, and prints a Markdown table.

The exit status is 1 if a bound is missed. See ../README.md.
"""
import argparse
import asyncio
import logging
import multiprocessing
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from conclave_sdk import AsyncClient

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests" / "cluster"))
from accounts import call, prefix
from server import Server, b64

MAX_THREADS = 12
MAX_GROWTH = 1.5  # of the memory per waiter, from the smallest size
TICK = 0.01
LIMIT = 120  # seconds for the tasks to queue up, and to finish


@dataclass
class Figures:
    threads: int = 0  # the peak
    kib_per_waiter: float = 0
    idle_cpu: float = 0
    outage_cpu: float = 0
    outage_lag: float = 0
    grant_seconds: float = 0
    out_of_order: int = 0
    warnings: int = 0

    def count_warning(self, _: logging.LogRecord) -> bool:
        """A log filter that keeps the warnings out of the table."""
        self.warnings += 1
        return False


def own_status(field: str) -> int:
    return int(Path("/proc/self/status").read_text().split(f"\n{field}:")[1].split()[0])


async def observe(figures: Figures, seconds: float) -> tuple[float, float]:
    """Samples the thread count. Returns this process's share of a core, and the longest delay of a timer."""
    begin, cpu, lag = time.monotonic(), time.process_time(), 0.0
    while (now := time.monotonic()) < begin + seconds:
        await asyncio.sleep(TICK)
        lag = max(lag, time.monotonic() - now - TICK)
        figures.threads = max(figures.threads, own_status("Threads"))
    return (time.process_time() - cpu) / (now - begin), lag


def hold(server: Server, names: set[str]) -> str:
    """Takes the locks without the SDK, so that the holder adds no threads or memory. Returns their lease."""
    lease = call(server, "lease/grant", TTL=3600)["ID"]
    for name in names:
        call(server, "lock/lock", name=b64(name), lease=lease)
    return lease


async def wait_through_outage(server: Server, names: list[str], outage: float) -> Figures:
    figures, lease, locks = Figures(), hold(server, set(names)), len(set(names))
    last_granted: dict[str, int] = {}
    logging.getLogger("conclave_sdk").addFilter(figures.count_warning)

    def contenders() -> int:
        return int(call(server, "kv/range", **prefix("locks/"), count_only=True).get("count", 0))

    async def wait(position: int, name: str) -> None:
        async with client.mutex(name):
            figures.out_of_order += position < last_granted.get(name, 0)
            last_granted[name] = position

    async def queue_up() -> None:
        """Tasks that share a name may queue inside the client, so also waits until the client is idle."""
        while (await observe(figures, 0.5))[0] > figures.idle_cpu + 0.05 or contenders() < 2 * locks:
            pass

    async def finish() -> None:
        while not tasks.done():
            await observe(figures, TICK)
        await tasks

    async with AsyncClient(f"http://127.0.0.1:{server.port}") as client:
        async with client.mutex("warm-up"), client.watch("warm-up"):
            figures.idle_cpu, _ = await observe(figures, 1)
            resident = own_status("VmRSS")
        tasks = asyncio.gather(*(wait(position, name) for position, name in enumerate(names)))
        await asyncio.wait_for(queue_up(), LIMIT)
        figures.kib_per_waiter = (own_status("VmRSS") - resident) / len(names)

        server.kill()
        figures.outage_cpu, figures.outage_lag = await observe(figures, outage)
        server.start()
        await asyncio.wait_for(queue_up(), LIMIT)
        assert not last_granted, "a task acquired a held lock"

        begin = time.monotonic()
        call(server, "lease/revoke", ID=lease)
        await asyncio.wait_for(finish(), LIMIT)
        figures.grant_seconds = time.monotonic() - begin
    return figures


def measure(program: str, names: list[str], outage: float) -> Figures:
    with Server(program) as server:
        return asyncio.run(wait_through_outage(server, names, outage))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/bin/conclave", metavar="PROGRAM", help="default: %(default)s")
    parser.add_argument("--outage", type=float, default=3, metavar="SECONDS",
                        help="the session's lease is lost if this exceeds about 6; default: %(default)s")
    parser.add_argument("sizes", nargs="*", type=int, default=[400, 1000, 4000], metavar="TASKS",
                        help="default: 400 1000 4000")
    args = parser.parse_args()
    if min(args.outage, *args.sizes) <= 0:
        parser.error("the outage and all numbers of tasks must be positive")
    print("| Names | Tasks | Threads | Memory per waiter | CPU without tasks | CPU in the outage | "
          f"Longest loop lag in the outage | Time to grant all | Out of order | Warnings |\n|---|{'--:|' * 9}", flush=True)
    failed = False
    for label, pattern in ("One", "locks/shared"), ("Distinct", "locks/{}"):
        smallest = None
        for size in sorted(args.sizes):
            names = [pattern.format(n) for n in range(size)]
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
                row = process.submit(measure, args.server, names, args.outage).result()
            smallest = smallest or row
            missed = (row.threads > MAX_THREADS or row.out_of_order > 0
                      or row.kib_per_waiter > MAX_GROWTH * smallest.kib_per_waiter)
            failed |= missed
            print(f"| {label}{' **missed**' if missed else ''} | {size:,} | {row.threads} | {row.kib_per_waiter:.1f} KiB | "
                  f"{row.idle_cpu:.1%} | {row.outage_cpu:.1%} | {1000 * row.outage_lag:.1f} ms | "
                  f"{row.grant_seconds:.2f} s | {row.out_of_order if label == 'One' else ''} | {row.warnings} |", flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
