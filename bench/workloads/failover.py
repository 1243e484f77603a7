"""Measures the time from a leader crash to the next acknowledged write."""
import asyncio
import json
import random
import statistics
import time
from contextlib import suppress

from server import b64

from .servers import Member, leader, settle

KILLS = 5
PROBE_INTERVAL = 0.002  # between two probes; the survivors take turns
PROBE_SECONDS = 0.5  # limits the probes in flight to 250
GIVE_UP_SECONDS = 60
QUIET_SECONDS = 1.5  # exceeds the election timeout, so that a restarted member is an ordinary follower again


async def put(member: Member, key: str) -> bool:
    body = json.dumps({"key": b64(key), "value": b64("v")})
    headers = "".join(f"{name}: {value}\r\n" for name, value in member.headers.items())
    reader, writer = await asyncio.open_connection("127.0.0.1", member.port, ssl=member.tls)
    try:
        writer.write(f"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\n{headers}"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return (await reader.readline()).startswith(b"HTTP/1.1 200")
    finally:
        writer.transport.abort()


async def first_write(survivors: list[Member], key: str) -> float:
    """Returns when the first put was acknowledged. No probe waits for another, so a lost request delays nothing."""
    acknowledged: list[float] = []
    in_flight: set[asyncio.Task[None]] = set()

    async def probe(member: Member) -> None:
        with suppress(OSError):
            if await asyncio.wait_for(put(member, key), PROBE_SECONDS):
                acknowledged.append(time.monotonic())

    deadline, sent = time.monotonic() + GIVE_UP_SECONDS, 0
    while not acknowledged:
        if time.monotonic() > deadline:
            raise RuntimeError(f"no write succeeded within {GIVE_UP_SECONDS} s")
        task = asyncio.create_task(probe(survivors[sent % len(survivors)]))
        in_flight.add(task)
        task.add_done_callback(in_flight.discard)
        sent += 1
        await asyncio.sleep(PROBE_INTERVAL)
    return acknowledged[0]


def failover_ms(members: list[Member]) -> float:
    """The median over several kills. The clock starts at the signal, and the probes once the process is gone."""
    gaps = []
    for number in range(KILLS):
        settle(members)
        time.sleep(QUIET_SECONDS + random.uniform(0, 0.1))  # at any point between two heartbeats
        killed, key = leader(members), f"failover/{number}"
        survivors = [member for member in members if member is not killed]
        begin = time.monotonic()
        killed.kill()
        gaps.append(1000 * (asyncio.run(first_write(survivors, key)) - begin))
        killed.start()
        if not all(member.call("kv/range", key=b64(key)).get("kvs") for member in members):
            raise RuntimeError(f"the acknowledged write of {key} is missing")
    return statistics.median(gaps)
