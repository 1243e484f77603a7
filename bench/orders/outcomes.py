#!/usr/bin/env python3
"""Kills and freezes the leader under writes, counts the unknown outcomes of each client, and prints a Markdown table.

The exit status is 1 if the current SDK has an unknown or a wrong outcome. See ../README.md.
"""
import argparse
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parents[1] / "tests" / "cluster")]
from workloads.servers import Member, leader, running_cluster, settle

from client_builds import build_go_client, build_released_client
from server import b64, suspend, unb64

KINDS = ["put", "swap", "push", "pop"]
FROZEN_SECONDS = 3
HEALTHY_SECONDS = 0.5
PAGE_KEYS = 10_000

Outcome = tuple[str, str, str]  # kind, ID, and ok, failed or unknown


def disturb(members: list[Member], faults: int) -> None:
    for fault in range(faults):
        time.sleep(HEALTHY_SECONDS)
        victim = leader(members)
        assert victim.process
        if fault % 2 == 0:
            victim.kill()
            leader([member for member in members if member is not victim])
            victim.start()
        else:
            suspend(victim.process)
            time.sleep(FROZEN_SECONDS)
            victim.process.send_signal(signal.SIGCONT)
            victim.wait_ready()


def stored(member: Member, prefix: str) -> Iterator[dict[str, Any]]:
    start = prefix + "/"
    while kvs := member.call("kv/range", key=b64(start), range_end=b64(prefix + "0"), limit=PAGE_KEYS).get("kvs"):
        yield from kvs
        start = unb64(kvs[-1]["key"]) + "\0"


def count_wrong(member: Member, outcomes: list[Outcome]) -> int:
    """Counts the writes that were applied more or less often than their outcome allows."""
    applied = Counter({(kind, unb64(kv["key"]).removeprefix(kind + "/")): int(kv["version"])
                       for kind in ("put", "swap") for kv in stored(member, kind)})
    applied.update(("push", unb64(kv["value"])) for kv in stored(member, "queue"))
    applied.update(("push", item) for kind, item, outcome in outcomes if (kind, outcome) == ("pop", "ok"))
    allowed = {"ok": {1}, "failed": {0}, "unknown": {0, 1}}
    wrong = [(kind, name) for kind, name, outcome in outcomes
             if kind != "pop" and applied[kind, name] not in allowed[outcome]]
    lost_items = sum(kind == "push" and applied[kind, name] == 0 for kind, name in wrong)
    return len(wrong) - min(lost_items, outcomes.count(("pop", "-", "unknown")))


def measure(client: list[str | Path], server: Path, faults: int) -> tuple[list[Outcome], int]:
    """Returns all outcomes, and how many of them are wrong."""
    with running_cluster(shlex.quote(str(server)) + " {flags}", 3) as members, tempfile.TemporaryFile("w+") as output:
        command = [*client, ",".join(member.url for member in members)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.DEVNULL) as process:
            try:
                disturb(members, faults)
                process.communicate(timeout=60)
            finally:
                process.kill()
        if process.returncode != 0:
            raise RuntimeError(f"{client[0]} exited with status {process.returncode}")
        settle(members)
        output.seek(0)
        outcomes = [(kind, name, outcome) for kind, name, outcome in map(str.split, output)]
        return outcomes, count_wrong(members[0], outcomes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default="build", metavar="DIRECTORY",
                        help="has bin/conclave and bench/outcomes_client; default: build")
    parser.add_argument("--etcd", type=Path, metavar="PROGRAM", help="add etcd's Go client on this etcd")
    parser.add_argument("--release", type=Path, metavar="DIRECTORY",
                        help="add the SDK and server that `scripts/build-release 0.3.0 conclave conclave_sdk` built there")
    parser.add_argument("--faults", type=int, default=100, help="kills and freezes, in turn; default: 100")
    args = parser.parse_args()
    if args.faults <= 0:
        parser.error("the number of faults must be positive")
    programs = args.build.resolve() / "bench"
    stacks: dict[str, tuple[list[str | Path], Path]] = {"SDK": ([programs / "outcomes_client"], args.build / "bin/conclave")}
    if args.release:
        client = build_released_client(HERE / "outcomes.cc", args.release, programs / "outcomes_released_client")
        stacks["Release"] = [client], args.release / "bin/conclave"
    if args.etcd:
        stacks["Go on etcd"] = [build_go_client(programs), "outcomes"], args.etcd

    print("| Client | Writes | " + " | ".join(f"Unknown: {kind}" for kind in KINDS) + " | Failed | Wrong |")
    print("|---|" + "--:|" * (len(KINDS) + 3), flush=True)
    missed = False
    for name, (command, server) in stacks.items():
        outcomes, wrong = measure(command, server, args.faults)
        unknown = Counter(kind for kind, _, outcome in outcomes if outcome == "unknown")
        failed = sum(outcome == "failed" for _, _, outcome in outcomes)
        figures = [len(outcomes), *(unknown[kind] for kind in KINDS), failed, wrong]
        print(f"| {name} | " + " | ".join(f"{figure:,}" for figure in figures) + " |", flush=True)
        missed |= name == "SDK" and bool(unknown or wrong)
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
