"""migration_test.py PROGRAM ETCD: restores snapshots that a real etcd wrote, and compares what both servers return."""
import contextlib
import json
import random
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from accounts import FAST_HASHES, act_as, add_user, call, enable_auth, password, prefix, span
from cluster import EVERYTHING, Cluster
from server import Server, b64
from services_test import restore, save

LEASES = (7, 2**62, -5)
PASSWORDS = {"app": password("app"), "umlaut": "pässwörd", "certificate": "", "missing": "x"}


def revision(server):
    return int(call(server, "kv/range", key=b64("x"))["header"]["revision"])


def write_history(etcd, rng, steps):
    def key(group):
        return f"{group}/{rng.randrange(60):02}".encode() + rng.choice([b"", b"\0\xff"])

    def put(name):
        value = rng.randbytes(rng.choice([0, 10, 10, 10, 100, 5000]))
        return {"key": b64(name), "value": b64(value), "lease": str(rng.choice([0, 0, *LEASES]))}

    for _ in range(steps):
        choice = rng.random()
        if choice < 0.3:
            call(etcd, "kv/put", **put(key("app")))
        elif choice < 0.45:
            call(etcd, "kv/deleterange", **prefix(f"{rng.choice(['app', 'other'])}/{rng.randrange(6)}"))
        else:
            operations = [{"request_put": put(name)} for name in sorted({key("app") for _ in range(6)})]
            operations.append({"request_delete_range": {"key": b64(key("other"))}})
            rng.shuffle(operations)
            call(etcd, "kv/txn", success=operations)
            call(etcd, "kv/put", **put(key("other")))


def without_header(server, path, /, **request):
    status, response = server.post(f"/v3/{path}", request, timeout=30)
    return {k: v for k, v in response.items() if k != "header"} if status == 200 else response["message"]


def events_since(server, start, end):
    events = []
    with contextlib.closing(server.connect(timeout=30)) as connection:
        request = {"create_request": {**EVERYTHING, "start_revision": str(start), "prev_kv": True}}
        connection.request("POST", "/v3/watch", json.dumps(request), server.headers)
        response = connection.getresponse()
        while not events or int(events[-1]["kv"]["mod_revision"]) < end:
            events += json.loads(response.readline())["result"].get("events", [])
    return events


def observe(server, compacted):
    """Everything that a client can see of the data, as root."""
    act_as("root", server)
    current = revision(server)
    seen = {"revision": current, "events": events_since(server, compacted + 1, current)}
    for at in [compacted - 1, compacted, *range(compacted + 1, current, 5), current, current + 1]:
        seen[f"keys at {at}"] = without_header(server, "kv/range", **EVERYTHING, revision=str(at))
    seen["leases"] = sorted(lease["ID"] for lease in call(server, "lease/leases")["leases"])
    for lease in LEASES:
        found = call(server, "lease/timetolive", ID=str(lease), keys=True)
        seen[f"lease {lease}"] = found["grantedTTL"], int(found["TTL"]) > 3000, sorted(found["keys"])
    for user in call(server, "auth/user/list")["users"]:
        seen[f"user {user}"] = without_header(server, "auth/user/get", name=user)
    for role in ("app", "umlaut"):
        seen[f"role {role}"] = without_header(server, "auth/role/get", role=role)
    for user, secret in PASSWORDS.items():
        for attempt in (secret, secret + "wrong"):
            response = server.post("/v3/auth/authenticate", {"name": user, "password": attempt}, timeout=30)[1]
            seen[f"login {user} {attempt}"] = "token" in response
    act_as("app", server)
    seen["allowed"] = without_header(server, "kv/range", **prefix("app/"), count_only=True)
    seen["denied"] = without_header(server, "kv/range", **prefix("other/"))
    act_as("root", server)
    return seen


def contents(directory):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes())
            for path in [directory, *directory.rglob("*")]}


