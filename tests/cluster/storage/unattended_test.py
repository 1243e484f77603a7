"""unattended_test.py PROGRAM STUCK_DISK_LIBRARY [unittest arguments]: backups, side jobs, the quota alarm, divergence."""
import json
import os
import resource
import shutil
import signal
import socket
import subprocess
import sys
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import member_states as states
from accounts import call
from cluster import Cluster, eventually
from member_states import alarms, metric
from ports import reserve_port
from server import Server, b64
from services_test import restore

PROGRAM, STUCK_DISK = sys.argv[1:3]
LAST_SUCCESS = "conclave_backup_last_success_timestamp_seconds"
BACKUP_FAILURES = "conclave_backup_failures_total"
FAILING_LOGS = "conclave_log_files_failing"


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
            server.await_log("backup failed")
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
        self.assertNotIn("conclave_backup_", server.get("/metrics")[1])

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
        self.assertEqual(metric(server, "conclave_backup_on_data_disk"), 1)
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


class SideJobs(unittest.TestCase):
    """An initialized member serves, reports and retries when an optional feature fails."""

    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.directory = Path(self.server.folder, "side")

    def put(self):
        call(self.server, "kv/put", key=b64("k"))

    def initialize(self, *flags):
        self.server.flags = list(flags)
        self.server.start()
        self.put()

    def stop(self):
        self.assertEqual(self.server.kill(signal.SIGTERM), 0)

    def restart_with(self, *flags):
        self.stop()
        self.initialize(*flags)

    def assert_start_fails(self, message, *flags):
        self.server.flags = list(flags)
        self.server.start(wait=False)
        self.assertEqual(self.server.process.wait(timeout=30), 1)
        self.assertIn(message, self.server.log())

    def test_an_unusable_backup_directory(self):
        flag = f"--backup-dir={self.directory}"
        self.directory.touch()  # root ignores permissions
        for _ in range(2):
            self.assert_start_fails("cannot use --backup-dir", flag)
        self.initialize()
        self.restart_with(flag)
        eventually(lambda: metric(self.server, BACKUP_FAILURES) >= 2, 30, "a retry")
        self.server.await_log("backup failed.*cannot use --backup-dir")
        self.directory.unlink()
        states.await_backup(self.server)

    def test_a_restored_member_with_an_unusable_backup_directory(self):
        self.initialize()
        self.restart_with(f"--backup-dir={self.directory}")
        states.await_backup(self.server)
        self.stop()
        (backup,) = self.directory.iterdir()
        shutil.rmtree(Path(self.server.folder, "data"))
        self.assertEqual(restore(self.server, backup).returncode, 0)
        self.initialize(f"--backup-dir={backup}/below-a-file")
        eventually(lambda: metric(self.server, BACKUP_FAILURES) > 0, 30, "the backup thread counts its failure")

    def test_a_backup_directory_that_does_not_respond(self):
        self.initialize(f"--backup-dir={self.directory}")
        states.await_backup(self.server)
        (backup,) = self.directory.iterdir()
        backup.unlink()
        os.mkfifo(backup)  # opening it blocks
        self.restart_with(*self.server.flags)
        self.server.await_log("--backup-dir does not respond")
        self.assertEqual(metric(self.server, LAST_SUCCESS), 0)
        self.stop()

    def test_a_log_file_that_cannot_be_opened(self):
        log = self.directory / "log"
        self.directory.touch()
        self.assert_start_fails("cannot open log output", f"--log-outputs={log}")
        self.initialize()
        self.restart_with(f"--log-outputs={log}")
        self.assertEqual(metric(self.server, FAILING_LOGS), 1)
        self.server.await_log("(?s)cannot open a log file.*starting conclave")
        self.directory.unlink()
        eventually(lambda: metric(self.server, FAILING_LOGS) == 0, 30, "the file is opened")
        self.stop()
        self.assertIn("stopping", log.read_text())

    def test_a_log_file_that_is_full(self):
        log, size = Path(self.server.folder, "log"), 1 << 30
        log.touch()
        os.truncate(log, size)
        self.initialize(f"--log-outputs={log}")
        process = self.server.process
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))
        process.send_signal(signal.SIGHUP)
        self.server.await_log("received SIGHUP")
        self.assertEqual(metric(self.server, FAILING_LOGS), 1)
        self.put()
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        eventually(lambda: metric(self.server, FAILING_LOGS) == 0, 30, "the file is written")

    def test_an_audit_log_that_cannot_be_opened(self):
        log = self.directory / "audit.log"
        self.assert_start_fails("--audit-log: cannot open", f"--audit-log={log}")
        self.initialize()
        self.restart_with(f"--audit-log={log}")
        self.server.await_log("cannot open --audit-log")
        eventually(lambda: metric(self.server, "conclave_audit_records_lost_total") == 1, 10, "the loss is counted")
        self.directory.mkdir()
        self.put()
        self.stop()
        self.assertRegex(log.read_text(), '(?s)KV/Put.*"records_lost":1')

    def test_a_metrics_address_that_is_taken(self):
        port = reserve_port()
        flag = f"--listen-metrics-urls=http://127.0.0.1:{port}"
        with socket.create_server(("127.0.0.1", port)):
            self.assert_start_fails("change --listen-metrics-urls", flag)
            self.initialize()
            self.restart_with(flag)
            self.server.await_log("cannot open the metrics listener")
            self.restart_with(flag)
        self.server.await_log("the metrics listener is now open")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/livez") as response:
            self.assertEqual(response.status, 200)
        self.stop()


class Quota(unittest.TestCase):
    def test_the_alarm_clears_when_space_is_freed(self):
        with Cluster(PROGRAM, flags=[*states.QUOTA_FLAGS, "--auto-compaction-before-quota=false"]) as cluster:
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
        self.assertEqual([member.get(path)[0] for path in ("/livez", "/readyz", "/health")], [200, 503, 503])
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
                self.assertEqual([member.get(path)[0] for path in ("/readyz", "/health")], [200, 200])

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
