"""metrics_test.py PROGRAM STUCK_DISK_LIBRARY [unittest arguments]: provokes the events that metrics and logs report."""
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from accounts import call, enable_auth
from cluster import Cluster, eventually
from member_states import QUOTA_FLAGS, exhaust_quota, free_quota, metric
from server import Server, b64

PROGRAM, STUCK_DISK = sys.argv[1:3]
SECRET = "a value that must stay out of the log"
ALL_REQUESTS_SLOW = ["--warning-unary-request-duration", "1ns"]
UNARY = 'etcd_server_client_requests_total{type="unary"}'


def samples(server, prefix):
    lines = [line for line in server.get("/metrics")[1].splitlines() if not line.startswith("#")]
    return {line.rsplit(" ", 1)[0]: float(line.split()[-1]) for line in lines if line.startswith(prefix)}


def hex_id(member_id):
    return f"{int(member_id):x}"


def logged(server, message, **fields):
    """Fails unless every complete line of the log is valid UTF-8 and JSON."""
    lines = [json.loads(line.decode()) for line in Path(server.log_path).read_bytes().split(b"\n")[:-1]]
    return [line for line in lines if line["msg"] == message and fields.items() <= line.items()]


def await_line(server, message, **fields):
    return eventually(lambda: logged(server, message, **fields), 30, f"{message} {fields} is logged")[-1]


class Case(unittest.TestCase):
    def server(self, *flags):
        return self.enterContext(Server(PROGRAM, flags))

    def assert_growth(self, server, action, expected):
        before = samples(server, "")
        action()

        def has_grown():
            after = samples(server, "")
            self.assertEqual({name: after.get(name, 0) - before.get(name, 0) for name in expected}, expected)
            return True

        eventually(has_grown, 10, "the metrics grow")


