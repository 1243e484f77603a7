#!/usr/bin/env python3
"""Reads and membership operations at the edge of a quorum, with real processes: quorum_test.py PROGRAM [CASE...]"""
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor

from accounts import call
from cluster import Cluster, eventually
from server import b64


def txn_without_ranges_is_not_stale(program):
    with Cluster(program, proxied=True) as cluster:
        follower = cluster.followers()[0]
        other = next(member for member in cluster if member is not follower)
        eventually(lambda: follower.put("x", "old"), 15, "a put")
        cluster.isolate([follower])
        eventually(lambda: other.put("x", "new"), 15, "a put")
        flat = {"compare": [{"key": b64("x"), "target": "VALUE", "result": "EQUAL", "value": b64("old")}]}
        stale_range = {"request_range": {"key": b64("x"), "serializable": True}}
        shapes = [flat, {}, {"success": [{"request_txn": flat}]}, {"success": [stale_range, {"request_txn": flat}]}]
        with ThreadPoolExecutor(len(shapes)) as pool:
            for code, answer in pool.map(lambda txn: follower.post("/v3/kv/txn", txn, timeout=30), shapes):
                assert code == 503, f"a partitioned member answered: {answer}"
        code, answer = follower.post("/v3/kv/txn", {**flat, "success": [stale_range]})
        assert code == 200 and answer["succeeded"], answer


def added_member_restores_quorum(program):
    with Cluster(program, flags=["--strict-reconfig-check=false"]) as cluster:
        leader = cluster.leader()
        eventually(lambda: leader.put("x", "1"), 15, "a put")
        added = cluster.make("", "existing")
        added.initial = cluster.initial()
        call(leader, "cluster/member/add", peerURLs=[added.peer_url], timeout=15)
        cluster.forget(leader)
        added.start()
        eventually(lambda: added.put("y", "2"), 15, "a put")
        assert added.read("x")["count"] == "1"


def majority_survives_force_new_cluster(program):
    with Cluster(program) as cluster:
        forced = cluster.followers()[0]
        others = [member for member in cluster if member is not forced]
        forced.kill()
        forced.flags.append("--force-new-cluster")
        forced.start()
        eventually(lambda: all("was removed" in member.log() for member in others), 15, "both are refused")
        others[0].kill()
        others[0].start()
        eventually(lambda: others[1].put("x", "majority"), 15, "a put")
        assert others[0].read("x")["count"] == "1"
        assert "kvs" not in forced.read("x")


def tokens_rise_after_force_new_cluster(program):
    with Cluster(program) as cluster:
        def take_token(member):
            return int(eventually(lambda: member.put("lock", "held"), 15, "a put")["header"]["revision"])

        survivor, other = cluster.followers()
        survivor.kill()
        lost_token = max(take_token(other) for _ in range(8))
        for member in cluster:
            member.kill()
        survivor.flags.append("--force-new-cluster")
        survivor.start()
        token = take_token(survivor)
        assert token > lost_token, f"token {token} after {lost_token}"

        survivor.kill()  # its directory now has the mark of a forced start
        copy = shutil.copytree(survivor.data, f"{survivor.data}-copy")
        survivor.start()
        lost_token = max(take_token(survivor) for _ in range(8))
        survivor.kill()
        shutil.rmtree(survivor.data)
        shutil.move(copy, survivor.data)
        survivor.start()
        token = take_token(survivor)
        assert token > lost_token, f"token {token} of the copy after {lost_token}"


def forgotten_force_flag_splits_nothing(program):
    with Cluster(program, 2) as cluster:
        forced, lost = cluster

        def members():
            return forced.post("/v3/cluster/member/list", {})[1]["members"]

        def restart(*flags):
            forced.kill()
            forced.flags = list(flags)
            forced.start()
            return len(members())

        cluster.forget(lost)
        assert restart("--force-new-cluster") == 1
        added = cluster.make("", "existing")
        added.initial = cluster.initial()
        call(forced, "cluster/member/add", peerURLs=[added.peer_url], timeout=15)
        added.start()
        eventually(lambda: all("name" in member for member in members()), 15, "the member has joined")
        assert restart("--force-new-cluster") == 2
        forced.await_log("ignoring --force-new-cluster")
        assert [restart(), restart("--force-new-cluster")] == [2, 1]


def repeated_peer_url_is_refused(program):
    with Cluster(program, 1) as cluster:
        member = cluster.leader()
        twice = [cluster.make("", "existing").peer_url] * 2
        for path, body in (("add", {"isLearner": True}), ("update", {"ID": member.member_id})):
            code, answer = member.post(f"/v3/cluster/member/{path}", {**body, "peerURLs": twice})
            assert code == 400 and "is given twice" in answer["message"], answer
        members = member.post("/v3/cluster/member/list", {})[1]["members"]
        assert [one["peerURLs"] for one in members] == [[member.peer_url]], members


def main():
    cases = {case.__name__: case for case in (txn_without_ranges_is_not_stale, added_member_restores_quorum,
                                              majority_survives_force_new_cluster, tokens_rise_after_force_new_cluster,
                                              forgotten_force_flag_splits_nothing,
                                              repeated_peer_url_is_refused)}
    for name in sys.argv[2:] or cases:
        cases[name](sys.argv[1])
        print(f"{name}: ok", flush=True)


if __name__ == "__main__":
    main()
