"""The catalog, health, key and Prometheus routes, with blocking queries."""
import base64
import json
import socket
import unittest

from accounts import call, span
from gateway_case import GatewayTest, block, ids, put_record, until
from gateway_harness import Gateway
from server import b64


class Reads(GatewayTest):
    options = ("--kv-prefix", "config", "--kv-prefix", "/rooted/", "--allow-host", "registry.example")

    def add(self, service, name, **fields):
        put_record(self.member, service, name, **fields)
        until(lambda: name in ids(self.gateway.get(f"/v1/health/service/{service}")))

    def store(self, key, value):
        self.member.put(key, value)
        until(lambda: self.gateway.get(f"/v1/kv/{key}?raw")[::2] == (200, value))

    def fill(self, prefix, value, count):
        for first in range(0, count, 100):
            call(self.member, "kv/txn", success=[{"request_put": {"key": b64(f"{prefix}{number}"), "value": b64(value)}}
                                                 for number in range(first, first + 100)])

    def test_health_follows_the_rules_of_discovery(self):
        self.add("Mixed", "a", tags=["blue", "eu"], version="2.1", zone="z1", weight=7, metadata={"k": "v"})
        self.add("Mixed", "b", tags=["blue"], health={"level": "warning", "reason": "slow"})
        self.add("Mixed", "c", health={"level": "critical"})
        self.add("Mixed", "d", draining=True)
        self.add("Mixed", "e", weight=0)
        get = self.gateway.get
        entries = get("/v1/health/service/mixed").json
        self.assertEqual([[check["Status"] for check in entry["Checks"]] for entry in entries],
                         [["passing"], ["warning"], ["critical"], ["passing", "critical"], ["passing", "critical"]])
        self.assertEqual(entries[0]["Service"]["Meta"], {"k": "v", "version": "2.1", "zone": "z1"})
        self.assertEqual(entries[0]["Service"]["Weights"]["Passing"], 7)
        for query, expected in [("passing", "a"), ("passing=True", "a"), ("passing=false&tag=&filter=&stale=&dc=DC1", "abcde"),
                                ("tag=BLUE", "ab"), ("tag=blue&tag=eu", "a"), ("tag=red", "")]:
            self.assertEqual(ids(get(f"/v1/health/service/Mixed?{query}")), list(expected), query)
        self.assertEqual(get("/v1/catalog/services").json["Mixed"], ["blue", "eu"])
        self.assertEqual([entry["ServiceID"] for entry in get("/v1/catalog/service/Mixed?tag=eu").json], ["a"])
        self.assertEqual([check["Output"] for check in get("/v1/health/state/warning").json], ["slow"])
        self.assertEqual(len(get("/v1/health/checks/Mixed").json), 7)
        self.assertEqual(get("/v1/health/service/unknown").json, [])

    def test_prometheus_gets_unhealthy_instances_and_text_stays_text(self):
        text = 'a"\\\n$0 \u00e9'
        self.add("scraped", "one", address="fd00::7", zone="z", version="1", tags=[text], metadata={"a.b-c": text}, health={"level": "critical"})
        labels = {"service": "scraped", "id": "one", "zone": "z", "version": "1", "health": "critical", "draining": "false",
                  "tags": f",{text},", "metadata_a_b_c": text}
        expected = {"targets": ["[fd00::7]:80"], "labels": {f"__meta_conclave_{name}": value for name, value in labels.items()}}
        self.assertEqual(self.gateway.get("/prometheus/targets?service=scraped").json, [expected])
        self.assertIn(expected, self.gateway.get("/prometheus/targets").json)
        self.assertEqual(self.gateway.get("/v1/health/service/scraped").json[0]["Service"]["Meta"]["a.b-c"], text)

    def test_a_query_wakes_for_each_change_of_its_service_only(self):
        path, indexes = "/v1/health/service/watched?passing", []
        changes = [(["put", "/services/watched/a", "10.0.0.1:80"], ["a"]), (["service", "drain", "watched", "a"], []),
                   (["service", "undrain", "watched", "a"], ["a"]), (["del", "/services/watched/a"], [])]
        for number, (command, expected) in enumerate(changes):
            waiting = block(self.gateway, path)
            self.add("unrelated", f"n{number}")
            self.ctl(*command)
            self.assertEqual(ids(waiting.result()), expected, command)
            indexes.append(waiting.result().consul_index)
        self.assertEqual(indexes, sorted(set(indexes)))
        for query in (f"index={indexes[-1]}&wait=100ms", "index=1", "index=999999999"):
            self.assertEqual(self.gateway.get(f"{path}&{query}").consul_index, indexes[-1])

    def test_an_abandoned_query_is_released(self):
        index = self.gateway.get("/v1/health/service/none").consul_index
        with socket.create_connection(("127.0.0.1", self.gateway.port)) as connection:
            connection.sendall(f"GET /v1/health/service/none?index={index} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            until(lambda: self.gateway.metric("blocked_queries") == 1)
        until(lambda: self.gateway.metric("blocked_queries") == 0)

    def test_a_large_service(self):
        self.fill("/services/large/", "10.0.0.1:80", 1100)
        until(lambda: len(ids(self.gateway.get("/v1/health/service/large"))) == 1100)
        waiting = block(self.gateway, "/v1/health/service/large?passing")
        self.ctl("del", "/services/large/7")
        self.assertEqual(len(ids(waiting.result())), 1099)

    def test_keys(self):
        self.member.put("config-secrets/x", "hidden")
        for key, value in {"config/app/a": "1\r\n", "config/app/db/url": "", "config/app,dev/a": "2", "/rooted/k": "3"}.items():
            self.store(key, value)
        get = self.gateway.get
        self.assertEqual([(entry["Key"], entry["Value"]) for entry in get("/v1/kv/config/app/?recurse").json],
                         [("config/app/a", base64.b64encode(b"1\r\n").decode()), ("config/app/db/url", None)])
        self.assertEqual(get("/v1/kv/config/app/?keys&separator=/").json, ["config/app/a", "config/app/db/"])
        self.assertEqual(get("/v1/kv/rooted?keys").json, ["rooted/k"])
        self.assertNotIn("secrets", str(get("/v1/kv/config?recurse").json))
        missing = get("/v1/kv/config/app")
        self.assertEqual((missing.status, missing.text, missing.headers["X-Consul-KnownLeader"]), (404, "", "true"))
        for path in ("config-secrets/x", "?recurse", "conf?keys", "services/?recurse"):
            self.refused(get(f"/v1/kv/{path}"), 403, "--kv-prefix")

    def test_a_key_query_wakes_for_creation_and_deletion(self):
        for path in ("/v1/kv/config/live/k?stale", "/v1/kv/config/live/?recurse"):
            for command, status in [(["put", "config/live/k", "v"], 200), (["del", "config/live/k"], 404)]:
                before, waiting = self.gateway.get(path).consul_index, block(self.gateway, path)
                self.store("config/other", str(before))
                self.ctl(*command)
                self.assertEqual(waiting.result().status, status)
                self.assertGreater(waiting.result().consul_index, before)

    def test_the_index_rises_when_more_keys_are_deleted_than_are_remembered(self):
        self.fill("config/many/k", "v", 1100)
        self.store("config/many/z", "v")
        waiting = block(self.gateway, "/v1/kv/config/many/?keys")
        call(self.member, "kv/deleterange", **span("config/many/k", "config/many/l"))
        self.assertEqual(waiting.result().json, ["config/many/z"])

    def test_a_consistent_read_has_every_earlier_change(self):
        for number in range(30):
            put_record(self.member, "exact", "one", port=number + 1)
            self.assertEqual(self.gateway.get("/v1/catalog/service/exact?consistent").json[0]["ServicePort"], number + 1)
            self.member.put("config/exact", str(number))
            self.assertEqual(self.gateway.get("/v1/kv/config/exact?raw&consistent").text, str(number))

    def test_nodes_and_the_nearest_instances(self):
        for name, host in [("a", 2), ("b", 3), ("c", 3)]:
            self.add("close", name, address=f"127.0.0.{host}")
        for near, source, order in [("_agent", 1, "abc"), ("_agent", 3, "bca"), ("_agent", 2, "abc"), ("127.0.0.3", 1, "bca")]:
            self.assertEqual(ids(self.gateway.get(f"/v1/health/service/close?near={near}", source=f"127.0.0.{source}")), list(order))
        nodes = [(node["Node"], node["Address"]) for node in self.gateway.get("/v1/catalog/nodes").json]
        self.assertEqual([node for node in nodes if node[0].startswith("127.")], [("127.0.0.2",) * 2, ("127.0.0.3",) * 2])

    def test_pretty(self):
        self.add("indented", "one", tags=['{["a, b": \\', "\\"])
        self.store("config/compact", '{"a":1}')
        for path in ("/v1/health/service/indented", "/v1/kv/config/compact", "/v1/agent/services", "/v1/status/leader"):
            self.assertEqual(self.gateway.get(f"{path}?pretty").text, json.dumps(self.gateway.get(path).json, indent=4) + "\n")
            self.assertNotIn("\n", self.gateway.get(path).text)
        self.assertEqual(self.gateway.get("/v1/kv/config/compact?raw&pretty").text, '{"a":1}')

    def test_refusals_name_their_cause(self):
        for query in ("filter=a", "consistent&stale", "pretty=maybe", "dc=dc2", "index=-1", "wait=5", "passing=maybe"):
            self.refused(self.gateway.get(f"/v1/health/service/a?{query}"), 400, query.split("=")[0].split("&")[0])
        self.refused(self.gateway.put("/v1/session/create"), 501, "session/create")
        self.refused(self.gateway.put("/v1/kv/config/a", b"x"), 405, "PUT")
        self.refused(self.gateway.put("/v1/agent/service/register", b" " * 70000), 413, "64 KiB")
        self.refused(self.gateway.get("/v1/catalog/services", Host="other.example"), 403, "--allow-host")
        self.assertEqual(self.gateway.get("/v1/catalog/services", Host="Registry.Example:8500").status, 200)
        for header in ({"Origin": "http://localhost"}, {"Sec_Fetch_Site": "cross-site"}):
            self.refused(self.gateway.get("/v1/catalog/services", **header), 403, "web pages")
        self.assertEqual(self.gateway.metric('http_responses_total{code="413"}'), 1)

    def test_a_web_page_changes_nothing(self):
        path, service = "/v1/agent/service/register", {"Name": "paged", "Address": "10.0.0.1", "Port": 80}
        for header in ({"Origin": "http://other.example"}, {"Origin": "null"}, {"Sec_Fetch_Site": "same-site"}):
            self.refused(self.gateway.put(path, service, **header), 403, "web pages")
        self.assertEqual(self.ctl("get", "/services/paged/", "--prefix"), "")
        self.assertEqual(self.gateway.put(path, service).status, 200)
        self.addCleanup(self.gateway.put, "/v1/agent/service/deregister/paged")
        for method in ("GET", "HEAD", "POST"):  # a page needs no preflight for these
            self.assertEqual(self.gateway.request(method, "/v1/agent/service/deregister/paged").status, 405)
        self.assertEqual(self.ctl("get", "/services/paged/", "--prefix", "--count-only"), "1\n")

    def test_another_registry_is_read_only(self):
        self.member.put("/microservices/greeter/1", '{"id": "1", "name": "greeter", "endpoints": ["grpc://10.0.0.9:9000"]}')
        self.member.put("/microservices/broken/1", "{")
        with Gateway(self.ctl, "--registry-prefix", "/microservices") as other:
            self.assertEqual([group["targets"] for group in other.get("/prometheus/targets").json], [["10.0.0.9:9000"]])
            self.assertEqual(other.metric("unreadable_records"), 1)
            until(lambda: "/microservices/broken/1" in other.log())
            self.refused(other.put("/v1/agent/service/register", {"Name": "a", "Port": 1}), 501, "--registry-prefix")

    def test_expiry_protection_is_optional(self):
        with Gateway(self.ctl, "--expiry-protection=0s") as unprotected:
            for name in "abcd":
                self.add("expiring", name)
            self.ctl("del", "--prefix", "/services/expiring/")
            self.add("expiring", "e")
            self.assertEqual(ids(self.gateway.get("/v1/health/service/expiring")), list("abcde"))
            until(lambda: "e" in ids(unprotected.get("/v1/health/service/expiring")))
            self.assertEqual(ids(unprotected.get("/v1/health/service/expiring")), ["e"])

    def test_bad_options(self):
        for option, text in [("--kv-prefix=", "--kv-prefix"), ("--kv-prefix=a/,b/", "repeated"), ("--dns-ttl=500ms", "whole seconds"),
                             ("--dns-listen=8600", "HOST:PORT"), ("--domain=a..b", "domain"), ("--registry-prefix=", "prefix"),
                             ("--advertise-address=0.0.0.0", "--advertise-address"), ("--advertise-address=a:80", "without a port"),
                             (f"--listen=127.0.0.1:{self.gateway.port}", "in use")]:
            done = self.ctl.run("gateway", "--listen=127.0.0.1:0", "--dns-listen=127.0.0.1:0", option, code=None)
            self.assertEqual((done.returncode > 0, text in done.stderr), (True, True), done.stderr)


if __name__ == "__main__":
    unittest.main()
