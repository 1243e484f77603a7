#!/usr/bin/env python3
"""Runs a benchmark at a tenth and at full size, prints the ratios, and fails if a bound is missed. See README.md."""
import argparse
import math
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "cluster"))
from sizes import client_churn, large_store, lock_history, many_instances, many_members, space_usage
from sizes.report import Report, compare, say
from workloads.servers import FAILURES

BENCHMARKS = {"store": large_store, "instances": many_instances, "members": many_members, "locks": lock_history,
              "clients": client_churn, "usage": space_usage}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="benchmark", required=True)
    for name, module in BENCHMARKS.items():
        command = commands.add_parser(name, help=module.__doc__, description=module.__doc__)
        command.add_argument("--server", default="build/bin/conclave {flags}", metavar="COMMAND",
                             help="default: 'build/bin/conclave {flags}'")
        command.add_argument("--scales", type=float, nargs="+", default=[0.1, 1], metavar="SCALE",
                             help="fractions of the full size; default: 0.1 1")
        module.add_arguments(command)
    args = parser.parse_args()
    if "{flags}" not in args.server or "{tls}" in args.server or "{auth}" in args.server:
        parser.error("--server must contain {flags}; {tls} and {auth} are not supported")
    if not all(0 < scale < math.inf for scale in args.scales):
        parser.error("--scales must be positive")
    return args


def main() -> int:
    args = parse_arguments()
    reports = [Report(scale) for scale in sorted(set(args.scales))]
    for report in reports:
        say(f"{args.benchmark} at scale {report.scale:g}")
        try:
            BENCHMARKS[args.benchmark].run(args, report)
        except FAILURES as error:
            report.missed.append(f"scale {report.scale:g}: {type(error).__name__}: {error}")
            break
    missed = compare(reports)
    for text in missed:
        print(f"FAILED: {text}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
