"""Calls every method as every kind of caller, on both protocols."""
import time
import unittest
from contextlib import closing

from accounts import FAST_HASHES, act_as, add_user, call, enable_auth, log_in, span
from grpc_runner import METHODS
from harness import BAD_TOKEN, DENIED, NO_USER, OK, PROGRAM, PROTOCOLS, Client, secured_server
from matrix_rows import ALL, PART, ROWS, Rule, World
from member_states import metric
from server import Server

EVERYTHING = span("\0", "\0")
# For each caller: the rules that admit it, and the refusal under the other rules.
CALLERS = {
    "anonymous": ({Rule.OPEN}, NO_USER),
    "forged": ({Rule.OPEN}, BAD_TOKEN),
    "expired": ({Rule.OPEN}, BAD_TOKEN),
    "unprivileged": ({Rule.OPEN, Rule.USER}, DENIED),
    "partial": ({Rule.OPEN, Rule.USER}, DENIED),
    "revoked": ({Rule.OPEN, Rule.USER}, DENIED),
    "permitted": ({Rule.OPEN, Rule.USER, Rule.KEYS}, DENIED),
    "root": (set(Rule), None),
}


def state(server):
    """Everything that a request can change."""
    found = {path: call(server, path) for path in
             ("auth/status", "cluster/member/list", "lease/leases", "maintenance/alarm", "maintenance/hashkv")}
    return {**found, "clients": metric(server, "conclave_once_clients"), "keys": call(server, "kv/range", **EVERYTHING)}


def clean_up(server):
    for alarm in call(server, "maintenance/alarm").get("alarms", []):
        call(server, "maintenance/alarm", action="DEACTIVATE", **alarm)
    for member in call(server, "cluster/member/list")["members"]:
        if member.get("isLearner"):
            call(server, "cluster/member/remove", ID=member["ID"])
    for lease in call(server, "lease/leases").get("leases", []):
        call(server, "lease/revoke", **lease)
    call(server, "kv/deleterange", **EVERYTHING)


class ShortTokenServer(Server):
    """Its tokens expire after a second, so post() logs in again when necessary, as clients do."""

    def __init__(self):
        super().__init__(PROGRAM, [*FAST_HASHES, "--auth-token-ttl", "1"])

    def post(self, *arguments, **options):
        status, response = super().post(*arguments, **options)
        if status == 401:
            self.headers.clear()
            act_as("root", self)
            return super().post(*arguments, **options)
        return status, response


class Matrix(unittest.TestCase):
    maxDiff = None

    def run_rows(self, server, protocol, tokens):
        world = World(server)
        clients = {caller: Client(server, protocol, token) for caller, token in tokens.items()}
        for row in ROWS:
            path = f"/{row.method}" if protocol == "grpc" else row.path
            if path is None:
                continue
            with self.subTest(protocol=protocol, method=row.method, variant=row.variant):
                refusals = {caller: CALLERS[caller][1] for caller in clients if row.rule not in CALLERS[caller][0]}
                clean_up(server)
                request = row.request(world)
                before = state(server)
                self.assertEqual({caller: clients[caller].outcome(path, request) for caller in refusals}, refusals)
                self.assertEqual(state(server), before, "a refused request changed the state")
                for caller in (caller for caller in clients if caller not in refusals):
                    clean_up(server)
                    self.assertEqual(clients[caller].outcome(path, row.request(world)), row.allowed, caller)

    def test_every_method_has_a_row(self):
        self.assertEqual({f"/{row.method}" for row in ROWS}, {method.name for method in METHODS.by_name.values()})

    def test_rows_cover_what_the_server_offers(self):
        with secured_server() as server:
            reflection = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
            with closing(Client(server, "grpc").open(reflection, {"list_services": "*"})) as listing:
                services = listing.next()["result"]["list_services_response"]["service"]
            self.assertLessEqual({service["name"] for service in services}, {row.method.split("/")[0] for row in ROWS})
            for row in ROWS:
                if row.path:
                    self.assertEqual(METHODS.find(f"POST /v3/{row.path}").name, f"/{row.method}")
                else:
                    self.assertEqual(server.post(f"/v3/{row.method.split('.')[-1].lower()}", {})[0], 404, row.method)

    def test_callers(self):
        for protocol in PROTOCOLS:
            with secured_server() as server:
                add_user(server, "unprivileged")
                add_user(server, "partial", readwrite=PART)
                add_user(server, "revoked", readwrite=ALL)
                add_user(server, "permitted", readwrite=ALL)
                call(server, "auth/user/grant", user="revoked", role="root")
                tokens = {user: log_in(server, user)
                          for user in ("unprivileged", "partial", "revoked", "permitted", "root")}
                self.assertEqual(Client(server, protocol, tokens["revoked"]).outcome("auth/user/list", {}), OK)
                for role in ("root", "revoked"):
                    call(server, "auth/user/revoke", name="revoked", role=role)
                forged = ("b" if tokens["root"][0] == "a" else "a") + tokens["root"][1:]
                self.run_rows(server, protocol, {"anonymous": "", "forged": forged, **tokens})

    def test_expired_token(self):
        with ShortTokenServer() as server:
            enable_auth(server)
            token = log_in(server, "root")
            time.sleep(3)  # polling would renew the token
            for protocol in PROTOCOLS:
                self.run_rows(server, protocol, {"expired": token})


if __name__ == "__main__":
    unittest.main()
