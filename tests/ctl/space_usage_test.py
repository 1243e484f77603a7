"""conclavectl usage, and doctor's finding for a full quota, against Conclave and etcd."""
import base64
import collections
import contextlib
import http.server
import json
import random
import shlex
import threading
import unittest

from accounts import FAST_HASHES, add_user, call, enable_auth, password, prefix
from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, Ctl, etcd_program
from member_states import QUOTA_FLAGS, alarms, metric
from server import b64

SUMS = ("keys", "live_bytes", "history_versions", "history_bytes")


def rows(report):
    return {base64.b64decode(row["prefix"]) + b"*" * row["merged"]: tuple(row[name] for name in SUMS)
            for row in report["rows"]}


class WithoutWatches(http.server.BaseHTTPRequestHandler):
    """Forwards requests to `server.member`, except that watches are unavailable."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/v3/watch":
            return self.send_error(503)
        with contextlib.closing(self.server.member.connect(TIMEOUT)) as member:
            member.request(self.command, self.path, body)
            response = member.getresponse()
            self.send_response(response.status)
            self.end_headers()
            self.wfile.write(response.read())

    do_GET = do_POST


class UsageTest(unittest.TestCase):
    program = SERVER

    def start(self, *flags):
        [self.member] = self.enterContext(Cluster(self.program, 1, flags=["--max-txn-ops=1000", *FAST_HASHES, *flags]))
        self.ctl = Ctl([self.member])

    def put_all(self, keys, value=""):
        for first in range(0, len(keys), 1000):
            puts = [{"request_put": {"key": b64(key), "value": b64(value)}} for key in keys[first:first + 1000]]
            response = call(self.member, "kv/txn", success=puts)
        return int(response["header"]["revision"])

    def repeat(self, change):
        """Calls `change` in the background until the test ends."""
        done = threading.Event()

        def write():
            while not done.is_set():
                change()

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)

    def usage(self, *arguments):
        return rows(self.ctl.json("usage", "--limit=0", *arguments))


class Sums(UsageTest):
    def test_sums_equal_a_model_before_and_after_compactions(self):
        self.start()
        self.assertEqual(self.ctl("usage"), "total, 0, 0 B, 0, 0 B\n")
        chance = random.Random(5)
        groups = {b"a/x/1": b"a/x/", b"a/x/2": b"a/x/", b"a/y": b"a/y", b"/r/p/1": b"/r/p/", b"\xff\0": b"\xff\0"}
        live, old = {}, []  # old: (key, bytes, the revision that replaced it)
        for _ in range(3):
            for _ in range(40):
                key = chance.choice(list(groups))
                previous = live.pop(key, None)
                if previous and chance.random() < 0.3:
                    revision = int(call(self.member, "kv/deleterange", key=b64(key))["header"]["revision"])
                else:
                    live[key] = len(key) + chance.randrange(500)
                    revision = self.put_all([key], "v" * (live[key] - len(key)))
                old += [(key, previous, revision)] if previous else []
            expected = collections.defaultdict(lambda: (0, 0, 0, 0))
            for key, sums in [(key, (1, size, 0, 0)) for key, size in live.items()] + [(k, (0, 0, 1, n)) for k, n, _ in old]:
                expected[groups[key]] = tuple(map(sum, zip(expected[groups[key]], sums, strict=True)))
            found = self.usage("--depth=2")
            self.assertEqual(found, expected)
            sizes = [sums[1] + sums[3] for sums in found.values()]
            self.assertEqual(sizes, sorted(sizes, reverse=True))
            self.assertEqual(self.usage("a/"), {name: sums for name, sums in expected.items() if name.startswith(b"a/")})
            self.ctl("compaction", revision - 10)
            old = [version for version in old if version[2] > revision - 10]
        self.ctl("compaction", revision)
        self.assertEqual(self.ctl.json("usage")["total"], dict(zip(SUMS, (len(live), sum(live.values()), 0, 0), strict=True)))

    def test_prefixes_with_only_deleted_keys_or_without_events(self):
        self.start()
        self.put_all(["kept/1", "gone/1", "gone/2"], "1234")
        self.ctl("del", "gone/", "--prefix")
        self.assertEqual(self.usage(), {b"gone/": (0, 0, 2, 20), b"kept/": (1, 10, 0, 0)})
        self.assertEqual(self.usage("kept/"), {b"kept/1": (1, 10, 0, 0)})
        self.assertEqual(self.usage("none/"), {})

    def test_a_busy_cluster_is_measured_at_one_revision(self):
        self.start()
        first = self.put_all(["busy/k"], "1234")
        self.repeat(lambda: self.put_all(["busy/k"], "1234"))
        for _ in range(3):
            report = self.ctl.json("usage")
            versions = report["revision"] - first
            self.assertEqual(rows(report), {b"busy/": (1, 10, versions, 10 * versions)})


class Etcd(UsageTest):
    def test_only_live_data_is_read(self):
        self.program = etcd_program()
        self.start()
        for _ in range(3):
            self.put_all(["hot/k"], "12345")
        done = self.ctl.run("usage")
        self.assertIn("the history was not read", done.stderr)
        self.assertEqual(done.stdout, '"hot/", 1, 10 B\ntotal, 1, 10 B\n')
        self.assertEqual(metric(self.member, "etcd_debugging_mvcc_events_total"), 0)


class Output(UsageTest):
    def test_rows_are_limited_and_keys_are_escaped(self):
        self.start()
        self.put_all([b"\x1b[2J\n\xff/k", b"total", b"z"], "v" * 10)
        self.put_all([b"total"], "v" * 10)
        self.assertEqual(self.ctl("usage", "--limit=2").splitlines(),
                         ['"total", 1, 15 B, 1, 15 B', r'"\x1b[2J\n\xff/", 1, 18 B, 0, 0 B', "1 more, 1, 11 B, 0, 0 B",
                          "total, 3, 44 B, 1, 15 B"])
        self.assertEqual(self.ctl("usage", "z", "--live-only"), '"z", 1, 11 B\ntotal, 1, 11 B\n')
        self.assertNotIn("history_bytes", self.ctl.json("usage", "--live-only")["total"])
        self.assertRegex(self.ctl("usage", "-w", "table"), "PREFIX .* KEYS .* LIVE .* OLD VERSIONS .* HISTORY")
        self.assertEqual(self.ctl.json("usage", "--limit=1")["omitted_rows"], 2)
        for option in ("--depth=0", "--depth=x", "--limit=-1", "--time-limit=0s", "--time-limit=25h"):
            self.assertIn(option.partition("=")[0], self.ctl.fails(128, "usage", option))


class Bounds(UsageTest):
    def test_many_small_rows_are_merged_and_large_ones_keep_their_names(self):
        self.start()
        self.put_all([f"key{n:05}" for n in range(12_000)] + [f"{n:05}/key" for n in range(12_000)] + ["n" * 1000])
        for _ in range(3):
            self.put_all(["key06000/large"], "v" * 986)
        self.assertEqual(self.usage(), {b"*": (12_000, 108_000, 0, 0), b"key*": (12_000, 96_000, 0, 0),
                                        b"key06000/": (1, 1000, 2, 2000), b"n" * 256 + b"*": (1, 1000, 0, 0)})

    def test_large_values_after_small_ones_are_read_in_small_pages(self):
        self.start()
        self.put_all([f"a/{n}" for n in range(6000)])
        for n in range(50):
            self.put_all([f"b/{n:02}"], "v" * 999_996)
        done = self.ctl.run("usage", "-w", "json", "--debug")
        self.assertEqual(rows(json.loads(done.stdout))[b"b/"], (50, 50_000_000, 0, 0))
        self.assertIn("--max-response-bytes", done.stderr)  # the member refused the page with all large values

    def test_a_member_that_refuses_even_the_smallest_transaction(self):
        self.start("--max-response-bytes=1048576")
        for key in ("a/1", "a/2", "a/3"):
            self.put_all([key], "v" * 1_199_997)
        self.assertEqual(self.usage(), {b"a/": (3, 3_600_000, 0, 0)})

    def test_compactions_during_the_scan_never_give_wrong_figures(self):
        self.start()
        self.put_all([f"many/{n:04}" for n in range(5000)])
        self.repeat(lambda: call(self.member, "kv/compaction", revision=self.put_all(["busy"])))
        for _ in range(5):
            done = self.ctl.run("usage", "many/", "-w", "json", code=None)
            report = json.loads(done.stdout)
            self.assertEqual(report["total"]["history_bytes"], 0)
            if done.returncode == 0:
                self.assertEqual((report["incomplete"], report["total"]["keys"]), ("", 5000))
            else:
                self.assertIn("compactions interrupted the scan", report["incomplete"])
                self.assertLessEqual(report["total"]["keys"], 5000)

    def test_a_scan_that_cannot_finish_returns_lower_bounds(self):
        self.start()
        self.put_all(["app/k", "app/k2"])
        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), WithoutWatches))
        proxy.member = self.member
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        done = Ctl().run("usage", "app/", "--time-limit=3s", f"--endpoints=127.0.0.1:{proxy.server_port}", code=1)
        self.assertIn("lower bounds: the time limit ended the scan", done.stderr)
        self.assertIn("total, 2, 11 B", done.stdout)

    def test_a_user_who_may_read_one_prefix(self):
        self.start()
        for key in ("app/k", "app/k", "secret/k"):
            self.put_all([key], "12345")
        add_user(self.member, "app", read=prefix("app/"))
        enable_auth(self.member)
        user = f"--user=app:{password('app')}"
        self.assertEqual(self.usage("app/", user), {b"app/k": (1, 10, 1, 10)})
        self.assertIn("permission denied; pass a PREFIX", self.ctl.fails(1, "usage", user))


class FullQuota(UsageTest):
    flags = ("--auto-compaction-before-quota=false",)

    def fill(self, key_of):
        self.start(*QUOTA_FLAGS, *self.flags)
        self.put_all(["config/a"], "v" * 2000)
        self.assertIsNone(self.finding(code=0))
        for number in range(500):
            if self.member.post("/v3/kv/put", {"key": b64(key_of(number)), "value": b64("x" * 20_000)}, timeout=TIMEOUT)[0] != 200:
                break
        self.assertEqual([alarm for _, alarm in alarms(self.member)], ["NOSPACE"])

    def finding(self, *options, code=1):
        report = json.loads(self.ctl.run("doctor", "-w", "json", *options, code=code).stdout)
        return next((row for row in report if row["check"] == "usage"), None)

    def test_many_keys_are_named_and_the_advice_ends_the_alarm(self):
        self.fill(lambda number: f"-it's $x/{number}")
        self.assertEqual(next(iter(self.usage())), b"-it's $x/")
        finding = self.finding()
        self.assertRegex(finding["finding"], r'''^live data: .* \("-it's \$x/" .*, "config/" 2.0 kB\); history: 0 B$''')
        [deletion] = [step.partition("run: conclavectl ")[2] for step in finding["advice"].split(" ; ") if " del " in step]
        self.assertIn("-- PREFIX ;", self.finding("--key-prefix=-it")["advice"])
        self.ctl(*shlex.split(deletion))
        self.assertIn("see conclavectl undelete first", self.finding()["advice"])
        self.assertEqual(self.usage("config/"), {b"config/a": (1, 2008, 0, 0)})
        self.ctl("compaction", self.ctl.json("endpoint", "status")[0]["Status"]["header"]["revision"])
        eventually(lambda: not alarms(self.member), TIMEOUT, "NOSPACE clears")

    def test_history_is_named_and_the_advice_ends_the_alarm(self):
        self.fill(lambda _: "state/blob")
        self.assertEqual(next(iter(self.usage())), b"state/")
        finding = self.finding()
        self.assertRegex(finding["finding"], r'; history: \d+ kB \("state/" \d+ kB\)$')
        self.ctl(*finding["advice"].partition("run: conclavectl ")[2].split())
        eventually(lambda: not alarms(self.member), TIMEOUT, "NOSPACE clears")

    def test_etcd(self):
        self.program, self.flags = etcd_program(), ()
        self.fill(lambda _: "state/blob")
        self.assertRegex(self.finding()["finding"], r'^live data: .* \("state/" .*; history: not read$')

    def test_doctor_without_permission_to_read_all_keys(self):
        self.fill(lambda number: f"secret/{number}")
        add_user(self.member, "app", read=prefix("app/"))
        enable_auth(self.member)
        finding = self.finding(f"--user=app:{password('app')}")
        self.assertEqual(finding["result"], "unknown")
        self.assertIn("permission denied", finding["finding"])


if __name__ == "__main__":
    unittest.main()
