"""unattended_test.py PROGRAM STUCK_DISK_LIBRARY [unittest arguments]: backups, the quota alarm, a diverged member."""
import json
import os
import shutil
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import member_states as states
from cluster import Cluster, eventually
from disk_test import get
from member_states import alarms, metric
from server import Server, b64

PROGRAM, STUCK_DISK = sys.argv[1:3]
LAST_SUCCESS = "conclave_backup_last_success_timestamp_seconds"


class Backups(unittest.TestCase):
    def server(self, *flags):
        server = Server(PROGRAM)
        self.addCleanup(server.__exit__)
        self.directory = Path(server.folder, "backups")
        server.flags = ["--backup-dir", str(self.directory), *flags]
        return server

    def numbers(self):
        return sorted(int(path.name.split("-")[2]) for path in self.directory.glob("backup-*Z.snap")
                      if path not in self.foreign)

    def test_rotation_failure_and_restore(self):
        server = self.server("--backup-interval", "1s", "--backup-keep", "2")
        self.directory.mkdir()
        self.foreign = [self.directory / "backup-1-000001-20200101T000000Z.snap", self.directory / "notes.txt"]
        for path in self.foreign:
            path.touch()
        server.start()
        server.post("/v3/kv/put", {"key": b64("k"), "value": b64("saved")})
        states.await_backup(server)
        before = self.numbers()[-1]
        with states.failing_backups(server, self.directory) as moved:
            self.assertIn("backup failed", server.log())
            self.assertTrue(list(moved.glob(f"backup-*-{before:06}-*.snap")))
        eventually(lambda: max(self.numbers(), default=0) >= before + 2, 30, "backups resume")
        self.assertEqual(server.kill(signal.SIGTERM), 0)
        newest = self.numbers()[-1]
        self.assertEqual(self.numbers()[-2:], [newest - 1, newest])
        self.assertNotIn(before - 1, self.numbers())
        self.assertTrue(all(path.exists() for path in self.foreign))

        (backup,) = self.directory.glob(f"backup-*-{newest:06}-*.snap")
        self.assertEqual(backup.stat().st_mode & 0o777, 0o600)
        shutil.rmtree(Path(server.folder, "data"))
        server.flags = []
        subprocess.run([PROGRAM, "snapshot", "restore", backup, *server.command()[1:]], check=True, capture_output=True)
        server.start()
        self.assertEqual(server.post("/v3/kv/range", {"key": b64("k")})[1]["kvs"][0]["value"], b64("saved"))
        self.assertNotIn("conclave_backup_", get(server, "/metrics")[1])

    def test_metrics_survive_a_restart(self):
        server = self.server()
        server.start()
        saved_at = states.await_backup(server)
        server.kill()
        server.start()
        (backup,) = self.directory.iterdir()
        self.assertEqual(metric(server, LAST_SUCCESS), saved_at)
        self.assertEqual(metric(server, "conclave_backup_last_size_bytes"), backup.stat().st_size)
        self.assertEqual(metric(server, "conclave_backup_interval_seconds"), 3600)
        self.assertEqual(metric(server, "conclave_backup_failures_total"), 0)

    def test_a_hanging_disk_delays_neither_requests_nor_shutdown(self):
        server = self.server()
        prefix = os.path.join(server.folder, "disk")
        server.environment = {"LD_PRELOAD": STUCK_DISK, "STUCK_DISK": prefix, "STUCK_DISK_THREAD": "backup"}
        Path(prefix + ".syncs").touch()
        server.start()
        eventually(Path(prefix + ".waited").exists, 30, "the backup hangs")
        self.assertEqual(server.post("/v3/kv/put", {"key": b64("k")})[0], 200)
        server.process.terminate()
        self.assertEqual(server.process.wait(timeout=30), 0)

    def test_an_unusable_directory_stops_the_start(self):
        server = self.server()
        self.directory.touch()
        server.start(wait=False)
        self.assertEqual(server.process.wait(timeout=30), 1)
        self.assertIn(f"cannot use --backup-dir {self.directory}", server.log())


