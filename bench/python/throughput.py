#!/usr/bin/env python3
"""Compares the Python SDK with aetcd and etcd3gw on one server, and prints a Markdown table.

The exit status is 1 if a round fails or a target is missed. See ../README.md.
"""
import argparse
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parents[1] / "tests" / "cluster")]
from workloads.measurements import expect
from workloads.rounds import Results, Table, alternate, cpu_ticks, noise_warning, steal_since
from workloads.servers import FAILURES

from accounts import call
from drivers import DRIVERS, KEY, LISTED, REVISIONS, VALUE, WATCHED
from server import Server, b64

# A case's name ends in its number of tasks. A target is the least ratio of AsyncClient to the faster peer.
TARGETS = {"get-1": 2, "get-32": 2, "put-1": 2, "put-32": 2, "lock-1": 2, "lock-32": 2, "list-1": 1, "watch-1": 1}
WITH_FLOOR = ("get-1", "put-1", "lock-1")
PEERS = ("aetcd", "etcd3gw")
WRITES = {"put": 1, "lock": 2}  # revisions per operation
UNITS = {"rate": "operations/s", "cpu": "µs of client CPU per operation"}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/bin/conclave", metavar="PROGRAM", help="default: %(default)s")
    parser.add_argument("--client", action="append", choices=DRIVERS, help="may be repeated; default: all")
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=1.2, help="of one measurement; default: %(default)s")
    parser.add_argument("--warm-up", type=float, default=0.2, metavar="SECONDS", help="default: %(default)s")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write all rounds to FILE")
    parser.add_argument("cases", nargs="*", default=list(TARGETS), metavar="CASE", help=f"default: {' '.join(TARGETS)}")
    args = parser.parse_args()
    if unknown := [case for case in args.cases if case not in TARGETS]:
        parser.error(f"unknown case: {', '.join(unknown)}")
    if min(args.rounds, args.seconds, args.warm_up) <= 0:
        parser.error("the number of rounds and all durations must be positive")
    return args


def fill(server: Server, case: str) -> None:
    keys = [WATCHED] * len(REVISIONS) if case == "watch-1" else [key for key, _ in LISTED]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda key: call(server, "kv/put", key=b64(key), value=b64(VALUE)), keys))


def revision(server: Server) -> int:
    return int(call(server, "kv/range", key=b64(KEY))["header"]["revision"])


def run_round(server: Server, case: str, args: argparse.Namespace, client: str) -> Results:
    operation, tasks = case.split("-")
    command = [sys.executable, HERE / "one_round.py", client, server.port, operation, tasks, args.warm_up, args.seconds]
    try:
        first, ticks = revision(server), cpu_ticks()
        done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False,
                              timeout=args.warm_up + args.seconds + 60)
        steal = steal_since(ticks)
        if done.returncode != 0:
            raise RuntimeError(f"the client exited with status {done.returncode}:\n{done.stderr[-2000:]}")
        warm_up, measured = json.loads(done.stdout)
        writes = (warm_up["count"] + measured["count"]) * WRITES.get(operation, 0)
        expect("new revisions", revision(server) - first, writes)
    except FAILURES as error:
        print(f"{case} failed with {client}: {type(error).__name__}: {error}", file=sys.stderr)
        return {}
    count = measured["count"] * (len(REVISIONS) if operation == "watch" else 1)
    figures = {"rate": count / measured["seconds"], "cpu": 1e6 * measured["cpu"] / count}
    return {name: (value, UNITS[name], steal) for name, value in figures.items()}


def lead(table: Table, client: str) -> float | None:
    """Returns the ratio of the client's rate to that of the faster peer."""
    rates = table["rate"]["median"]
    peers = [rates[peer] for peer in PEERS if peer in rates]
    return rates[client] / max(peers) if rates.get(client) and peers and all(peers) else None


def cell(table: Table, client: str) -> str:
    rates = table["rate"]["median"]
    if rates.get(client) is None:
        return "**failed**" if client in rates else ""
    ratio = None if client in PEERS else lead(table, client)
    return f"{rates[client]:,.0f}/s ({table['cpu']['median'][client]:,.1f} µs)" + (f", {ratio:.2f}x" if ratio else "")


def main() -> int:
    args = parse_arguments()
    clients = [name for name in DRIVERS if name in (args.client or DRIVERS)]
    print(f"| Case | {' | '.join(clients)} | Target |\n|---|{'--:|' * (len(clients) + 1)}", flush=True)
    tables, failed = {}, False
    for case in args.cases:
        with Server(args.server) as server:
            fill(server, case)
            able = [name for name in clients if name != "floor" or case in WITH_FLOOR]
            table = tables[case] = alternate(UNITS, able, args.rounds, partial(run_round, server, case, args))
        ratio = lead(table, "AsyncClient")
        missed = ratio is not None and ratio < TARGETS[case]
        failed |= missed or None in table["rate"]["median"].values()
        print(f"| `{case}`{noise_warning(table['rate'])} | {' | '.join(cell(table, name) for name in clients)} | "
              f"{TARGETS[case]}x{' **missed**' if missed else ''} |", flush=True)
        if args.json:
            args.json.write_text(json.dumps(tables, indent=1) + "\n")
    print(f"\nMedians of {args.rounds} round(s) on Python {sys.version.split()[0]}: rate, client CPU time per operation, "
          "and ratio to the faster peer.")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
