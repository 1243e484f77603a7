#!/usr/bin/env python3
"""Connections, watches, lock waiters and reads on a follower survive its installation of a snapshot.

snapshot_clients_test.py PROGRAM
"""
import json
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, eventually
from server import b64, unb64


def call(member, method, connection=None, **request):
    status, response = member.post(f"/v3/{method}", request, timeout=60, connection=connection)
    assert status == 200, f"{member.name}: {method}: {response}"
    return response


def open_watch(member, key):
    connection = member.connect(60)
    connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64(key)}}))
    stream = connection.getresponse()
    assert json.loads(stream.readline())["result"]["created"]
    return stream


def next_values(stream, count):
    values = []
    while len(values) < count:
        values += [unb64(event["kv"]["value"]) for event in json.loads(stream.readline())["result"]["events"]]
    return values


def read_until(stop, member):
    """Serializable reads on one connection: none fails, and revisions never decrease."""
    connection = member.connect(60)
    connection.connect()
    connection.auto_open = False
    revisions = []
    while not stop.wait(0.002):
        revisions.append(int(call(member, "kv/range", connection, key=b64("key"), serializable=True)["header"]["revision"]))
    assert revisions == sorted(revisions) and revisions[0] < revisions[-1]


def truncate_logs(cluster, members):
    """Writes until the members drop their oldest log segments, then restarts them to empty their in-memory logs."""
    def segments():
        return {(member, name) for member in members for name in os.listdir(f"{member.data}/wal") if name.endswith(".wal")}

    before = segments()
    eventually(lambda: members[0].put("filler", "x" * 1_000_000) and not before & segments(), 60, "truncated logs")
    for member in members:
        member.kill()
    for member in members:
        member.start(wait=False)
    cluster.leader(members)


def install_under_clients(cluster, pool, follower, compact):
    others = [member for member in cluster if member is not follower]
    name = f"lock-{compact}"
    holder, waiter = (call(others[0], "lease/grant", TTL=600)["ID"] for _ in range(2))
    call(others[0], "lock/lock", name=b64(name), lease=holder)
    waiting = pool.submit(call, follower, "lock/lock", name=b64(name), lease=waiter)
    eventually(lambda: follower.read(name + "/", range_end=b64(name + "0"))["count"] == "2", 10, "a queued waiter")
    watch = open_watch(follower, "key")
    logged = len(follower.log())

    cluster.isolate([follower])
    leader = cluster.leader(others)
    leader.put("key", "in the snapshot")
    call(leader, "lease/revoke", ID=holder)
    truncate_logs(cluster, others)
    revision = others[0].read("key", timeout=20)["header"]["revision"]
    if compact:
        call(others[0], "kv/compaction", revision=revision, physical=True)
    assert not waiting.done()
    cluster.heal(broken=True)

    assert unb64(waiting.result()["key"]) == f"{name}/{int(waiter):x}"
    follower.await_snapshot(logged)
    follower.put("key", "after the snapshot", timeout=20)
    if compact:
        assert json.loads(watch.readline())["result"]["compact_revision"] == revision
    else:
        assert next_values(watch, 2) == ["in the snapshot", "after the snapshot"]
    leases = [lease["ID"] for lease in call(follower, "lease/leases")["leases"]]
    assert waiter in leases and holder not in leases, leases
    eventually(lambda: len(os.listdir(f"{follower.data}/store")) == 1, 10, "the previous store is removed")


def main():
    stop = threading.Event()
    with ThreadPoolExecutor(2) as pool, Cluster(sys.argv[1], proxied=True, flags=["--snapshot-count", "1"]) as cluster:
        follower = cluster.followers()[0]
        reader = pool.submit(read_until, stop, follower)
        for compact in (False, True):
            install_under_clients(cluster, pool, follower, compact)
        stop.set()
        reader.result()
        assert follower.kill(signal.SIGTERM) == 0, follower.fate()
        follower.start()
        cluster.same_everywhere()


if __name__ == "__main__":
    main()
