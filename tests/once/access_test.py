"""Client IDs with authentication, and their records in the audit log."""
import json
import signal
import tempfile
import unittest
from pathlib import Path

from accounts import act_as, add_user, call, password, prefix
from harness import DENIED, UNKNOWN_CLIENT, secured_server
from member_states import metric
from once_client import OnceClient, as_repeat, put, version


class OverJson(unittest.TestCase):
    protocol = "json"
    maxDiff = None

    def setUp(self):
        self.audit_log = Path(self.enterContext(tempfile.TemporaryDirectory())) / "audit.log"
        self.server = self.enterContext(secured_server("--audit-log", str(self.audit_log)))
        for user in ("owner", "other"):
            add_user(self.server, user, readwrite=prefix("app/"))
        act_as("owner", self.server)
        self.client = OnceClient(self.server, self.protocol)
        self.applied = self.client.write(1, put("app/k", "a-secret-value"))

    def repeat_outcome(self):
        return self.client.outcome(1, put("app/k", "a-secret-value"))

    def test_another_user_cannot_use_the_id(self):
        for user in ("other", "root"):
            act_as(user, self.server)
            self.assertEqual([self.repeat_outcome(), self.client.outcome(9, put("app/k"), floor=9),
                              self.client.abandon_outcome(1), self.client.abandon_outcome(2)], [UNKNOWN_CLIENT] * 4)
        act_as("owner", self.server)
        self.assertEqual(self.client.abandon(1), as_repeat(self.applied))
        self.assertNotIn("repeated", self.client.write(2, put("app/k")))
        self.assertEqual(version(self.server, "app/k"), 2)

    def test_a_repeat_needs_the_permission_of_the_write(self):
        act_as("root", self.server)
        call(self.server, "auth/user/revoke", name="owner", role="owner")
        act_as("owner", self.server)
        self.assertEqual(self.repeat_outcome(), DENIED)

    def test_the_id_ends_with_its_user(self):
        act_as("root", self.server)
        call(self.server, "auth/user/delete", name="owner")
        self.assertEqual(metric(self.server, "conclave_once_clients"), 0)
        call(self.server, "auth/user/add", name="owner", password=password("owner"))
        call(self.server, "auth/user/grant", user="owner", role="owner")
        act_as("owner", self.server)
        self.assertEqual(self.repeat_outcome(), UNKNOWN_CLIENT)

    def test_audit_records(self):
        self.repeat_outcome()
        self.client.outcome(2, put("denied"))
        self.client.abandon(3)
        self.server.headers.clear()
        self.client.abandon_outcome(4)
        self.assertEqual(self.server.kill(signal.SIGTERM), 0)  # flushes the log

        text = self.audit_log.read_text()
        records = [(record["method"].removeprefix("/conclavepb.Once/"), record.get("user", ""), record["result"],
                    [entry["key"] for entry in record.get("keys", [])], int(record["revision"]))
                   for record in map(json.loads, text.splitlines()) if record["method"].startswith("/conclavepb.Once/")]
        self.assertCountEqual(records, [("Write", "owner", "OK", ["app/k"], 2),
                                        ("Write", "owner", "OK", ["app/k"], 2),
                                        ("Write", "owner", "PermissionDenied", ["denied"], 0),
                                        ("Abandon", "", "InvalidArgument", [], 0)])
        self.assertEqual(text.count('"method":"/conclavepb.Once/Write","target":"put"'), 3)
        self.assertNotIn("a-secret-value", text)


class OverGrpc(OverJson):
    protocol = "grpc"


class InBatches(OverJson):
    protocol = "batch"


if __name__ == "__main__":
    unittest.main()
