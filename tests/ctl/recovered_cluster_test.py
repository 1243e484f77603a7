"""Commands that compare or replay revisions, after the revision jump of a forced start."""
import shutil
import unittest
from pathlib import Path

from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, Ctl


class Recovered(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(SERVER, 1))
        (self.member,) = cluster
        self.ctl, self.directory = Ctl(cluster), Path(self.member.folder)
        self.ctl("put", "k", "kept")

    def restart(self, *flags):
        self.member.kill()
        self.member.flags = list(flags)
        self.member.start()

    def lose_writes_after(self, save, *flags):
        self.member.kill()
        older = shutil.copytree(self.member.data, self.directory / "older")
        self.restart(*flags)
        for _ in range(3):
            self.ctl("put", "k", "lost")
        save()
        self.member.kill()
        shutil.rmtree(self.member.data)
        older.rename(self.member.data)
        self.restart("--force-new-cluster", *flags)
        self.ctl("put", "k", "later")

    def test_a_save_keeps_the_file_that_has_the_lost_writes(self):
        self.expect_kept_files(revision=5)

    def test_a_save_keeps_the_file_after_a_second_recovery_on_the_same_day(self):
        self.restart("--force-new-cluster")
        self.expect_kept_files(revision=int(self.member.put("k", "recovered")["header"]["revision"]) + 3)

    def test_a_save_keeps_the_file_if_the_revision_is_ahead_of_the_clock(self):
        self.ctl("snapshot", "save", self.directory / "first")
        self.member.restore(self.directory / "first", f"--bump-revision={8 * 10**12}", "--mark-compacted")
        self.expect_kept_files(revision=int(self.member.put("k", "bumped")["header"]["revision"]) + 3)

    def expect_kept_files(self, revision):
        commands = (["snapshot", "save", self.directory / "saved"], ["export", self.directory / "exported"])
        self.lose_writes_after(lambda: [self.ctl(*command) for command in commands])
        for command in commands:
            with self.subTest(command[0]):
                before = command[-1].read_bytes()
                self.assertIn(f"but the file had revision {revision};", self.ctl.run(*command).stderr)
                self.ctl(*command)
                self.assertEqual([path.read_bytes() for path in self.directory.glob(command[-1].name + ".kept-*")], [before])

    def test_doctor_reports_a_backup_that_has_the_lost_writes(self):
        def back_up():
            target = self.member.log().count("backup saved") + 2
            eventually(lambda: self.member.log().count("backup saved") >= target, TIMEOUT, "a backup of the writes")

        self.lose_writes_after(back_up, f"--backup-dir={self.directory / 'backups'}", "--backup-interval=1s")
        eventually(lambda: "backup of another history has revision 5" in self.ctl.run("doctor", code=None).stdout,
                   TIMEOUT, "the critical finding")

    def test_usage_counts_the_history_after_a_compaction_up_to_or_into_the_skipped_span(self):
        self.ctl("put", "k", "second")
        self.restart("--force-new-cluster")
        for value in "abc":
            self.ctl("put", "k", value)
        for revision in (3, 1000):
            self.ctl("compaction", revision)
            self.assertEqual(self.ctl.json("usage")["total"]["history_versions"], 3)


if __name__ == "__main__":
    unittest.main()
