"""One faulty application: the others keep working, and the log, doctor and `conclavectl clients` name it."""
import contextlib
import json
import resource
import socket
import unittest
import urllib.request

from accounts import FAST_HASHES, add_user, call, enable_auth, log_in, password, prefix
from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, Ctl, etcd_program, read_until, url
from http2 import DATA, END_STREAM, HEADERS, Http2, field, message
from server import Server, b64, unb64
from watch_streams import WATCH, open_watch_streams, watch_request

KEEPALIVE = "Lease/LeaseKeepAlive"


def as_user(members, user):
    return Ctl(members, "--user", f"{user}:{password(user)}")


def log_lines(server, start):
    return [line for line in map(json.loads, server.log().splitlines()) if line["msg"].startswith(start)]


def warning(server, kind):
    def find():
        return next((line for line in log_lines(server, "heavy client") if line["kind"] == kind), None)
    eventually(find, TIMEOUT, f"a warning about {kind}")
    return find()


def findings(ctl):
    rows = json.loads(ctl.run("doctor", "-w", "json", code=None).stdout)
    return "\n".join(f"{row['result']}: {row['finding']}" for row in rows if row["check"] == "clients")


def metrics(server):
    with urllib.request.urlopen(url(server) + "/metrics", timeout=TIMEOUT) as page:
        return dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#"))


def read_messages(client, count):
    """Reads this many short messages of the connection's only stream."""
    pending = b""
    for _ in range(count):
        while len(pending) < 5 or len(pending) < 5 + pending[4]:
            pending += client.read(DATA)[3]
        pending = pending[5 + pending[4]:]


class FewDescriptors(Server):
    def command(self):
        return ["sh", "-c", 'ulimit -n 1024 && exec "$@"', "sh", *super().command()]


