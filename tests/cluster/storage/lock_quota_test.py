"""lock_quota_test.py PROGRAM: with default flags or a retention, lock traffic of ten times the quota never fails."""
import itertools
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from accounts import call
from cluster import Cluster, eventually
from server import b64

QUOTA, NAME_BYTES, CLIENTS = 2 << 20, 8000, 4
LOCKS = 10 * QUOTA // (2 * NAME_BYTES * CLIENTS) + 1  # per client; each stores its key and a tombstone


def has_room(member):
    """Compaction starts at 75% of the quota. The clients could fill the rest of this tiny one before it has run."""
    member.read("x")  # waits until the member has applied all writes
    return int(member.status(timeout=30)["dbSizeInUse"]) < 0.85 * QUOTA


def lock_and_unlock(cluster):
    lease = call(cluster.leader(), "lease/grant", TTL=3600)["ID"]
    for order, member in zip(range(LOCKS), itertools.cycle(cluster)):
        held = call(member, "lock/lock", name=b64(f"orders/{order}".ljust(NAME_BYTES)), lease=lease)
        call(member, "lock/unlock", key=held["key"])
        eventually(lambda: all(map(has_room, cluster)), 30, "compaction makes room")


class LockQuota(unittest.TestCase):
    def test_without_flags(self):
        self.check_that_no_lock_fails()

    def test_with_a_retention(self):
        self.check_that_no_lock_fails("--auto-compaction-retention=1h")

    def check_that_no_lock_fails(self, *flags):
        flags = [*flags, f"--quota-backend-bytes={QUOTA}", "--election-timeout=3000"]
        with Cluster(PROGRAM, flags=flags) as cluster, ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lock_and_unlock, [cluster] * CLIENTS))
            self.assertEqual(int(cluster.leader().read("x")["header"]["revision"]), 1 + 2 * LOCKS * CLIENTS)
            logs = "".join(member.log() for member in cluster)
            self.assertIn("compacted the oldest history to stay below the quota", logs)
            self.assertNotIn("is exhausted", logs)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
