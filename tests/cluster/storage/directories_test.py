"""directories_test.py PROGRAM: starts and restores with wrong, empty or stale data and log directories."""
import bz2
import gzip
import lzma
import os
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

import accounts
from file_state import file_state
from ports import reserve_port
from server import Server, b64
from services_test import save


class Directories(unittest.TestCase):
    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.root = Path(self.server.folder)
        self.data, self.log, self.backup = (self.root / name for name in ("data", "log", "backup"))
        self.wal_dir = f"--wal-dir={self.log}"

    def start(self, *flags):
        self.server.flags = list(flags)
        self.server.start()

    def put(self, value):
        return accounts.call(self.server, "kv/put", key=b64("k"), value=b64(value))

    def populate(self, *flags):
        """Leaves "saved" in the backup and "later" in the member."""
        self.start(*flags)
        self.put("saved")
        save(self.server, self.backup)
        self.put("later")
        self.stop()

    def stop(self):
        self.server.kill(signal.SIGTERM)
        self.server.flags = []

    def assert_serves(self, value, *flags):
        self.start(*flags)
        response = accounts.call(self.server, "kv/range", key=b64("k"))
        self.assertEqual([kv["value"] for kv in response.get("kvs", [])], [b64(value)])
        self.stop()
        return response["header"]["cluster_id"]

    def execute(self, flags, restore, variables=None):
        verb = ["snapshot", "restore", self.backup] if restore else []
        return subprocess.run([PROGRAM, *verb, *self.server.command()[1:], *flags], capture_output=True, text=True,
                              timeout=20, check=False, env={**os.environ, **(variables or {})})

    def restore(self, *flags, **variables):
        shutil.rmtree(self.data)
        done = self.execute(flags, True, variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def assert_refused(self, message, *flags, restore=False):
        before = file_state(self.root)
        done = self.execute(flags, restore)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual(file_state(self.root), before)
        self.assertIn(message, done.stderr)

    def as_earlier_release(self):
        (self.data / "LOG_ID").unlink(missing_ok=True)

    def test_a_restored_store_survives_a_start_without_its_log(self):
        self.populate()
        self.restore()
        self.assert_refused(f"there is one in {self.data}/wal", self.wal_dir)
        (self.data / "wal").rename(self.log)
        self.assert_refused("no Raft log found")
        self.as_earlier_release()
        self.assert_refused("no Raft log found")
        self.assert_serves("saved", self.wal_dir)

    def test_users_and_leases_count_as_data(self):
        for path, request in (("auth/role/add", {"name": "app"}), ("lease/grant", {"TTL": 600})):
            self.start()
            accounts.call(self.server, path, **request)
            save(self.server, self.backup)
            self.stop()
            self.assertIn("snapshot of an empty store", self.restore().stderr)
            self.as_earlier_release()
            shutil.rmtree(self.data / "wal")
            self.assert_refused("no Raft log found")
            shutil.rmtree(self.data)

    def test_a_refused_start_keeps_the_directory_id(self):
        self.populate(self.wal_dir)
        self.as_earlier_release()
        self.assert_refused("no Raft log found")
        self.assert_serves("later", self.wal_dir)
        salt = int.from_bytes(next(self.log.glob("*.wal")).read_bytes()[32:40], "little")
        self.assertRegex((self.data / "LOG_ID").read_text(), f"^{salt:x} [0-9a-f]{{8}}\n$")

    def test_remains_of_a_member_are_not_initialized_over(self):
        self.populate(self.wal_dir)
        self.as_earlier_release()
        (self.data / "CURRENT").unlink()
        (self.data / "store/0-0/store.db").unlink()  # the writes are still in its -wal file
        self.assert_refused("store.db: is missing")
        (self.data / "store/0-0").rename(self.data / "store/2-9")
        self.assert_refused("no Raft log found")
        shutil.rmtree(self.data)
        (self.data / "snap").mkdir(parents=True)
        shutil.copy(self.backup, self.data / "snap/2-9.snap")
        self.assert_refused("no Raft log found")

    def test_the_old_log_is_not_replayed_over_a_restore(self):
        self.populate(self.wal_dir)
        self.restore()
        self.assert_refused("belongs to another data directory", self.wal_dir)
        self.as_earlier_release()
        self.assert_refused("belongs to another data directory", self.wal_dir)
        self.assert_serves("saved")

    def test_a_restore_takes_the_members_variables(self):
        self.populate(self.wal_dir)
        self.assert_refused("already holds a member's Raft log", self.wal_dir, f"--data-dir={self.root}/new", restore=True)
        self.assert_refused("has no store", self.wal_dir, f"--data-dir={self.root}/new")
        shutil.rmtree(self.log)
        self.restore(ETCD_WAL_DIR=str(self.log), ETCD_INITIAL_CLUSTER_STATE="existing")
        self.assert_serves("saved", self.wal_dir, "--initial-cluster-state=existing")

    def test_a_restore_does_not_ignore_a_directory_flag(self):
        self.populate()
        settings = self.root / "conclave.yml"
        settings.write_text(f"data-dir: {self.root}/configured\n")
        self.assert_refused("has no effect beside --config-file", f"--config-file={settings}", restore=True)

    def test_a_restore_marker_does_not_condemn_data_that_was_moved_back(self):
        self.populate()
        (self.data / "RESTORING").touch()
        self.assert_refused("already holds a member's Raft log", restore=True)

    def test_other_files_in_the_log_directory_stay(self):
        self.populate(self.wal_dir)
        (self.log / "report.tmp").write_text("mine")
        self.assert_serves("later", self.wal_dir)
        self.assertEqual((self.log / "report.tmp").read_text(), "mine")

    def test_a_copy_cannot_use_the_log_of_a_running_member(self):
        self.populate(self.wal_dir)
        shutil.copytree(self.data, self.root / "copy")
        self.start(self.wal_dir)
        ports = [f"--listen-{kind}-urls=http://127.0.0.1:{reserve_port()}" for kind in ("client", "peer")]
        done = self.execute([f"--data-dir={self.root}/copy", *ports], False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("another conclave server is using this Raft log", done.stderr)

    def test_no_bootstrap_inside_or_above_a_data_directory(self):
        self.populate()
        (self.root / "etcd/default/member/snap").mkdir(parents=True)
        (self.root / "etcd/default/member/snap/db").touch()
        (self.root / "link").symlink_to("data/store")
        for directory in (".", "data/data", "data/data/", "link", "etcd", "etcd/default/conclave"):
            self.assert_refused("directly inside or above", f"--data-dir={self.root}/{directory}")
        self.start(f"--data-dir={self.root}/sibling")

    def test_a_refused_join_or_forced_start_leaves_the_directory_empty(self):
        members = f"--initial-cluster=m0=http://127.0.0.1:{self.server.peer_port},m1=http://127.0.0.1:{reserve_port()}"
        self.assert_refused("cannot query", members, "--initial-cluster-state=existing")
        self.assert_refused("no data to continue from", members, "--force-new-cluster")

    def test_the_cluster_id_depends_on_the_snapshot_and_the_bump(self):
        self.populate()
        ids = [self.assert_serves("later")]
        for flags in (["--bump-revision=9", "--mark-compacted"], [], []):
            self.restore(*flags)
            ids.append(self.assert_serves("saved"))
        self.assertEqual(ids.pop(), ids[-1], "all members must compute the same ID")
        self.populate()
        self.restore()
        ids.append(self.assert_serves("saved"))
        self.assertEqual(len(set(ids)), 4)

    def test_a_compressed_snapshot_is_named(self):
        self.populate()
        shutil.rmtree(self.data)
        content = self.backup.read_bytes()
        files = {name: Path(shutil.make_archive(self.backup, name, self.root, "backup")).read_bytes()
                 for name in ("zip", "tar")}
        files.update(gzip=gzip.compress(content), xz=lzma.compress(content), bzip2=bz2.compress(content))
        for name, packed in files.items():
            self.backup.write_bytes(packed)
            self.assert_refused(f" {name}", restore=True)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
