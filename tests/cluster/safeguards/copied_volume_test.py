"""copied_volume_test.py PROGRAM CONCLAVECTL: a copy of a data directory does not join the original cluster unnoticed."""
import copy
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from accounts import call
from cluster import Cluster, eventually
from encryption.peer_tls_test import metrics
from file_state import file_state
from ports import reserve_port

WAIT = 20
COPY = "looks like a copy"
DUPLICATE = "two processes are using one member ID"


def move(member):
    """Advertises another host name. The peers still reach the member."""
    member.flags += ["--initial-advertise-peer-urls", f"http://localhost:{member.peer_port}"]


def restart(member, *flags):
    member.kill(signal.SIGTERM)
    usual = member.flags
    member.flags = [*usual, *flags]
    member.start()
    member.flags = usual


class CopiedVolume(unittest.TestCase):
    def copy_of(self, member):
        """Stops the member. The copy has the same flags, but listens on other ports."""
        member.kill(signal.SIGTERM)  # after a crash, even a refused start may repair the end of the WAL
        twin = copy.copy(member)
        twin.data, twin.log_path, twin.flags = f"{member.data}-copy", f"{member.log_path}-copy", list(member.flags)
        twin.port, twin.peer_port = reserve_port(), reserve_port()
        shutil.copytree(member.data, twin.data)
        self.addCleanup(twin.kill)
        return twin

    def copy_in_other_namespace(self, cluster):
        twin = self.copy_of(cluster.members["m2"])
        twin.token, twin.initial = "rehearsal", twin.initial.replace("127.0.0.1", "localhost")
        move(twin)
        return twin

    def assert_refused(self, member, message, *flags):
        before = file_state(Path(member.data))
        done = subprocess.run([*member.command(), *flags], capture_output=True, text=True, timeout=WAIT, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr, message)
        self.assertEqual(file_state(Path(member.data)), before)

    def test_a_copy_runs_only_as_a_separate_cluster(self):
        cluster = self.enterContext(Cluster(PROGRAM))
        cluster.members["m2"].put("key", "production")
        twin = self.copy_in_other_namespace(cluster)
        self.assert_refused(twin, f"{COPY}.*from 127.0.0.1 to localhost.*snapshot restore.*--force-new-cluster")
        marker = Path(twin.data, "FORCED")  # makes the member ignore the flag
        marker.touch()
        self.assert_refused(twin, f"{COPY}.*remove {marker}", "--force-new-cluster")
        marker.unlink()
        restart(twin, "--force-new-cluster")
        restart(twin)
        twin.put("rehearsal", "yes")
        self.assertEqual(len(call(twin, "cluster/member/list")["members"]), 1)
        cluster.members["m2"].start()
        cluster.same_everywhere()
        self.assertNotIn("kvs", cluster.leader().read("rehearsal"))

    def test_a_directory_of_an_earlier_release_is_judged_by_its_membership(self):
        cluster = self.enterContext(Cluster(PROGRAM))
        member = cluster.members["m2"]
        twin = self.copy_in_other_namespace(cluster)
        Path(twin.data, "ORIGIN").unlink(missing_ok=True)
        self.assert_refused(twin, COPY)
        for token, initial, host in (("other", member.initial, "127.0.0.1"), (member.token, twin.initial, "localhost")):
            member.kill()
            Path(member.data, "ORIGIN").unlink()
            member.token, member.initial = token, initial
            restart(member, "--initial-advertise-peer-urls", f"http://{host}:{member.peer_port}")

    def test_a_member_can_change_its_flags(self):
        member, = self.enterContext(Cluster(PROGRAM, size=1))
        member.put("key", "value")
        member.token = "second"
        member.peer_port = member.advertised_port = reserve_port()
        restart(member)
        move(member)
        restart(member)
        member.flags, member.token = [], "third"
        member.kill()
        self.assert_refused(member, f"{COPY}.*--accept-moved-data-dir")
        restart(member, "--accept-moved-data-dir")
        restart(member)
        # The defaults, as if the --initial-* flags had been dropped.
        restart(member, "--initial-cluster-token=etcd-cluster", "--initial-advertise-peer-urls=http://localhost:2380")
        restart(member)
        self.assertEqual(member.read("key")["count"], "1")

    def test_a_corrupt_record_is_reported(self):
        member, = self.enterContext(Cluster(PROGRAM, size=1))
        member.kill()
        record = Path(member.data, "ORIGIN")
        record.write_text("0 127.0.0.1 00000000\n")
        self.assert_refused(member, "ORIGIN: corrupt")
        record.unlink()
        member.start()

    def test_two_live_processes_are_reported_but_a_restart_is_not(self):
        for tls in (False, True):
            with self.subTest(tls=tls), Cluster(PROGRAM, tls=tls) as cluster:
                witness, _, member = cluster
                for stop in (signal.SIGTERM, signal.SIGKILL) * 3:
                    member.kill(stop)
                    member.start()
                twin = self.copy_of(member)
                member.start()
                self.assertNotIn(DUPLICATE, witness.log())
                self.assertEqual(set(metrics(witness, "conclave_peer_duplicate_id_total").values()), {0})
                twin.start(wait=False)
                eventually(lambda w=witness: DUPLICATE in w.log(), WAIT, "a report of the second process")
                counts = metrics(witness, "conclave_peer_duplicate_id_total")
                self.assertEqual([label for label in counts if counts[label]], [f'From="{int(member.member_id):x}"'])
                twin.kill()
                if not tls:
                    doctor = subprocess.run([CTL, f"--endpoints=http://127.0.0.1:{witness.port}", "doctor"],
                                            capture_output=True, text=True, timeout=WAIT, check=False)
                    self.assertIn(f"two processes with the member ID {int(member.member_id):x}", doctor.stdout)


if __name__ == "__main__":
    PROGRAM, CTL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
