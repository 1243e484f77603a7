#!/usr/bin/env python3
"""Three members, of which the quorum needs one whose disk is slow or hangs.

slow_quorum_test.py CASE SERVER CONCLAVECTL STUCK_DISK
"""
import contextlib
import subprocess
import sys
import time

from cluster import Cluster, eventually
from cluster_stuck_test import Disk

CASE, SERVER, CTL, STUCK_DISK = sys.argv[1:]


@contextlib.contextmanager
def cluster_with_disks():
    cluster = Cluster(SERVER, flags=["--heartbeat-interval", "100", "--election-timeout", "1000"])
    for member in cluster:
        member.disk = Disk(member, STUCK_DISK)
    with cluster:
        yield cluster


def term(member):
    return int(member.status()["raftTerm"])


def write_for(member, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(TimeoutError):
            member.post("/v3/kv/put", {"key": "a2V5"}, timeout=0.5)
        time.sleep(0.1)


def election():
    with cluster_with_disks() as cluster:
        old, others = cluster.leader(), cluster.followers()
        first = term(old)
        others[0].disk.slow_down(2200)
        old.kill()
        assert term(cluster.leader(others, seconds=45)) <= first + 3


def transfer():
    with cluster_with_disks() as cluster:
        leader, (other, down) = cluster.leader(), cluster.followers()
        command = [CTL, "--endpoints", f"http://127.0.0.1:{other.port}", "lock", "orders"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as holder, contextlib.ExitStack() as stack:
            stack.callback(holder.kill)
            key = holder.stdout.readline().strip()
            first = term(leader)
            down.kill()
            leader.disk.hold("syncs")
            write_for(other, 15)
            leader.disk.go_on()
            eventually(lambda: other.put("again", "v"), 30, "writes continue")
            assert term(other) == first
            assert holder.poll() is None and other.read(key).get("kvs"), "the lock was lost"


def steady():
    with cluster_with_disks() as cluster:
        leader, slow = cluster.leader(), cluster.followers()[0]
        slow.disk.slow_down(4000)
        write_for(leader, 20)
        assert slow.log().count("member is stalled") == 1 and "no longer stalled" not in slow.log(), slow.log()
        slow.disk.go_on()
        eventually(slow.is_healthy, 45, "the member resumes")


def health():
    with cluster_with_disks() as cluster:
        leader, followers = cluster.leader(), cluster.followers()
        for follower in followers:
            follower.disk.hold("syncs")
        write_for(leader, 0.1)
        eventually(lambda: leader.get("/health")[0] == 503, 20, "/health fails")
        # It is the only member that a load balancer can still send keepalives to.
        assert leader.get("/readyz")[0] == 200
        followers[0].disk.go_on()
        eventually(lambda: leader.get("/health")[0] == 200, 20, "/health passes again")
        followers[1].disk.go_on()


{case.__name__: case for case in (election, transfer, steady, health)}[CASE]()