class Quota(unittest.TestCase):
    def test_the_alarm_clears_when_space_is_freed(self):
        with Cluster(PROGRAM, flags=states.QUOTA_FLAGS) as cluster:
            member = cluster.followers()[0]
            states.exhaust_quota(member)
            self.assertIn((member.member_id, "NOSPACE"), alarms(member))
            self.assertEqual(metric(member, 'conclave_alarm_active{alarm="NOSPACE"}'), 1)
            states.free_quota(member)
            self.assertEqual(metric(member, 'conclave_alarm_active{alarm="NOSPACE"}'), 0)
            member.put("k", "v")


class Divergence(unittest.TestCase):
    def assert_quarantined(self, member):
        key = {"key": b64(states.MARKED_KEY)}
        for path, body in (("kv/range", {**key, "serializable": True}), ("watch", {"create_request": key}),
                           ("maintenance/snapshot", {})):
            self.assertIn("differs from the majority", json.dumps(member.post("/v3/" + path, body)[1]), path)
        code, refusal = member.post("/v3/kv/txn", {"success": [{"request_range": key}]})
        self.assertEqual((code, refusal["message"]), (503, "etcdserver: not capable"))
        self.assertEqual([get(member, path)[0] for path in ("/livez", "/readyz", "/health")], [200, 503, 503])
        self.assertEqual(member.status()["errors"][-1], f"memberID:{member.member_id} alarm:CORRUPT ")

    def test_a_member_is_quarantined_and_replaced(self):
        with Cluster(PROGRAM) as cluster:
            bad, *majority = cluster
            states.diverge(cluster, bad)
            self.assert_quarantined(bad)
            for member in cluster:
                self.assertEqual(alarms(member), [(bad.member_id, "CORRUPT")])
            for member in majority:
                member.put("k", "v", timeout=15)
                self.assertEqual([get(member, path)[0] for path in ("/readyz", "/health")], [200, 200])

            # The Go client spreads calls over its endpoints, so each command may meet the diverged member first.
            endpoints = ",".join(f"127.0.0.1:{member.port}" for member in (bad, majority[0]))
            for command in 3 * (["put", "k", "w"], ["get", "k"]):
                subprocess.run(["etcdctl", "--endpoints", endpoints, "--command-timeout=30s", *command], check=True,
                               capture_output=True, env={**os.environ, "ETCDCTL_API": "3"})

            bad.kill()
            bad.start(wait=False)
            eventually(bad.status, 30, "it answers")
            self.assert_quarantined(bad)

            bad.kill()
            good = majority[0]
            eventually(lambda: good.post("/v3/cluster/member/remove", {"ID": bad.member_id})[0] == 200, 30, "removal")
            cluster.forget(bad)
            eventually(lambda: not alarms(good), 30, "the alarm goes with the member")
            new = cluster.make("", "existing")
            new.initial = cluster.initial()
            eventually(lambda: good.post("/v3/cluster/member/add", {"peerURLs": [new.peer_url]})[0] == 200, 30, "add")
            new.start()
            self.assertEqual(new.read(states.MARKED_KEY)["kvs"][0]["value"], b64(states.GOOD_VALUE))
            eventually(lambda: metric(new, "conclave_hash_check_verified_index"), 30, "the new member is verified")
            self.assertEqual(alarms(new), [])

    def test_watches_and_lock_waiters_are_sent_away(self):
        flags = ["--initial-corrupt-check=false"]
        with Cluster(PROGRAM, flags=flags) as cluster, ThreadPoolExecutor(1) as pool:
            bad, good, _ = cluster
            states.alter_store(bad)
            bad.start()
            lock = {"name": b64("lock")}
            self.assertEqual(good.post("/v3/lock/lock", lock, timeout=15)[0], 200)
            waiter = pool.submit(bad.post, "/v3/lock/lock", lock, timeout=60)
            eventually(lambda: bad.read("lock/", range_end=b64("lock0"))["count"] == "2", 30, "the waiter queues")
            connection = bad.connect(timeout=60)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64("k")}}))
            watch = connection.getresponse()
            self.assertIn(b"created", watch.readline())

            good.put(states.MARKED_KEY, "overwritten")  # the incremental hash now shows the difference
            states.await_quarantine(cluster, bad)
            self.assertIn(b"differs from the majority", watch.readline())
            self.assertEqual(waiter.result()[0], 503)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
