"""Users, roles and the enabled flag are kept by restarts, backups and snapshots."""
import signal
import unittest
from pathlib import Path

from accounts import FAST_HASHES, act_as, add_user, call, enable_auth, log_in, prefix
from cluster import Cluster, eventually
from harness import DENIED, NO_USER, OK, PROGRAM, SECONDS, Client, secured_server
from server import b64
from services_test import restore, save

OWN, OTHER = {"key": b64("app/key")}, {"key": b64("other")}


def accounts(server):
    users, roles = call(server, "auth/user/list")["users"], call(server, "auth/role/list")["roles"]
    return {"revision": call(server, "auth/status")["authRevision"],
            "users": {user: call(server, "auth/user/get", name=user).get("roles") for user in users},
            "roles": {role: call(server, "auth/role/get", role=role).get("perm") for role in roles}}


def populate(server):
    add_user(server, "app", readwrite=prefix("app/"), read=OTHER)
    add_user(server, "deleted")
    call(server, "auth/user/delete", name="deleted")
    call(server, "auth/user/add", name="service", options={"no_password": True})
    return accounts(server)


class Durability(unittest.TestCase):
    def check(self, server, expected):
        self.assertEqual(Client(server, "json").outcome("kv/range", {**OWN, "serializable": True}), NO_USER)
        act_as("root", server)
        self.assertEqual(accounts(server), expected)
        app = Client(server, "json", log_in(server, "app"))
        self.assertEqual([app.outcome("kv/put", OWN), app.outcome("kv/range", OTHER), app.outcome("kv/put", OTHER)],
                         [OK, OK, DENIED])

    def test_restart(self):
        with secured_server() as server:
            expected = populate(server)
            for stop in (signal.SIGKILL, signal.SIGTERM):
                server.kill(stop)
                server.start()
                self.check(server, expected)

    def test_backup_and_restore(self):
        with secured_server() as server:
            expected, backup = populate(server), Path(server.folder, "backup")
            save(server, backup)
            add_user(server, "later")
            server.kill()
            restored = restore(server, backup)
            self.assertEqual(restored.returncode, 0, restored.stderr)
            server.start()
            self.check(server, expected)

    def test_the_content_hash_covers_accounts(self):
        with secured_server() as server:
            before = call(server, "maintenance/hash")["hash"]
            call(server, "auth/role/add", name="new")
            self.assertNotEqual(call(server, "maintenance/hash")["hash"], before)

    def test_snapshot_for_a_new_member(self):
        with Cluster(PROGRAM, size=1, flags=[*FAST_HASHES, "--snapshot-count", "10"]) as cluster:
            (first,) = cluster
            enable_auth(first)
            expected = populate(first)
            for _ in range(60):  # more than the leader keeps for lagging members
                first.put("large", "x" * 400_000, timeout=SECONDS)
            second = cluster.make("", "existing")
            added = call(first, "cluster/member/add", peerURLs=[second.peer_url], isLearner=True)["member"]["ID"]
            second.initial = cluster.initial()
            second.start(wait=False)
            eventually(lambda: call(first, "cluster/member/promote", ID=added), SECONDS, "the learner is promoted")
            second.wait_ready()
            second.await_snapshot()
            self.check(second, expected)
            second.kill()
            second.start()
            self.check(second, expected)


if __name__ == "__main__":
    unittest.main()