class Metrics(Case):
    def test_requests(self):
        server = self.server()
        applied = 'etcd_server_apply_duration_seconds_count{{op="Put",success="{}",version="v3"}}'.format
        ranges = 'etcd_server_range_duration_seconds_count{{success="{}"}}'.format

        def requests():
            for _ in range(3):
                call(server, "kv/put", key=b64("k"))
            self.assertEqual(server.post("/v3/kv/put", {"key": b64("k"), "lease": 99})[0], 404)
            for _ in range(2):
                call(server, "kv/range", key=b64("k"))
            self.assertEqual(server.post("/v3/kv/range", {"key": b64("k"), "revision": 99})[0], 400)
            call(server, "maintenance/hash")
            call(server, "maintenance/hashkv")
            connection = server.connect(timeout=30)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/maintenance/snapshot", "{}")
            connection.getresponse().read()

        began = time.monotonic()
        self.assert_growth(server, requests, {
            UNARY: 9, 'etcd_server_client_requests_total{type="stream"}': 1,
            applied("true"): 3, applied("false"): 1, ranges("true"): 2, ranges("false"): 1,
            "etcd_mvcc_hash_duration_seconds_count": 1, "etcd_mvcc_hash_rev_duration_seconds_count": 1,
            "etcd_disk_backend_snapshot_duration_seconds_count": 1})
        for name in (applied("false"), ranges("false")):
            self.assertTrue(0 < metric(server, name.replace("_count", "_sum")) < time.monotonic() - began, name)

    def test_wal_writes(self):
        server = self.server()
        before = samples(server, "etcd_disk_wal_")
        call(server, "kv/put", key=b64("k"), value=b64(os.urandom(100_000)))
        grown = {name.removeprefix("etcd_disk_wal_"): value - before[name]
                 for name, value in samples(server, "etcd_disk_wal_").items()}
        self.assertTrue(100_000 < grown["write_bytes_total"] < 120_000, grown)
        self.assertIn(grown["write_duration_seconds_count"], (1, 2, 3))
        self.assertGreater(grown["write_duration_seconds_sum"], 0)

    def test_only_expired_leases_count_as_expired(self):
        server = self.server("--heartbeat-interval", "50", "--election-timeout", "500", "--log-level", "debug")

        def leases():
            call(server, "lease/grant", ID=1, TTL=600)
            call(server, "lease/revoke", ID=1)
            call(server, "lease/grant", ID=2, TTL=1)
            await_line(server, "lease expired")

        self.assert_growth(server, leases, {"etcd_debugging_server_lease_expired_total": 1,
                                            "etcd_debugging_lease_ttl_total_count": 2,
                                            "etcd_debugging_lease_ttl_total_sum": 601})
        self.assertEqual([line["lease"] for line in logged(server, "lease expired")], [2])

    def test_alarms_health_compaction_and_defragmentation(self):
        server = self.server(*QUOTA_FLAGS, "--auto-compaction-before-quota=false")
        member = hex_id(call(server, "maintenance/status")["header"]["member_id"])
        compaction = "etcd_debugging_mvcc_db_compaction_"

        def assert_health(successes, failures):
            self.assert_growth(server, lambda: server.get("/health"),
                               {"etcd_server_health_success": successes, "etcd_server_health_failures": failures})

        assert_health(1, 0)
        exhaust_quota(server)
        self.assertEqual(samples(server, "etcd_debugging_server_alarms"),
                         {f'etcd_debugging_server_alarms{{alarm_type="NOSPACE",server_id="{member}"}}': 1})
        assert_health(0, 1)

        self.assertEqual(metric(server, compaction + "last"), 0)
        began = int(time.time())
        self.assert_growth(server, lambda: free_quota(server), {compaction + "total_duration_milliseconds_count": 1})
        self.assertGreaterEqual(metric(server, compaction + "pause_duration_milliseconds_count"), 1)
        self.assertTrue(began <= metric(server, compaction + "last") <= time.time())
        self.assertEqual(samples(server, "etcd_debugging_server_alarms"), {})
        self.assert_growth(server, lambda: call(server, "maintenance/defragment"),
                           {"etcd_disk_backend_defrag_duration_seconds_count": 1, "etcd_disk_defrag_inflight": 0})

    def test_process_and_disk(self):
        server = self.server()
        (build,) = samples(server, "conclave_build_info")
        version = subprocess.check_output([PROGRAM, "--version"], text=True)
        self.assertIn(re.fullmatch(r'conclave_build_info\{version="(.+)"\}', build)[1], version.split())
        self.assertEqual(metric(server, "os_fd_limit"), resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)[0])
        for _ in range(50):
            connection = server.connect()
            self.addCleanup(connection.close)
            self.assertEqual(server.post("/v3/maintenance/status", {}, connection=connection)[0], 200)
        self.assertAlmostEqual(metric(server, "os_fd_used"), len(os.listdir(f"/proc/{server.process.pid}/fd")), delta=10)
        for directory in ("data", "wal"):  # other tests write to the same disk
            name = f'conclave_disk_available_bytes{{directory="{directory}"}}'
            eventually(lambda name=name: abs(metric(server, name) - shutil.disk_usage(server.folder).free) < 1 << 20,
                       30, f"{name} is the free space")

    def test_open_listeners(self):
        def reasons(server):
            return {name.split('"')[1]: n for name, n in samples(server, "conclave_open_listeners").items() if n}

        server = self.server()
        self.assertEqual(reasons(server), {})
        server.kill()
        server.flags += ["--listen-client-urls", f"http://0.0.0.0:{server.port}", "--bcrypt-cost", "4",
                         "--listen-peer-urls", f"http://0.0.0.0:{server.peer_port}"]
        server.start()
        self.assertEqual(reasons(server), {"client_without_authentication": 1, "peer_without_authentication": 1})
        enable_auth(server)
        self.assertEqual(reasons(server), {"client_without_tls": 1, "peer_without_authentication": 1})

    def test_extensive_adds_histograms(self):
        histograms = ['etcd_server_request_duration_seconds_count{success="true",type="Put"}',
                      'grpc_server_handling_seconds_count{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}']
        for level, expected in (("basic", None), ("extensive", 1)):
            server = self.server("--metrics", level)
            call(server, "kv/put", key=b64("k"))
            self.assertEqual([metric(server, name) for name in histograms], [expected] * 2, level)

    def test_membership_changes_and_snapshots(self):
        flags = ["--snapshot-count", "1", "--strict-reconfig-check=false"]
        cluster = self.enterContext(Cluster(PROGRAM, size=1, flags=flags))
        leader = cluster.leader()
        local = hex_id(leader.member_id)

        def assert_known(*members):
            self.assertEqual(samples(leader, "etcd_network_known_peers"),
                             {f'etcd_network_known_peers{{Local="{local}",Remote="{hex_id(m)}"}}': 1 for m in members})

        def add_learner():
            new = cluster.make("", "existing")
            new.initial = cluster.initial()
            return new, call(leader, "cluster/member/add", peerURLs=[new.peer_url], isLearner=True)["member"]["ID"]

        mistake, mistake_id = add_learner()
        assert_known(leader.member_id, mistake_id)
        self.assertEqual(leader.post("/v3/cluster/member/promote", {"ID": mistake_id})[0], 400)
        self.assertEqual(list(samples(leader, "etcd_server_learner_promote_failures").values()), [1])
        call(leader, "cluster/member/remove", ID=mistake_id)
        cluster.forget(mistake)
        assert_known(leader.member_id)

        follower, follower_id = add_learner()
        follower.start(wait=False)
        received = f'etcd_network_snapshot_receive_success{{From="{local}"}}'
        self.assertEqual(eventually(lambda: metric(follower, received), 60, "the learner receives a snapshot"), 1)
        self.assertEqual(metric(follower, received.replace("success", "failures")), 0)
        self.assertEqual(metric(leader, "etcd_server_learner_promote_successes"), 0)
        eventually(lambda: call(leader, "cluster/member/promote", ID=follower_id), 60, "the promotion")
        self.assertEqual(metric(leader, "etcd_server_learner_promote_successes"), 1)
        call(leader, "kv/put", key=b64("after the snapshot"))
        puts = 'etcd_server_apply_duration_seconds_count{op="Put",success="true",version="v3"}'
        self.assertEqual(eventually(lambda: metric(follower, puts), 30, "the follower measures the put"), 1)

    def test_lost_followers(self):
        cluster = self.enterContext(Cluster(PROGRAM))
        first, second = cluster.followers()
        heartbeats = "etcd_server_heartbeat_send_failures_total"
        before = {member: metric(member, heartbeats) for member in cluster}
        first.kill()
        eventually(lambda: metric(leader := cluster.leader(), heartbeats) >= before[leader] + 5, 30, "heartbeats fail")

        second.kill()
        (survivor,) = (member for member in cluster if member.alive())
        eventually(lambda: metric(survivor, "etcd_server_has_leader") == 0, 30, "the leader steps down")

        def read():
            self.assertNotEqual(survivor.post("/v3/kv/range", {"key": b64("no quorum")}, timeout=30)[0], 200)

        self.assert_growth(survivor, read, {"etcd_server_read_indexes_failed_total": 1,
                                            "etcd_server_slow_read_indexes_total": 1})
        line = await_line(survivor, "slow request", key="no quorum")
        self.assertEqual((line["mostly"], line["method"]), ("the member had no leader", "/etcdserverpb.KV/Range"))
        self.assertGreater(line["no_leader_ms"], line["took_ms"] / 2)
        self.assertNotEqual(line["result"], "OK")


