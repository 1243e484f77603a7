#!/usr/bin/env python3
"""Compares the SDK on Conclave with Go clients on etcd, ZooKeeper and Consul, and prints a Markdown table.

The exit status is 1 if a round fails or a target is missed. See ../README.md.
"""
import argparse
import json
import subprocess
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parents[1] / "tests" / "cluster")]
from workloads.measurements import MS
from workloads.rounds import Results, Table, alternate, cpu_ticks, noise_warning, steal_since
from workloads.servers import FAILURES

import clusters
from client_builds import build_go_client, build_released_client

# A workload's name ends in its number of threads. A target is the least ratio of the SDK on Conclave to Go on etcd.
TARGETS = {"order-1": 2.5, "order-64": 4, "fused-1": None, "fused-64": None, "hot-16": 3.5, "hot-128": 3.5,
           "put-64": 4.5, "get-1": 3, "get-64": 4, "list-1": 3}
LATENCIES = ["discover-1", "churn-1"]
COMMON = ["order-1", "order-64", "reuse-1", "reuse-64", "hot-16", *LATENCIES]  # what every system can run
UNITS = {"rate": "operations/s", "cpu": "µs of client CPU per operation", "median": MS, "p99": MS}
SDK, ETCD, GO_ON_CONCLAVE = "SDK", "etcd", "Go on Conclave"


@dataclass
class Stack:
    client: list[str | Path]
    cluster: Callable[[], AbstractContextManager[clusters.Cluster]]
    warm_up: float  # seconds
    version: str = "never started"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default="build", metavar="DIRECTORY",
                        help="has bin/conclave and the programs in bench/; default: build")
    parser.add_argument("--peers", type=Path, default="build/peers", metavar="DIRECTORY",
                        help="from peers.sh; default: build/peers")
    parser.add_argument("--release", type=Path, metavar="DIRECTORY",
                        help="add the SDK and server that `scripts/build-release 0.2.0 conclave conclave_sdk` built there")
    parser.add_argument("--all-systems", action="store_true", help="add ZooKeeper and Consul")
    parser.add_argument("--delay", type=float, default=0, metavar="MS",
                        help="between the servers, in each direction; leaves out Consul and the targets")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--seconds", type=float, default=3, help="of one measurement, times 10 for discover-1; default: 3")
    parser.add_argument("--warm-up", type=float, default=1, metavar="SECONDS", help="default: 1")
    parser.add_argument("--jvm-warm-up", type=float, default=30, metavar="SECONDS", help="for ZooKeeper; default: 30")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the versions and all rounds to FILE")
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD",
                        help=f"default: {' '.join(TARGETS)}; with --all-systems: {' '.join(COMMON)}")
    args = parser.parse_args()
    known = COMMON if args.all_systems else [*TARGETS, *COMMON]
    if unknown := [name for name in args.workloads if name not in known]:
        parser.error(f"unknown workload for these systems: {', '.join(unknown)}")
    if min(args.rounds, args.seconds, args.warm_up, args.jvm_warm_up) <= 0:
        parser.error("the number of rounds and all durations must be positive")
    if not 0 <= args.delay <= 100:
        parser.error("--delay must be between 0 and 100")
    args.workloads = args.workloads or (COMMON if args.all_systems else list(TARGETS))
    return args


def build_stacks(args: argparse.Namespace) -> dict[str, Stack]:
    def stack(client: list[str | Path], server: Path) -> Stack:
        return Stack(client, partial(clusters.etcd_compatible, server, links), args.warm_up)

    programs, conclave = args.build.resolve() / "bench", args.build / "bin/conclave"
    links = clusters.Links(programs / "delay_proxy", args.delay)
    go = build_go_client(programs)
    stacks = {SDK: stack([programs / "orders_client"], conclave), ETCD: stack([go, "etcd"], args.peers / "etcd")}
    if args.release:
        client = build_released_client(HERE / "client.cc", args.release, programs / "orders_released_client")
        stacks["Release"] = stack([client], args.release / "bin/conclave")
    if args.all_systems:
        stacks["ZooKeeper"] = Stack([go, "zookeeper"], partial(clusters.zookeeper, links), args.jvm_warm_up)
        if not args.delay:  # Consul's servers learn each other's ports by gossip, which bypasses the proxies
            stacks["Consul"] = Stack([go, "consul"], partial(clusters.consul, args.peers / "consul"), args.warm_up)
    else:
        stacks[GO_ON_CONCLAVE] = stack([go, "etcd"], conclave)
    return stacks


