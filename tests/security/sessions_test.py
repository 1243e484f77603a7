"""What happens to tokens and open streams when users and roles change."""
import tempfile
import time
import unittest
from contextlib import closing

from accounts import FAST_HASHES, add_user, call, enable_auth, log_in, password, prefix
from certificates import openssl
from cluster import Cluster
from harness import (
    BAD_TOKEN,
    DENIED,
    NO_USER,
    OK,
    PROGRAM,
    PROTOCOLS,
    Client,
    SecuredTest,
    outcome_of,
    secured_server,
)
from server import Server, b64

APP, KEY = prefix("app/"), {"key": b64("app/key")}
# Each takes the read permission on APP from the user with the given name.
REVOCATIONS = {
    "auth/role/revoke": lambda name: {"role": name, **APP},
    "auth/role/grant": lambda name: {"name": name, "perm": {"permType": "WRITE", **APP}},
    "auth/role/delete": lambda name: {"role": name},
    "auth/user/revoke": lambda name: {"name": name, "role": name},
    "auth/user/delete": lambda name: {"name": name},
}


def open_watches(test, clients, *ranges):
    watches = [test.enterContext(closing(client.open("watch", *({"create_request": keys} for keys in ranges))))
               for client in clients]
    for watch in watches:
        for _ in ranges:
            test.assertEqual(outcome_of(watch.next()), OK)
    return watches


def next_keys(watch):
    return [event["kv"]["key"] for event in watch.next()["result"]["events"]]


class Streams(SecuredTest):
    def test_a_watch_ends_when_its_permission_is_lost(self):
        for number, (path, request) in enumerate(REVOCATIONS.items()):
            with self.subTest(path):
                watches = open_watches(self, self.new_user(f"user{number}", read=APP), APP)
                call(self.server, path, **request(f"user{number}"))
                call(self.server, "kv/put", **KEY)
                reason = BAD_TOKEN if path == "auth/user/delete" else DENIED
                self.assertEqual([outcome_of(watch.next()) for watch in watches], [reason] * 2)

    def test_other_watches_of_the_stream_continue(self):
        other = {"key": b64("other")}
        watches = open_watches(self, self.new_user("user", read=APP, readwrite=other), APP, other)
        call(self.server, "auth/role/revoke", role="user", **APP)
        self.assertEqual([outcome_of(watch.next()) for watch in watches], [DENIED] * 2)  # without waiting for an event
        call(self.server, "kv/put", **KEY)
        call(self.server, "kv/put", **other)
        self.assertEqual([next_keys(watch) for watch in watches], [[other["key"]]] * 2)

    def test_an_observer_ends_when_its_permission_is_lost(self):
        call(self.server, "kv/put", **KEY)
        observers = [self.enterContext(closing(client.open("election/observe", {"name": b64("app")})))
                     for client in self.new_user("user", read=APP)]
        self.assertEqual([outcome_of(observer.next()) for observer in observers], [OK] * 2)
        call(self.server, "auth/user/revoke", name="user", role="user")
        call(self.server, "kv/put", **KEY, value=b64("proclaimed"))
        self.assertEqual([outcome_of(observer.next()) for observer in observers], [DENIED] * 2)

    def test_an_anonymous_watch_ends_when_authentication_is_enabled(self):
        with Server(PROGRAM, FAST_HASHES) as server:
            watches = open_watches(self, [Client(server, protocol) for protocol in PROTOCOLS], APP)
            enable_auth(server)
            call(server, "kv/put", **KEY)
            self.assertEqual([outcome_of(watch.next()) for watch in watches], [NO_USER] * 2)

    def test_a_watch_outlives_its_token(self):
        with secured_server("--auth-token-ttl", "3") as server:
            watches = open_watches(self, [Client(server, name, log_in(server, "root")) for name in PROTOCOLS], APP)
            time.sleep(4.5)
            server.headers.clear()
            root = Client(server, "json", log_in(server, "root"))
            self.expect([root], "auth/role/add", {"name": "new"}, OK)
            self.expect([root], "kv/put", KEY, OK)
            self.assertEqual([next_keys(watch) for watch in watches], [[KEY["key"]]] * 2)


