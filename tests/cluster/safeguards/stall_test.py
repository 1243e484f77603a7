#!/usr/bin/env python3
"""Three members with passwords and separate log directories, whose disks hang or are slow.

stall_test.py CASE SERVER CONCLAVECTL STUCK_DISK RELOAD_WORKER
"""
import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from accounts import FAST_HASHES, call, enable_auth, log_in, password, prefix
from cluster import Cluster, eventually
from cluster_stuck_test import Disk
from member_states import metric
from server import b64

CASE, SERVER, CTL, STUCK_DISK, RELOAD_WORKER = sys.argv[1:]
STALLED = "member is stalled: "


@contextlib.contextmanager
def cluster_with_disks(directory):
    """Each member's `disk` controls the files below that directory of the member."""
    cluster = Cluster(SERVER, flags=[*FAST_HASHES, "--heartbeat-interval", "100", "--election-timeout", "1000"])
    for member in cluster:
        member.disk = Disk(member, STUCK_DISK)
        member.environment["STUCK_DISK_PATH"] = os.path.realpath(os.path.join(member.folder, directory))
        member.flags += ["--wal-dir", os.path.join(member.folder, "wal")]
    with cluster:
        enable_auth(*cluster)
        yield cluster


@contextlib.contextmanager
def running(command):
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def urls(members):
    return [f"http://127.0.0.1:{member.port}" for member in members]


def ctl(members, *arguments):
    return [CTL, "--endpoints", ",".join(urls(members)), "--user", f"root:{password('root')}", *arguments]


def run(command):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def watcher_count(member):
    return metric(member, "etcd_debugging_mvcc_watcher_total")


def open_watch(member, needs_leader):
    connection = member.connect(timeout=90)
    connection.request("POST", "/v3/watch", json.dumps({"create_request": prefix("config/")}),
                       {**member.headers, "Grpc-Metadata-Hasleader": json.dumps(needs_leader)})
    response = connection.getresponse()
    assert json.loads(response.readline())["result"]["created"]
    return response


def write(member, count, size, threads=8, seconds=5):
    """Each write may be repeated for that many seconds."""
    def put(number):
        eventually(lambda: member.put(f"load/{number}", "v" * size), seconds, f"write {number}")

    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(put, range(count)))


def expect_stall_reported(member, part):
    eventually(lambda: member.status().get("errors", [""])[0].startswith(STALLED), 5, "the status has the stall")
    for path in ("/health", "/readyz"):
        status, text = member.get(path)
        assert status == 503 and STALLED in text, (path, text)
    assert member.get("/livez")[0] == 200
    assert f'conclave_member_stalled{{part="{part}"}} 1' in member.get("/metrics")[1]
    member.await_log(STALLED)


def leader_with_hanging_store(calls, fill):
    with cluster_with_disks("data") as cluster:
        old, others = cluster.leader(), cluster.followers()
        with running(ctl([old], "lock", "--ttl", "5", "orders")) as holder:
            key = holder.stdout.readline().strip()
            old.disk.hold(calls)
            fill(old, others[0])
            new = cluster.leader(others, seconds=5)
            write(others[0], 5500, 10)  # more than a leader accepts without applying them
            expect_stall_reported(old, "store")
            for endpoints in ([old, *others], [old]):
                doctor = run(ctl(endpoints, "doctor"))
                assert doctor.returncode != 0 and "is stalled" in doctor.stdout, doctor
            target = next(member for member in others if member is not new)
            moved = run(ctl([old, *others], "move-leader", f"{int(target.member_id):x}"))
            assert moved.returncode == 0 and cluster.leader(others) is target, moved
            time.sleep(6)  # longer than the lock's TTL
            assert holder.poll() is None and target.read(key).get("kvs"), "the lock was lost"
            old.disk.go_on()
            eventually(old.is_healthy, 30, "the member recovers")
            cluster.same_hash()


def store_writes():
    leader_with_hanging_store("writes", lambda _, other: other.put("first", "v"))


