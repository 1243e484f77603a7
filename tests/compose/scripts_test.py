"""The image's start and recovery scripts on real members, without Docker. `conclave` and `conclavectl` must be in PATH."""
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from cluster import Cluster
from manual import ROOT
from ports import reserve_port


class Scripts(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("conclave")
        folder = Path(self.cluster.folder)
        self.volumes, self.scratch = folder / "volumes", folder / "tmp"
        for member in self.cluster:
            member.data = str(self.volumes / member.name)
        self.enterContext(self.cluster)
        self.first = self.cluster.members["m0"]
        for name in ("tmp", "backups", "records"):
            (folder / name).mkdir()
        for name in ("restore", "compose-member", "compose-recover"):
            (folder / f"conclave-{name}").symlink_to(ROOT / "docker" / name)
        url = f"http://127.0.0.1:{reserve_port()}"
        self.environment = {
            "PATH": f"{folder}:{os.environ['PATH']}", "TMPDIR": str(self.scratch),
            "CONCLAVE_BACKUP_LOCATION": str(folder / "backups"), "CONCLAVE_ENDPOINTS": f"127.0.0.1:{self.first.port}",
            "ETCD_INITIAL_CLUSTER": self.cluster.initial(), "ETCD_INITIAL_CLUSTER_TOKEN": self.cluster.token,
            "ETCD_LISTEN_CLIENT_URLS": url, "ETCD_ADVERTISE_CLIENT_URLS": url}
        self.shell("conclavectl put key saved && conclavectl backup run && conclavectl put key later")
        self.token = self.take_token()
        self.backup = self.shell("conclave-compose-recover list").split(",")[0]

    def shell(self, command, error=None):
        done = subprocess.run(command, shell=True, cwd=self.volumes, env=self.environment, capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertEqual(done.returncode != 0, error is not None, done.stderr)
        self.assertIn(error or "", done.stderr)
        self.assertEqual(list(self.scratch.iterdir()), [])
        return done.stdout

    def recover(self, command, error=None):
        return self.shell(f"conclave-compose-recover {command}", error)

    def stop(self):
        for member in self.cluster:
            member.kill()

    def take_token(self):
        return int(json.loads(self.shell("conclavectl put lock held -w json"))["header"]["revision"])

    def start_and_expect(self, value):
        self.cluster.start()
        self.assertEqual(self.shell("conclavectl get key"), f"key\n{value}\n")
        earlier, self.token = self.token, self.take_token()
        self.assertGreater(self.token, earlier)

    def start_member(self, member, flags, error):
        records = Path(self.cluster.folder, "records")
        self.shell(f"BOOTSTRAP_RECORDS={records} ETCD_NAME={member.name} ETCD_DATA_DIR={member.data} conclave-compose-member "
                   f"--listen-peer-urls={member.peer_url} --initial-advertise-peer-urls={member.peer_url} {flags}", error)
        return sorted(os.listdir(records))

    def test_data_without_a_record_keeps_the_other_members_from_bootstrapping(self):
        survivor, *lost = self.cluster
        self.assertEqual(self.start_member(survivor, "--no-such-flag", "no-such-flag"), ["m0", "m1", "m2"])
        self.stop()
        for member in lost:
            shutil.rmtree(member.data)
            self.start_member(member, "", f"{member.name} has started before but has no data")
            self.assertFalse(Path(member.data, "CURRENT").exists())

    def test_a_wrong_setting_is_not_recorded_as_a_bootstrap(self):
        self.stop()
        shutil.rmtree(self.first.data)
        self.assertEqual(self.start_member(self.first, "--no-such-flag", "no-such-flag"), [])

    def test_a_command_that_starts_no_member_is_not_recorded_as_a_bootstrap(self):
        records = Path(self.cluster.folder, "records")
        for arguments in ("--version", "-version", "--help", "--log-level=debug --help", "check"):
            self.shell(f"BOOTSTRAP_RECORDS={records} ETCD_INITIAL_CLUSTER= ETCD_NAME=new ETCD_DATA_DIR={self.volumes}/new "
                       f"conclave-compose-member {arguments}")
        self.assertEqual(os.listdir(records), [])

    def test_tokens_rise_when_one_file_is_restored_twice(self):
        for _ in range(2):
            self.stop()
            self.recover("set-aside")
            self.recover(f"restore {self.backup}")
            self.start_and_expect("saved")

    def test_a_restore_replaces_no_data_and_can_be_undone(self):
        self.recover("set-aside", "m0 is running")
        self.stop()
        self.recover(f"restore {self.backup}", "m0 holds data")
        names = self.recover("set-aside").split()
        self.assertEqual(self.recover("set-aside").split(), names)
        self.shell("cp -r m1/lost+found/*/. m1")  # put back by hand
        self.assertEqual(len(self.recover("set-aside").split()), 4)
        self.recover("restore missing.snap", "missing.snap")
        with self.assertRaisesRegex(AssertionError, "(?s)server exited.*restore"):
            self.first.start()
        self.recover(f"restore {self.backup}")
        self.start_and_expect("saved")
        self.recover(f"restore {self.backup}", "m0 holds data")
        self.recover(f"continue-from {names[0]}", "m0 holds data")
        self.stop()
        self.recover("set-aside")
        for wrong in ("''", "m0", "m0/missing"):
            self.recover(f"continue-from {wrong}", "no member's data is set aside")
        self.recover(f"continue-from {names[0]}")
        self.start_and_expect("later")

    def test_one_member_with_data_prevents_the_restore_of_the_others(self):
        self.stop()
        self.shell("rm -r m0/* m1/*")
        self.recover(f"restore {self.backup}", "m2 holds data")
        self.assertEqual(os.listdir(self.first.data), [])

    def test_the_member_script_fills_only_an_empty_or_half_restored_directory(self):
        restore = f"conclave-restore {self.backup} --name m0 --initial-advertise-peer-urls {self.first.peer_url}"
        self.shell("conclave-restore ''", "usage")
        self.shell(restore, "the data directory is unknown")
        self.shell(f"CONCLAVE_RESTORE_BUMP=-1 {restore} --data-dir new", "must be a non-negative integer")
        saved = int(re.search(r"-r(\d+)-", self.backup)[1])
        for bump in (0, 50):
            output = self.shell(f"CONCLAVE_RESTORE_BUMP={bump} {restore} --data-dir bumped{bump} 2>&1")
            self.assertIn(f"continues at revision {saved + bump}.", output)
        self.shell(f"mkdir -p other/notes && {restore} --data-dir other", "not empty")
        self.assertIn(f"revision {saved},", self.shell(f"ETCD_DATA_DIR=m0 {restore} --data-dir new"))
        self.assertIn(f"revision {saved},", self.shell(f"touch new/RESTORING && {restore} --data-dir=new"))
        self.stop()
        self.shell(f"touch m0/RESTORING && {restore} --data-dir m0", "already holds a member's Raft log")
        shutil.rmtree(self.environment["CONCLAVE_BACKUP_LOCATION"])
        self.assertIn("already holds data", self.shell(f"rm m0/RESTORING && ETCD_DATA_DIR=m0 {restore}"))
        self.start_and_expect("later")


if __name__ == "__main__":
    unittest.main()
