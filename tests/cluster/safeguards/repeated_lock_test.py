#!/usr/bin/env python3
"""Lock and Campaign calls that a client cancels and repeats with the same lease.

repeated_lock_test.py PROGRAM
"""
import sys

from cluster import Cluster
from member_states import metric
from server import b64
from services_test import answer, begin, call, keys, lease, wait_for


class Contender:
    """One lease that contends for a name which another lease holds."""

    def __init__(self, leader, path, name):
        self.leader, self.path, self.prefix = leader, path, name + "/"
        self.holder = lease(leader, 600)
        call(leader, path, {"name": b64(name), "lease": self.holder})
        self.request = {"name": b64(name), "lease": lease(leader, 600)}
        self.key = f"{name}/{int(self.request['lease']):x}"

    def version(self):
        found = call(self.leader, "/v3/kv/range", {"key": b64(self.key)}).get("kvs")
        return int(found[0]["version"]) if found else 0

    def wait_on(self, member):
        """Returns the connection of a call, once it watches the holder's key."""
        before = watchers(member)
        connection = begin(member, self.path, self.request)
        wait_for("the call waits", lambda: watchers(member) > before)
        return connection

    def end_holder(self):
        call(self.leader, "/v3/lease/revoke", {"ID": self.holder})


def watchers(member):
    return metric(member, "etcd_debugging_mvcc_watcher_total")


def cancel(connection, member):
    before = watchers(member)
    connection.close()
    wait_for("the member notices the cancellation", lambda: watchers(member) < before)


def late_removal_spares_the_winner(cluster, path, order):
    leader, stalled = cluster.leader(), cluster.followers()[0]
    contender = Contender(leader, path, path + order)
    winner = contender.wait_on(leader) if order == "winner first" else None
    canceled = contender.wait_on(stalled)
    cluster.isolate([stalled])
    cancel(canceled, stalled)
    if order == "winner second":
        winner = contender.wait_on(leader)
    contender.end_holder()
    assert answer(winner or begin(leader, path, contender.request))[0] == 200
    applied = int(leader.status()["raftIndex"])
    cluster.heal()
    wait_for("the removal is applied", lambda: int(leader.status()["raftAppliedIndex"]) > applied)
    assert keys(leader, contender.prefix) == [contender.key], (path, order)


def canceling_both_calls_removes_the_key(cluster, path, same_member, step):
    leader = cluster.leader()
    contender = Contender(leader, path, f"{path}-{same_member}-{step}")
    members = [leader, leader if same_member else cluster.followers()[0]]
    for connection, member in [(contender.wait_on(member), member) for member in members][::step]:
        cancel(connection, member)
    wait_for("the key is removed", lambda: contender.version() == 0)


def repeat_outlasts_a_removal_just_before_its_claim(cluster, path):
    leader, stalled = cluster.leader(), cluster.followers()[0]
    contender = Contender(leader, path, path + "-rejoin")
    canceled = contender.wait_on(leader)
    applied = int(leader.status()["raftIndex"])
    cluster.isolate([stalled], outgoing=False)
    repeat = begin(stalled, path, contender.request)
    wait_for("the repeat finds the key", lambda: int(leader.status()["raftAppliedIndex"]) > applied)
    cancel(canceled, leader)
    wait_for("the key is removed", lambda: contender.version() == 0)
    cluster.heal()
    contender.end_holder()
    assert answer(repeat)[0] == 200
    assert keys(leader, contender.prefix) == [contender.key]


def main():
    with Cluster(sys.argv[1], proxied=True) as cluster:
        for path in ("/v3/lock/lock", "/v3/election/campaign"):
            repeat_outlasts_a_removal_just_before_its_claim(cluster, path)
            for order in ("winner first", "winner second", "winner after the release"):
                late_removal_spares_the_winner(cluster, path, order)
            for same_member in (True, False):
                for step in (1, -1):
                    canceling_both_calls_removes_the_key(cluster, path, same_member, step)


if __name__ == "__main__":
    main()
