"""When a client needs another login, and which logins cost a password hash."""
import json
import signal
import time
import unittest
from contextlib import closing
from pathlib import Path

from accounts import FAST_HASHES, add_user, call, enable_auth, log_in
from cluster import Cluster
from harness import BAD_LOGIN, BAD_TOKEN, OK, PROGRAM, Client, SecuredTest
from server import b64
from services_test import restore, save


def use(server, token):
    return Client(server, "json", token).outcome("auth/status", {})


class Logins(SecuredTest):
    def test_a_restart_keeps_tokens_and_revocations(self):
        tokens = [log_in(self.server, "root")]
        for user in ("changed", "deleted"):
            add_user(self.server, user)
            tokens.append(log_in(self.server, user))
        call(self.server, "auth/user/changepw", name="changed", password="new")
        call(self.server, "auth/user/delete", name="deleted")
        for stop in (signal.SIGKILL, signal.SIGTERM):
            self.server.kill(stop)
            self.server.start()
            self.assertEqual([use(self.server, token) for token in tokens], [OK, BAD_TOKEN, BAD_TOKEN])
        call(self.server, "auth/disable")
        call(self.server, "auth/enable")
        self.server.kill()
        self.server.start()
        self.assertEqual(use(self.server, tokens[0]), BAD_TOKEN)

    def restart_with_ttl(self, ttl, stop=signal.SIGKILL):
        self.server.kill(stop)
        self.server.flags = [*FAST_HASHES, f"--auth-token-ttl={ttl}"]
        self.server.start()

    def test_a_longer_ttl_revives_no_token(self):
        before = log_in(self.server, "root")
        self.restart_with_ttl(1)
        tokens = [before, log_in(self.server, "root")]
        time.sleep(1.1)
        self.assertEqual([use(self.server, token) for token in tokens], [BAD_TOKEN] * 2)
        for stop in (signal.SIGKILL, signal.SIGTERM):
            self.restart_with_ttl(3600, stop)
            self.assertEqual([use(self.server, token) for token in tokens], [BAD_TOKEN] * 2)

    def test_another_ttl_keeps_unexpired_tokens(self):
        token = log_in(self.server, "root")
        for ttl in (3600, 200):
            self.restart_with_ttl(ttl)
            self.assertEqual(use(self.server, token), OK)

    def test_a_restore_ends_all_tokens(self):
        token, backup = log_in(self.server, "root"), Path(self.server.folder, "backup")
        save(self.server, backup)
        self.server.kill()
        self.assertEqual(restore(self.server, backup).returncode, 0)
        self.server.start()
        self.assertEqual(use(self.server, token), BAD_TOKEN)

    def test_a_forced_new_cluster_ends_all_tokens(self):
        token = log_in(self.server, "root")
        self.server.kill()
        self.server.flags += ["--force-new-cluster"]
        self.server.start()
        self.assertEqual(use(self.server, token), BAD_TOKEN)

    def test_a_password_change_ends_cached_results(self):
        client = Client(self.server, "json")
        add_user(self.server, "app")
        for current, expected in (("a", [OK, BAD_LOGIN]), ("b", [BAD_LOGIN, OK]), ("", [BAD_LOGIN, BAD_LOGIN])):
            call(self.server, "auth/user/changepw", name="app", password=current)
            found = [client.outcome("auth/authenticate", {"name": "app", "password": guess}) for guess in "abab"]
            self.assertEqual(found, expected * 2)

    def test_no_password_is_hashed_for_a_client_that_has_left(self):
        self.server.kill()
        self.server.flags += ["--io-threads=2"]  # one password worker
        self.server.start()
        self.server.headers["Authorization"] = log_in(self.server, "root")
        call(self.server, "auth/user/add", name="slow", hashedPassword=b64("$2b$14$" + "." * 53))
        for guess in range(200):  # minutes of hashing
            with closing(self.server.connect()) as connection:
                connection.request("POST", "/v3/auth/authenticate", json.dumps({"name": "slow", "password": str(guess)}))
        self.assertEqual(use(self.server, log_in(self.server, "root")), OK)


class ThreeMembers(unittest.TestCase):
    def test_use_on_one_member_keeps_a_token_valid_on_all(self):
        ttl = 10
        with Cluster(PROGRAM, flags=[*FAST_HASHES, f"--auth-token-ttl={ttl}"]) as cluster:
            leader, (restarted, _) = cluster.leader(), cluster.followers()
            enable_auth(leader)
            busy, idle = log_in(leader, "root"), log_in(leader, "root")
            until = time.monotonic() + ttl + 0.5
            while time.monotonic() < until:
                self.assertEqual(use(leader, busy), OK)
                time.sleep(0.1)
            restarted.kill()
            restarted.start()
            self.assertEqual([(use(member, busy), use(member, idle)) for member in cluster], [(OK, BAD_TOKEN)] * 3)

    def test_a_member_with_a_longer_ttl_revives_no_token_from_the_log(self):
        with Cluster(PROGRAM, flags=[*FAST_HASHES, "--auth-token-ttl=1"]) as cluster:
            leader, (restarted, _) = cluster.leader(), cluster.followers()
            enable_auth(leader)
            restarted.kill()
            token = log_in(leader, "root")
            time.sleep(1.1)
            restarted.flags = [*restarted.flags, "--auth-token-ttl=3600"]
            restarted.start()
            self.assertEqual(use(restarted, log_in(restarted, "root")), OK)
            self.assertEqual([use(member, token) for member in cluster], [BAD_TOKEN] * 3)


if __name__ == "__main__":
    unittest.main()
