#!/usr/bin/env python3
"""Measures orders while one member's disk is slow or hung, and prints a Markdown table.

The exit status is 1 if the SDK on Conclave fails or keeps less than half of its healthy rate. See ../README.md.
"""
import argparse
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parents[1] / "tests" / "cluster")]
from workloads.servers import Member, follower, leader, running_cluster, settle

from client_builds import build_go_client, build_released_client
from server import b64

SYNC_DELAYS_MS = {"slow": 200, "hung": 3_600_000}
VICTIMS = {"leader": leader, "follower": follower}
WORKLOADS = ["order-16", "hot-16"]
WARM_UP_SECONDS = 2
RECOVERY_SECONDS = 10
TARGET = 0.5
SDK = "SDK on Conclave"


def order_rate(member: Member, seconds: float) -> float:
    def count() -> tuple[int, float]:
        orders = member.call("kv/range", key=b64("orders/"), range_end=b64("orders0"), count_only=True, serializable=True)
        return int(orders.get("count", 0)), time.monotonic()

    before, start = count()
    time.sleep(seconds)
    after, end = count()
    return (after - before) / (end - start)


def measure(client: list[str | Path], server: Path, case: tuple[str, str, str],
            args: argparse.Namespace) -> tuple[float, float | None]:
    """Returns the rates before and during the fault. The second is None if the client has exited."""
    workload, fault, role = case
    with tempfile.TemporaryDirectory() as delays:
        template = shlex.join([str(args.build / "bench/slow_syncs"), delays, str(server)]) + " {flags}"
        with running_cluster(template, 3) as members:
            settle(members)
            command = [*client, ",".join(member.url for member in members), *workload.split("-"), "0", "3600"]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                try:
                    time.sleep(WARM_UP_SECONDS)
                    victim = VICTIMS[role](members)
                    witness = next(member for member in members if member is not victim)
                    healthy = order_rate(witness, args.seconds)
                    if healthy == 0:
                        raise RuntimeError(f"{client[0]} stored no order in a healthy cluster")
                    Path(delays, str(victim.process.pid)).write_text(str(SYNC_DELAYS_MS[fault]))
                    time.sleep(RECOVERY_SECONDS)
                    impaired = order_rate(witness, args.seconds)
                    return healthy, impaired if process.poll() is None else None
                finally:
                    process.kill()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default="build", metavar="DIRECTORY",
                        help="has bin/conclave, bench/orders_client and bench/slow_syncs; default: build")
    parser.add_argument("--etcd", type=Path, metavar="PROGRAM", help="add etcd's Go client on this etcd")
    parser.add_argument("--release", type=Path, metavar="DIRECTORY",
                        help="add the SDK and server that `scripts/build-release 0.4.0 conclave conclave_sdk` built there")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement; default: 5")
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD", help=f"default: {' '.join(WORKLOADS)}")
    args = parser.parse_args()
    if unknown := [name for name in args.workloads if name not in WORKLOADS]:
        parser.error(f"unknown workload: {', '.join(unknown)}")
    if args.seconds <= 0:
        parser.error("--seconds must be positive")
    programs = args.build.resolve() / "bench"
    stacks: dict[str, tuple[list[str | Path], Path]] = {SDK: ([programs / "orders_client"], args.build / "bin/conclave")}
    if args.release:
        client = build_released_client(HERE / "client.cc", args.release, programs / "orders_released_client")
        stacks["Release"] = [client], args.release / "bin/conclave"
    if args.etcd:
        stacks["Go on etcd"] = [build_go_client(programs), "etcd-persistent"], args.etcd

    print(f"| Workload | Disk | {' | '.join(stacks)} |\n|---|---|{'--:|' * len(stacks)}", flush=True)
    missed = False
    for case in [(name, fault, role) for name in args.workloads or WORKLOADS for fault in SYNC_DELAYS_MS for role in VICTIMS]:
        cells = []
        for name, (command, server) in stacks.items():
            healthy, impaired = measure(command, server, case, args)
            missed |= name == SDK and (impaired or 0) < TARGET * healthy
            cells.append("**failed**" if impaired is None else f"{impaired / healthy:.0%} of {healthy:,.0f}/s")
        print(f"| `{case[0]}` | The {case[2]}'s is {case[1]} | {' | '.join(cells)} |", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
