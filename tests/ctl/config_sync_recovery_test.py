"""conclavectl config sync: empty prefixes, retries and background programs."""
import resource
import signal
import unittest

from ctl_harness import TIMEOUT
from sync_harness import LOG_APP, REJECT_BAD, SyncCase

NEEDS_PROGRAM = REJECT_BAD + '; test -e "$CONCLAVE_SYNC_DIR/../running" || { echo "not running" >&2; exit 1; }'


class EmptyPrefixTest(SyncCase):
    def test_once_keeps_the_files_unless_allowed(self):
        self.assertIn("there are no keys", self.once("--exec", LOG_APP, code=1))
        self.store({"app": "1\n"})
        self.once("--exec", LOG_APP)
        self.store({"app": None})
        self.assertIn("--allow-empty", self.once("--exec", LOG_APP, code=1))
        self.assertEqual((self.files(), self.runs()), ({"app": "1\n"}, ["1"]))
        self.assertIn("reloaded", self.once("--allow-empty", "--exec", "echo reloaded >&2"))
        self.assertEqual(self.files(), {})

    def test_a_mistyped_prefix_changes_nothing(self):
        self.store({"app": "1"})
        self.once()
        self.ctl("put", "theirs/app", "2")
        self.assertIn("holds the files of the prefix", self.ctl.fails(6, "config", "sync", "theirs/", self.dir, "--once"))
        (self.dir / ".conclave/prefix").unlink()
        self.assertIn("there are no keys", self.ctl.fails(1, "config", "sync", "typo/", self.dir, "--once"))
        self.assertIn("up to date", self.once())

    def test_follows_a_cluster_that_came_back_empty(self):
        for _ in range(5):
            self.store({"app": "1\n"})
        process = self.follow("--exec", LOG_APP, "--no-adoption")  # reports would advance the revision
        self.log_until(process, "synced")
        self.wipe_cluster()
        self.log_until(process, "is left unchanged")
        self.assertEqual(self.files(), {"app": "1\n"})
        self.store({"app": "2\n"})
        self.log_until(process, "at revision 2")
        self.assertEqual(self.runs(), ["1", "2"])


class RetryTest(SyncCase):
    def test_a_fresh_host_keeps_the_newest_files_until_the_program_runs(self):
        self.store({"app": "bad\n"})
        process = self.follow("--exec", NEEDS_PROGRAM)
        self.log_until(process, "is not usable")
        self.store({"app": "1\n"})
        self.log_until(process, "status 1; retrying")
        self.stop(process)
        self.store({"app": None})
        process = self.follow("--exec", NEEDS_PROGRAM)
        self.log_until(process, "there are no keys")
        self.assertEqual(self.files(), {"app": "1\n"})
        self.store({"app": "1\n"})
        self.log_until(process, "retrying")
        (self.outer / "running").touch()
        self.log_until(process, "synced")

    def test_retries_quietly_and_without_the_cluster(self):
        self.store({"app": "1\n"})
        self.once()
        process = self.follow("--exec", NEEDS_PROGRAM, "--id=a")
        self.log_until(process, "up to date")
        self.store({"app": "2\n"})
        self.log_until(process, "retrying")
        self.members[0].kill()
        self.addCleanup(self.members[0].start)
        self.wait_for(lambda: self.runs()[:4] == ["2", "1", "2", "1"], "a retry")
        (self.outer / "running").touch()
        self.assertNotIn("not running", self.log_until(process, "synced"))
        self.assertEqual(self.files(), {"app": "2\n"})

    def test_a_bad_release_is_retried_once(self):
        self.store({"app": "1\n"})
        self.once()
        self.store({"app": "bad\n"})
        process = self.follow("--exec", REJECT_BAD)
        self.log_until(process, "waiting for a change")
        self.dir.rename(self.outer / "old")
        self.wait_for(lambda: self.files() == {"app": "1\n"}, "the accepted files")
        self.store({"app": "2\n"})
        self.log_until(process, "synced")
        self.assertEqual(self.runs(), ["bad", "1", "bad", "1", "2"])

    def test_write_failures_are_retried_without_reloads(self):
        self.store({"app": "1\n"})
        # Python ignores SIGXFSZ. With that inherited, a file size limit acts like a full disk.
        process = self.ctl.start(self, "config", "sync", self.prefix, self.dir, "--exec", LOG_APP, restore_signals=False)
        self.log_until(process, "synced")
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (100, limits[1]))
        self.store({"app": "2\n", "large": "x" * 200})
        self.log_until(process, "cannot write")
        resource.prlimit(process.pid, resource.RLIMIT_FSIZE, limits)
        self.log_until(process, "synced")

        (self.dir / "mine").touch()
        self.store({"app": "3\n", "mine": "x"})
        self.log_until(process, "is in the way")
        (self.dir / "mine").unlink()
        self.log_until(process, "synced")
        self.assertEqual(self.runs(), ["1", "2", "3"])


class BackgroundTest(SyncCase):
    def outlive_sync(self, ending, program):
        """Starts `program` in the background, where it waits until the caller removes the file "hold"."""
        self.store({"app": str(ending)})
        (self.outer / "hold").touch()
        command = f'cd "$CONCLAVE_SYNC_DIR/.."; (while test -e hold; do sleep 0.05; done; {program}) &'
        process = self.follow("--exec", command, *([] if ending else ["--once"]))
        self.log_until(process, "synced")
        if ending:
            process.send_signal(ending)
        process.wait(TIMEOUT)
        return process

    def test_output_is_forwarded_after_sync_has_ended(self):
        for ending in (None, signal.SIGTERM, signal.SIGKILL):
            with self.subTest(ending):
                process = self.outlive_sync(ending, "echo late >&2; echo alive")
                (self.outer / "hold").unlink()
                output, errors = process.communicate(timeout=TIMEOUT)  # also waits for the relay to exit
                self.assertEqual(output, b"alive\n")
                self.assertIn(b"late\n", errors)

    def test_survives_a_closed_stderr(self):
        process = self.outlive_sync(None, "head -c 1000000 /dev/zero >&2 && echo alive")
        process.stderr.close()
        (self.outer / "hold").unlink()
        self.assertEqual(process.communicate(timeout=TIMEOUT)[0], b"alive\n")


if __name__ == "__main__":
    unittest.main()
