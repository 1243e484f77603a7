"""Time and memory of `conclavectl usage` on a million keys, each with its own prefix, and again once they are deleted."""
import argparse
import json
import os
import subprocess
import time

from workloads.servers import Member, running_cluster

from server import b64

from .report import Report, peak_mb, reset_peak

KEYS = 1_000_000
KEYS_PER_TRANSACTION = 100
VALUE = b64("v" * 100)
MEMORY_MB_MAX = 100


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--ctl", default="build/bin/conclavectl", help="default: build/bin/conclavectl")


def scan(ctl: str, member: Member, report: Report, phase: str) -> dict[str, int]:
    """Returns the totals. The command's peak memory is at least that of this script, which starts it."""
    reset_peak(member)
    began, before = time.monotonic(), peak_mb(member)
    with subprocess.Popen([ctl, f"--endpoints=127.0.0.1:{member.port}", "usage", "-w", "json"], stdout=subprocess.PIPE) as process:
        assert process.stdout
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, f"conclavectl usage failed: {output!r}"
    report.add(f"{phase}: time", time.monotonic() - began, "s", linear=True)
    report.add(f"{phase}: peak memory of the command", usage.ru_maxrss * 1024 / 1e6, "MB", limit=MEMORY_MB_MAX)
    report.add(f"{phase}: growth of the member's memory", peak_mb(member) - before, "MB")
    totals: dict[str, int] = json.loads(output)["total"]
    return totals


def run(args: argparse.Namespace, report: Report) -> None:
    keys = int(KEYS * report.scale)
    with running_cluster(args.server, 1) as [member]:
        for first in range(0, keys, KEYS_PER_TRANSACTION):
            numbers = range(first, min(keys, first + KEYS_PER_TRANSACTION))
            member.call("kv/txn", success=[{"request_put": {"key": b64(f"{n:07}/key"), "value": VALUE}} for n in numbers])
        assert scan(args.ctl, member, report, "live")["keys"] == keys
        subprocess.run([args.ctl, f"--endpoints=127.0.0.1:{member.port}", "del", "", "--prefix", "--yes", "--batch-size=10000"],
                       stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL, check=True)
        assert scan(args.ctl, member, report, "deleted")["history_versions"] == keys