class Migration(unittest.TestCase):
    maxDiff = 2000

    def setUp(self):
        self.etcd = self.enterContext(Server(ETCD, [*FAST_HASHES, "--heartbeat-interval=20", "--election-timeout=200"]))
        self.etcd_data = Path(self.etcd.folder) / "data"
        self.snapshot = Path(self.etcd.folder) / "etcd.db"
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.data = Path(self.server.folder) / "data"

    def restore(self, server, path, *flags):
        done = restore(server, path, *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def test_three_members_serve_the_same_history_leases_and_users(self):
        etcd, rng = self.etcd, random.Random(1)
        for lease in LEASES:
            call(etcd, "lease/grant", ID=str(lease), TTL=3600)
        call(etcd, "kv/put", key=b64("large"), value=b64(rng.randbytes(70_000)))
        write_history(etcd, rng, 30)
        compacted = revision(etcd)
        call(etcd, "lease/grant", ID="99", TTL=3600)
        call(etcd, "kv/put", key=b64("revoked"), lease="99")
        write_history(etcd, rng, 30)
        call(etcd, "lease/revoke", ID="99")
        call(etcd, "kv/compaction", revision=str(compacted), physical=True)
        add_user(etcd, "app", readwrite=prefix("app/"), read=span("large"))
        add_user(etcd, "umlaut", write=span("a", "\0"))
        call(etcd, "auth/user/changepw", name="umlaut", password=PASSWORDS["umlaut"])
        call(etcd, "auth/user/add", name="certificate", options={"no_password": True})
        enable_auth(etcd)
        expected = observe(etcd, compacted)
        self.assertIn("compacted", expected[f"keys at {compacted - 1}"])
        self.assertIn("permission denied", expected["denied"])
        self.assertTrue(expected["login umlaut pässwörd"])
        save(etcd, self.snapshot)
        etcd.kill()

        cluster = Cluster(PROGRAM)
        for member in cluster:
            self.assertIn(f"continues at etcd's revision {expected['revision']}.", self.restore(member, self.snapshot))
        with contextlib.ExitStack() as stack:
            stack.push(cluster)
            for member in cluster:
                member.start(wait=False)
            for member in cluster:
                member.wait_ready()
                self.assertNotEqual(member.post("/v3/kv/range", {"key": b64("large")})[0], 200)
                self.assertEqual(observe(member, compacted), expected)
            first = next(iter(cluster))
            self.assertEqual(int(first.put("new", "1")["header"]["revision"]), expected["revision"] + 1)
            call(first, "lease/revoke", ID=str(LEASES[0]))
            self.assertNotIn("kvs", call(first, "kv/range", key=expected[f"lease {LEASES[0]}"][2][0]))
            cluster.same_everywhere()
            # Restoring a Conclave snapshot recomputes the content hash and compares it with the stored one.
            save(first, self.snapshot)
            self.restore(self.server, self.snapshot)

    def test_a_database_file_keeps_a_revision_that_compaction_removed(self):
        call(self.etcd, "kv/put", key=b64("kept"), value=b64("1"))
        call(self.etcd, "kv/put", key=b64("gone"))
        call(self.etcd, "kv/deleterange", key=b64("gone"))
        call(self.etcd, "kv/compaction", revision="4", physical=True)
        self.etcd.kill(signal.SIGTERM)
        database = self.etcd_data / "member/snap/db"
        self.assertIn("restore it with --skip-hash-check", restore(self.server, database).stderr)
        status = subprocess.check_output([PROGRAM, "snapshot", "status", database, "-w", "json"])
        self.assertLessEqual({"revision": 4, "totalKey": 1}.items(), json.loads(status).items())

        too_far = restore(self.server, database, "--skip-hash-check", f"--bump-revision={2**43}", "--mark-compacted")
        self.assertIn("the revision must stay below", too_far.stderr)
        for bump, flags in ((0, []), (100, ["--bump-revision=100", "--mark-compacted"])):
            self.restore(self.server, database, "--skip-hash-check", *flags)
            user_version = (self.data / "store/0-0/store.db").read_bytes()[60:64]
            self.assertEqual(user_version, b"\0\1\0\1", "without users, the store keeps format 1")
            self.server.start()
            self.assertEqual(revision(self.server), 4 + bump)
            self.assertEqual(call(self.server, "kv/range", **EVERYTHING)["kvs"][0]["mod_revision"], "2")
            self.server.kill()

    def test_a_corrupt_or_truncated_file_is_refused_before_anything_is_written(self):
        call(self.etcd, "kv/put", key=b64("the-key"), value=b64("the-value"))
        save(self.etcd, self.snapshot)
        good = self.snapshot.read_bytes()
        cases = [(good.replace(b"the-value", b"the-valve"), [], "SHA-256 mismatch"),
                 (good[:-1], [], "no SHA-256 trailer"),
                 (good[:-4096], [], "truncated etcd snapshot"),
                 (good[:-4096 - 32], ["--skip-hash-check"], "truncated etcd snapshot"),
                 (good.replace(b"\x07the-key", b"\x7fthe-key"), ["--skip-hash-check"], "revision 2 is malformed")]
        for content, flags, message in cases:
            self.snapshot.write_bytes(content)
            before = contents(self.data.parent)
            done = restore(self.server, self.snapshot, *flags)
            self.assertEqual(done.returncode, 1)
            self.assertIn(message, done.stderr)
            self.assertEqual(contents(self.data.parent), before)

    def test_etcds_directories_are_left_unchanged(self):
        save(self.etcd, self.snapshot)
        self.etcd.kill(signal.SIGTERM)
        before = contents(self.etcd_data)
        client = f"https://127.0.0.1:{self.server.port}"
        writers = ["--auto-tls", f"--listen-client-urls={client}", f"--log-outputs={self.etcd_data}/log"]
        program, *flags = self.server.command()
        for command in ([*flags, *writers, f"--data-dir={self.etcd_data}"],
                        [*flags, *writers, f"--data-dir={self.etcd_data}/member"],
                        [*flags, *writers, f"--wal-dir={self.etcd_data}/member/wal"],
                        ["check", *flags, f"--wal-dir={self.etcd_data}/member/wal"],
                        ["snapshot", "restore", self.snapshot, *flags, f"--data-dir={self.etcd_data}"]):
            done = subprocess.run([program, *command], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("`conclave snapshot restore FILE", done.stderr)
            self.assertEqual(contents(self.etcd_data), before)

        # Earlier releases initialized such a directory, and it must keep working.
        self.restore(self.server, self.snapshot)
        (self.etcd_data / "member").rename(self.data / "member")
        self.server.start()
        self.server.await_log("is etcd's data, which is not served")


if __name__ == "__main__":
    PROGRAM, ETCD = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
