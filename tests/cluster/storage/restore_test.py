"""restore_test.py PROGRAM: snapshot restore into directories that cannot be replaced, and the fencing tokens after it."""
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
        self.lost_token = max(self.take_token() for _ in range(8))
        self.server.kill()
        shutil.rmtree(self.data)

    def take_token(self):
        return int(self.server.post("/v3/kv/put", {"key": b64("lock")}, timeout=30)[1]["header"]["revision"])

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

    def test_tokens_rise_without_a_flag(self):
        messages = self.restore()
        self.assertGreater(self.take_token(), self.lost_token)
        self.assertNotIn("warning", messages)

    def test_a_bump_of_zero_is_exact_and_warns(self):
        self.assertIn("warning: the cluster continues at revision 2.", self.restore("--bump-revision=0"))
        self.assertEqual(self.take_token(), 3)

    def test_members_that_do_not_jump_form_another_cluster(self):
        cluster_ids = set()
        for flags in ([], ["--bump-revision=0"]):
            self.restore(*flags)
            cluster_ids.add(self.server.post("/v3/maintenance/status", {})[1]["header"]["cluster_id"])
            self.server.kill()
            shutil.rmtree(self.data)
        self.assertEqual(len(cluster_ids), 2)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