class Incidents(unittest.TestCase):
    def grpc(self, server, user=None, **options):
        client = Http2(server.port, timeout=TIMEOUT, token=log_in(server, user) if user else "", **options)
        return self.enterContext(contextlib.closing(client))

    def secured_server(self, *flags):
        server = self.enterContext(Server(SERVER, [*FAST_HASHES, *flags]))
        add_user(server, "leak", readwrite=prefix("jobs/"))
        add_user(server, "orders", readwrite=prefix("locks/"))
        enable_auth(server)
        return server

    def hold_lock(self, ctl):
        """Returns a check that the lock has been renewed since the call of that check, and is still held."""
        holder = ctl.start(self, "lock", "--ttl", 10, "locks/orders")
        key = read_until(holder.stdout.fileno(), b"\n").decode().splitlines()[0]

        def check(server):
            def renewals():
                return float(metrics(server)["etcd_debugging_lease_renewed_total"])
            before = renewals()
            eventually(lambda: renewals() > before, TIMEOUT, "a keepalive of the lock's holder")
            self.assertIsNone(holder.poll())
            self.assertEqual(ctl("get", key, "--keys-only").strip(), key)
        return check

    def test_leaked_streams(self):
        server = self.secured_server()
        root = as_user([server], "root")
        check_lock = self.hold_lock(as_user([server], "orders"))
        leaks = [self.grpc(server, "leak") for _ in range(5)]
        held = sum(open_watch_streams(client, 13_200) for client in leaks)
        self.assertIn(held, range(61_436, 61_441))  # 15/16 of the limit, with the watches of the lock's holder

        lease = call(server, "lease/grant", TTL=60)["ID"]
        self.assertEqual(call(server, "lease/keepalive", ID=lease)["result"]["TTL"], "60")
        self.assertEqual(open_watch_streams(self.grpc(server, "root"), 100), 100)
        check_lock(server)
        self.assertEqual(float(metrics(server)['conclave_client_refusals_total{resource="streams"}']), 66_000 - held)

        line = warning(server, "streams")
        self.assertEqual((line["user"], line["client"], line["key"][:5]), ("leak", "127.0.0.1", "jobs/"))
        self.assertIn(f'user "leak" at 127.0.0.1 holds {held} of the member\'s 65536 streams; one of its keys is "jobs/',
                      findings(root))
        first = root.json("clients")[0]
        self.assertEqual([first[name] for name in ("user", "connections", "streams", "watches")], ["leak", 5, held, held])

        while open_watch_streams(self.grpc(server, "leak"), 16) == 16:  # light connections have an allowance
            pass
        with contextlib.closing(server.connect(TIMEOUT)) as json_client:
            json_client.request("POST", "/v3/watch", "{}", {"Authorization": log_in(server, "leak")})
            refused = json_client.getresponse()
            self.assertEqual((refused.status, json.load(refused)),
                             (503, {"error": {"code": 14, "message": "etcdserver: too many requests"}}))

        root("user", "delete", "leak")
        eventually(lambda: all(row["streams"] == 0 for row in root.json("clients") if row["user"] == "leak"), TIMEOUT,
                   "the deleted user's streams end")
        eventually(lambda: findings(root).startswith("ok: "), TIMEOUT, "doctor is satisfied")
        check_lock(server)

    def test_deleting_a_user_ends_idle_and_unread_streams_and_those_opened_later(self):
        server = self.secured_server()
        root = as_user([server], "root")

        def streams():
            return {row["user"]: row["streams"] for row in root.json("clients") if row["streams"]}
        idle, unread, other = self.grpc(server, "leak"), self.grpc(server, "leak", window=0), self.grpc(server, "orders")
        idle.send(idle.headers(WATCH) + idle.headers(KEEPALIVE))
        unread.send(unread.request(WATCH, watch_request("jobs/large"), flags=0))
        unread.read(HEADERS)
        other.send(other.headers(KEEPALIVE))
        call(server, "kv/put", key=b64("jobs/large"), value=b64("x" * 200_000))
        eventually(lambda: streams() == {"leak": 3, "orders": 1}, TIMEOUT, "all streams are open")
        root("user", "delete", "leak")
        eventually(lambda: streams() == {"orders": 1}, TIMEOUT, "only the other user's stream remains")
        for _ in range(2):
            self.assertTrue(idle.read(HEADERS)[1] & END_STREAM)
        idle.send(idle.request(WATCH, watch_request("jobs/1"), flags=0))
        self.assertIn(b"invalid auth token", idle.read(DATA)[3])
        self.assertTrue(idle.read(HEADERS)[1] & END_STREAM)

    def leak_connections(self, server, source):
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 4096)), hard))
        leaked = [self.enterContext(socket.create_connection(("127.0.0.1", server.port), TIMEOUT, (source, 0)))
                  for _ in range(1000)]
        eventually(lambda: log_lines(server, "client connection rejected"), TIMEOUT, "the limit is reached")
        return leaked

    def test_leaked_connections(self):
        self.check_connection_leak("127.0.0.2")

    def test_leaked_connections_at_the_address_of_doctor_and_of_the_lock_holder(self):
        self.check_connection_leak("127.0.0.1")

    def check_connection_leak(self, source):
        server = self.enterContext(FewDescriptors(SERVER))
        ctl = Ctl([server])
        check_lock = self.hold_lock(ctl)
        leaked = self.leak_connections(server, source)
        limit = log_lines(server, "open files")[0]["client_connections_max"]
        self.assertRegex(findings(ctl), rf"^warning: .* the client at {source} holds \d+ of the member's {limit} conn")
        first = ctl.json("clients", "--sort", "connections")[0]
        self.assertEqual(first["address"], source)
        self.assertGreater(first["connections"], 0.8 * limit)  # some idle ones were closed
        self.assertEqual(warning(server, "connections")["client"], source)
        (rejected,) = log_lines(server, "client connection rejected")
        self.assertEqual(rejected["client"].split(":")[0], source)
        self.assertGreater(rejected["connections"], 0.96 * limit)
        check_lock(server)
        for connection in leaked:
            connection.close()
        eventually(lambda: findings(ctl).startswith("ok: "), TIMEOUT, "doctor is satisfied")

    def test_leaked_watches(self):
        server = self.secured_server()
        root = as_user([server], "root")
        for client in (self.grpc(server, "leak"), self.grpc(server, "leak")):
            client.send(client.headers(WATCH))
            for start in range(0, 30_000, 500):
                client.send(b"".join(message(1, watch_request(f"jobs/{start + i}"), flags=0) for i in range(500)))
                read_messages(client, 500)
        eventually(lambda: 'user "leak" at 127.0.0.1 holds 60000 watches; one of its keys is "jobs/' in findings(root),
                   TIMEOUT, "doctor names the user and a key")
        self.assertEqual(warning(server, "watches")["user"], "leak")
        client.send(message(1, field(2, b"\x08\x07"), flags=0))  # cancels watch 7
        eventually(lambda: root.json("clients", "--sort", "WATCHES")[0]["watches"] == 59_999, TIMEOUT, "one watch less")

    def test_full_quota(self):
        server = self.secured_server("--quota-backend-bytes", "4000000")
        writer, root = as_user([server], "leak"), as_user([server], "root")
        as_user([server], "orders")("put", "locks/small", "x")
        for i in range(100):
            if writer.run("put", f"jobs/{i}", stdin="x" * 200_000, code=None).returncode != 0:
                break
        line = warning(server, "quota")
        self.assertEqual((line["user"], line["key"][:5]), ("leak", "jobs/"))
        self.assertRegex(findings(root), r'user "leak" at 127.0.0.1 sent \d{7} bytes of writes .* its keys is "jobs/')

    def test_a_slow_sdk_write_is_logged_with_its_user_key_and_operation(self):
        server = self.secured_server("--warning-unary-request-duration", "1ns", "--metrics", "extensive")
        writer = as_user([server], "leak")

        def logged(*command):
            writer(*command)
            return {(line["user"], line["operation"], line["key"]) for line in log_lines(server, "slow request")
                    if line["method"] == "/conclavepb.Once/Write"}
        # Ten lines per second are logged, so a request may have to be repeated.
        eventually(lambda: ("leak", "Put", "jobs/1") in logged("put", "jobs/1", "secret"), TIMEOUT, "the put")
        eventually(lambda: ("leak", "DeleteRange", "jobs/2") in logged("del", "jobs/2"), TIMEOUT, "the delete")
        self.assertNotIn("secret", server.log())
        for operation, timed in (("Put", True), ("DeleteRange", True), ("Write", False)):
            count = metrics(server)[f'etcd_server_request_duration_seconds_count{{success="true",type="{operation}"}}']
            self.assertEqual(float(count) > 0, timed, operation)


