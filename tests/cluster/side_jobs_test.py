"""side_jobs_test.py CONCLAVE: an initialized member serves, reports and retries when an optional feature fails."""
import os
import resource
import shutil
import signal
import socket
import sys
import unittest
import urllib.request
from pathlib import Path

from accounts import call
from cluster import eventually
from member_states import await_backup, metric
from ports import reserve_port
from server import Server, b64
from services_test import restore

BACKUP_FAILURES = "conclave_backup_failures_total"
FAILING_LOGS = "conclave_log_files_failing"


class SideJobs(unittest.TestCase):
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
        self.assertRegex(self.server.log(), "backup failed.*cannot use --backup-dir")
        self.directory.unlink()
        await_backup(self.server)

    def test_a_restored_member_with_an_unusable_backup_directory(self):
        self.initialize()
        self.restart_with(f"--backup-dir={self.directory}")
        await_backup(self.server)
        self.stop()
        (backup,) = self.directory.iterdir()
        shutil.rmtree(Path(self.server.folder, "data"))
        self.assertEqual(restore(self.server, backup).returncode, 0)
        self.initialize(f"--backup-dir={backup}/below-a-file")
        self.assertGreater(metric(self.server, BACKUP_FAILURES), 0)

    def test_a_backup_directory_that_does_not_respond(self):
        self.initialize(f"--backup-dir={self.directory}")
        await_backup(self.server)
        (backup,) = self.directory.iterdir()
        backup.unlink()
        os.mkfifo(backup)  # opening it blocks
        self.restart_with(*self.server.flags)
        self.assertIn("--backup-dir does not respond", self.server.log())
        self.assertEqual(metric(self.server, "conclave_backup_last_success_timestamp_seconds"), 0)
        self.stop()

    def test_a_log_file_that_cannot_be_opened(self):
        log = self.directory / "log"
        self.directory.touch()
        self.assert_start_fails("cannot open log output", f"--log-outputs={log}")
        self.initialize()
        self.restart_with(f"--log-outputs={log}")
        self.assertEqual(metric(self.server, FAILING_LOGS), 1)
        self.assertRegex(self.server.log(), "(?s)cannot open a log file.*starting conclave")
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
        eventually(lambda: "received SIGHUP" in self.server.log(), 10, "the line goes to standard error")
        self.assertEqual(metric(self.server, FAILING_LOGS), 1)
        self.put()
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        eventually(lambda: metric(self.server, FAILING_LOGS) == 0, 30, "the file is written")

    def test_a_metrics_address_that_is_taken(self):
        port = reserve_port()
        flag = f"--listen-metrics-urls=http://127.0.0.1:{port}"
        with socket.create_server(("127.0.0.1", port)):
            self.assert_start_fails("change --listen-metrics-urls", flag)
            self.initialize()
            self.restart_with(flag)
            self.assertIn("cannot open the metrics listener", self.server.log())
            self.restart_with(flag)
        eventually(lambda: "the metrics listener is now open" in self.server.log(), 30, "the retry")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/livez") as response:
            self.assertEqual(response.status, 200)
        self.stop()


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
