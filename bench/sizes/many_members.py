"""Put rate and latency with three, five and seven members."""
import argparse
import tempfile
from pathlib import Path

from workloads.catalog import PUT
from workloads.generators import h2load
from workloads.servers import Member, leader, running_cluster, settle

from .report import Report, peak_mb, term

# Name: puts at full size, connections, and streams on each.
LOADS = {"1 client": (10_000, 1, 1), "200 clients": (300_000, 8, 25)}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--members", type=int, nargs="+", default=[3, 5, 7], help="default: 3 5 7")


def measure(members: list[Member], load: str, report: Report) -> None:
    puts, connections, streams = LOADS[load]
    total, name = max(connections * streams, int(puts * report.scale)), f"{len(members)} members, {load}"
    with tempfile.TemporaryDirectory() as directory:
        log = Path(directory, "requests.tsv")
        rate = h2load(leader(members), "KV/Put", PUT, total, connections=connections, streams=streams,
                      options=(f"--log-file={log}",))
        latencies = sorted(int(line.split()[2]) / 1000 for line in log.read_text().splitlines())
    report.add(f"{name}: rate", rate, "puts/s")
    report.add(f"{name}: time", total / rate, "s", linear=True)
    report.add(f"{name}: median", latencies[len(latencies) // 2], "ms")
    report.add(f"{name}: p99", latencies[len(latencies) * 99 // 100], "ms")
    report.add(f"{name}: longest", latencies[-1], "ms", limit=500)


def run(args: argparse.Namespace, report: Report) -> None:
    for size in args.members:
        with running_cluster(args.server, size) as members:
            settle(members)
            first_term = term(members)
            for load in LOADS:
                measure(members, load, report)
                settle(members)  # every member has applied every put
            report.add(f"{size} members: elections", term(members) - first_term, limit=0)
            report.add(f"{size} members: peak memory of a member", max(map(peak_mb, members)), "MB", linear=True)
