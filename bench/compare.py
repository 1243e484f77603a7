#!/usr/bin/env python3
"""Runs the same workloads against several etcd-compatible servers and prints medians and ratios. See README.md."""
import argparse
import json
import statistics
import sys
from http.client import HTTPException
from pathlib import Path
from subprocess import TimeoutExpired

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "cluster"))
from workloads.catalog import WORKLOADS


def parse_server(text: str) -> tuple[str, str]:
    name, _, template = text.partition("=")
    if "{flags}" not in template:
        raise argparse.ArgumentTypeError("expected NAME=COMMAND, with {flags} in COMMAND")
    return name, template


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="\n  ".join(["workloads:", *WORKLOADS]))
    parser.add_argument("--server", action="append", required=True, type=parse_server, metavar="NAME=COMMAND",
                        help="for example etcd='etcd {flags}'; add {tls} or {auth} to enable them; "
                             "the first server is the baseline")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the results of all rounds to FILE")
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD", help="default: all")
    args = parser.parse_args()
    if unknown := [name for name in args.workloads if name not in WORKLOADS]:
        parser.error(f"unknown workload: {', '.join(unknown)}")
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    if len(dict(args.server)) != len(args.server):
        parser.error("server names must be unique")
    return args


def measure(workload: str, servers: dict[str, str], rounds: int) -> dict[str, list[float]]:
    """Alternates between the servers, so that background load affects all of them."""
    results: dict[str, list[float]] = {server: [] for server in servers}
    for _ in range(rounds):
        for server, template in servers.items():
            try:
                results[server].append(WORKLOADS[workload].run(template))
            except (AssertionError, HTTPException, OSError, RuntimeError, TimeoutExpired, ValueError) as error:
                print(f"{workload} failed on {server}: {error}", file=sys.stderr)
    return results


def describe(median: float | None, baseline: float | None) -> str:
    if median is None:
        return "failed"
    return f"{median:,.0f}" + (f" ({median / baseline:.2f}x)" if baseline else "")


def main() -> int:
    args = parse_arguments()
    table, failed = {}, False
    for workload in args.workloads or WORKLOADS:
        results = measure(workload, dict(args.server), args.rounds)
        medians = {server: statistics.median(values) if len(values) == args.rounds else None
                   for server, values in results.items()}
        failed |= None in medians.values()
        baseline, unit = next(iter(medians.values())), WORKLOADS[workload].unit
        cells = " | ".join(f"{server} {describe(median, baseline)}" for server, median in medians.items())
        print(f"{workload:24} {cells}  [{unit}]", flush=True)
        table[workload] = {"unit": unit, "median": medians, "rounds": results}
    if args.json:
        args.json.write_text(json.dumps(table, indent=1) + "\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