class Command(unittest.TestCase):
    def test_sums_all_members_and_reports_one_that_is_missing(self):
        with Cluster(SERVER, 3, flags=FAST_HASHES) as cluster:
            first, second, third = cluster
            add_user(first, "app\x1b", readwrite=prefix("app/"))
            enable_auth(*cluster)
            root = as_user([first], "root")
            for member in (first, second):
                client = Http2(member.port, token=log_in(member, "app\x1b"))
                self.addCleanup(client.close)
                for _ in range(40):
                    client.send(b"".join(client.request("KV/Range", field(1, b"app/hot\n")) for _ in range(100)))
                    client.response_sizes(100)
            busiest = root.json("clients", "--sort", "calls")[0]
            self.assertEqual((busiest["user"], busiest["members"], busiest["connections"], unb64(busiest["key"])),
                             ("app\x1b", ["m0", "m1"], 2, "app/hot\n"))
            self.assertGreater(busiest["bytes_per_second"], 50 * busiest["calls_per_second"])
            table = root("clients", "-w", "table", "--limit", 0)
            self.assertRegex(table, r"│ app\\x1b +│ 127.0.0.1 .*│ app/hot\\n +│ m0 m1 +│")
            self.assertEqual(len(root.json("clients", "--limit", 1)), 1)

            user = as_user([first], "app\x1b")
            self.assertIn("permission denied; this needs the role root", user.fails(1, "clients"))
            self.assertRegex(findings(user), "^unknown: m0, m1, m2: cannot list the clients: .* needs the role root$")
            third.kill()
            cluster.leader([first, second])
            done = root.run("clients", "-w", "json", "--command-timeout=3s", code=1)
            self.assertIn("cannot list the clients of m2: ", done.stderr)
            self.assertIn("app\x1b", [row["user"] for row in json.loads(done.stdout)])

    def test_etcd_is_refused_by_name(self):
        with Cluster(etcd_program(), 1) as cluster:
            self.assertIn("needs a Conclave release after 0.4.0", Ctl(cluster).fails(1, "clients"))


if __name__ == "__main__":
    unittest.main()
