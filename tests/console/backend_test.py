"""The console's HTTP routes and their protection, against real members."""
import json
import random
import re
import signal
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor, as_completed

from accounts import FAST_HASHES, add_user, call, enable_auth, password, prefix
from cluster import Cluster
from console_client import Console
from ctl_harness import SERVER, TIMEOUT, ClusterTest, Ctl, etcd_program, read_until
from server import b64


class Routes(ClusterTest):
    on_conclave = True

    def setUp(self):
        self.console = Console(self, self.ctl)

    def put_all(self, keys):
        for first in range(0, len(keys), 100):
            call(self.members[0], "kv/txn", success=[{"request_put": {"key": b64(key)}} for key in keys[first:first + 100]])

    def test_listing_equals_a_model(self):
        chance = random.Random(19)
        names = [bytes(chance.choices(b"ab\x00\xff+%", k=chance.randint(0, 6))) for _ in range(400)]
        keys = sorted({b"m/" + name + tail for name in names
                       for tail in chance.choices([[b""], [b"/", b"/x/y"], [b"/%d" % i for i in range(110)]], [8, 3, 1])[0]})
        self.put_all(keys)
        for below, flat in ((b"m/", 0), (b"m/", 1), (b"m/\xff", 0), (b"m/a", 0), (b"none/", 0)):
            inside = [key for key in keys if key.startswith(below)]
            expected = inside if flat else sorted({below + b"".join(key[len(below):].partition(b"/")[:2]) for key in inside})
            listed, start = [], b""
            while start is not None:
                page = self.console.get("keys", **{"prefix": below, "from": start, "flat": flat})
                self.assertEqual(page["count"], len(inside))
                self.assertLessEqual(len(page["entries"]), 100)
                listed += [urllib.parse.unquote_to_bytes(entry["key"]) for entry in page["entries"]]
                start = page["next"] and urllib.parse.unquote_to_bytes(page["next"])
            self.assertEqual(listed, expected)
        self.assertEqual(self.console.get("keys", **{"prefix": "m/", "from": "z"})["entries"], [])
        self.assertIn("m%2F", [entry["key"] for entry in self.console.get("keys", prefix="")["entries"]])

    def test_edits_compare_and_keep_the_lease_and_the_history(self):
        lease = self.ctl("lease", "grant", 600).split()[1]
        self.ctl("put", "edited", "one", "--lease", lease)
        first = self.console.get("key", key="edited")["current"]["mod_revision"]
        second = self.console.post("key/put", key="edited", value=b64(b"\x00\xff"), mod_revision=first)["revision"]
        for stale in (first, 0):
            self.console.post("key/put", status=409, key="edited", value="", mod_revision=stale)
        self.console.post("key/delete", status=409, key="edited", mod_revision=first)
        history = self.console.get("key/history", key="edited")
        self.assertEqual([(one["value"], one["lease"]) for one in history["versions"]],
                         [(b64(b"\x00\xff"), lease), (b64(b"one"), lease)])
        self.assertEqual(history["end"], "created")
        self.ctl("compaction", second)
        history = self.console.get("key/history", key="edited")
        self.assertEqual((len(history["versions"]), history["end"]), (1, "compacted"))
        self.assertIn(lease, [one["id"] for one in self.console.get("leases")["leases"]])
        self.assertEqual(self.console.get("lease", id=lease)["keys"], ["edited"])
        self.console.post("lease/revoke", id=lease)
        self.console.get("lease", status=404, id=lease)
        self.assertIsNone(self.console.get("key", key="edited")["current"])

    def test_instances(self):
        self.ctl("put", "/services/web/a", "10.0.0.1:80")
        self.ctl("put", "/services/web/b", '{"address":"10.0.0.2","port":80,"zone":"North"}')
        self.ctl("put", "/services/web/c", "{")
        self.console.post("instance/drain", service="web", id="b", draining=True)
        self.console.post("instance/weight", service="web", id="b", weight=7)
        self.console.post("instance/weight", status=400, service="web", id="b", weight=2**32 + 1)
        self.console.post("instance/drain", status=404, service="web", id="gone", draining=True)
        [found] = self.console.get("service", name="web", filter=" nOrth ")["instances"]
        self.assertEqual((found["id"], found["draining"], found["weight"]), ("b", True, 7))
        [summary] = self.console.get("services")["services"]
        self.assertEqual([summary[name] for name in ("instances", "draining", "unreadable", "zones")], [2, 1, 1, ["North"]])

    def test_forced_release_only_affects_the_named_holder(self):
        for name in ("first", "second"):
            lease = self.ctl("lease", "grant", 600).split()[1]
            self.ctl("put", f"elections/e/{int(lease, 16):x}", name, "--lease", lease)
        self.ctl("put", "elections/workers/1", "leased data", "--lease", lease)
        [election] = self.console.get("locks")["locks"]
        self.assertEqual((election["kind"], election["value"]), ("election", "first"))
        self.assertEqual([one["value"] for one in election["contenders"]], ["first", "second"])
        holder = election["contenders"][0]
        self.console.post("lock/release", status=409, key=holder["key"], token=holder["token"] + 1)
        self.assertEqual(self.console.get("locks")["locks"], [election])
        self.console.post("lock/release", key=holder["key"], token=holder["token"])
        self.assertEqual(self.console.get("locks", prefix="elections/")["locks"][0]["value"], "second")

    def test_config_edits_conflict_and_keep_binary_values(self):
        self.ctl("put", "config/a/blob", stdin="\udcff")
        edit = {"prefix": "config/a/", "based_on": self.console.get("config", prefix="config/a")["revision"], "remove": []}
        [problem] = self.console.post("config/check", **edit, set={"a.json": "{\n]"})["problems"]
        self.assertEqual((problem["name"], problem["line"]), ("a.json", 2))
        self.assertEqual(self.console.post("config/publish", **edit, set={"a": "é"}, message="m")["number"], 1)
        self.console.post("config/publish", status=409, **edit, set={"a": "2"}, message="m")
        self.assertEqual([(value["name"], value["text"]) for value in self.console.get("config", prefix="config/a/")["values"]],
                         [("a", "é"), ("blob", None)])
        self.assertEqual([config["prefix"] for config in self.console.get("configs")["configs"]], ["config/a/"])

    def test_usage(self):
        self.put_all([b"used/\xff/a/1", b"used/\xff/b"])
        self.put_all([b"used/\xff/b"])
        [row] = self.console.post("usage", prefix="used/")["rows"]
        self.assertEqual((row["prefix"], row["keys"], row["live_bytes"], row.get("history_bytes")),
                         (b64(b"used/\xff/"), 2, 18, 8 if self.on_conclave else None))
        self.assertEqual(len(self.console.post("usage", prefix="used/", depth=2)["rows"]), 2)
        self.assertEqual(self.console.post("usage", prefix="used/%FF/a")["total"]["keys"], 1)
        self.console.post("usage", status=400, prefix="", depth=0)
        self.console.get("usage", status=405, prefix="")

    def test_overview(self):
        overview = self.console.get("overview")
        [member] = overview["members"]
        self.assertEqual((member["role"], member["status"]["quota_bytes"]), ("leader", 2 << 30))
        self.assertEqual([finding["check"] for finding in overview["findings"]],
                         [finding["check"] for finding in self.ctl.json("doctor")])
        self.assertEqual([client["address"] for client in overview["clients"]], ["127.0.0.1"] if self.on_conclave else [])


