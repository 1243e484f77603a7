#!/usr/bin/env python3
"""A killed leader is replaced because its connections close, and one broken link causes no election.

The election timeout is longer than any wait here, so every election is one that a closed connection started.
"""
import sys

from accounts import call
from cluster import Cluster, eventually

NEVER = ["--election-timeout", "50000"]
SUSPICION = "lost the connections to the leader"


def reset_link(cluster, leader, follower):
    """Until the follower has noticed; it may reconnect in one direction before the other is closed."""
    before = follower.log().count(SUSPICION)

    def reset():
        # Only a connected follower can notice, and it keeps its last suspicion until the leader reaches it again.
        leader.put("link", "up", timeout=20)
        follower.read("link", timeout=20)
        cluster.cut((leader, follower), (follower, leader))
        cluster.heal(broken=True)
        return follower.log().count(SUSPICION) > before
    eventually(reset, 20, f"{follower.name} suspects the leader")
    follower.read("k", timeout=20)


def main():
    cluster = Cluster(sys.argv[1], proxied=True)
    first, leader, last = cluster
    first.flags = ["--election-timeout", "2000"]  # only for the first election
    leader.flags = last.flags = NEVER
    with cluster:
        call(first, "maintenance/transfer-leadership", targetID=leader.member_id, timeout=20)
        leader.put("k", "before", timeout=20)
        term = leader.status(timeout=20)["raftTerm"]

        first.kill()
        first.flags = NEVER
        first.start()
        for _ in range(3):
            reset_link(cluster, leader, first)
        leader.put("k", "after the resets", timeout=20)
        for member in cluster:
            member.read("k", timeout=20)
            assert member.status(timeout=20)["raftTerm"] == term, f"{member.name} saw an election"
        assert SUSPICION not in last.log() + leader.log()

        leader.kill()
        elected = cluster.leader(seconds=20)
        for member in (first, last):
            assert member.read("k", timeout=20)["kvs"][0]["version"] == "2"
        elected.put("k", "after the crash", timeout=20)
        print("one link was reset without an election, and the killed leader was replaced: ok")


if __name__ == "__main__":
    main()