class Logs(Case):
    def held_write(self, server, release):
        """Keeps a write waiting for much longer than it took to submit, and returns its log line."""
        with ThreadPoolExecutor(1) as pool:
            began = time.monotonic()
            write = pool.submit(call, server, "kv/put", key=b64("held"), value=b64(SECRET))
            try:
                eventually(lambda: metric(server, "etcd_server_proposals_pending"), 30, "the write waits")
                time.sleep(0.8 + time.monotonic() - began)  # the fault's duration
            finally:
                release()
            write.result()
        line = await_line(server, "slow request", key="held")
        self.assertEqual((line["level"], line["method"], line["result"]), ("warn", "/etcdserverpb.KV/Put", "OK"))
        self.assertTrue(800 <= line["consensus_ms"] <= line["took_ms"] <= (time.monotonic() - began) * 1000, line)
        return line

    def test_a_held_sync_is_named_as_the_cause(self):
        server = Server(PROGRAM)
        hold = Path(server.folder, "disk.syncs")
        server.environment = {"LD_PRELOAD": STUCK_DISK, "STUCK_DISK": str(hold.with_suffix(""))}
        self.enterContext(server)
        hold.touch()
        line = self.held_write(server, hold.unlink)
        self.assertEqual(line["mostly"], "syncing the Raft log to disk", line)
        self.assertGreater(line["wal_sync_ms"], line["took_ms"] / 2)

    def test_a_held_store_is_named_as_the_cause_and_delays_a_defragmentation(self):
        server = Server(PROGRAM)
        hold = Path(server.folder, "disk.writes")
        server.environment = {"LD_PRELOAD": STUCK_DISK, "STUCK_DISK": str(hold.with_suffix("")),
                              "STUCK_DISK_THREAD": "apply"}
        self.enterContext(server)
        hold.touch()

        def release():
            with ThreadPoolExecutor(1) as pool:
                defragmentation = pool.submit(call, server, "maintenance/defragment")
                try:
                    eventually(lambda: metric(server, "etcd_disk_defrag_inflight") == 1, 30, "it is in flight")
                finally:
                    hold.unlink()
                defragmentation.result()

        line = self.held_write(server, release)
        self.assertEqual(line["mostly"], "applying entries to the store", line)
        self.assertGreater(await_line(server, "slow apply", slowest_op="Put")["took_ms"], line["took_ms"] / 2)

    def test_paused_followers_are_named_as_the_cause(self):
        cluster = self.enterContext(Cluster(PROGRAM, flags=["--election-timeout", "3000"]))  # outlasts the pause
        leader, followers = cluster.leader(), cluster.followers()
        for follower in followers:
            follower.pause()
        line = self.held_write(leader, lambda: [follower.resume() for follower in followers])
        self.assertEqual(line["mostly"], "waiting for other members", line)

    def test_keys_stay_text_and_values_stay_out(self):
        server = self.server(*ALL_REQUESTS_SLOW, "--log-level", "debug")
        key = b'odd\n"\\\x00\x1b[2J\xff\xc3' + "é".encode() * 100  # cut within a character
        put = {"key": b64(key), "value": b64(SECRET)}
        eventually(lambda: call(server, "kv/put", **put)
                   and logged(server, "slow request", method="/etcdserverpb.KV/Put"), 30, "a slow Put")
        eventually(lambda: call(server, "kv/txn", compare=[{**put, "target": "VALUE"}], success=[{"request_put": put}])
                   and logged(server, "slow request", method="/etcdserverpb.KV/Txn"), 30, "a slow Txn")
        call(server, "kv/range", key=b64(key))
        server.kill(signal.SIGTERM)
        line = logged(server, "slow request", method="/etcdserverpb.KV/Put")[0]
        self.assertTrue(line["key"].startswith('odd\n"\\\x00\x1b[2J'), line)
        self.assertEqual(line["key"].count("é"), 57)
        for text in (SECRET, b64(SECRET), "\x1b", "\x00"):
            self.assertNotIn(text, server.log())

    def test_slow_requests_are_rate_limited_and_accounted_for(self):
        began = time.monotonic()
        server = self.server(*ALL_REQUESTS_SLOW)
        for _ in range(100):
            call(server, "kv/range", key=b64("k"))

        def is_accounted_for():
            call(server, "kv/range", key=b64("k"))
            return metric(server, UNARY) == sum(1 + line["lines_dropped"] for line in logged(server, "slow request"))

        eventually(is_accounted_for, 30, "every request is logged or counted as dropped")
        self.assertLessEqual(len(logged(server, "slow request")), 10 * (1 + int(time.monotonic() - began)))

    def test_slow_applies(self):
        slow, quick = (self.server("--warning-apply-duration", limit) for limit in ("1ns", "1h"))
        for server in (slow, quick):
            call(server, "kv/put", key=b64("k"), value=b64("x" * 5000))
        line = await_line(slow, "slow apply", slowest_op="Put")
        self.assertTrue(5000 < line["bytes"] < 5500, line)
        self.assertAlmostEqual(line["execute_ms"] + line["commit_ms"], line["took_ms"], delta=0.01)
        self.assertEqual(metric(slow, "etcd_server_slow_apply_total"),
                         metric(slow, "etcd_disk_backend_commit_duration_seconds_count"))
        self.assertEqual((metric(quick, "etcd_server_slow_apply_total"), logged(quick, "slow apply")), (0, []))

    def test_debug_adds_lines_and_info_does_not(self):
        messages = ["request", "stream", "synced the Raft log", "applied entries", "compaction finished", "raft message"]
        cluster = Cluster(PROGRAM, size=2,
                          flags=["--warning-apply-duration", "1h", "--warning-unary-request-duration", "1h"])
        debug, info = cluster
        debug.flags += ["--log-level", "debug"]
        self.enterContext(cluster)
        for member in cluster:
            revision = call(member, "kv/put", key=b64("k"))["header"]["revision"]
            call(member, "kv/compaction", revision=revision, physical=True)
            call(member, "lease/keepalive", ID=1)
        for message in messages:
            await_line(debug, message, level="debug")
        await_line(debug, "request", method="/etcdserverpb.KV/Put", key="k", result="OK")
        info.kill(signal.SIGTERM)
        self.assertEqual([message for message in messages if logged(info, message)], [])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
