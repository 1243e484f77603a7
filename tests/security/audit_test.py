"""The audit log: what it records, what it leaves out, and its rotation."""
import json
import re
import signal
import tempfile
import unittest
from datetime import UTC, datetime
from pathlib import Path

from accounts import add_user, call, log_in, password, prefix
from cluster import eventually
from harness import BAD_LOGIN, BAD_TOKEN, DENIED, NO_USER, OK, PROTOCOLS, SECONDS, Client, secured_server
from server import b64

PUT, RANGE = "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range"
VALUE = "a-secret-value"


def keys_of(record):
    return [entry["key"] for entry in record.get("keys", [])]


def unescape(text):
    return re.sub(rb"\\x(..)", lambda match: bytes([int(match[1], 16)]), text.encode())


class Audit(unittest.TestCase):
    def start(self, *flags):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.path = self.directory / "audit.log"
        self.server = self.enterContext(secured_server("--audit-log", str(self.path), *flags))
        add_user(self.server, "app", readwrite=prefix("app/"))

    def records(self):
        """Stops the server, which flushes the log."""
        self.assertEqual(self.server.kill(signal.SIGTERM), 0)
        return [json.loads(line) for line in self.path.read_text(encoding="utf-8").splitlines()]

    def only(self, records, method, key):
        found = [record for record in records if record["method"] == method and key in keys_of(record)]
        self.assertEqual(len(found), 1, f"{method} {key}: {found}")
        return found[0]

    def test_writes_and_refusals_are_recorded(self):
        begin = datetime.now(UTC).replace(microsecond=0)
        self.start()
        revisions = {}
        for protocol in PROTOCOLS:
            app = Client(self.server, protocol, log_in(self.server, "app"))
            self.assertEqual(app.outcome("kv/put", {"key": b64(f"app/{protocol}")}), OK)
            revisions[protocol] = int(call(self.server, "maintenance/status")["header"]["revision"])
            self.assertEqual(app.outcome("kv/range", {"key": b64("app/read")}), OK)
            self.assertEqual(app.outcome("kv/put", {"key": b64(f"denied/{protocol}")}), DENIED)
            self.assertEqual(app.outcome("kv/range", {"key": b64(f"denied/{protocol}")}), DENIED)
            self.assertEqual(Client(self.server, protocol).outcome("kv/put", {"key": b64(protocol)}), NO_USER)
        records = self.records()

        for protocol in PROTOCOLS:
            write = self.only(records, PUT, f"app/{protocol}")
            self.assertEqual((write["user"], write["result"], int(write["revision"])), ("app", "OK", revisions[protocol]))
            self.assertRegex(write["address"], r"^127\.0\.0\.1:\d+$")
            self.assertTrue(begin <= datetime.fromisoformat(write["time"]) <= datetime.now(UTC), write)
            for method in (PUT, RANGE):
                refusal = self.only(records, method, f"denied/{protocol}")
                self.assertEqual((refusal["user"], refusal["result"]), ("app", "PermissionDenied"))
            anonymous = self.only(records, PUT, protocol)
            self.assertEqual((anonymous.get("user", ""), anonymous["result"]), ("", "InvalidArgument"))
        self.assertEqual([record for record in records if "app/read" in keys_of(record)], [])

    def test_transactions_list_nested_keys(self):
        self.start()
        nested = {"request_txn": {"success": [{"request_put": {"key": b64("inner")}}]}}
        call(self.server, "kv/txn", success=[{"request_delete_range": prefix("outer/")}, nested])
        record = self.only(self.records(), "/etcdserverpb.KV/Txn", "inner")
        self.assertIn(("outer/", "outer0"), [(entry["key"], entry.get("range_end")) for entry in record["keys"]])

    def test_administration_and_failed_logins_are_recorded(self):
        self.start()
        call(self.server, "auth/user/delete", name="app")
        call(self.server, "maintenance/defragment")
        login = {"name": "root", "password": "wrong"}
        self.assertEqual(Client(self.server, "json").outcome("auth/authenticate", login), BAD_LOGIN)
        found = {(record["method"].split("/")[-1], record["result"]): record for record in self.records()}
        self.assertEqual(found["UserDelete", "OK"]["user"], "root")
        self.assertIn("app", found["UserDelete", "OK"]["target"])
        self.assertEqual(found["Defragment", "OK"]["user"], "root")
        self.assertIn("root", json.dumps(found["Authenticate", "InvalidArgument"]))

    def test_values_passwords_and_tokens_are_left_out(self):
        self.start()
        token, put = log_in(self.server, "root"), {"key": b64("app/key"), "value": b64(VALUE)}
        for protocol in PROTOCOLS:
            root = Client(self.server, protocol, token)
            for path, request in (("kv/put", put), ("kv/txn", {"compare": [{**put, "target": "VALUE"}],
                                                               "failure": [{"request_put": put}]}),
                                  ("election/campaign", {"name": b64(protocol), "value": b64(VALUE)}),
                                  ("auth/user/changepw", {"name": "app", "password": "a-new-password"})):
                self.assertEqual(root.outcome(path, request), OK)
            self.assertEqual(root.outcome("auth/authenticate", {"name": "app", "password": "a-typo"}), BAD_LOGIN)
            self.assertEqual(Client(self.server, protocol, "a-bad-token").outcome("kv/put", put), BAD_TOKEN)
        text = json.dumps(self.records())
        self.assertIn("app/key", text)
        secrets = (VALUE, b64(VALUE), password("root"), password("app"), "a-new-password", "a-typo", "$2", token,
                   "a-bad-token")
        self.assertEqual([secret for secret in secrets if secret in text], [])
        self.assertEqual(self.path.stat().st_mode & 0o007, 0)

    def test_keys_and_names_cannot_forge_a_record(self):
        self.start()
        text = 'x"}\n{"method":"forged"}\r\x1b[2J\\'
        add_user(self.server, text, readwrite=prefix("x"))
        user = Client(self.server, "json", log_in(self.server, text))
        keys = [text.encode(), b"x\xff\0", b"x\\xff"]
        for key in keys:
            self.assertEqual(user.outcome("kv/put", {"key": b64(key)}), OK)
        records = self.records()
        self.assertNotIn("forged", [record["method"] for record in records])
        self.assertNotRegex(self.path.read_bytes(), rb"[\x00-\x09\x0b-\x1f]")
        puts = [record for record in records if record["method"] == PUT]
        self.assertEqual([unescape(record["user"]) for record in puts], [text.encode()] * 3)
        self.assertEqual([unescape(keys_of(record)[0]) for record in puts], keys)

    def test_records_appear_while_the_server_runs_and_survive_a_restart(self):
        self.start()
        call(self.server, "kv/put", key=b64("before"))
        eventually(lambda: '"before"' in self.path.read_text(), SECONDS, "the record is written")
        self.server.kill()
        self.server.start()
        self.assertEqual(Client(self.server, "json", log_in(self.server, "root")).outcome("kv/put", {"key": b64("after")}), OK)
        self.assertEqual([keys_of(record) for record in self.records() if record["method"] == PUT], [["before"], ["after"]])

    def test_rotation_keeps_the_newest_records(self):
        self.start("--audit-log-max-bytes", "4096", "--audit-log-max-files", "2")
        for number in range(200):
            call(self.server, "kv/put", key=b64(str(number)))
        self.assertEqual(keys_of(self.records()[-1]), ["199"])
        files = list(self.directory.iterdir())
        self.assertEqual(len(files), 3, files)
        self.assertLessEqual(max(file.stat().st_size for file in files), 4096)
        kept = sorted(int(keys_of(json.loads(line))[0]) for file in files for line in file.read_text().splitlines())
        self.assertEqual(kept, list(range(kept[0], 200)))


if __name__ == "__main__":
    unittest.main()