def measure(workload: str, stacks: dict[str, Stack], rounds: int, seconds: float) -> Table:
    """Returns the rows WORKLOAD:FIGURE. A stack whose client reports no figures lacks the feature, and is left out."""
    lacking = set()
    if workload == "discover-1":
        seconds *= 10  # its pauses allow only about 10 samples per second

    def run(name: str) -> Results:
        stack = stacks[name]
        try:
            with stack.cluster() as (endpoints, stack.version):
                before = cpu_ticks()
                done = subprocess.run([*stack.client, endpoints, *workload.split("-"), str(stack.warm_up), str(seconds)],
                                      capture_output=True, text=True, timeout=stack.warm_up + seconds + 60, check=False)
                steal = steal_since(before)
            if done.returncode != 0:
                raise RuntimeError(f"the client exited with status {done.returncode}:\n{done.stderr[:2000]}")
            if not (figures := json.loads(done.stdout)):
                lacking.add(name)
            return {f"{workload}:{figure}": (value, UNITS[figure], steal) for figure, value in figures.items()}
        except FAILURES as error:
            print(f"{workload} failed on {name}: {type(error).__name__}: {error}", file=sys.stderr)
            return {}

    expected = ("median", "p99") if workload in LATENCIES else ("rate", "cpu")
    table = alternate({f"{workload}:{figure}": UNITS[figure] for figure in expected}, stacks, rounds, run)
    for row in table.values():
        for name in lacking:
            del row["median"][name]
    return table


def lead(row: dict[str, Any], other: str) -> float | None:
    """Returns how many times better the SDK on Conclave is."""
    own, theirs = row["median"].get(SDK), row["median"].get(other)
    if not own or not theirs:
        return None
    return theirs / own if row["unit"] == MS else own / theirs


def cell(table: Table, key: str, stack: str) -> str:
    medians = table[key]["median"]
    if medians.get(stack) is None:
        return "**failed**" if stack in medians else ""
    if table[key]["unit"] == MS:
        return f"{medians[stack]:.2f} ms"
    return f"{medians[stack]:,.0f}/s ({table[key.replace(':rate', ':cpu')]['median'][stack]:,.0f} µs)"


def main() -> int:
    args = parse_arguments()
    stacks = build_stacks(args)
    others = [name for name in stacks if name not in (SDK, GO_ON_CONCLAVE)]
    columns = [*stacks, *(f"Lead over {name}" for name in others), "Target over etcd"]
    print(f"| Workload | {' | '.join(columns)} |\n|---|{'--:|' * len(columns)}", flush=True)
    table: Table = {}
    missed = False
    for workload in args.workloads:
        table |= (rows := measure(workload, stacks, args.rounds, args.seconds))
        for key, row in rows.items():
            if key.endswith(":cpu"):
                continue
            target, reached = None if args.delay else TARGETS.get(workload), lead(row, ETCD)
            below = bool(target and reached and reached < target)
            missed |= below
            cells = [f"`{key.removesuffix(':rate')}`{noise_warning(row)}", *(cell(table, key, name) for name in stacks),
                     *(f"{ratio:.2f}x" if (ratio := lead(row, name)) else "" for name in others),
                     f"{target}x{' **missed**' if below else ''}" if target else ""]
            print(f"| {' | '.join(cells)} |", flush=True)
        if args.json:
            versions = {name: stack.version for name, stack in stacks.items()}
            results = {"versions": versions, "delay_ms": args.delay, "rows": table}
            args.json.write_text(json.dumps(results, indent=1) + "\n")
    print(f"\nMedians of {args.rounds} round(s); client CPU time per operation in parentheses.")
    if args.delay:
        print(f"Traffic between the servers was delayed by {args.delay:g} ms in each direction.")
    print("; ".join(f"{name}: {stack.version}" for name, stack in stacks.items()) + ".")
    return 1 if missed or any(None in row["median"].values() for row in table.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
