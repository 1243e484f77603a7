"""Membership, leadership, alarms and health, on Conclave and on etcd."""
import re
import unittest

from accounts import call
from cluster import Cluster, eventually
from ctl_harness import SERVER, Ctl, etcd_program, url


def hex_id(member):
    return f"{int(member.status(timeout=30)['header']['member_id']):x}"


class Conclave(unittest.TestCase):
    program = SERVER

    def start(self, size, *flags):
        cluster = self.enterContext(Cluster(self.program, size, flags=flags))
        return cluster, Ctl(list(cluster))

    def test_growing_and_shrinking(self):
        cluster, ctl = self.start(1, "--strict-reconfig-check=false")
        first, second = next(iter(cluster)), cluster.make("", "existing")
        added = ctl.run("member", "add", second.name, "--peer-urls", second.peer_url, "--learner")
        self.assertEqual(added.stderr, "")
        new = re.match(r"Member +(\w+) added as learner to cluster", added.stdout)[1]
        self.assertIn(f"{new}, unstarted, , {second.peer_url}, , true\n", ctl("member", "list"))
        second.initial = re.search(r'ETCD_INITIAL_CLUSTER="(.*)"', added.stdout)[1]
        second.start(wait=False)
        eventually(lambda: re.search("not supported for learner.*--allow-stale", Ctl([second]).run(
            "snapshot", "save", f"{cluster.folder}/learner.db", code=None).stderr), 60, "the learner refuses a snapshot")
        self.assertIn("promoted in", eventually(lambda: ctl("member", "promote", new), 60, "promotion"))
        listed = f"{new}, started, {second.name}, {second.peer_url}, {url(second)}, false\n"
        eventually(lambda: listed in ctl("member", "list"), 60, "the new member's attributes")

        # The leader need not be among the endpoints.
        follower = cluster.followers()[0]
        self.assertIn(f" to {hex_id(follower)}\n", Ctl([follower])("move-leader", hex_id(follower)))
        self.assertIs(cluster.leader(), follower)
        ctl("move-leader", hex_id(first))
        self.assertIn("bad leader transferee", ctl.fails(1, "move-leader", "123"))

        self.assertEqual(ctl("endpoint", "health", "--cluster").count(" is healthy"), 2)
        self.assertEqual(ctl("defrag", "--cluster").count("Finished defragmenting"), 2)

        self.assertIn("updated in", ctl("member", "update", new, "--peer-urls", second.peer_url))
        self.assertIn("removed from", ctl("member", "remove", new))
        self.assertIn("member not found", ctl.fails(1, "member", "remove", "123"))
        self.assertEqual([member["name"] for member in ctl.json("member", "list")["members"]], [first.name])

        # A second voter that has not started costs the quorum. The commands for that situation must still work.
        warning = ctl.run("member", "add", "m9", "--peer-urls", cluster.make("", "existing").peer_url).stderr
        self.assertRegex(warning, "quorum is 2 of 2 .* cannot serve requests.* --learner")
        eventually(lambda: not first.status().get("leader", "0").strip("0"), 60, "the leader steps down")
        self.assertIn("unstarted", ctl("member", "list", "--consistency=s"))
        self.assertIn("no leader", ctl("endpoint", "status", "--cluster"))
        self.assertIn("is unhealthy", ctl.fails(1, "endpoint", "health", "--command-timeout=500ms"))
        self.assertIn("Snapshot saved", ctl("snapshot", "save", f"{cluster.folder}/last.db", "--allow-stale"))

    def test_alarms(self):
        cluster, ctl = self.start(1)
        member = next(iter(cluster))
        call(member, "maintenance/alarm", action="ACTIVATE", memberID=member.member_id, alarm="NOSPACE")
        line = f"memberID:{member.member_id} alarm:NOSPACE\n"
        self.assertEqual(ctl("alarm", "list"), line)
        self.assertIn("Active Alarm(s): NOSPACE", ctl.fails(1, "endpoint", "health"))
        self.assertIn("database space exceeded", ctl.fails(1, "put", "k", "v"))
        self.assertEqual(ctl("alarm", "disarm"), line)
        self.assertEqual(ctl("alarm", "list") + ctl("put", "k", "v"), "OK\n")


class Etcd(Conclave):
    program = etcd_program()

    def test_keys_leases_and_users(self):
        _, ctl = self.start(1, "--bcrypt-cost=4")
        lease = ctl("lease", "grant", 600).split()[1]
        revision = ctl.json("put", "k", "v", "--lease", lease)["header"]["revision"]
        self.assertEqual(ctl("lease", "list"), f"found 1 leases\n{lease}\n")
        self.assertIn("attached keys([k])", ctl("lease", "timetolive", lease, "--keys"))
        self.assertIn("keepalived", ctl("lease", "keep-alive", "--once", lease))
        self.assertEqual(ctl("txn", stdin='val("k") = "v"\n\nget k\ndel k\n\n\n'), "SUCCESS\n\nk\nv\n\n1\n")
        self.assertEqual(ctl.run("watch", "k", "--rev", revision, "--", "false", code=1).stdout, "PUT\nk\nv\n")
        ctl("user", "add", "root:pw")
        ctl("auth", "enable")
        self.assertIn("Role root\nKV Read:\n\t[", ctl("--user", "root:pw", "user", "get", "root", "--detail"))
        ctl.fails(1, "get", "k")


class ThreeMembers(unittest.TestCase):
    def test_a_failed_member(self):
        cluster = self.enterContext(Cluster(SERVER, 3))
        down = cluster.followers()[0]
        ctl = Ctl([down, *(member for member in cluster if member is not down)])
        revision = ctl.json("put", "k", "v")["header"]["revision"]
        self.assertEqual(ctl("endpoint", "health").count(" is healthy"), 3)
        hashes = Ctl([down]).json("endpoint", "hashkv", "--cluster", "--rev", revision)
        self.assertEqual({one["Endpoint"] for one in hashes}, set(map(url, cluster)))
        self.assertEqual(len({one["HashKV"]["hash"] for one in hashes}), 1)

        down.kill()
        ctl.command.append("--command-timeout=5s")  # how long each query of the failed member takes
        status = ctl.run("endpoint", "status", code=1)
        self.assertEqual(len(status.stdout.splitlines()), 2)
        self.assertIn(f"Failed to get the status of endpoint {url(down)}", status.stderr)
        refused = ctl.fails(1, "member", "add", "m9", "--peer-urls", cluster.make("", "existing").peer_url)
        self.assertRegex(refused, "quorum is 3 of 4 voting members, and 2 responded.*\nError: .*unhealthy cluster\n")
        self.assertIn("Snapshot saved", ctl("snapshot", "save", f"{cluster.folder}/backup.db"))

    def test_quorum_warning_depends_on_the_margin(self):
        for size, expected in ((2, r"^$"), (3, "3 of 4 .* one failure stops the cluster")):
            with Cluster(SERVER, size, flags=["--strict-reconfig-check=false"]) as cluster:
                ctl = Ctl(list(cluster))
                added = ctl.run("member", "add", "m9", "--peer-urls", cluster.make("", "existing").peer_url)
                self.assertRegex(added.stderr, expected)


if __name__ == "__main__":
    unittest.main()
