"""Lock traffic of ten times the quota on three members with the Compose settings."""
import argparse
import asyncio
import json
import shlex
import time
from collections.abc import Iterator
from contextlib import closing

from workloads.servers import Member, running_cluster

from compose_settings import compose_flags
from server import b64

from .gateway import Gateway
from .report import Report, peak_mb, reset_peak, say

QUOTA_BYTES = 64 << 20
ROUNDS = 10  # each writes keys of the quota's size
CLIENTS_PER_MEMBER = 16
KEY_SUFFIX_BYTES = 16  # a slash and the lease ID


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--name-bytes", type=int, default=500, help="length of a lock's name; default: 500")


async def lock_and_unlock(member: Member, names: Iterator[str]) -> None:
    """Does not retry a lock, so a failure ends the run."""
    with closing(Gateway([member.port], 0)) as gateway:
        lease = (await gateway.call("lease/grant", TTL=3600))["ID"]
        for name in names:
            held = await gateway.exchange("lock/lock", json.dumps({"name": b64(name), "lease": lease}).encode())
            await gateway.exchange("lock/unlock", json.dumps({"key": json.loads(held)["key"]}).encode())
        await gateway.call("lease/revoke", ID=lease)


async def run_round(members: list[Member], names: Iterator[str]) -> None:
    await asyncio.gather(*(lock_and_unlock(member, names) for member in members * CLIENTS_PER_MEMBER))


def run(args: argparse.Namespace, report: Report) -> None:
    quota = int(QUOTA_BYTES * report.scale)
    locks = quota // (2 * (args.name_bytes + KEY_SUFFIX_BYTES)) + 1  # each stores its key and a tombstone
    with running_cluster(f"{args.server} {shlex.join(compose_flags())} --quota-backend-bytes={quota}", 3) as members:
        peaks, began = [], time.monotonic()
        for number in range(ROUNDS):
            for member in members:
                reset_peak(member)
            asyncio.run(run_round(members, (f"orders/{number}-{i}".ljust(args.name_bytes) for i in range(locks))))
            peaks.append(max(map(peak_mb, members)))
            say(f"{number + 1} times the quota: peak memory of a member {peaks[-1]:.0f} MB")
        report.add("locks", (members[0].revision() - 1) // 2)
        report.add("rate", ROUNDS * locks / (time.monotonic() - began), "locks/s")
        report.add("compactions", sum(member.log().count("compacted the oldest history") for member in members))
        report.add("peak memory of a member", max(peaks), "MB", linear=True)
        report.add("peak memory, rounds 8-10 over rounds 3-5", max(peaks[7:]) / max(peaks[2:5]), limit=1.2)
