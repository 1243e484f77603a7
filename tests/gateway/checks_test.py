"""Active checks. Every check has a loopback address; conclavectl/probe/networks_test.cc covers the other ranges."""
import collections
import contextlib
import http.server
import json
import os
import queue
import signal
import socket
import ssl
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from certificates import Authority
from cluster import Cluster
from ctl_harness import SERVER, TIMEOUT, Ctl
from gateway_case import ids, until
from gateway_harness import Gateway
from ports import reserve_port

LOOPBACK = "--check-networks=127.0.0.0/8"
REGISTER = "/v1/agent/service/register"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests[self.path].append(self)
        status = self.server.statuses.get(self.path, 200)
        with contextlib.suppress(OSError, queue.Empty):
            self.send_response(status if isinstance(status, int) else status.get(timeout=TIMEOUT), "confidential")
            self.send_header("Location", self.server.locations.get(self.path, "/redirected"))
            self.end_headers()
            self.wfile.write(b"confidential")

    def do_OPTIONS(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class Backend(http.server.ThreadingHTTPServer):
    """`statuses` has the status of a path, or a queue for which its requests wait."""

    request_queue_size = 128
    started = False

    def __init__(self, host="127.0.0.1", tls=None, port=0):
        super().__init__((host, port or reserve_port()), Handler)
        self.statuses, self.locations, self.requests = {}, {}, collections.defaultdict(list)
        self.address = f"{host}:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        self.started = True

    def server_close(self):
        if self.started:  # A failed bind also calls this, and shutdown() would then wait forever.
            self.shutdown()
        super().server_close()

    def wait_for_probes(self, *names, count=1):
        wanted = {f"/{name}": len(self.requests[f"/{name}"]) + count for name in names}
        until(lambda: all(len(self.requests[path]) >= total for path, total in wanted.items()))


class ChecksTest(unittest.TestCase):
    def setUp(self):
        self.backend = self.enterContext(Backend())
        self.members = list(self.enterContext(Cluster(SERVER, 1)))
        self.ctl = Ctl(self.members)

    def start(self, *options):
        self.gateway = self.enterContext(Gateway(self.ctl, *options))
        return self.gateway

    def body(self, name, address="127.0.0.1", **check):
        return {"Name": "web", "ID": name, "Address": address, "Port": self.backend.server_port,
                "Check": {"HTTP": f"http://{address}:{self.backend.server_port}/{name}", "Interval": "1s", **check}}

    def put(self, path, body=None, status=200, text="", **headers):
        response = self.gateway.put(path, body, **headers)
        self.assertEqual((response.status, text in response.text), (status, True), response.text)

    def register(self, name, address="127.0.0.1", **check):
        self.put(REGISTER, self.body(name, address, **check))

    def checks(self):
        return self.gateway.get("/v1/agent/checks").json

    def expect(self, name, status, output=""):
        def reached():
            check = self.checks().get(f"service:{name}")
            self.assertTrue(check and check["Status"] == status and output in check["Output"], check)
            return True
        until(reached)

    def expect_passing(self, *names, **headers):
        until(lambda: sorted(ids(self.gateway.get("/v1/health/service/web?passing", **headers))) == sorted(names))

    def stored(self, prefix="/services/"):
        return self.ctl.json("get", "--prefix", prefix).get("kvs", [])


class Guard(ChecksTest):
    def test_checks_are_off_by_default(self):
        self.start()
        for check in ({}, {"HTTP": "", "TCP": self.backend.address}, {"HTTP": "", "GRPC": self.backend.address}):
            self.put(REGISTER, self.body("a", **check), 400, "--check-networks")
        self.assertEqual(self.stored("/"), [])
        self.assertIn("--check-networks", self.ctl.fails(128, "gateway", "--listen=127.0.0.1:0", "--check-networks=127/8"))

    def test_only_the_own_address_within_the_networks_is_probed(self):
        allowed = self.enterContext(Backend("127.0.0.2"))
        self.start("--check-networks=127.0.0.2/32")
        for address in ("127.0.0.1", "[::ffff:127.0.0.1]", "2130706433"):
            self.put(REGISTER, self.body("outside", address), 400, "--check-networks")
        self.put(REGISTER, self.body("other", "127.0.0.2", HTTP="http://other.invalid/"), 400, "Address")
        self.assertEqual(self.stored(), [])
        self.register("named", "localhost", Status="passing")
        self.register("own", "127.0.0.2", HTTP=f"http://localhost:{allowed.server_port}/")
        self.register("neighbor", "127.0.0.2", HTTP=f"http://{self.backend.address}/", Status="passing")
        self.expect("named", "critical", "--check-networks")
        self.expect("own", "passing")
        self.expect("neighbor", "critical", "connect")
        self.assertEqual(self.backend.requests, {})

    def test_scripts_and_unbounded_checks_are_refused(self):
        self.start(LOOPBACK)
        for check in ({"Args": ["true"]}, {"HTTP": "", "Args": ["true"]}, {"HTTP": "file:///health"}, {"Method": "DELETE"},
                      {"Body": "text"}, {"Interval": ""}, {"Interval": "-1s"}, {"Interval": "25h"},
                      {"TCP": self.backend.address}, {"Header": {"A": ["b\r\nC: d"]}}, {"Header": {"A": ["b" * 9000]}}):
            with self.subTest(str(check)[:60]):
                self.put(REGISTER, self.body("a", **check), 400)
        self.put(REGISTER, self.body("a") | {"Checks": [self.body("a")["Check"]] * 8}, 400)
        self.assertEqual(self.stored() + self.stored("/gateway/v1/instances/"), [])
        self.register("a", Interval="1ms")
        self.assertIn('"interval_s":1,', self.ctl("get", "/gateway/v1/instances/a"))

    def test_no_proxy_or_stored_response(self):
        self.ctl.env |= {"http_proxy": f"http://{self.backend.address}", "no_proxy": ""}
        self.start(LOOPBACK)
        self.backend.statuses = {"/moved": 302, "/broken": 500}
        self.register("moved", Interval="24h")
        self.register("broken", Interval="24h")
        self.expect("moved", "passing")
        self.expect("broken", "critical", "HTTP status 500")
        self.assertEqual(set(self.backend.requests), {"/moved", "/redirected", "/broken"})
        self.assertNotIn("confidential", self.ctl("get", "--prefix", "/") + self.gateway.log())

    def test_the_caller_and_the_gateway_need_write_permission(self):
        for user in ("root", "gateway", "web"):
            self.ctl("user", "add", f"{user}:secret")
            self.ctl("role", "add", user)
            self.ctl("user", "grant-role", user, user)
        for grant in ("gateway read /services/", "gateway read /service-overrides/", "gateway readwrite /gateway/v1/",
                      "web readwrite /services/web/"):
            self.ctl("role", "grant-permission", "--prefix", *grant.split())
        self.ctl("auth", "enable")
        self.start(LOOPBACK, "--user=gateway:secret")
        self.ctl, token = Ctl(self.members, "--user=root:secret"), {"X_Consul_Token": "web:secret"}
        self.put(REGISTER, self.body("early"), 500, "/services/", **token)
        self.assertEqual(self.stored("/"), [])
        self.ctl("role", "grant-permission", "--prefix", "gateway", "readwrite", "/services/")
        self.put(REGISTER, self.body("anonymous"), 403)
        self.put(REGISTER, self.body("foreign") | {"Name": "orders"}, 403, **token)
        self.put(REGISTER, self.body("a"), **token)
        self.expect_passing("a", **token)
        self.assertEqual(set(self.backend.requests), {"/a"})


class Results(ChecksTest):
    def setUp(self):
        super().setUp()
        self.start(LOOPBACK)

    def test_only_changes_are_written(self):
        self.backend.statuses = {"/b": 429, "/c": 503, "/silent": queue.Queue()}
        for name in "abc":
            self.register(name)
        self.register("silent", Timeout="200ms")
        self.expect("a", "passing")
        self.expect("b", "warning", "429")
        self.expect("c", "critical", "503")
        self.expect("silent", "critical", "Timeout")
        self.assertEqual([record.get("lease", 0) for record in self.stored()], [0] * 4)
        records = self.stored()
        self.register("a")
        self.assertEqual(self.stored(), records)
        before = self.stored("/")
        self.backend.wait_for_probes(*"abc", count=2)
        self.assertEqual(self.stored("/"), before)
        self.backend.statuses = {"/a": 500}
        self.expect_passing("b", "c", "silent")

    def test_thresholds_count_consecutive_results(self):
        responses = self.backend.statuses["/a"] = queue.Queue()
        self.register("a", Status="passing", FailuresBeforeCritical=2, SuccessBeforePassing=2)
        steps = [(200, "passing"), (500, "passing"), (200, "passing"), (500, "passing"), (500, "critical"), (200, "critical"), (200, "passing")]
        for number, (status, health) in enumerate(steps, 1):
            responses.put(status)
            until(lambda number=number: len(self.backend.requests["/a"]) > number)
            record = json.loads(self.ctl("get", "/services/web/a", "--print-value-only"))
            self.assertEqual(record["health"]["level"], health, number)

    def test_the_first_probe_decides(self):
        self.backend.statuses["/b"] = 500
        self.register("a", Interval="1h", SuccessBeforePassing=3)
        self.register("b", Interval="1h", Status="passing", FailuresBeforeCritical=3)
        self.expect("a", "passing")
        self.expect("b", "critical", "500")

    def test_failures_before_warning(self):
        self.put(REGISTER, self.body("a", FailuresBeforeWarning=3, FailuresBeforeCritical=2), 400, "higher than")
        responses = self.backend.statuses["/a"] = queue.Queue()
        self.register("a", Status="passing", FailuresBeforeWarning=2, FailuresBeforeCritical=3, SuccessBeforePassing=2)
        steps = [(200, "passing"), (500, "passing"), (500, "warning"), (500, "critical"), (200, "critical"), (500, "critical"), (500, "critical")]
        for number, (status, health) in enumerate(steps, 1):
            responses.put(status)
            until(lambda number=number: len(self.backend.requests["/a"]) > number)
            self.assertEqual(self.checks()["service:a"]["Status"], health, number)

    def test_the_target_of_a_redirect_decides(self):
        other, neighbor = self.enterContext(Backend()), self.enterContext(Backend("127.0.0.2", port=self.backend.server_port))
        self.backend.locations = {"/slash": "/slash/", "/port": f"http://{other.address}/", "/away": f"http://{neighbor.address}/"}
        self.backend.statuses = dict.fromkeys([*self.backend.locations, "/disabled"], 301) | {"/slash/": 503}
        for name in ("slash", "port", "away"):
            self.register(name, Status="warning")
        self.register("disabled", DisableRedirects=True)
        self.expect("slash", "critical", "HTTP status 503")
        self.expect("port", "passing")
        self.expect("away", "critical", "not a URL of the instance")
        self.expect("disabled", "critical", "HTTP status 301")
        self.assertEqual((set(other.requests), set(neighbor.requests), "/redirected" in self.backend.requests), ({"/"}, set(), False))

    def test_a_streamed_response_is_read_to_its_end(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", reserve_port())))
        listener.settimeout(TIMEOUT)
        self.register("a", HTTP=f"http://127.0.0.1:{listener.getsockname()[1]}/", Interval="1h", Timeout="1m")
        with listener.accept()[0] as connection:
            connection.recv(65536)
            for part in (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", *[b"2\r\nok\r\n"] * 5, b"0\r\n\r\n"):
                connection.sendall(part)
                time.sleep(0.1)  # a closed connection makes the next part fail
        self.expect("a", "passing")

    def test_tls_method_and_headers(self):
        tls, names = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), set()
        tls.load_cert_chain(*Authority(self.enterContext(tempfile.TemporaryDirectory())).anonymous)
        tls.sni_callback = lambda _socket, name, _context: names.add(name)
        backend = self.enterContext(Backend(tls=tls))
        options = {"TLSSkipVerify": True, "TLSServerName": "web.invalid"}
        self.register("a", HTTP=f"https://{backend.address}/a", Method="OPTIONS", Header={"X-Key": ["hidden"]}, **options)
        self.register("b", HTTP=f"https://{backend.address}/b", Header={"Host": ["shop"]}, **options)
        self.expect_passing("a", "b")
        self.assertEqual(names, {"web.invalid"})
        a, b = backend.requests["/a"][0], backend.requests["/b"][0]
        self.assertEqual((a.command, a.headers["X-Key"], a.headers["Host"]), ("OPTIONS", "hidden", backend.address))
        self.assertEqual(b.headers.get_all("Host"), ["shop"])
        self.assertNotIn("hidden", str(self.checks()) + self.ctl("get", "--prefix", "/services/"))
        self.register("untrusted", HTTP=f"https://{backend.address}/")
        self.expect("untrusted", "critical", "certificate")

    def test_the_default_registration_of_kratos(self):
        endpoints = {"http": self.backend, "grpc": self.enterContext(Backend())}
        retention = {"DeregisterCriticalServiceAfter": "600s"}
        self.put(REGISTER, {
            "ID": "a", "Name": "web", "Tags": ["version=v1"], "Address": "127.0.0.1", "Port": self.backend.server_port,
            "TaggedAddresses": {scheme: {"Address": f"{scheme}://{one.address}", "Port": one.server_port}
                                for scheme, one in endpoints.items()},
            "Check": None,
            "Checks": [*({"TCP": one.address, "Interval": "10s", "Timeout": "5s", **retention} for one in endpoints.values()),
                       {"CheckID": "service:a", "TTL": "20s", **retention}]})
        self.expect("a:1", "passing")
        self.expect("a:2", "passing")
        self.expect("a", "critical")
        self.expect_passing()
        self.put("/v1/agent/check/update/service:a", {"Status": "passing", "Output": "pass"})
        self.expect_passing("a")
        self.assertTrue(self.stored()[0]["lease"])
        self.put("/v1/agent/service/deregister/a")
        until(lambda: self.gateway.metric("probed_instances") == 0)
        self.assertEqual(self.stored("/"), self.stored("/gateway/v1/probers/"))

    def test_heartbeats_and_probes_do_not_override_each_other(self):
        self.backend.statuses["/a"] = 500
        self.put(REGISTER, self.body("a") | {"Checks": [{"TTL": "1h"}]})
        self.expect("a:1", "critical", "500")
        self.put("/v1/agent/check/pass/service:a:2")
        self.assertIn("critical", self.ctl("get", "/services/web/a"))
        self.ctl("lease", "revoke", f"{int(self.stored()[0]['lease']):x}")
        self.backend.statuses.clear()
        self.backend.wait_for_probes("a", count=2)
        self.assertEqual(self.stored(), [])
        self.put("/v1/agent/check/pass/service:a:2")
        self.expect_passing("a")

    def test_a_check_is_added_and_removed(self):
        self.register("a")
        self.expect_passing("a")
        self.put("/v1/agent/check/register", {"Name": "service:extra", "ServiceID": "a", "Status": "passing",
                                              "TCP": f"127.0.0.1:{reserve_port()}", "Interval": "1h"})
        self.expect("extra", "critical", "connect")
        self.expect("a", "passing")
        self.expect_passing()
        self.put("/v1/agent/check/deregister/service:extra")
        self.expect_passing("a")

    def test_a_registration_keeps_separate_checks(self):
        self.register("a", CheckID="first")
        self.put("/v1/agent/check/register", {"Name": "service:extra", "ServiceID": "a", "TCP": f"127.0.0.1:{reserve_port()}", "Interval": "1h"})
        self.put("/v1/agent/check/register", {"Name": "beat", "ServiceID": "a", "TTL": "1h", "Status": "passing"})
        self.expect("extra", "critical", "connect")
        self.register("a")
        self.expect("a", "passing")
        self.assertEqual({name: check["Status"] for name, check in self.checks().items()},
                         {"service:a": "passing", "service:extra": "critical", "beat": "passing"})
        self.expect_passing()
        self.put(REGISTER, self.body("a") | {"Check": {"TTL": "1h", "TLSSkipVerify": True}})
        self.assertEqual(set(self.checks()), {"service:a", "service:extra"})
        self.put(REGISTER + "?replace-existing-checks=true", self.body("a"))
        self.expect_passing("a")
        self.assertEqual(set(self.checks()), {"service:a"})

    def test_a_script_on_another_host_changes_a_unique_id(self):
        self.register("a")
        self.expect_passing("a")
        for path, listed in [("maintenance/a?enable=true", ()), ("maintenance/a?enable=false", ("a",)), ("deregister/a", ())]:
            self.put(f"/v1/agent/service/{path}", source="127.0.0.9")
            self.expect_passing(*listed)

    def test_the_plain_id_of_an_instance_that_has_moved_is_ambiguous(self):
        old, new = "127.0.0.2", "127.0.0.3"
        self.put(REGISTER, self.body("a", old), source=old)
        self.expect("a", "critical", "connect")
        self.put(REGISTER, self.body("a", new, HTTP=f"http://{self.enterContext(Backend(new)).address}/"), source=new)
        moved, port = f"a@{new}@{socket.gethostname()}", self.backend.server_port
        for path in ("maintenance/a?enable=true", "deregister/a"):
            self.put(f"/v1/agent/service/{path}", None, 409, f'"web/a" at "{old}:{port}" and "web/{moved}" at "{new}:{port}"')
        self.assertIn(moved, self.ctl.run("service", "drain", "web", "a").stderr)
        self.expect_passing(moved)
        self.put(f"/v1/agent/service/maintenance/{moved}?enable=true")
        self.expect_passing()

    def test_a_late_request_of_a_former_holder_does_not_remove_the_next(self):
        first, second, runner = "127.0.0.2", "127.0.0.3", "127.0.0.9"
        bodies = {host: self.body("a", host, HTTP=f"http://{self.enterContext(Backend(host)).address}/") for host in (first, second)}
        for source, host in ((runner, first), (first, first)):
            self.put(REGISTER, bodies[host], source=source)
            self.put("/v1/agent/service/deregister/a", source=source)
        self.put(REGISTER, bodies[second], source=second)
        self.put("/v1/agent/service/deregister/a", None, 409, "?service=web", source=first)
        self.put("/v1/agent/service/deregister/a", source=runner)

    def test_a_replica_that_is_gone_does_not_remove_a_later_one(self):
        hosts = first, second, third = "127.0.0.2", "127.0.0.3", "127.0.0.4"
        bodies = {host: self.body("a", host, HTTP=f"http://{self.enterContext(Backend(host)).address}/") for host in hosts}
        for host, path in [(first, "register"), (second, "register"), (first, "deregister/a"), (third, "register")]:
            self.put(f"/v1/agent/service/{path}", bodies[host], source=host)
        self.put(f"/v1/agent/service/deregister/a@{second}@{socket.gethostname()}")
        self.put("/v1/agent/service/deregister/a", None, 409, "?service=web", source=second)
        self.expect_passing("a")

    def test_a_lasting_failure_deregisters(self):
        self.backend.statuses = {"/old": 500, "/recent": 500, "/kept": 500}
        for name, retention, age_ms in (("old", "1m", 60_000), ("recent", "1s", 5_000), ("kept", "", 10**9)):
            self.register(name, DeregisterCriticalServiceAfter=retention)
            self.expect(name, "critical", "500")
            definition = json.loads(self.ctl("get", f"/gateway/v1/instances/{name}", "--print-value-only"))
            definition["active_checks"][0]["failing_since_ms"] -= age_ms
            self.members[0].put(f"/gateway/v1/instances/{name}", json.dumps(definition))
        self.backend.wait_for_probes("recent", "kept", count=2)
        until(lambda: "old" not in self.ctl("get", "--prefix", "/", "--keys-only"))
        self.assertEqual(len(self.stored()), 2)

    def test_only_an_instance_that_does_not_respond_yields_its_id(self):
        successor = self.body("a", "127.0.0.2", HTTP=f"http://{self.enterContext(Backend('127.0.0.2')).address}/")
        self.register("a")
        for status, state in [(200, "passing"), (500, "critical")]:
            self.backend.statuses["/a"] = status
            self.expect("a", state)
            self.put(REGISTER, successor, 409)  # from the holder's host, so their requests cannot be told apart
        self.backend.server_close()
        self.expect("a", "critical", "connect")
        self.put(REGISTER, successor, source="127.0.0.2")
        self.assertEqual(len(self.stored()), 2)  # the holder may only be starting
        self.put("/v1/agent/service/deregister/a", source="127.0.0.2")
        definition = json.loads(self.ctl("get", "/gateway/v1/instances/a", "--print-value-only"))
        definition["active_checks"][0]["failing_since_ms"] -= 300_000
        self.ctl("put", "/gateway/v1/instances/a", json.dumps(definition))
        self.put(REGISTER, successor, source="127.0.0.2")
        self.expect_passing("a")
        self.assertIn("127.0.0.2", self.ctl("get", "/services/web/a"))

    def test_replicas_with_the_same_id_are_all_listed(self):
        def send(path, status=200):
            with ThreadPoolExecutor(len(bodies)) as pool:
                list(pool.map(lambda host: self.put(path, bodies[host], status, source=host), bodies))

        bodies = {host: self.body("a", host, HTTP=f"http://{self.enterContext(Backend(host)).address}/")
                  for host in (f"127.0.0.{number}" for number in range(2, 10))}
        for _ in range(2):
            send(REGISTER)
        found = {host: self.gateway.get("/v1/agent/service/a", source=host).json for host in bodies}
        self.assertEqual([entry["Address"] for entry in found.values()], list(bodies))
        first, = (host for host in bodies if found[host]["ID"] == "a")
        del bodies[first]
        self.expect_passing("a", *(f"a@{host}@{socket.gethostname()}" for host in bodies))
        removed, _ = bodies.popitem()
        self.put(f"/v1/agent/service/deregister/{found[removed]['ID']}")
        self.put("/v1/agent/service/deregister/a", None, 409, "?service=web", source=removed)
        for path, status in [("service/deregister/a", 200), ("service/deregister/a", 409), ("check/deregister/service:a", 409)]:
            send(f"/v1/agent/{path}", status)
        self.expect_passing("a")
        self.put("/v1/agent/service/deregister/a?service=web")
        self.expect_passing()

    def test_heartbeats_decide_whether_an_instance_with_both_kinds_of_checks_is_alive(self):
        body = self.body("a", HTTP=f"http://[127.0.0.1]:{self.backend.server_port}/a", CheckID="service:a")  # Fabio's spelling
        self.put(REGISTER, body | {"Checks": [{"CheckID": "beat", "TTL": "5m", "Status": "passing"}]})
        self.expect_passing("a")
        self.ctl("del", "/services/web/a")  # as its expiry would
        self.put(REGISTER, body | {"Check": None})
        self.assertIn("TTL expired", self.ctl("get", "/services/web/a"))
        self.backend.server_close()
        self.expect("a", "critical", "connect")
        self.put(REGISTER, body | {"Name": "other"}, 409)

    def test_hanging_checks_leave_slots_for_the_others(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", reserve_port()), backlog=2000))
        check = {"HTTP": f"http://127.0.0.1:{silent.getsockname()[1]}/", "Interval": "1s", "Timeout": "60s"}
        self.register("a", Status="passing")
        before = len(os.listdir(f"/proc/{self.gateway.process.pid}/fd"))
        for number in range(130):
            self.put(REGISTER, self.body(str(number)) | {"Check": None, "Checks": [check] * 8})
        until(lambda: self.gateway.metric("probed_instances") == 131)
        self.backend.wait_for_probes("a", count=2)
        self.assertAlmostEqual(len(os.listdir(f"/proc/{self.gateway.process.pid}/fd")) - before, 750, delta=50)


class PrivateAuthority(ChecksTest):
    def test_the_option_or_the_variable_names_it(self):
        authority, stranger = (Authority(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        backends = {}
        for name, issuer in (("trusted", authority), ("untrusted", stranger)):
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(*issuer.anonymous)
            backends[name] = self.enterContext(Backend(tls=tls))
        for variable, options in [(authority.cert, ()), (stranger.cert, ("--check-cacert", authority.cert))]:
            self.ctl.env["SSL_CERT_FILE"] = variable
            with Gateway(self.ctl, LOOPBACK, *options) as self.gateway:
                for name, backend in backends.items():
                    self.register(name, HTTP=f"https://{backend.address}/", Status="warning")
                self.expect("trusted", "passing")
                self.expect("untrusted", "critical", "certificate")
                for name in backends:
                    self.put(f"/v1/agent/service/deregister/{name}")
        self.ctl.env["SSL_CERT_FILE"] = authority.key
        self.start(LOOPBACK)
        until(lambda: "checks ignore SSL_CERT_FILE" in self.gateway.log())
        for file in (authority.key, authority.cert + ".missing"):
            self.assertIn(file, self.ctl.fails(128, "gateway", "--listen=127.0.0.1:0", "--dns-listen=127.0.0.1:0", "--check-cacert", file))


class Probers(ChecksTest):
    def test_gateways_divide_the_instances_and_take_over(self):
        elsewhere, first, second = self.start("--check-networks=127.0.0.2/32"), self.start(LOOPBACK), self.start(LOOPBACK)
        until(lambda: len(self.stored("/gateway/v1/probers/")) == 3)
        names = [str(number) for number in range(32)]
        for name in names:
            self.register(name)
        self.expect_passing(*names)
        until(lambda: first.metric("probed_instances") + second.metric("probed_instances") == len(names))
        self.assertEqual([one.metric("probed_instances") > 0 for one in (elsewhere, first, second)], [False, True, True])
        before = self.stored()
        first.kill()
        until(lambda: second.metric("probed_instances") == len(names))
        self.backend.wait_for_probes(*names)
        self.assertEqual(self.stored(), before)
        self.backend.statuses = {f"/{name}": 500 for name in names}
        self.expect_passing()

    def test_instances_keep_their_health_without_a_prober(self):
        observer = self.start()
        with Gateway(self.ctl, LOOPBACK) as self.gateway:
            self.backend.statuses["/a"] = queue.Queue()
            self.register("a", Status="passing", Timeout="1m")
            until(lambda: self.backend.requests["/a"])  # the gateway stops with this probe in flight
            until(lambda: observer.metric("unprobed_instances") == 0)
            before = self.stored()
        until(lambda: observer.metric("unprobed_instances") == 1)
        self.assertEqual(self.stored(), before)

    def test_a_pause_of_the_prober_is_no_timeout(self):
        process = self.start(LOOPBACK).process
        self.addCleanup(process.send_signal, signal.SIGCONT)
        self.backend.statuses["/a"] = queue.Queue()
        self.register("a", Status="passing", Timeout="2s")
        until(lambda: self.backend.requests["/a"])
        process.send_signal(signal.SIGSTOP)
        before = self.stored()
        time.sleep(2.1)  # beyond the timeout, but within the prober's lease
        self.backend.statuses.clear()
        process.send_signal(signal.SIGCONT)
        self.backend.wait_for_probes("a")
        self.assertEqual(self.stored(), before)

    def test_a_prober_that_lost_its_lease_joins_again(self):
        self.start(LOOPBACK)
        self.register("a")
        self.expect_passing("a")
        self.ctl("lease", "revoke", f"{int(self.stored('/gateway/v1/probers/')[0]['lease']):x}")
        self.backend.statuses["/a"] = 500
        self.expect_passing()


if __name__ == "__main__":
    unittest.main()
