"""conclavectl config sync: atomic files, unsafe keys, the reload command, recovery and adoption."""
import os
import signal
import stat
import threading
import unittest
from pathlib import Path

from ctl_harness import TIMEOUT, read_until
from sync_harness import LOG_APP, REJECT_BAD, SyncCase


class SyncTest(SyncCase):
    def test_mirrors_keys_and_leaves_other_files(self):
        self.dir.mkdir()
        (self.dir / "mine").write_text("kept")
        self.store({"app": "1\n", "a": "file", "b/c": "nested", "empty": "", "gone": "x"})
        self.once("--exec", LOG_APP)
        self.assertEqual(self.files(), {"app": "1\n", "a": "file", "b/c": "nested", "empty": "", "gone": "x", "mine": "kept"})
        self.assertEqual(stat.S_IMODE((self.dir / "b/c").stat().st_mode), 0o600)
        self.assertIn("up to date", self.once("--exec", LOG_APP))
        self.assertEqual(self.runs(), ["1"])

        self.store({"a": None, "a/b": "now nested", "b/c": None, "b": "now a file", "gone": None})
        self.assertIn("replacing the directory", self.once())
        expected = {"app": "1\n", "a/b": "now nested", "b": "now a file", "empty": "", "mine": "kept"}
        self.assertEqual(self.files(), expected)

        (self.dir / "app").write_text("edited")
        (self.dir / "b").unlink()
        self.once()
        self.assertEqual(self.files(), expected)
        self.once("--mode", "0640")
        self.assertEqual(stat.S_IMODE((self.dir / "a/b").stat().st_mode), 0o640)
        self.assertEqual(stat.S_IMODE((self.dir / ".conclave").stat().st_mode), 0o750)
        self.assertEqual(len(list(self.dir.glob(".conclave/files-*"))), 2)

        self.assertIn("holds the files of the prefix", self.ctl.fails(6, "config", "sync", "typo/", self.dir, "--once"))
        self.ctl("put", self.prefix[:-1] + "-eu/other", "x")
        self.ctl("config", "sync", self.prefix[:-1], self.dir, "--once")
        self.assertEqual(self.files(), expected)

    def test_rejects_keys_that_cannot_be_files(self):
        self.store({"app": "1"})
        self.once()
        for name in ("../escape", "a/../../escape", f"{self.outer}/escape", "nul\0", "line\nbreak", "", "a//b", "a/", ".",
                     ".conclave/current", "app/below", "x" * 256, "a/" * 40 + "b"):
            with self.subTest(name):
                self.store({"app": "2", name: "x"})
                self.assertIn("cannot be a file", self.once(code=3))
                self.assertEqual(self.files(), {"app": "1"})
                self.assertEqual(os.listdir(self.outer), ["etc"])
                self.store({name: None})

    def test_never_replaces_or_follows_what_it_did_not_create(self):
        outside = self.outer / "outside"
        outside.mkdir()
        (outside / "secret").write_text("kept")
        (self.dir / "full").mkdir(parents=True)
        (self.dir / "full/mine").write_text("kept")
        (self.dir / "file").write_text("kept")
        (self.dir / "dirlink").symlink_to(outside)
        (self.dir / "filelink").symlink_to(outside / "secret")
        before = self.files()
        for name in ("file", "file/below", "full", "dirlink/secret", "dirlink/new", "dirlink", "filelink"):
            with self.subTest(name):
                self.store({"app": "1", name: "x"})
                self.assertIn("was not created by config sync", self.once(code=6))
                self.assertEqual(self.files(), before)
                self.assertEqual(os.listdir(outside), ["secret"])
                self.store({name: None})
        self.once()
        (self.dir / "app").unlink()
        (self.dir / "app").write_text("taken over")
        self.store({"app": None})
        self.once("--allow-empty")
        self.assertEqual(self.files(), before | {"app": "taken over"})

        other = self.outer / "other"
        other.mkdir()
        (other / ".conclave").symlink_to(outside)
        self.assertIn("cannot open the directory", self.ctl.fails(6, "config", "sync", self.prefix, other, "--once"))
        self.assertEqual(os.listdir(outside), ["secret"])

    def test_a_reader_sees_whole_sets(self):
        self.store({"a": "0", "b": "0"})
        process = self.follow()
        read_until(process.stderr.fileno(), b"synced 2 files")
        self.assertIn("in use by another config sync", self.once(code=6))
        seen, done = [], threading.Event()

        def read():
            while not done.wait(0.001):
                seen.append([int((self.dir / name).read_text()) for name in "aba"])

        reader = threading.Thread(target=read)
        reader.start()
        self.addCleanup(done.set)
        for number in range(1, 8):
            self.store({"a": str(number), "b": str(number)})
            self.wait_for(lambda n=number: seen and seen[-1] == [n] * 3, f"the reader sees {number}")
        done.set()
        reader.join()
        self.assertEqual([values for values in seen if values != sorted(values)], [])
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 0)

    def test_a_failing_command_restores_the_files(self):
        self.store({"app": "bad0\n"})
        self.assertIn("app is bad\nError: the command exited with status 3\n", self.once("--exec", REJECT_BAD, code=1))
        self.assertEqual(self.files(), {})
        hostile = "$(touch pwned); `touch pwned`"
        self.store({"app": "1\n", hostile: hostile})
        self.once("--exec", REJECT_BAD)
        self.store({"app": "bad2\n", "new": "x", hostile: None})
        self.once("--exec", REJECT_BAD, code=1)
        self.assertEqual(self.files(), {"app": "1\n", hostile: hostile})
        self.assertEqual(self.runs(), ["bad0", "1", "bad2", "1"])
        self.assertFalse(Path("pwned").exists())

        # The output pipes close only once the sleeping grandchild is killed too.
        self.assertIn("did not finish within 100ms", self.once("--exec", "sleep 600 & wait", "--exec-timeout=100ms", code=1))
        self.assertEqual(self.files(), {"app": "1\n", hostile: hostile})

    def test_recovers_from_a_kill_during_a_change(self):
        self.store({"app": "1\n", "a": "file"})
        self.once()
        self.store({"app": "2\n", "a": None, "a/b": "nested"})
        self.once("--exec", "kill -KILL $PPID", code=-signal.SIGKILL)
        self.assertEqual(self.files(), {"app": "2\n", "a/b": "nested"})
        self.store({"app": "1\n", "a": "file", "a/b": None})
        self.once("--exec", LOG_APP)
        self.assertEqual(self.files(), {"app": "1\n", "a": "file"})
        self.assertEqual(self.runs(), ["1"])  # the program may have loaded the interrupted change

    def test_reports_adoption_and_takes_canaries(self):
        def publish(value, *options, code=0):
            done = self.ctl.run("config", "publish", self.prefix, "--set", f"app={value}\n", "-m", value, *options, code=code)
            return done.stdout + done.stderr

        publish("1")
        process = self.follow("--id", "proxy-1", "--label", "zone=a", "--exec", REJECT_BAD)
        report = f"/config-releases/v1/{self.prefix}#instance/proxy-1"
        self.wait_for(lambda: self.ctl("get", report), "the report")
        self.assertIn("1 of 1", publish("2", "--canary-label", "zone=a", "--wait"))
        self.assertEqual(self.files(), {"app": "2\n"})
        self.ctl("config", "abort", self.prefix)
        self.wait_for(lambda: self.files() == {"app": "1\n"}, "the live files")
        self.assertRegex(publish("bad", "--canary-label", "zone=a", "--wait", code=1),
                         f"proxy-1.*{self.prefix}: the command exited with status 3\n")
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(TIMEOUT), 0)
        self.assertEqual(self.ctl("get", report), "")
        self.assertRegex(" ".join(self.runs()), "^1 2 1( bad 1){1,2}$")  # the one retry may precede the abort

    def test_reports_by_default_and_without_the_output_of_the_command(self):
        def instances():
            return self.ctl.json("config", "status", self.prefix)["instances"]

        self.ctl("config", "publish", self.prefix, "--set", "app=1")
        revision = self.ctl.json("get", "none")["header"]["revision"]
        self.once()
        silent = self.follow("--no-adoption")
        self.log_until(silent, "up to date")
        self.stop(silent)
        self.assertEqual(self.ctl.json("get", "none")["header"]["revision"], revision)

        process = self.follow("--exec", REJECT_BAD)
        self.wait_for(instances, "the report")
        done = self.ctl.run("config", "publish", self.prefix, "--set", "app=bad", "--canary=100", "--wait", code=1)
        self.assertIn("the command exited with status 3", done.stderr)
        self.assertNotIn("app is bad", done.stderr + self.ctl("get", "--prefix", "/config-releases/"))
        self.log_until(process, "app is bad")
        self.stop(process)
        self.assertEqual(instances(), [])

    def test_refuses_bad_options(self):
        for options in (["--once", "--id=a"], ["--no-adoption", "--label=a=b"], ["--label=zone"], ["--mode=999"], ["--mode=044"], ["--exec= "],
                        ["--exec-timeout=0s"], ["--id=a\nb"]):
            with self.subTest(options):
                self.assertIn(options[-1].split("=")[0].lstrip("-"),
                              self.ctl.fails(128, "config", "sync", self.prefix, self.dir, *options))


if __name__ == "__main__":
    unittest.main()
