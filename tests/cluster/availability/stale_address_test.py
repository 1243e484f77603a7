"""stale_address_test.py PROGRAM: a member that listens elsewhere than its peers expect takes part in the cluster."""
import sys
import unittest

from availability.snapshot_clients_test import truncate_logs
from cluster import Cluster, eventually
from ports import reserve_port

WAIT = 20


class StaleAddress(unittest.TestCase):
    def test_the_cluster_survives_its_leader(self):
        for tls in (False, True):
            with self.subTest(tls=tls), Cluster(PROGRAM, tls=tls) as cluster:
                moved = cluster.followers()[0]
                moved.kill()
                moved.peer_port = reserve_port()  # the advertised port stays
                moved.start(wait=False)
                others = [member for member in cluster if member is not moved]
                stopped = cluster.leader_now(others) or others[0]
                stopped.kill()
                for member in set(cluster) - {stopped}:
                    eventually(lambda m=member: m.put(m.name, "value"), WAIT, f"a write through {member.name}")
                stopped.start()
                cluster.same_everywhere()

    def test_the_member_receives_a_snapshot(self):
        with Cluster(PROGRAM, flags=["--snapshot-count", "1"]) as cluster:
            *others, moved = cluster
            moved.kill()
            truncate_logs(cluster, others)
            moved.peer_port = reserve_port()
            moved.start(wait=False)
            moved.await_snapshot()
            cluster.same_everywhere()


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
