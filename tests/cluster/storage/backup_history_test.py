"""backup_history_test.py CONCLAVE CONCLAVECTL: backups outlive a data directory that is lost, restored or rolled back."""
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from accounts import call
from cluster import eventually
from member_states import metric
from server import Server, b64
from services_test import restore

OTHER_FILES = "conclave_backup_other_history_files"


class BackupHistory(unittest.TestCase):
    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.data, self.stale, self.backups = (Path(self.server.folder, name) for name in ("data", "stale", "backups"))
        self.server.start()
        self.server.kill(signal.SIGTERM)
        shutil.copytree(self.data, self.stale)
        self.server.flags = [f"--backup-dir={self.backups}", "--backup-interval=1s", "--backup-keep=2"]
        self.run_backups(2, writes=5)
        self.server.kill(signal.SIGTERM)
        self.good = set(self.backups.glob("*.snap"))
        self.assertGreaterEqual(len(self.good), 2)
        shutil.rmtree(self.data)

    def run_backups(self, count, writes=0):
        self.server.start()
        for _ in range(writes):
            call(self.server, "kv/put", key=b64("k"))
        target = self.server.log().count("backup saved") + count
        eventually(lambda: self.server.log().count("backup saved") >= target, 60, "backups")

    def assert_good_ones_are_kept(self):
        self.assertLessEqual(self.good, set(self.backups.iterdir()))
        self.assertEqual(metric(self.server, OTHER_FILES), len(self.good))
        eventually(lambda: len(list(self.backups.glob("*.snap"))) == len(self.good) + 2, 10, "the new history is pruned")

    def doctor(self):
        return subprocess.run([CTL, f"--endpoints=127.0.0.1:{self.server.port}", "doctor"], capture_output=True, text=True,
                              timeout=60, check=False)

    def test_an_empty_store_is_reported(self):
        self.run_backups(3)
        self.assert_good_ones_are_kept()
        self.server.await_log("the store is empty, but --backup-dir holds backups of another history")
        report = self.doctor()
        self.assertEqual(report.returncode, 1)
        self.assertIn("has an empty store", report.stdout)
        call(self.server, "kv/put", key=b64("reconnected"))
        eventually(lambda: metric(self.server, "conclave_backup_store_is_empty") == 0, 30, "the write is noticed")
        self.assertRegex(self.doctor().stdout, "critical .* is at revision 2, but its backup .* has revision 6")
        for path in self.good:
            path.unlink()
        eventually(lambda: metric(self.server, OTHER_FILES) == 0, 30, "the finding ends")
        self.assertNotIn("another history", self.doctor().stdout)

    def test_an_empty_store_with_another_member_id_is_reported(self):
        self.server.flags.append("--initial-cluster-token=other")
        self.server.start()
        self.server.await_log("the store is empty")

    def test_a_restore_keeps_the_later_backups(self):
        self.assertEqual(restore(self.server, min(self.good), "--bump-revision=99", "--mark-compacted").returncode, 0)
        self.run_backups(3, writes=1)
        self.assert_good_ones_are_kept()
        report = self.doctor().stdout
        self.assertIn("another history", report)
        self.assertNotIn("critical", report)

    def test_an_older_copy_keeps_them_after_it_has_overtaken_them(self):
        self.stale.rename(self.data)
        self.run_backups(1, writes=20)
        self.server.kill(signal.SIGTERM)
        self.run_backups(2)
        self.assert_good_ones_are_kept()
        self.assertEqual(self.server.log().count("the data directory is older than its newest backup"), 1)

    def overtake_without_backups(self, path, **request):
        self.stale.rename(self.data)
        flags, self.server.flags = self.server.flags, []
        self.server.start()
        for _ in range(30):
            call(self.server, path, **request)
        self.server.kill(signal.SIGTERM)
        self.server.flags = flags

    def test_an_older_copy_that_ran_without_backups_keeps_them(self):
        self.overtake_without_backups("kv/put", key=b64("k"))
        self.run_backups(3)
        self.assert_good_ones_are_kept()

    def test_an_older_copy_without_a_record_keeps_those_of_a_higher_revision(self):
        self.overtake_without_backups("lease/grant", TTL=600)
        (self.data / "BACKUPS").unlink(missing_ok=True)  # as release 0.3.0 leaves it
        self.run_backups(3)
        self.assert_good_ones_are_kept()

    def test_a_start_without_backups_does_not_end_the_history(self):
        self.stale.rename(self.data)
        self.run_backups(1)
        self.server.kill(signal.SIGTERM)
        self.assertIn(f"{max(self.backups.glob('*.snap')).name}\n", (self.data / "BACKUPS").read_text())
        self.data.rename(self.stale)
        self.overtake_without_backups("kv/put", key=b64("k"))
        self.run_backups(2)
        self.assert_good_ones_are_kept()


class GoldenRecord(unittest.TestCase):
    def test_its_history_is_continued(self):
        server = Server(PROGRAM)
        self.addCleanup(server.__exit__)
        archive = Path(__file__).parents[2] / "golden/backups-1/member.tar.xz"
        subprocess.run(["tar", "-xf", archive, "-C", server.folder], check=True)
        (backup,) = Path(server.folder, "backups").iterdir()
        server.flags = [f"--backup-dir={backup.parent}", "--backup-interval=1s", "--backup-keep=1"]
        server.start()
        eventually(lambda: not backup.exists(), 30, "the backup is replaced")


if __name__ == "__main__":
    PROGRAM, CTL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
