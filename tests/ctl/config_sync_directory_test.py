"""conclavectl config sync: exact contents, replaced directories, permissions and the stored format."""
import shutil
import stat
import subprocess
import unittest
from pathlib import Path

from sync_harness import LOG_APP, REJECT_BAD, SyncCase

GOLDEN = Path(__file__).resolve().parents[1] / "golden/sync-1/etc.tar.xz"


class DirectoryTest(SyncCase):
    def modes(self, *names):
        return {stat.S_IMODE((self.dir / name).stat().st_mode) for name in names}

    def test_keeps_every_byte(self):
        values = {"a/b/c/binary": bytes(range(256)) * 300, "a/empty": b"", ".env": b"\xef\xbb\xbfA=1\r\n",
                  "sp ace/caf\u00e9.json": "{}".encode("utf-16"), "nul": b"\0"}
        self.store(values)
        self.once()
        self.assertEqual({name: (self.dir / name).read_bytes() for name in values}, values)
        self.assertIn("up to date", self.once())

    def test_follows_its_path(self):
        self.store({"app": "1\n"})
        process = self.follow("--exec", REJECT_BAD)
        self.log_until(process, "synced")
        old, copy = self.outer / "old", self.outer / "copy"
        shutil.copytree(self.dir, copy, symlinks=True)
        self.dir.rename(old)
        copy.rename(self.dir)
        self.store({"app": "2\n"})
        self.log_until(process, "synced")
        self.assertEqual((self.files(), (old / "app").read_text()), ({"app": "2\n"}, "1\n"))
        self.assertIn("in use by another config sync", self.once(code=6))

        shutil.rmtree(self.dir)
        self.log_until(process, "synced")
        self.assertEqual(self.files(), {"app": "2\n"})

        shutil.rmtree(self.dir)
        self.dir.symlink_to(old)
        self.store({"app": "bad\n"})
        self.log_until(process, "waiting for a change")
        self.assertEqual(self.files(), {"app": "2\n"})

    def test_notices_a_deleted_or_replaced_link(self):
        self.store({"sites/a": "1"})
        process = self.follow("--id=a")
        self.log_until(process, "synced")
        shutil.rmtree(self.dir / "sites")
        self.log_until(process, "synced")
        self.assertEqual(self.files(), {"sites/a": "1"})
        subprocess.run(["sed", "-i", "s/1/local/", self.dir / "sites/a"], check=True)
        self.wait_for(lambda: "is in the way" in self.ctl("config", "status", self.prefix), "the rejection")
        self.assertEqual(self.files(), {"sites/a": "local"})

    def test_leaves_a_replacement_of_another_prefix_alone(self):
        theirs = self.outer / "theirs"
        self.ctl("put", "theirs/app", "theirs")
        self.ctl("config", "sync", "theirs/", theirs, "--once")
        self.store({"app": "1"})
        process = self.follow()
        self.log_until(process, "synced")
        shutil.rmtree(self.dir)
        self.dir.symlink_to(theirs)
        self.store({"app": "2"})
        self.log_until(process, "holds the files of the prefix")
        self.dir.unlink()
        self.wait_for(lambda: self.files() == {"app": "2"}, "the files")
        self.assertEqual((theirs / "app").read_text(), "theirs")

    def test_directories_follow_the_mode(self):
        self.store({"a/b/c": "1"})
        for files, directories in ((0o600, 0o700), (0o640, 0o750), (0o644, 0o755), (0o600, 0o700)):
            self.assertEqual("readable by more users" in self.once("--mode", f"{files:o}"), files != 0o600)
            self.assertEqual(self.modes("a/b/c"), {files})
            self.assertEqual(self.modes(".", "a", "a/b", ".conclave", ".conclave/current/a/b"), {directories})
        self.store({"a/b/c": None, "app": "1"})
        self.once("--mode=0600")
        self.once("--mode=0640")
        self.store({"a/b/c": "back"})
        self.once("--mode=0640")
        self.assertEqual(self.modes(".", "a", "a/b"), {0o750})

    def test_a_new_directory_is_private_and_an_existing_one_keeps_its_mode(self):
        self.store({"a/.env": "0"})
        self.once()
        self.assertEqual((self.modes("a/.env"), self.modes(".", "a", ".conclave")), ({0o600}, {0o700}))
        for files, directories in ((0o640, 0o750), (0o755, 0o755), (0o400, 0o700)):
            self.once(f"--mode={files:o}")
            self.store({"a/.env": str(files)})
            self.once()
            self.assertEqual((self.modes("a/.env"), self.modes(".", "a", ".conclave")), ({files}, {directories}))

    def test_a_removed_file_leaves_the_previous_generation(self):
        def copies(name):
            return len(list(self.dir.glob(f".conclave/files-*/{name}")))

        self.store({"app": "1", "tls/key": "secret"})
        self.once()
        self.store({"app": "2"})
        self.once()
        self.assertEqual(copies("app"), 2)
        self.store({"tls/key": None})
        self.once("--exec", "false", code=1)
        self.assertEqual(self.files(), {"app": "2", "tls/key": "secret"})
        self.once()
        self.assertEqual((self.files(), copies("tls/key")), ({"app": "2"}, 0))

    def test_a_mode_change_exposes_nothing_else(self):
        self.dir.mkdir(0o700)
        self.store({"shared/a": "1", "own/a": "1"})
        self.once("--mode=0640")
        self.once("--mode=0644")
        self.assertEqual(self.modes("."), {0o700})
        self.once("--mode=0600")
        (self.dir / "shared/private.key").touch()
        self.once("--mode=0644")
        self.assertEqual((self.modes(".", "shared"), self.modes("own")), ({0o700}, {0o755}))

    def test_continues_a_directory_of_release_0_2(self):
        subprocess.run(["tar", "-xpf", GOLDEN, "--no-same-owner", "-C", self.outer], check=True)
        self.prefix = "golden/"
        self.store({"app": "1\n", "sites/a.conf": "a"})
        self.assertIn("up to date", self.once("--mode=0640", "--exec", LOG_APP))
        self.assertEqual(self.modes("sites"), {0o750})
        self.store({"app": "2\n", "sites/a.conf": None})
        self.once("--exec", LOG_APP)
        self.assertEqual((self.files(), self.runs(), self.modes("app")), ({"app": "2\n"}, ["2"], {0o640}))

    def test_removes_the_secret_of_a_directory_that_is_marked_as_decrypted(self):
        subprocess.run(["tar", "-xpf", GOLDEN.with_name("decrypted.tar.xz"), "--no-same-owner", "-C", self.outer], check=True)
        self.assertEqual(self.files(), {"app": "secret\n"})
        self.prefix = "golden-secret/"
        self.store({"app": "plain\n"})
        self.once()
        self.assertEqual([copy.read_text() for copy in self.dir.glob(".conclave/files-*/app")], ["plain\n"])


if __name__ == "__main__":
    unittest.main()
