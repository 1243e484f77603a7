#!/usr/bin/env python3
"""Claims and completes queued items, beside kazoo's LockingQueue on ZooKeeper, and prints a Markdown table.

The exit status is 1 if an item is lost or repeated, or if a target is missed. See ../README.md.
"""
import argparse
import os
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

import conclave_sdk
from kazoo.client import KazooClient  # type: ignore[import-not-found]

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parent / "orders"), str(HERE.parents[1] / "tests" / "cluster")]
from clusters import Links, etcd_compatible, zookeeper

COMPARED = [(300, 1), (300, 8), (1000, 8)]  # items and clients
GROWTH = [((1000, 1), (10_000, 1)), ((1000, 10), (10_000, 10)), ((10_000, 10), (10_000, 100))]
LEAD_MIN, GROWTH_MAX = 2, 15


class Worker(NamedTuple):
    """One client of a queue."""
    put: Callable[[bytes], object]
    process: Callable[[], bytes | None]  # claims and completes an item; None if there is none


@contextmanager
def conclave_worker(endpoints: str, name: str) -> Iterator[Worker]:
    with conclave_sdk.Client(endpoints, timeout=60, session_ttl=60) as client:
        jobs = client.queue(name)

        def process() -> bytes | None:
            try:
                with jobs.claim(timeout=0) as job:
                    return job.value
            except conclave_sdk.QueueEmpty:
                return None

        yield Worker(jobs.put, process)


@contextmanager
def kazoo_worker(endpoints: str, name: str) -> Iterator[Worker]:
    client = KazooClient(endpoints, timeout=40)
    client.start()
    jobs = client.LockingQueue("/" + name)

    def process() -> bytes | None:
        item: bytes | None = jobs.get(timeout=0)
        return item if item is not None and jobs.consume() else None

    try:
        yield Worker(jobs.put, process)
    finally:
        client.stop()
        client.close()


def cpu_seconds() -> float:
    """Of this process and its children, which are the servers."""
    children = " ".join(path.read_text() for path in Path("/proc/self/task").glob(f"{os.getpid()}/children")).split()
    fields = [Path(f"/proc/{child}/stat").read_text().rpartition(")")[2].split() for child in children]
    return time.process_time() + sum(int(stat[11]) + int(stat[12]) for stat in fields) / os.sysconf("SC_CLK_TCK")


def drain(system: str, endpoints: str, items: int, clients: int) -> tuple[float, float]:
    """Fills a new queue and empties it. Returns the items per second, and the CPU seconds."""
    connect = kazoo_worker if system == "ZooKeeper" else conclave_worker
    name, values = f"jobs-{time.monotonic_ns()}", [b"%0256d" % number for number in range(items)]
    with ExitStack() as stack, ThreadPoolExecutor(max(clients, 16)) as pool:
        workers = [stack.enter_context(connect(endpoints, name)) for _ in range(clients)]
        for worker in workers:
            worker.process()  # opens its session
        list(pool.map(workers[0].put, values))
        ready = threading.Barrier(clients)

        def work(worker: Worker) -> list[bytes]:
            ready.wait()
            return list(iter(worker.process, None))

        began, cpu = time.monotonic(), cpu_seconds()
        done = [item for share in pool.map(work, workers) for item in share]
        result = items / (time.monotonic() - began), cpu_seconds() - cpu
    if sorted(done) != values:
        sys.exit(f"{system} processed {len(done)} items, of which {len(set(done))} differ, instead of {items}")
    return result


def compare(endpoints: str, rounds: int) -> bool:
    print("| Items | Clients | Conclave, items/s | kazoo, items/s | Ratio |\n|---|---|---|---|---|")
    leads = []
    with zookeeper(Links(Path(), 0)) as peer:
        systems = {"Conclave": endpoints, "ZooKeeper": peer.endpoints}
        warm_at = time.monotonic() + 30
        while time.monotonic() < warm_at:
            drain("ZooKeeper", peer.endpoints, 100, 4)
        for case in COMPARED:
            rates = [[drain(system, at, *case)[0] for system, at in systems.items()] for _ in range(rounds)]
            own, theirs = map(statistics.median, zip(*rates, strict=True))
            leads.append(own / theirs)
            print(f"| {case[0]} | {case[1]} | {own:.0f} | {theirs:.0f} | {leads[-1]:.1f} |", flush=True)
    return min(leads) >= LEAD_MIN


def grow(endpoints: str) -> bool:
    print("| Items, clients | Ten times as many | Items/s | CPU seconds | Ratio |\n|---|---|---|---|---|")
    results = {case: drain("Conclave", endpoints, *case) for case in sorted({case for pair in GROWTH for case in pair})}
    for small, large in GROWTH:
        print(f"| {small} | {large} | {results[small][0]:.0f}; {results[large][0]:.0f} | {results[small][1]:.1f}; "
              f"{results[large][1]:.1f} | {results[large][1] / results[small][1]:.1f} |")
    return all(results[large][1] <= GROWTH_MAX * results[small][1] for small, large in GROWTH)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", type=Path, default=Path("build/bin/conclave"), help="default: %(default)s")
    parser.add_argument("--rounds", type=int, default=3, help="of the comparison; default: %(default)s")
    parser.add_argument("part", choices=["compare", "growth"])
    args = parser.parse_args()
    with etcd_compatible(args.server, Links(Path(), 0)) as cluster:
        return 0 if (grow(cluster.endpoints) if args.part == "growth" else compare(cluster.endpoints, args.rounds)) else 1


if __name__ == "__main__":
    sys.exit(main())
