"""Extreme values in every request field leave a server running, and its data survives a restart and a restore.

The methods and fields come from the protobuf descriptors. Each value is sent alone, and again with seeded random values
in other fields. CONCLAVE_TEST_SEED selects the seed.
"""
import base64
import copy
import hashlib
import os
import random
import signal
import unittest
from contextlib import closing

from google.protobuf.descriptor import FieldDescriptor as Field

from accounts import act_as, add_user, call, log_in, span
from grpc_runner import METHODS
from harness import OK, PROTOCOLS, Client, SecuredTest, outcome_of
from matrix_rows import ROWS, Rule
from ports import reserve_port
from server import b64
from services_test import restore, save

SEED = int(os.environ.get("CONCLAVE_TEST_SEED", "1"))
LAST_REVISION = 2**43 - 1
LARGE = 1_100_000  # more than the 1 MiB limits of the formats, and less than --max-request-bytes
TTL_MAX = 9_000_000_000
EVERYTHING = span("\0", "\0")
PATHS = {f"/{row.method}": row.path for row in ROWS}
VALUES = {
    Field.TYPE_BOOL: [False, True],
    Field.TYPE_INT32: [-2**31, -1, 0, 2**31 - 1],
    Field.TYPE_INT64: [str(n) for n in (-2**63, -1, 0, 1, 2**31, TTL_MAX, LAST_REVISION + 1, 2**63 - 1)],
    Field.TYPE_UINT64: [str(n) for n in (0, 1, 2**63, 2**64 - 1)],
    Field.TYPE_BYTES: [b64(text) for text in (b"", b"\0", b"\xff\xff", b"\xff" * LARGE)],
    Field.TYPE_STRING: ["", "\0", '\n"%s{}\uffff\U0010ffff', "x" * 1024, "x" * LARGE],
}


def peer_url(padding=0):
    """The server dials it, so even a long URL names a port that this test has reserved."""
    return f"http://127.0.0.1:{'0' * padding}{reserve_port()}"


def extremes(field):
    if field.type == Field.TYPE_MESSAGE:
        return [{}]
    if field.type == Field.TYPE_ENUM:
        return sorted({*field.enum_type.values_by_number, *VALUES[Field.TYPE_INT32]})
    return VALUES[field.type] + ([peer_url(60_000), peer_url(LARGE)] if field.name == "peerURLs" else [])


def field_paths(message, parents=()):
    for field in message.fields:
        path = (*parents, field)
        yield path
        if field.message_type and all(field.message_type is not step.containing_type for step in path):
            yield from field_paths(field.message_type, path)


def ordinary(message):
    """A request that passes validation, so that an extreme value in it has an effect."""
    request = {field.name: b64("k") if field.type == Field.TYPE_BYTES else "k" for field in message.fields
               if field.name in ("key", "name", "user", "role")}
    return request | {"LeaseGrantRequest": {"TTL": 3600}, "RangeRequest": {"range_end": b64("l")},
                      "WriteRequest": {"request_put": {"key": b64("k")}},
                      "AlarmRequest": {"action": "ACTIVATE", "alarm": "NOSPACE"}}.get(message.name, {})


def assign(request, path, value, copies=1):
    field, *rest = path
    for other in field.containing_oneof.fields if field.containing_oneof else ():
        if other is not field:
            request.pop(other.name, None)
    repeated = field.label == Field.LABEL_REPEATED
    if rest:
        present = request.get(field.name)
        inner = (present[0] if repeated else present) if present else ordinary(field.message_type)
        value = assign(inner, rest, value, copies)
    request[field.name] = [copy.copy(value)] * copies if repeated else copy.copy(value)
    return request


def requests_for(message, rng):
    cases = [(path, value) for path in field_paths(message) for value in extremes(path[-1])]
    small = [case for case in cases if len(str(case[1])) < 2000]
    for case in cases:
        yield assign(ordinary(message), *case)
    for case in small:
        request = ordinary(message)
        for other in rng.choices(small, k=rng.randint(1, 4)):
            assign(request, *other)
        yield assign(request, *case, copies=rng.choices([1, 2, 128, 129], [30, 8, 1, 1])[0])