class EtcdRoutes(Routes):
    on_conclave = False

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(etcd_program(), 1))
        cls.members = list(cls.cluster)
        cls.ctl = Ctl(cls.members)


class Protection(ClusterTest):
    write = json.dumps({"key": "guarded", "value": "", "mod_revision": 0})

    def test_the_log_escapes_control_characters(self):
        console = Console(self, self.ctl)
        console.post("key/put", key="logged\x9b\u200f\u202e", value="", mod_revision=0)
        self.assertIn(rb'key="logged\xc2\x9b\xe2\x80\x8f\xe2\x80\xae"', read_until(console.process.stderr.fileno(), b": done\n"))

    def test_foreign_hosts_origins_and_bad_requests_change_nothing(self):
        console = Console(self, self.ctl, "--allow-host", "Console.test")
        for headers in ({"Origin": "http://other.test"}, {"Origin": "http://127.0.0.1:1"}, {"Origin": "null"}, {"Origin": ""},
                        {"Host": "other.test", "Origin": "http://other.test"}, {"Sec_Fetch_Site": "same-site"}):
            self.assertEqual(console.send("POST", "/api/key/put", self.write, **headers)[0], 403, headers)
        self.assertEqual(console.send("POST", "/api/key/put", self.write, Content_Type="text/plain")[0], 400)
        self.assertEqual(console.send("GET", "/api/key/put?key=guarded&value=&mod_revision=0")[0], 405)
        self.assertEqual(console.send("POST", "/api/key/put", " " * (9 << 20) + self.write)[0], 413)
        for body in ("", "[]", "[" * 100000, self.write.replace("0", "-1"), self.write.replace("guarded", "guarded%4")):
            self.assertEqual(console.send("POST", "/api/key/put", body)[0], 400, body[:80])
        self.assertEqual(self.ctl("get", "guarded", "--prefix"), "")
        for host, status in (("localhost:9", 200), ("[::1]:9", 200), ("console.TEST", 200), ("localhost.test", 403)):
            self.assertEqual(console.send("GET", "/", Host=host)[0], status, host)

    def test_pages_have_a_strict_policy_with_a_new_nonce(self):
        console, nonces = Console(self, self.ctl), set()
        for path in ("/", "/keys/value?key=a"):
            _, page, headers = console.send("GET", path)
            policy = headers["Content-Security-Policy"]
            self.assertTrue(policy.startswith("default-src 'none'; script-src 'self';"), policy)
            self.assertNotIn("unsafe", policy)
            nonces.add(nonce := re.search(r"'nonce-(\w+)'", policy).group(1))
            self.assertIn(nonce.encode(), page)
        self.assertEqual(len(nonces), 2)

    def test_read_only(self):
        console = Console(self, self.ctl, "--read-only")
        for path in ("key/put", "key/delete", "lease/revoke", "lock/release", "instance/drain", "instance/weight",
                     "instance/reset",
                     "config/publish", "config/rollback", "config/promote", "config/abort", "config/widen", "config/schema"):
            self.assertIn("--read-only", console.post(path, status=403)["error"])
        self.assertTrue(console.get("session")["read_only"])
        console.process.send_signal(signal.SIGTERM)
        self.assertEqual(console.process.wait(TIMEOUT), 0)

    def test_bad_options(self):
        self.assertIn("each user logs in", self.ctl.fails(4, "console", "--user", "root:secret"))
        self.assertIn("HOST:PORT", self.ctl.fails(128, "console", "--listen", "8080"))
        self.assertIn("together", self.ctl.fails(128, "console", "--tls-cert", "a.pem"))
        self.assertIn("not a PEM file", self.ctl.fails(3, "console", "--tls-cert", "/dev/null", "--tls-key", "/dev/null"))
        self.assertIn("cannot listen", self.ctl.fails(1, "console", "--listen", f"127.0.0.1:{self.members[0].port}"))


