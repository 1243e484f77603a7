"""Registration and TTL checks, through two gateways."""
import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from gateway_case import GatewayTest, ids, put_record, until
from gateway_harness import Gateway

GOLDEN = Path(__file__).parents[1] / "golden/gateway-1/keys.json"
REGISTER = "/v1/agent/service/register"


class Registration(GatewayTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.other = cls.enterClassContext(Gateway(cls.ctl))

    def register(self, name, query="", **fields):
        body = {"Name": name, "Address": "10.0.0.1", "Port": 80, "Check": {"TTL": "5m"}} | fields
        self.assertEqual(self.gateway.put(REGISTER + query, body)[::2], (200, ""))

    def agent(self, path, body=None):
        self.assertEqual(self.other.put(f"/v1/agent/{path}", body)[::2], (200, ""))

    def value(self, key):
        return self.ctl("get", key, "--print-value-only").strip()

    def record(self, name):
        return json.loads(self.value(f"/services/{name}/{name}") or "null")

    def test_any_gateway_takes_the_next_heartbeat(self):
        self.register("beat", Weights={"Passing": 10, "Warning": 2})
        self.assertEqual(self.record("beat")["health"]["level"], "critical")
        for path, body, expected in [("pass/service:beat?note=first", None, ("passing", "first", 1000, True)),
                                     ("pass/service:beat?note=second", None, ("passing", "first", 1000, True)),
                                     ("warn/service:beat?note=a+%FF", None, ("warning", "a \\xff", 200, True)),
                                     ("fail/service:beat", None, ("critical", "", 1000, False)),
                                     ("update/service:beat", {"status": "Passing", "Output": "x" * 900}, ("passing", "x" * 512, 1000, True))]:
            self.agent(f"check/{path}", body)
            record = self.record("beat")
            self.assertEqual((record["health"]["level"], record["health"]["reason"], record["weight"], "Addr" in record), expected)
        self.register("beat", Tags=["again"])
        until(lambda: ids(self.other.get("/v1/health/service/beat?passing&tag=again")) == ["beat"])
        self.ctl("service", "drain", "beat", "beat")
        self.agent("check/pass/service:beat")
        self.assertNotIn("Addr", self.record("beat"))
        self.agent("service/deregister/beat")
        self.assertIsNone(self.record("beat"))
        self.assertNotIn("beat", self.ctl("get", "--prefix", "/gateway/", "--keys-only"))
        self.refused(self.other.put("/v1/agent/check/pass/service:beat"), 500, "does not have associated TTL")

    def test_weights_keep_their_proportions_however_they_were_registered(self):
        def weights():
            health, catalog = (self.gateway.get(f"/v1/{route}/service/weighed").json for route in ("health", "catalog"))
            return [entry["Service"]["Weights"]["Passing"] for entry in health], [entry["ServiceWeights"]["Passing"] for entry in catalog]

        put_record(self.member, "weighed", "a-sdk")
        self.register("weighed", ID="b-default")
        self.register("weighed", ID="c-file", Weights={"Passing": 1, "Warning": 1})  # Consul's CLI adds these
        self.register("weighed", ID="d-large", Weights={"Passing": 5})
        until(lambda: len(weights()[0]) == 4)
        self.assertEqual([found["weight"] for found in self.ctl.json("service", "show", "weighed")], [100, 100, 100, 500])
        self.assertEqual(weights(), ([1, 1, 1, 5],) * 2)
        self.assertEqual(self.gateway.get("/v1/agent/services").json["d-large"]["Weights"]["Passing"], 5)
        self.ctl("service", "weight", "weighed", "a-sdk", 10)
        until(lambda: weights() == ([10, 100, 100, 500],) * 2)

    def test_a_heartbeat_renews_both_leases_without_a_write(self):
        self.register("renewed", Check={"TTL": "5m", "Status": "passing"})
        read = [self.ctl.json("get", key)["kvs"][0] for key in ("/services/renewed/renewed", "/gateway/v1/instances/renewed")]

        def remaining():
            return [self.ctl.json("lease", "timetolive", f"{kv['lease']:x}")["ttl"] for kv in read]

        def renews():
            before = remaining()
            self.agent("check/pass/service:renewed")
            return all(now > then for now, then in zip(remaining(), before, strict=True))

        until(lambda: remaining()[0] < 296)
        self.assertTrue(renews())
        self.assertEqual(self.ctl.json("get", "/services/renewed/renewed")["kvs"][0], read[0])

    def test_a_late_heartbeat_restores_an_expired_instance(self):
        self.register("late", Tags=["kept"], Check={"CheckID": "own/id", "TTL": "3500ms", "Status": "passing"})
        until(lambda: self.other.get("/v1/agent/checks").json["own/id"]["Output"] == "TTL expired" and not self.record("late"))
        self.agent("service/maintenance/late?enable=true&reason=disk")
        self.assertIsNone(self.record("late"))
        self.agent("check/pass/own/id")
        self.assertLessEqual({"tags": ["kept"], "draining": True}.items(), self.record("late").items())
        self.assertEqual(self.other.get("/v1/agent/checks").json["_service_maintenance:late"]["Notes"], "disk")
        until(lambda: not self.record("late"))
        self.agent("check/deregister/own/id")
        self.assertIsNone(self.record("late"))

    def test_a_separate_check(self):
        def leased():
            return "lease" in self.ctl.json("get", "/services/plain/plain")["kvs"][0]

        self.register("plain", Check=None, Address="")
        self.assertEqual((self.record("plain")["Addr"], leased()), ("127.0.0.1:80", False))
        for remove in (lambda: self.agent("check/deregister/alive"),
                       lambda: self.register("plain", "?replace-existing-checks=true", Check=None, Address="")):
            self.agent("check/register", {"Name": "alive", "ServiceID": "plain", "TTL": "5m"})
            self.register("plain", Check=None, Address="")
            self.assertEqual((self.record("plain")["health"]["level"], leased()), ("critical", True))
            self.refused(self.other.put("/v1/agent/check/register", {"Name": "b", "ServiceID": "plain", "TTL": "5m"}), 400, "second check")
            remove()
            self.assertEqual((self.record("plain")["health"]["level"], leased()), ("passing", False))
            self.assertEqual(self.value("/gateway/v1/checks/alive"), "")

    def test_deregistration_is_not_taken_for_mass_expiry(self):
        names = [f"10.0.0.{number}:80" for number in range(5)]
        for name in names:
            self.register("many", ID=name)
        for name in names:
            self.agent(f"service/deregister/{name}")
        self.register("many", ID="last")
        until(lambda: "last" in ids(self.gateway.get("/v1/health/service/many")))
        self.assertEqual(ids(self.gateway.get("/v1/health/service/many")), ["last"])

    def test_expiry_protection_does_not_keep_an_instance_that_has_left(self):
        def listed():
            return ids(self.gateway.get("/v1/health/service/kept?passing"))

        names = ["deregistered", "maintained", "silent", "unchecked"]
        for name in names:
            self.register("kept", ID=name, Check={"TTL": "5m", "Status": "passing"})
        self.ctl("del", "--prefix", "/services/kept/")  # as their expiry would
        until(lambda: "kept: 4 of 4 instances expired" in self.gateway.log())
        self.assertEqual(listed(), names)
        for path in ("service/deregister/deregistered", "service/maintenance/maintained?enable=true", "check/deregister/service:unchecked"):
            self.agent(path)
        self.assertEqual(ids(self.gateway.get("/v1/health/service/kept?passing&consistent")), ["silent"])
        self.assertEqual(self.ctl("get", "--prefix", "/services/kept/", "--keys-only"), "")

    def test_a_concurrent_heartbeat_does_not_outlive_deregistration(self):
        for _ in range(15):
            self.register("raced")
            with ThreadPoolExecutor(1) as pool:
                beats = pool.submit(lambda: [self.gateway.put("/v1/agent/check/pass/service:raced").status for _ in range(3)])
                self.agent("service/deregister/raced")
                self.assertLessEqual(set(beats.result()), {200, 500})
            self.assertIsNone(self.record("raced"))

    def test_the_ids_of_others_are_left_alone(self):
        put_record(self.member, "native", "native")
        self.register("taken")
        before = self.record("native"), self.record("taken")
        for fields, text in [({"Name": "native"}, "did not register through a gateway"), ({"Name": "taken", "Address": "10.0.0.2"}, "unique"),
                             ({"Name": "else", "ID": "taken"}, "unique"),
                             ({"Name": "else", "Check": {"TTL": "5m", "CheckID": "service:taken"}}, "CheckID")]:
            self.refused(self.other.put(REGISTER, {"Address": "10.0.0.1", "Port": 81} | fields), 409, text)
        for name in ("native", ""):
            self.refused(self.other.put(f"/v1/agent/service/deregister/{name}"), 404, "Unknown service")
        self.assertEqual((self.record("native"), self.record("taken"), self.record("else")), (*before, None))

    def check_duplicate_id(self, name, first, second):
        """Each instance is a gateway, a source address and fields of its registration."""
        def send(instance, path):
            gateway, source, fields = instance
            body = {"Name": name, "ID": name, "Port": 80, "Check": {"TTL": "5m"}} | fields if path == "service/register" else None
            return gateway.request("PUT", f"/v1/agent/{path}", body, source=source).status

        paths = (f"check/pass/service:{name}", f"service/maintenance/{name}?enable=true", f"check/deregister/service:{name}",
                 f"service/deregister/{name}")
        self.assertEqual([send(instance, "service/register") for instance in (first, second)], [200, 409])
        self.assertEqual({send(second, path) for path in paths}, {409})
        self.assertEqual([send(instance, paths[0]) for instance in (first, (self.other, "127.0.0.4", {}))], [200, 200])
        self.ctl("del", f"/services/{name}/{name}")  # as its expiry would
        self.assertEqual(send(second, "service/register"), 200)
        self.assertEqual({send(first, path) for path in paths}, {409})
        self.assertEqual({send(second, path) for path in paths}, {200})

    def test_a_host_that_lacks_an_id_cannot_act_on_its_holder(self):
        for name, first, second in [("twin", {}, {}), ("named", {"Address": "a.example"}, {"Address": "b.example"}),
                                    ("translated", {"Address": "10.0.0.1"}, {"Address": "10.0.0.2"}), ("renamed", {}, {"Name": "another"})]:
            with self.subTest(name):
                self.check_duplicate_id(name, (self.gateway, "127.0.0.2", first), (self.gateway, "127.0.0.3", second))

    def test_a_gateway_on_each_host(self):
        first, second = (self.enterContext(Gateway(self.ctl, f"--advertise-address=10.0.0.{host}")) for host in (1, 2))
        self.check_duplicate_id("local", (first, "127.0.0.1", {}), (second, "127.0.0.1", {}))
        for gateway, address, host in [(first, "10.0.0.1", "10.0.0.1"), (self.other, "127.0.0.1", f"127.0.0.1@{socket.gethostname()}")]:
            self.assertEqual(gateway.put(REGISTER, {"Name": address, "Port": 80}).status, 200)
            self.assertEqual(self.record(address)["address"], address)
            self.assertEqual(json.loads(self.value(f"/gateway/v1/instances/{address}"))["registered_from"], host)

    def test_undrain_without_heartbeats_and_in_maintenance(self):
        self.ctl("put", "/service-overrides/static/static", '{"draining": true}')
        self.register("static", Check=None)
        self.assertEqual(self.ctl.run("service", "undrain", "static", "static").stderr, "")
        self.assertIn("Addr", self.record("static"))
        self.agent("service/maintenance/static?enable=true")
        self.assertIn("maintenance mode", self.ctl.run("service", "undrain", "static", "static").stderr)

    def test_a_name_in_another_letter_case_does_not_split_a_service(self):
        self.register("cased")
        until(lambda: ids(self.gateway.get("/v1/health/service/cased")))
        self.refused(self.gateway.put(REGISTER, {"Name": "Cased", "Port": 80}), 409, "letter case")

    def test_tagged_addresses(self):
        tagged = {"grpc": {"Address": "grpc://10.0.0.1:9000", "Port": 9000}}
        self.register("tagged", TaggedAddresses=tagged, Meta={"a": "b"})
        malformed = {"consul-tagged-addresses": '{}, "Port": 1'}
        put_record(self.member, "tagged", "written", metadata=malformed)
        services = [entry["Service"] for entry in self.other.get("/v1/health/service/tagged?consistent").json]
        self.assertEqual([(found.get("TaggedAddresses"), found["Meta"]) for found in services], [(tagged, {"a": "b"}), (None, malformed)])
        self.assertEqual(self.other.get("/v1/catalog/service/tagged").json[0]["ServiceTaggedAddresses"], tagged)
        self.assertEqual(self.other.get("/v1/agent/service/tagged").json, self.other.get("/v1/agent/services").json["tagged"])

    def test_ordinary_variations(self):
        body = (b'\xef\xbb\xbf{"name": " varied ", "PORT": 80,\r\n"address": "[fd00::1]", "Kind": "", "Proxy": {"Expose": {}}, "check": {},'
                b'"checks": [{"ttl": 300000000000, "HTTP": null, "timeout": "1s", "deregister_critical_service_after": "1h"}]}\r\n')
        self.agent("service/register", body)
        self.assertEqual(self.record("varied")["address"], "fd00::1")
        self.assertLessEqual({"ttl_s": 300, "retention_s": 3600}.items(), json.loads(self.value("/gateway/v1/instances/varied"))["check"].items())

    def test_bad_registrations_store_nothing(self):
        cases = [({"Check": {kind: "x", "Interval": "1s"}}, kind) for kind in ("HTTP", "TCP", "GRPC", "Args", "AliasService")]
        cases += [({name: value}, name) for name, value in [
            ("Port", 0), ("Port", 65536), ("Port", "80"), ("Tags", "a"), ("TaggedAddresses", {"a": 1}), ("Meta", {"a": 1}), ("Kind", "connect-proxy"),
            ("Connect", {"Native": True}), ("Connect", {"SidecarService": {}}), ("Checks", [{"TTL": "1s"}] * 2)]]
        cases += [({"Check": {"TTL": ttl}}, "TTL") for ttl in ("30", 30, "-1s", "25h", True)]
        cases += [({"Weights": {"Passing": 656}}, "1 to 655")]
        cases += [({"ID": "bad/x"}, "id"), ({"Name": "bad name"}, "service"), ({"Address": "0.0.0.0"}, "address")]
        for fields, text in cases:
            with self.subTest(fields):
                self.refused(self.gateway.put(REGISTER, {"Name": "bad", "Port": 80} | fields), 400, text)
        self.refused(self.gateway.put(REGISTER, {"service": {"name": "bad", "port": 80}}), 400, "top level")
        self.assertEqual(self.gateway.put(REGISTER, {"Name": "bad", "Port": 80, "Check": {"TTL": "1m", "FailuresBeforeCritical": 3}})[::2],
                         (400, 'unsupported fields: "FailuresBeforeCritical"'))
        for body in (b"", b"[]", b'{"Name": "\xff"}', b"[" * 30000):
            self.refused(self.gateway.put(REGISTER, body), 400, "JSON")
        self.assertNotIn("bad", self.ctl("get", "--prefix", "/", "--keys-only"))

    def test_the_golden_definition(self):
        golden, key = json.loads(GOLDEN.read_text()), "/gateway/v1/instances/golden"
        for name, value in golden.items():
            self.member.put(name, value if isinstance(value, str) else json.dumps(value))
        self.agent("check/warn/golden-check")
        self.assertEqual(self.record("golden"), golden[key]["record"] | {"weight": 3, "health": {"level": "warning", "reason": ""}})
        self.agent("service/maintenance/golden?enable=true&reason=upgrade")
        self.assertEqual(json.loads(self.value(key)), golden[key])
        self.addCleanup(self.ctl, "del", key)
        self.member.put(key, json.dumps(golden[key] | {"version": 3}))
        self.refused(self.gateway.put(REGISTER, {"Name": "golden", "Port": 80}), 500, "version is not 1 or 2")


if __name__ == "__main__":
    unittest.main()