class Extremes(SecuredTest):
    def call(self, path, /, **request):
        return call(self.server, path, **request)

    def leases(self):
        found = [self.call("lease/timetolive", **lease, keys=True) for lease in self.call("lease/leases").get("leases", [])]
        return {lease["ID"]: (int(lease.get("grantedTTL", 0)), lease.get("keys")) for lease in found}

    def state(self):
        """Returns digests, because the values are too large for a failure message."""
        keys = self.call("kv/range", **EVERYTHING)
        state = {"revision": keys["header"]["revision"], "keys": keys.get("kvs"), "leases": self.leases(),
                 "history": self.call("maintenance/hashkv")["hash"],
                 "users": {name: self.call("auth/user/get", name=name).get("roles")
                           for name in self.call("auth/user/list")["users"]},
                 "roles": {name: self.call("auth/role/get", role=name).get("perm")
                           for name in self.call("auth/role/list")["roles"]}}
        return {part: hashlib.sha256(repr(value).encode()).hexdigest() for part, value in state.items()}

    def start(self):
        self.server.start()
        act_as("root", self.server)

    def restore(self, *flags):
        backup = os.path.join(self.server.folder, "backup")
        save(self.server, backup)
        self.assertEqual(self.server.kill(signal.SIGTERM), 0, self.server.fate())
        done = restore(self.server, backup, *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.start()

    def check_recovery(self):
        for lease, (ttl, _) in self.leases().items():
            if ttl < 3600:  # it could expire between two comparisons
                self.assertIn(self.server.post("/v3/lease/revoke", {"ID": lease}, timeout=30)[0], (200, 404))
        expected = self.state()
        self.server.kill()
        self.start()
        self.assertEqual(self.state(), expected, "after a restart")
        self.restore("--bump-revision=0")
        self.assertEqual(self.state(), expected, "after a restore")

    def prepare(self, name, request, rng, client):
        """Returns the messages to send, after making sure that the call neither blocks nor costs the quorum.

        A request that needs a client ID gets a new one of `client`'s user.
        """
        if name in ("Lock", "Campaign"):
            while holder := self.server.post("/v3/election/leader", request, timeout=30)[1].get("kv"):
                self.call("kv/deleterange", key=holder["key"])
        elif name == "Observe":
            self.call("kv/put", key=b64(base64.b64decode(request["name"]) + b"/"))
        elif name == "Watch":
            return [request, {"create_request": {"key": b64("k")}}]
        elif name == "MemberAdd":
            request["isLearner"] = True
        elif name == "MemberUpdate":
            request.setdefault("ID", self.call("maintenance/status")["header"]["member_id"])
        elif name in ("Write", "Abandon"):
            with closing(client.open("once/register", {})) as registration:
                identity = {"client": registration.next()["client"], "sequence": 1, "floor": 1}
            request["identity"] = identity | request.get("identity", {})
        elif name == "Txn":
            if "failure" in request:
                request.setdefault("compare", [{"key": b64("absent"), "version": 1}])
            for _ in range(rng.choices([0, 1, 40], [30, 10, 1])[0]):
                request = {"success": [{"request_txn": request}]}
        return [request]

    def send_all(self, method, rng):
        """Returns whether any request reached the Raft log."""
        name = method.name.rsplit("/", 1)[1]
        user = "app" if any(row.rule is not Rule.ROOT for row in ROWS if f"/{row.method}" == method.name) else "root"
        clients = {protocol: Client(self.server, protocol, log_in(self.server, user)) for protocol in PROTOCOLS}
        for path, request in (("auth/user/add", {"name": "k", "password": "k"}), ("auth/role/add", {"name": "k"})):
            self.assertIn(self.server.post(f"/v3/{path}", request, timeout=30)[0], (200, 400))  # 400: it exists
        index = self.call("maintenance/status")["raftIndex"]
        for request in requests_for(method.request.DESCRIPTOR, rng):
            protocol = rng.choice(PROTOCOLS) if PATHS[method.name] else "grpc"
            path = method.name if protocol == "grpc" else PATHS[method.name]
            with closing(clients[protocol].open(path, *self.prepare(name, request, rng, clients["json"]))) as pending:
                outcome = outcome_of(pending.next())
            # Internal, Unavailable, DataLoss, Unauthenticated
            self.assertNotIn(outcome[0], (13, 14, 15, 16), f"{path} {request!s:.500}: {outcome!s:.500}")
        clients["grpc"].target.channel.close()
        return self.call("maintenance/status")["raftIndex"] != index

    def test_every_field(self):
        rng = random.Random(SEED)
        add_user(self.server, "app", readwrite=EVERYTHING)
        self.server.flags += ["--max-learners=100"]  # from the first restart
        methods = sorted({m for m in METHODS.by_name.values() if m.request.DESCRIPTOR.fields}, key=lambda m: m.name)
        rng.shuffle(methods)
        # The other methods should find extreme leases and keys.
        order = {"LeaseGrant": -2, "Put": -1, "Txn": 1, "Write": 2, "DeleteRange": 2, "LeaseRevoke": 2}
        for method in sorted(methods, key=lambda m: order.get(m.name.rsplit("/", 1)[1], 0)):
            print(f"seed {SEED}: {method.name}", flush=True)
            revision = self.call("kv/put", key=b64("k"))["header"]["revision"]
            if not self.send_all(method, rng):
                continue
            for alarm in self.call("maintenance/alarm").get("alarms", []):
                if alarm["alarm"] in ("NOSPACE", "CORRUPT"):
                    self.call("maintenance/alarm", action="DEACTIVATE", **alarm)
            # This method's history goes into the snapshot, and is compacted in the next round.
            self.call("kv/compaction", revision=revision, physical=rng.choice([False, True]))
            self.check_recovery()
            self.call("kv/deleterange", **span(b"\xff" * 3, "\0"))  # the large keys would slow down every later check

    def test_the_smallest_lease_id_from_a_user_without_permissions(self):
        self.expect(self.new_user("nobody")[:1], "lease/grant", {"ID": str(-2**63), "TTL": 3600}, OK)
        self.check_recovery()
        self.assertEqual(list(self.leases()), [str(-2**63)])

    def test_a_long_peer_url(self):
        own = self.call("maintenance/status")["header"]["member_id"]
        self.call("cluster/member/add", peerURLs=[peer_url(40_000)], isLearner=True)
        outcomes = {self.clients("root")[0].outcome("cluster/member/update", {"ID": own, "peerURLs": [peer_url(size)]})
                    for size in (40_000, LARGE)}
        self.check_recovery()
        self.assertEqual(outcomes, {(3, "etcdserver: the peer URLs of all members together would exceed 64 KiB")})

    def test_the_last_revision(self):
        self.restore(f"--bump-revision={LAST_REVISION - 2}", "--mark-compacted")
        key, lease = {"key": b64("k")}, self.call("lease/grant", TTL=3600)["ID"]
        self.assertEqual(int(self.call("kv/put", **key, lease=lease)["header"]["revision"]), LAST_REVISION)
        for path, request in (("kv/put", key), ("kv/deleterange", key), ("lease/revoke", {"ID": lease}),
                              ("kv/txn", {"success": [{"request_put": key}]})):
            self.assertIn("the revision has reached its limit", self.clients("root")[0].outcome(path, request)[1])
        self.check_recovery()
        replay = {"create_request": {**key, "start_revision": LAST_REVISION}}
        with closing(self.clients("root")[0].open("watch", replay)) as watch:
            watch.next()
            self.assertEqual(len(watch.next()["result"]["events"]), 1)

    def tearDown(self):
        self.assertEqual(self.server.fate(), "")


if __name__ == "__main__":
    unittest.main()
