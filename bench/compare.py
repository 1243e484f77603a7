#!/usr/bin/env python3
"""Runs the same workloads against several etcd-compatible servers and prints medians and ratios. See README.md."""
import argparse
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "cluster"))
from workloads.catalog import SHARED_FILLS, WORKLOADS
from workloads.measurements import Figures
from workloads.rounds import Results, Table, alternate, cpu_ticks, noise_warning, steal_since
from workloads.servers import FAILURES, running_cluster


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
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the results of all rounds to FILE, "
                                                                  "after every workload")
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD", help="default: all")
    args = parser.parse_args()
    if unknown := [name for name in args.workloads if name not in WORKLOADS]:
        parser.error(f"unknown workload: {', '.join(unknown)}")
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    if len(dict(args.server)) != len(args.server):
        parser.error("server names must be unique")
    return args


def groups(names: list[str]) -> list[list[str]]:
    """Puts the workloads that share a fill into one group, and every other workload into its own."""
    found: dict[object, list[str]] = {}
    for name in dict.fromkeys(names):
        fill = WORKLOADS[name].prepare
        found.setdefault(fill if fill in SHARED_FILLS else name, []).append(name)
    return [sorted(group, key=list(WORKLOADS).index) for group in found.values()]


def run(group: list[str], server: str, template: str) -> Results:
    """Runs the workloads on one new cluster, up to the first failure."""
    rows, name = {}, group[0]
    try:
        with running_cluster(template, WORKLOADS[name].size) as members:
            WORKLOADS[name].prepare(members)
            for name in group:
                before = cpu_ticks()
                result = WORKLOADS[name].measure(members)
                steal = steal_since(before)
                figures = result if isinstance(result, Figures) else Figures(result)
                rows[name] = (figures.value, WORKLOADS[name].unit, steal)
                rows.update({f"{name}:{extra}": (*figure, steal) for extra, figure in figures.extras.items()})
    except FAILURES as error:
        print(f"{name} failed on {server}: {type(error).__name__}: {error}", file=sys.stderr)
    return rows


def measure(group: list[str], servers: dict[str, str], rounds: int) -> Table:
    units = {name: WORKLOADS[name].unit for name in group}
    table = alternate(units, servers, rounds, lambda server: run(group, server, servers[server]))
    return dict(sorted(table.items(), key=lambda item: group.index(item[0].partition(":")[0])))


def describe(median: float | None, baseline: float | None) -> str:
    if median is None:
        return "failed"
    return f"{median:,.{0 if median >= 100 else 1}f}" + (f" ({median / baseline:.2f}x)" if baseline else "")


def main() -> int:
    args = parse_arguments()
    table: Table = {}
    for group in groups(args.workloads or list(WORKLOADS)):
        for name, row in measure(group, dict(args.server), args.rounds).items():
            baseline = next(iter(row["median"].values()))
            cells = " | ".join(f"{server} {describe(median, baseline)}" for server, median in row["median"].items())
            print(f"{name:26} {cells}  [{row['unit']}]{noise_warning(row)}", flush=True)
            table[name] = row
        if args.json:
            args.json.write_text(json.dumps(table, indent=1) + "\n")
    return 1 if any(None in row["median"].values() for row in table.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