def store_syncs():
    def fill_until_a_checkpoint_is_needed(old, other):
        for number in range(200):
            revision = int(other.put(f"large/{number}", "v" * 1_000_000)["header"]["revision"])
            if int(old.status()["header"]["revision"]) < revision - 20 or "errors" in old.status():
                return
        raise AssertionError("the store never waited for its sync")

    leader_with_hanging_store("syncs", fill_until_a_checkpoint_is_needed)


def follower():
    with cluster_with_disks("") as cluster:
        leader = cluster.leader()
        leader.put("config/n", "1")
        with running([RELOAD_WORKER, password("root"), *urls(cluster)]) as worker:
            def lowest():
                print(file=worker.stdin, flush=True)
                return int(worker.stdout.readline())

            assert lowest() == 1
            # Each watches its keys, the release state and its report.
            eventually(lambda: sum(map(watcher_count, cluster)) >= 12 * 3, 10, "all reloaders watch")
            stuck = max(cluster.followers(), key=watcher_count)
            assert watcher_count(stuck) > 0
            lease = call(stuck, "lease/grant", TTL=600)["ID"]
            strict, plain = open_watch(stuck, True), open_watch(stuck, False)
            stuck.disk.hold("syncs")
            began = time.monotonic()
            leader.put("config/n", "2")
            eventually(lambda: lowest() == 2, 10, "every reloader has the update")
        assert STALLED in strict.readline().decode()
        expect_stall_reported(stuck, "log")
        assert stuck.post("/v3/kv/range", {"key": b64("config/n"), "serializable": True})[0] == 503
        assert stuck.post("/v3/kv/put", {"key": b64("refused")})[1]["message"] == "etcdserver: not capable"
        assert call(stuck, "lease/keepalive", ID=lease)["result"]["TTL"] == "600"
        stuck.headers["Authorization"] = log_in(leader, "root")  # the stalled member cannot know this token
        status, refusal = stuck.post("/v3/maintenance/status", {})
        assert status == 503 and STALLED in refusal["message"], refusal

        assert STALLED in plain.readline().decode()
        assert 8 < time.monotonic() - began < 30, "a stream that requires no leader outlasts only a short stall"
        eventually(lambda: stuck.get("/livez")[0] == 503, 70, "the liveness probe fails")
        assert time.monotonic() - began > 55
        assert cluster.leader() is leader and "kvs" not in leader.read("refused")
        stuck.process.terminate()
        assert stuck.process.wait(15) == 0
        stuck.disk.go_on()
        stuck.start()
        cluster.same_hash()


def reads():
    with cluster_with_disks("data") as cluster:
        leader, stuck = cluster.leader(), cluster.followers()[0]
        write(leader, 300, 3000)
        stuck.kill(signal.SIGTERM)
        stuck.start()
        stuck.disk.hold("reads")
        for number in range(0, 300, 60):
            with contextlib.suppress(TimeoutError):
                stuck.read(f"load/{number}", serializable=True, timeout=0.5)
        leader.put("other", "members continue")
        stuck.process.terminate()
        assert stuck.process.wait(15) == 0
        assert "the shutdown takes too long" in stuck.log()


def slow_everywhere():
    with cluster_with_disks("") as cluster:
        leader = cluster.leader()
        term = leader.status()["raftTerm"]
        for member in cluster:
            member.disk.slow_down(500)
        write(leader, 1000, 100_000, threads=50, seconds=30)  # some wait for a checkpoint, which takes many syncs
        for member in cluster:
            assert member.status()["raftTerm"] == term and STALLED not in member.log(), member.log()


def huge_delete():
    with cluster_with_disks("") as cluster:
        leader = cluster.leader()
        term = leader.status()["raftTerm"]

        def put_hundred(first):
            call(leader, "kv/txn", success=[{"request_put": {"key": b64(f"keys/{first + n}")}} for n in range(100)])

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(put_hundred, range(0, 1_000_000, 100)))
        leader.post("/v3/kv/deleterange", prefix("keys/"), timeout=60)  # it is applied even if the request times out
        for member in cluster:
            eventually(lambda one=member: "kvs" not in one.read("keys/0"), 120, "the keys are deleted")
            assert member.status()["raftTerm"] == term and STALLED not in member.log(), member.log()


{case.__name__: case for case in (store_writes, store_syncs, follower, reads, slow_everywhere, huge_delete)}[CASE]()
