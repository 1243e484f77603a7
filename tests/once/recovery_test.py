"""Client IDs across a failover, restarts and a snapshot transfer, and their end where history can be lost."""
import os
import shutil
import signal
import subprocess
import unittest

from accounts import call
from cluster import Cluster, eventually
from harness import PROGRAM, SECONDS, UNKNOWN_CLIENT
from member_states import metric
from once_client import BARRED, OnceClient, as_repeat, delete, put, version
from services_test import save

APPLIED, INCOMPLETE = put("applied", "new", prev_kv=True), delete("large", prev_kv=True)


class Recovery(unittest.TestCase):
    maxDiff = None

    def start(self, size, *flags):
        """Starts a cluster whose client has an applied, an incomplete and an abandoned number."""
        self.cluster = self.enterContext(Cluster(PROGRAM, size, flags=flags))
        leader = self.cluster.leader()
        leader.put("applied", "old", timeout=SECONDS)
        leader.put("large", "x" * 3000, timeout=SECONDS)
        self.client = OnceClient(leader)
        applied, deleted = self.client.write(1, APPLIED), self.client.write(2, INCOMPLETE)
        self.client.abandon(3)
        del deleted["response_delete_range"]["prev_kvs"]
        self.repeats = [as_repeat(applied), {**as_repeat(deleted), "incomplete": True}]
        return leader

    def use(self, member):
        eventually(lambda: member.put("probe", ""), SECONDS, f"{member.name} serves writes")
        self.client.server = member

    def assert_repeats(self, members):
        for member in members:
            self.use(member)
            self.assertEqual([self.client.write(1, APPLIED), self.client.write(2, INCOMPLETE)], self.repeats)
            self.assertEqual(self.client.outcome(3, put("abandoned")), BARRED)
            self.assertEqual([version(member, key) for key in ("applied", "abandoned")], [2, 0])

    def assert_identities_ended(self, member):
        self.use(member)
        self.assertEqual([self.client.outcome(1, APPLIED), self.client.outcome(100, put("applied")),
                          self.client.abandon_outcome(1)], [UNKNOWN_CLIENT] * 3)
        self.assertEqual([version(member, key) for key in ("applied", "large")], [2, 0])
        self.assertEqual(metric(member, "conclave_once_clients"), 0)

    def assert_same_state(self):
        """A restore validates each member's rows, including the client table, against its content hash."""
        self.cluster.same_everywhere()
        for member in self.cluster:
            backup = os.path.join(member.folder, "backup")
            save(member, backup)
            self.restore(backup, "--data-dir", os.path.join(member.folder, "restored"))

    def restore(self, backup, *flags):
        done = subprocess.run([PROGRAM, "snapshot", "restore", backup, *flags], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_after_a_leader_kill(self):
        leader = self.start(3)
        leader.kill()
        self.assert_repeats(member for member in self.cluster if member is not leader)
        leader.start()
        self.assert_repeats([leader])
        self.assert_same_state()

    def test_after_a_restart_of_all_members(self):
        self.start(3)
        for sig in (signal.SIGKILL, signal.SIGTERM):
            for member in self.cluster:
                member.kill(sig)
            self.cluster.start()
            self.assert_repeats(self.cluster)
        self.assert_same_state()

    def test_on_a_member_that_joined_through_a_snapshot(self):
        first = self.start(1)
        joining = self.cluster.make("", "existing")
        joining.initial = self.cluster.initial()
        call(first, "cluster/member/add", peerURLs=[joining.peer_url])
        joining.start()
        joining.await_snapshot()
        self.assert_repeats([joining])
        joining.kill()
        joining.start()
        self.assert_repeats([joining])
        self.assert_same_state()

    def test_a_restore_ends_identities(self):
        leader = self.start(3)
        backup = os.path.join(self.cluster.folder, "backup")
        save(leader, backup)
        for member in self.cluster:
            member.kill()
            shutil.rmtree(member.data)
            self.restore(backup, *member.command()[1:])
        self.cluster.start()
        for member in self.cluster:
            self.assert_identities_ended(member)
        self.assertIn("response_put", OnceClient(leader).write(1, put("k")))
        self.assert_same_state()

    def test_a_forced_new_cluster_ends_identities_after_applying_its_log(self):
        survivor = self.start(3)
        acknowledged = range(4, 24)
        for number in acknowledged:
            self.client.write(number, put("counted"))
        for member in self.cluster:
            member.kill()
        survivor.flags.append("--force-new-cluster")
        survivor.start()
        self.assert_identities_ended(survivor)
        self.assertEqual(version(survivor, "counted"), len(acknowledged))

        client = OnceClient(survivor)
        applied = client.write(1, put("k"))
        survivor.kill()
        survivor.flags.remove("--force-new-cluster")
        survivor.start()
        self.assertEqual(client.write(1, put("k")), as_repeat(applied))
        self.assertEqual(self.client.outcome(1, APPLIED), UNKNOWN_CLIENT)
        for member in self.cluster:
            if member is not survivor:
                self.cluster.forget(member)
        self.assert_same_state()


if __name__ == "__main__":
    unittest.main()
