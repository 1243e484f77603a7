#!/usr/bin/env python3
"""Bytes and time that a restarted follower needs to catch up over a slow link, relative to what it missed.

    catch_up.py build/bin/conclave [OTHER_BUILD...] [--behind 10] [--link 2] [--writes 0]

More than 16 MiB behind, the follower needs a snapshot. All connections to the follower share the link.
"""
import argparse
import asyncio
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "cluster"))
from cluster import Cluster

VALUE = "x" * 100_000
CHUNK_BYTES = 16_384
SECONDS_MAX = 120
BURST_SECONDS = 0.05  # makes up for sleeps that end late


class SlowLink:
    """Replaces the proxy's copy loop: paces and counts the traffic of connections to one member."""

    def __init__(self, receiver: str, bytes_per_second: float) -> None:
        self.receiver, self.bytes_per_second = receiver, bytes_per_second
        self.bytes, self.busy_until = 0, 0.0

    async def pump(self, link: tuple[str, str], reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while data := await reader.read(CHUNK_BYTES):
                if link[1] == self.receiver:
                    self.bytes += len(data)
                    begins = max(self.busy_until, time.monotonic() - BURST_SECONDS)
                    self.busy_until = begins + len(data) / self.bytes_per_second
                    await asyncio.sleep(self.busy_until - time.monotonic())
                writer.write(data)
                await writer.drain()
        except OSError:
            pass


def measure(program: str, behind: float, rate: float, writes: float) -> str:
    with Cluster(program, proxied=True) as cluster:
        leader, follower = cluster.leader(), cluster.followers()[0]
        follower.kill()
        link = SlowLink(follower.name, rate)
        cluster.wires.pump = link.pump
        written = 0

        def write_up_to(total: float) -> None:
            nonlocal written
            while written < total:
                leader.put("k", VALUE)
                written += len(VALUE)

        write_up_to(behind)
        began, caught_up = time.monotonic(), False
        follower.start(wait=False)
        while not caught_up and time.monotonic() < began + SECONDS_MAX:
            write_up_to(behind + writes * (time.monotonic() - began))
            target = int(leader.status(timeout=10)["raftAppliedIndex"])
            time.sleep(0.1)
            caught_up = int(cluster.statuses([follower]).get(follower, {}).get("raftAppliedIndex", 0)) >= target
        took = time.monotonic() - began
        return (f"{written / 1e6:.1f} MB missed, {link.bytes / 1e6:.1f} MB sent ({link.bytes / written:.2f}x), "
                f"{follower.log().count('fetching a snapshot')} snapshots, "
                f"{'caught up' if caught_up else 'still behind'} after {took:.1f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--behind", type=float, default=10, help="MB written while the follower is down")
    parser.add_argument("--link", type=float, default=2, help="MB/s")
    parser.add_argument("--writes", type=float, default=0, help="MB/s written while it catches up")
    args = parser.parse_args()
    for program in args.programs:
        print(f"{program}: {measure(program, args.behind * 1e6, args.link * 1e6, args.writes * 1e6)}", flush=True)


if __name__ == "__main__":
    main()
