"""require_auth_test.py PROGRAM CONCLAVECTL: with --require-auth, a member serves no data without authentication."""
import contextlib
import json
import signal
import subprocess
import sys
import unittest
from pathlib import Path

import accounts
from cluster import EVERYTHING, Cluster, eventually
from http2 import Http2, field
from server import Server, b64

FLAGS = ["--require-auth", *accounts.FAST_HASHES]
FAILED_PRECONDITION, UNAVAILABLE = 9, 14
WAIT = 20
KEY = {"key": b64("key")}
NAME = {"name": b64("name")}
LEADER = {"leader": {**NAME, "key": b64("name/1"), "rev": 1}}
CALLS = {
    "kv/range": {**KEY, "serializable": True}, "kv/put": KEY, "kv/deleterange": KEY,
    "kv/txn": {"success": [{"request_put": KEY}]}, "kv/compaction": {"revision": 1},
    "lease/grant": {"TTL": 60}, "lease/revoke": {"ID": 1}, "lease/timetolive": {"ID": 1}, "lease/leases": {},
    "lock/lock": NAME, "lock/unlock": KEY,
    "election/campaign": NAME, "election/leader": NAME, "election/proclaim": LEADER, "election/resign": LEADER,
    "cluster/member/add": {"peerURLs": ["http://127.0.0.1:1"]}, "cluster/member/remove": {"ID": 1},
    "cluster/member/update": {"ID": 1}, "cluster/member/promote": {"ID": 1},
    "maintenance/alarm": {"action": "ACTIVATE", "alarm": "NOSPACE"}, "maintenance/defragment": {},
    "maintenance/hash": {}, "maintenance/hashkv": {}, "maintenance/transfer-leadership": {"targetID": 1},
}
STREAMS = {"watch": {"create_request": KEY}, "lease/keepalive": {"ID": 1}, "election/observe": NAME,
           "maintenance/snapshot": {}}


class RequireAuth(unittest.TestCase):
    def open_stream(self, server, path, request):
        connection = self.enterContext(contextlib.closing(server.connect(WAIT)))
        connection.request("POST", f"/v3/{path}", json.dumps(request), server.headers)
        return connection.getresponse()

    def assert_refusal(self, response, code=FAILED_PRECONDITION):
        error = response.get("error", response)
        self.assertEqual(error.get("code"), code, response)
        self.assertRegex(error["message"], "--require-auth.*auth enable")

    def test_only_setup_and_status_work_until_authentication_is_enabled(self):
        server = self.enterContext(Server(PROGRAM, FLAGS))
        for path, request in CALLS.items():
            with self.subTest(path):
                self.assert_refusal(server.post(f"/v3/{path}", request)[1])
        for path, request in STREAMS.items():
            with self.subTest(path):
                self.assert_refusal(json.loads(self.open_stream(server, path, request).readline()), UNAVAILABLE)
        batch = self.open_stream(server, "kv/batch", {"calls": [{"request_put": KEY}, {"request_range": KEY}]}).read()
        self.assertEqual(batch.count(b"--require-auth"), 2, batch)
        grpc = self.enterContext(contextlib.closing(Http2(server.port)))
        grpc.send(grpc.request("KV/RangeStream", field(1, b"key")))
        self.assertEqual(grpc.response_sizes(1), [0])
        for path in ("/health", "/livez", "/readyz", "/metrics"):
            with contextlib.closing(server.connect()) as connection:
                connection.request("GET", path)
                self.assertEqual(connection.getresponse().status, 200, path)
        for path in ("maintenance/status", "maintenance/alarm", "cluster/member/list", "auth/status"):
            accounts.call(server, path)

        accounts.enable_auth(server)
        self.assertEqual(accounts.call(server, "kv/put", **KEY)["header"]["revision"], "2")
        self.assertIn("cannot disable authentication", server.post("/v3/auth/disable", {})[1]["message"])
        self.assertTrue(accounts.call(server, "auth/status")["enabled"])

    def test_doctor_names_the_flag_and_finds_the_quorum(self):
        server = self.enterContext(Server(PROGRAM, FLAGS))
        doctor = subprocess.run([CTL, f"--endpoints=http://127.0.0.1:{server.port}", "doctor"], capture_output=True,
                                text=True, timeout=WAIT, check=False)
        self.assertIn("1 of 1 voting members serve reads", doctor.stdout)
        self.assertRegex(doctor.stdout, r"critical +access .*--require-auth")

    def test_the_setup_jobs_commands_work_and_an_early_watch_resumes(self):
        server = self.enterContext(Server(PROGRAM, FLAGS))
        password = Path(server.folder, "password")
        password.write_text("secret")
        ctl = [CTL, f"--endpoints=http://127.0.0.1:{server.port}", "--user=root", f"--password-file={password}"]
        refused = subprocess.run([*ctl, "put", "key", "early"], capture_output=True, text=True, timeout=WAIT, check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("--require-auth", refused.stderr)
        events = Path(server.folder, "events")
        watch = self.enterContext(subprocess.Popen([*ctl, f"--command-timeout={WAIT}s", "watch", "key", "--rev=1"],
                                                   stdout=self.enterContext(events.open("w"))))
        self.addCleanup(watch.kill)
        new_password = f"--new-user-password-file={password}"
        for command in ("auth status", "member list --consistency=s", "role add gateway",
                        "role grant-permission --prefix gateway read /services/", "role list", "role delete gateway",
                        f"user add root {new_password}", f"user passwd root {new_password}",
                        "user grant-role root root", "auth enable", "member list", "put key late"):
            subprocess.run([*ctl, *command.split()], stdout=subprocess.DEVNULL, timeout=WAIT, check=True)
        eventually(lambda: "late" in events.read_text(), WAIT, "the watch's event")
        self.assertNotIn("early", events.read_text())

    def test_a_member_follows_changes_made_through_other_members(self):
        cluster = Cluster(PROGRAM, flags=accounts.FAST_HASHES)
        plain, _, strict = cluster
        strict.flags.append("--require-auth")
        self.enterContext(cluster)
        plain.put("key", "value")
        eventually(lambda: accounts.call(plain, "auth/role/add", name="first"), WAIT, "the first change of roles")
        self.assert_refusal(strict.post("/v3/kv/range", KEY)[1])

        strict.kill(signal.SIGTERM)
        accounts.enable_auth(plain)
        strict.start()
        strict.headers = plain.headers
        self.assertEqual(strict.read("key")["count"], "1")
        slow = self.open_stream(strict, "watch", {"create_request": EVERYTHING})
        self.assertTrue(json.loads(slow.readline())["result"]["created"])
        for _ in range(40):  # more than the sockets hold, and less than the member queues for a watch
            strict.put("backlog", "v" * 20_000)
        watch = self.open_stream(strict, "watch", {"create_request": EVERYTHING})
        self.assertTrue(json.loads(watch.readline())["result"]["created"])

        accounts.call(plain, "auth/disable")
        revision = int(accounts.call(plain, "kv/put", **KEY, value=b64("anonymous"))["header"]["revision"])
        self.assert_refusal(json.loads(watch.readline()), UNAVAILABLE)
        self.assert_refusal(strict.post("/v3/kv/put", KEY)[1])
        eventually(lambda: int(strict.status(WAIT)["header"]["revision"]) == revision, WAIT, "the anonymous write")
        *events, last = slow.read().splitlines()
        self.assertFalse(any(b64("anonymous").encode() in event for event in events))
        self.assert_refusal(json.loads(last), UNAVAILABLE)


if __name__ == "__main__":
    PROGRAM, CTL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