class Logins(unittest.TestCase):
    def check_logins(self, console, member):
        console.get("keys", prefix="")
        add_user(member, "app", readwrite=prefix("app/"))
        enable_auth(member)
        self.assertTrue(console.get("session")["login_required"])
        for path in ("overview", "leases", "services"):
            console.get(path, status=401)
        console.post("key/put", status=401, key="app/k", value="", mod_revision=0)
        console.post("login", status=401, user="app", password="wrong")
        console.post("login", user="app", password=password("app"))
        console.post("key/put", key="app/k", value="", mod_revision=0)
        console.post("key/put", status=403, key="other", value="", mod_revision=0)
        console.get("keys", status=403, prefix="")
        console.post("usage", status=403, prefix="")
        self.assertEqual(console.post("usage", prefix="app/")["total"]["keys"], 1)
        self.assertEqual(console.get("overview")["members"][0]["role"], "leader")
        cookie = console.cookie
        console.post("logout")
        console.cookie = cookie
        console.get("key", status=401, key="app/k")
        console.post("login", user="app", password=password("app"))
        call(member, "auth/user/changepw", name="app", password="another")
        console.get("key", status=401, key="app/k")

    def test_users_have_their_own_permissions(self):
        for program in (SERVER, etcd_program()):
            with self.subTest(program), Cluster(program, 1, flags=FAST_HASHES) as cluster:
                self.check_logins(Console(self, Ctl(cluster)), *cluster)

    def test_one_scan_runs_at_a_time_and_ends_with_the_console(self):
        with Cluster(SERVER, 1, flags=FAST_HASHES) as cluster, ThreadPoolExecutor() as pool:
            [member] = cluster
            member.put("other", "")  # a user who cannot see the last revision waits for the watch's progress report
            add_user(member, "app", read=prefix("app/"))
            enable_auth(member)
            console = Console(self, Ctl(cluster), "--read-only")
            console.post("login", user="app", password=password("app"))
            scans = [pool.submit(console.send, "POST", "/api/usage", '{"prefix": "app/"}') for _ in range(2)]
            self.assertEqual(next(as_completed(scans)).result()[0], 429)
            console.process.terminate()
            self.assertEqual(console.process.wait(TIMEOUT), 0)

    def test_the_certificate_of_the_console_grants_nothing(self):
        with Cluster(SERVER, 1, flags=FAST_HASHES, tls=True) as cluster:
            authority = cluster.authority
            root, own = authority.issue("root"), authority.member
            ctl = Ctl(cluster, "--cacert", authority.cert, "--cert", root.cert, "--key", root.key)
            self.assertIn("belong together", ctl.fails(1, "console", "--listen", "127.0.0.1:0",
                                                       "--tls-cert", own.cert, "--tls-key", root.key))
            console = Console(self, ctl, "--tls-cert", own.cert, "--tls-key", own.key, tls=authority.context(own))
            self.check_logins(console, *cluster)
            login = json.dumps({"user": "app", "password": "another"})
            self.assertIn("; HttpOnly; SameSite=Strict; Secure", console.send("POST", "/api/login", login)[2]["Set-Cookie"])


if __name__ == "__main__":
    unittest.main()
