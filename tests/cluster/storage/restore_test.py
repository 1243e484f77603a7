"""restore_test.py PROGRAM: snapshot restore into directories that cannot be replaced."""
import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from server import Server, b64
from services_test import save

NOBODY = 65534


class Restore(unittest.TestCase):
    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.parent = Path(self.server.folder)
        self.data, self.backup = self.parent / "data", self.parent / "backup"
        self.server.start()
        self.server.post("/v3/kv/put", {"key": b64("k"), "value": b64("saved")}, timeout=30)
        save(self.server, self.backup)
        self.server.kill()
        shutil.rmtree(self.data)

    def restore(self, *flags, user=None):
        """Restores, checks the content through a server, and returns what the command wrote to stderr."""
        program, *server_flags = self.server.command()
        done = subprocess.run([program, "snapshot", "restore", self.backup, *server_flags, *flags],
                              capture_output=True, text=True, user=user, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.server.start()
        self.assertEqual(self.server.post("/v3/kv/range", {"key": b64("k")})[1]["kvs"][0]["value"], b64("saved"))
        return done.stderr

    def test_a_volume_is_filled_in_place(self):
        (self.data / "lost+found").mkdir(parents=True)
        original = os.open(self.data, os.O_RDONLY)
        self.addCleanup(os.close, original)
        self.restore()
        self.assertLessEqual({"CURRENT", "lost+found"}, set(os.listdir(original)))

    def test_the_parent_is_read_only(self):
        self.data.mkdir()
        user = NOBODY if os.geteuid() == 0 else None  # root ignores permissions
        if user:
            self.server.program = shutil.copy(PROGRAM, self.parent)
            for path in (self.data, self.backup, self.server.program):
                os.chown(path, user, -1)
        self.parent.chmod(0o111)
        self.addCleanup(self.parent.chmod, 0o700)
        self.restore(user=user)

    def test_a_symlink_is_followed(self):
        (self.parent / "disk").mkdir()
        self.data.symlink_to("disk")
        self.restore()
        self.assertTrue(self.data.is_symlink())
        self.assertTrue((self.parent / "disk" / "CURRENT").exists())

    def test_a_warning_without_a_bump(self):
        self.assertIn("revisions go back to 2.", self.restore())

    def test_no_warning_with_a_bump(self):
        self.assertNotIn("revisions go back", self.restore("--bump-revision=1000", "--mark-compacted"))


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
