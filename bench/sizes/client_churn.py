"""100,000 clients of exactly-once writes that register, write once and leave, on three members."""
import argparse
import asyncio
import json
import time
from collections.abc import Iterator
from contextlib import closing

from workloads.servers import Member, running_cluster

from member_states import metric
from server import b64

from .gateway import Gateway
from .report import Report, peak_mb, reset_peak, say

CLIENTS = 100_000
ROUNDS = 10
KEYS = 100
CONNECTIONS_PER_MEMBER = 16
FULL_TABLE_FROM_SCALE = 0.5  # smaller runs are still filling the client table in the rounds that are compared


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """This benchmark has no options of its own."""


async def register_and_write(member: Member, numbers: Iterator[int]) -> None:
    """Does not retry, so a failure ends the run."""
    with closing(Gateway([member.port], 0)) as gateway:
        for number in numbers:
            client = json.loads(await gateway.exchange("once/register", b"{}"))["client"]
            write = {"identity": {"client": client, "sequence": 1, "floor": 1},
                     "request_put": {"key": b64(f"clients/{number % KEYS}"), "value": b64(str(number))}}
            await gateway.exchange("once/write", json.dumps(write).encode())


async def run_round(members: list[Member], numbers: Iterator[int]) -> None:
    await asyncio.gather(*(register_and_write(member, numbers) for member in members * CONNECTIONS_PER_MEMBER))


def database_mb(member: Member) -> float:
    return int(member.call("maintenance/status")["dbSize"]) / 1e6


def run(args: argparse.Namespace, report: Report) -> None:
    per_round = max(1, int(CLIENTS * report.scale) // ROUNDS)
    with running_cluster(args.server, 3) as members:
        first = members[0]
        peaks, sizes, began = [], [], time.monotonic()
        for number in range(1, ROUNDS + 1):
            for member in members:
                reset_peak(member)
            asyncio.run(run_round(members, iter(range(per_round))))
            first.call("kv/compaction", revision=first.revision(), physical=True)  # only the clients may accumulate
            peaks.append(max(map(peak_mb, members)))
            sizes.append(max(map(database_mb, members)))
            say(f"{number * per_round:,} clients: {metric(first, 'conclave_once_clients'):,.0f} registered, "
                f"peak memory of a member {peaks[-1]:.1f} MB, database {sizes[-1]:.2f} MB")
        report.add("writes", first.revision() - 1)
        report.add("rate", ROUNDS * per_round / (time.monotonic() - began), "clients/s")
        report.add("evictions", metric(first, "conclave_once_evictions_total"))
        limit = 1.2 if report.scale >= FULL_TABLE_FROM_SCALE else None
        for name, values in (("peak memory of a member", peaks), ("database size", sizes)):
            report.add(name, max(values), "MB", linear=True)
            report.add(f"{name}, rounds 8-10 over rounds 5-7", max(values[7:]) / max(values[4:7]), limit=limit)