class SimpleTokens(SecuredTest):
    def test_tokens_and_watches_survive_changes_to_other_users(self):
        user = self.new_user("user", readwrite=APP)
        watches = open_watches(self, user, APP)
        for number, (path, request) in enumerate(REVOCATIONS.items()):
            add_user(self.server, f"other{number}", read=APP)
            call(self.server, "auth/user/changepw", name=f"other{number}", password="changed")
            call(self.server, path, **request(f"other{number}"))
            self.expect(user, "kv/range", KEY, OK)
        self.expect(user[:1], "kv/put", KEY, OK)
        self.assertEqual([next_keys(watch) for watch in watches], [[KEY["key"]]] * 2)

    def test_a_new_permission_applies_to_an_existing_token(self):
        user = self.new_user("user")
        self.expect(user, "kv/put", KEY, DENIED)
        call(self.server, "auth/role/grant", name="user", perm={"permType": "WRITE", **APP})
        self.expect(user, "kv/put", KEY, OK)

    def test_a_password_change_invalidates_tokens(self):
        user = self.new_user("user", read=APP)
        call(self.server, "auth/user/changepw", name="user", password="changed")
        self.expect(user, "kv/range", KEY, BAD_TOKEN)

    def test_a_new_user_does_not_inherit_the_tokens_of_a_deleted_one(self):
        user = self.new_user("user", read=APP)
        call(self.server, "auth/user/delete", name="user")
        call(self.server, "auth/user/add", name="user", password=password("user"))
        call(self.server, "auth/user/grant", user="user", role="user")
        self.expect(user, "kv/range", KEY, BAD_TOKEN)

    def test_a_user_can_read_its_own_account_only(self):
        user = self.new_user("user")
        for name, outcome in (("user", OK), ("root", DENIED), ("missing", DENIED)):
            self.expect(user, "auth/user/get", {"name": name}, outcome)
            self.expect(user, "auth/role/get", {"role": name}, outcome)


class JsonWebTokens(SimpleTokens):
    def setUp(self):
        key = f"{self.enterContext(tempfile.TemporaryDirectory())}/key"
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", key)
        self.server = self.enterContext(secured_server("--auth-token", f"jwt,priv-key={key},sign-method=ES256"))

    def test_a_token_survives_a_restart(self):
        token = log_in(self.server, "root")
        self.server.kill()
        self.server.start()
        self.expect([Client(self.server, protocol, token) for protocol in PROTOCOLS], "kv/put", KEY, OK)

    def test_claims_need_their_own_signature(self):
        add_user(self.server, "user")
        header, claims, _ = log_in(self.server, "root").split(".")
        unsigned = b64('{"alg":"none"}').rstrip("=")
        for token in (f"{header}.{claims}.{log_in(self.server, 'user').split('.')[2]}", f"{unsigned}.{claims}."):
            self.expect([Client(self.server, protocol, token) for protocol in PROTOCOLS], "kv/put", KEY, BAD_TOKEN)


class ThreeMembers(unittest.TestCase):
    def test_tokens_and_revocations_apply_at_once_on_every_member(self):
        with Cluster(PROGRAM, flags=FAST_HASHES) as cluster:
            enable_auth(*cluster)
            for member in cluster:
                add_user(member, member.name, readwrite=APP)
                token = log_in(member, member.name)
                clients = [Client(other, "json", token) for other in cluster]
                self.assertEqual([client.outcome("kv/range", KEY) for client in clients], [OK] * 3)
                watches = open_watches(self, clients, APP)
                call(member, "auth/user/revoke", name=member.name, role=member.name)
                for path in ("kv/range", "kv/put"):
                    self.assertEqual([client.outcome(path, KEY) for client in clients], [DENIED] * 3)
                self.assertEqual([outcome_of(watch.next()) for watch in watches], [DENIED] * 3)


if __name__ == "__main__":
    unittest.main()
