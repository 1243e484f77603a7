"""Instances that crash, restart and move, and teams that use the same IDs."""
import json
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from accounts import FAST_HASHES, add_user, enable_auth, password, prefix
from gateway_case import GatewayTest, block, ids, until
from gateway_harness import Gateway

GOLDEN = Path(__file__).parents[1] / "golden/gateway-2/keys.json"
OLD, NEW = "127.0.0.2", "127.0.0.3"
TTL = {"TTL": "5m", "Status": "passing"}


class Succession(GatewayTest):
    def send(self, host, path, body=None):
        return self.gateway.request("PUT", f"/v1/agent/{path}", body, source=host).status

    def register(self, host, name, **fields):
        return self.send(host, "service/register", {"Name": name, "Port": 80} | fields)

    def listed(self, name, gateway=None):
        return [(entry["Service"]["ID"], entry["Service"]["Address"], entry["Checks"][0]["Status"])
                for entry in (gateway or self.gateway).get(f"/v1/health/service/{name}").json]

    def test_a_check_id_passes_to_the_successor(self):
        check = TTL | {"CheckID": "alive"}
        self.assertEqual(self.register(OLD, "run", ID="run-1", Check=check), 200)
        self.assertEqual(self.register(NEW, "run", ID="run-2", Check=check), 409)
        self.assertEqual(self.send(NEW, "check/pass/alive"), 409)
        self.ctl("del", "/services/run/run-1")  # as its expiry would
        self.assertEqual(self.register(NEW, "run", ID="run-2", Check=check), 200)
        self.assertEqual([self.send(host, "check/warn/alive") for host in (NEW, OLD)], [200, 409])
        until(lambda: self.listed("run") == [("run-2", NEW, "warning")])
        # A restart at the same address and port need not wait for the expiry.
        self.assertEqual([self.register(NEW, "run", ID="run-3", Check=check, Port=port) for port in (81, 80)], [409, 200])
        until(lambda: self.listed("run") == [("run-3", NEW, "passing")])

    def test_a_separately_registered_check_id_passes_too(self):
        for host, name in [(OLD, "first"), (NEW, "second")]:
            self.assertEqual(self.register(host, name), 200)
            self.assertEqual(self.send(host, "check/register", TTL | {"Name": "separate", "ServiceID": name}), 200)
            self.ctl("del", f"/services/{name}/{name}")
        self.assertEqual(self.send(NEW, "check/pass/separate"), 200)
        until(lambda: self.listed("first") + self.listed("second") == [("second", NEW, "passing")])

    def test_a_deleted_definition_frees_its_check_id(self):
        for name in ("deleted", "next"):
            self.assertEqual(self.register(OLD, name, Check=TTL | {"CheckID": "dangling"}), 200)
            self.ctl("del", f"/gateway/v1/instances/{name}")

    def test_without_a_check_the_last_registration_wins(self):
        self.assertEqual([self.register(OLD, "web"), self.send(OLD, "service/maintenance/web?enable=true"), self.register(NEW, "web")], [200] * 3)
        self.assertEqual(self.send(OLD, "service/deregister/web"), 409)
        until(lambda: self.listed("web?passing") == [("web", NEW, "passing")])
        until(lambda: f'replaces "web/web" at "{OLD}:80"' in self.gateway.log())
        self.assertEqual(self.register(OLD, "renamed", ID="web"), 200)
        until(lambda: self.listed("web") + self.listed("renamed") == [("web", OLD, "passing")])
        self.assertEqual([self.send(host, "service/deregister/web") for host in (NEW, OLD)], [409, 200])

    def test_maintenance_outlasts_a_change_of_address_on_one_host(self):
        self.assertEqual([self.register(OLD, "kept", Check=TTL), self.send(OLD, "service/maintenance/kept?enable=true"),
                          self.register(OLD, "kept", Check=TTL, Address="kept.test")], [200] * 3)
        self.assertEqual((self.listed("kept?consistent"), self.listed("kept?passing")), ([("kept", "kept.test", "passing")], []))

    def test_a_record_without_heartbeats_follows_its_override(self):
        self.assertEqual(self.register(OLD, "steered"), 200)
        self.ctl("put", "/service-overrides/steered/steered", '{"draining": true}')
        until(lambda: '"override":{"draining":true}' in self.ctl("get", "/services/steered/steered"))
        self.ctl("del", "/service-overrides/steered/steered")
        until(lambda: '"Addr"' in self.ctl("get", "/services/steered/steered"))

    def test_an_expired_instance_is_critical_until_it_is_deregistered(self):
        get, critical = self.gateway.get, [("crashed", OLD, "critical")]
        self.register(OLD, "crashed", Tags=["blue"], Check=TTL | {"TTL": "3s"})
        until(lambda: self.listed("crashed") == critical)
        self.assertEqual(self.ctl("get", "--prefix", "/services/crashed/"), "")
        self.assertEqual((self.listed("crashed?passing"), get("/v1/catalog/services").json["crashed"]), ([], ["blue"]))
        self.assertIn(("crashed", "TTL expired"), [(check["ServiceID"], check["Output"]) for check in get("/v1/health/state/critical").json])
        self.assertEqual([target["labels"]["__meta_conclave_health"] for target in get("/prometheus/targets?service=crashed").json], ["critical"])
        with Gateway(self.ctl) as started_later:
            self.assertEqual(self.listed("crashed", started_later), critical)
            self.assertEqual(self.send(OLD, "service/deregister/crashed"), 200)
            self.assertNotIn("crashed", started_later.get("/v1/catalog/services?consistent").json)

    def test_an_expired_service_hides_no_live_one(self):
        for name in ("Api", "v1.api"):
            self.register(OLD, name, Check=TTL)
            self.ctl("del", f"/services/{name}/{name}")
            until(lambda name=name: self.listed(name) == [(name, OLD, "critical")])
        self.assertEqual(self.register(NEW, "api", Tags=["v1"]), 200)
        self.assertEqual(self.listed("Api?consistent"), [("api", NEW, "passing")])
        query = ["dig", "+short", "@127.0.0.1", "-p", str(self.gateway.dns_port), "v1.api.service.conclave"]
        self.assertEqual(subprocess.check_output(query, text=True).split(), [NEW])

    def test_one_of_two_concurrent_registrations_gets_the_id(self):
        with ThreadPoolExecutor(2) as pool:
            for number in range(30):
                sent = [pool.submit(self.register, host, "raced", ID=f"raced-{number}", Check=TTL) for host in (OLD, NEW)]
                self.assertEqual(sorted(future.result() for future in sent), [200, 409])

    def test_the_end_of_the_retention_wakes_watchers(self):
        self.register(OLD, "retained", Check=TTL)
        self.ctl("del", "/services/retained/retained")
        until(lambda: self.listed("retained") == [("retained", OLD, "critical")])
        waiting = block(self.gateway, "/v1/health/service/retained?stale")
        self.ctl("lease", "revoke", f"{self.ctl.json('get', '/gateway/v1/instances/retained')['kvs'][0]['lease']:x}")
        self.assertEqual(waiting.result().json, [])

    def test_an_identical_registration_leaves_the_record_alone(self):
        def register(check):
            self.assertEqual(self.register(OLD, "same", Check=check), 200)
            return self.ctl.json("get", "/services/same/same")["kvs"][0]

        for check in (None, TTL):
            self.assertEqual(register(check), register(check))
        lease = register(TTL | {"TTL": "9m"})["lease"]
        self.assertGreater(self.ctl.json("lease", "timetolive", f"{lease:x}")["ttl"], 300)

    def test_the_golden_definition_of_version_2(self):
        golden, key = json.loads(GOLDEN.read_text()), "/gateway/v1/instances/golden/shop"
        for name, value in golden.items():
            self.member.put(name, value if isinstance(value, str) else json.dumps(value))
        self.assertEqual(self.send(OLD, "check/pass/own/beat"), 200)
        stored = self.ctl.json("get", key)["kvs"][0]
        self.assertEqual((stored["version"], json.loads(self.ctl("get", key, "--print-value-only"))), (2, golden[key]))
        entry, = self.gateway.get("/v1/health/service/shop?consistent").json
        self.assertEqual((entry["Checks"][0]["Output"], entry["Service"]["TaggedAddresses"]),
                         ("HTTP status 503", {"grpc": {"Address": "grpc://127.0.0.7:9000", "Port": 9000}}))
        self.ctl("del", "/gateway/v1/probers/7")
        until(lambda: self.gateway.metric("unprobed_instances") == 1)
        self.member.put("/gateway/v1/probers/7", json.dumps(golden["/gateway/v1/probers/7"]))
        until(lambda: self.gateway.metric("unprobed_instances") == 0)

    def test_the_golden_definitions_with_optional_fields(self):
        key = "/gateway/v1/instances/optional"
        old, new = (json.loads((GOLDEN.parents[1] / f"gateway-2-{name}/keys.json").read_text())[key] for name in ("optional", "ports"))
        migrated = {name: value for name, value in new.items() if name != "registered_ms"} | {"port_taken": ["of another service", 1799000090000]}
        for golden, rewritten in ((old, migrated), (new, new)):
            self.member.put(key, json.dumps(golden))
            for enable in ("true", "false"):
                self.assertEqual(self.send(OLD, f"service/maintenance/optional?service=optional&enable={enable}"), 200)
            self.assertEqual((self.ctl.json("get", key)["kvs"][0]["version"], json.loads(self.ctl("get", key, "--print-value-only"))), (3, rewritten))
            self.assertEqual(self.send(OLD, "service/deregister/optional?service=optional"), 200)


class Teams(GatewayTest):
    flags = FAST_HASHES
    options = (f"--user=root:{password('root')}",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in ("red", "blue"):
            add_user(cls.member, name, readwrite=prefix(f"/services/{name}/"))
        add_user(cls.member, "viewer", read=prefix("/service"))
        enable_auth(cls.member)
        until(lambda: cls.gateway.get("/v1/catalog/services").status == 403)

    def send(self, user, path, body=None, method="PUT"):
        return self.gateway.request(method, f"/v1/{path}", body, X_Consul_Token=f"{user}:{password(user)}")

    def agent(self, user, path, body=None):
        self.assertEqual(self.send(user, f"agent/{path}", body)[::2], (200, ""))

    def states(self):
        checks = self.send("root", "health/state/any?consistent", method="GET").json
        return {check["ServiceName"]: check["Status"] for check in checks}

    def test_no_user_blocks_or_changes_the_registration_of_another(self):
        name = "10.0.0.1:8080"
        for red, expires in [({"ID": name, "Check": TTL}, True), ({"ID": name, "Check": TTL}, False), ({"ID": name}, False),
                             *(({"ID": "other", "Check": TTL | {"CheckID": f"service:{name}"}}, gone) for gone in (True, False))]:
            for user in ("blue", "root"):
                with self.subTest(red=red, expires=expires, user=user):
                    self.agent("red", "service/register", {"Name": "red", "Port": 80} | red)
                    if expires:
                        self.ctl(*self.options, "del", f"/services/red/{red['ID']}")
                    self.agent(user, "service/register", {"Name": "blue", "ID": name, "Port": 80, "Check": TTL})
                    self.agent(user, f"check/warn/service:{name}")
                    until(lambda gone=expires: self.states() == {"red": "critical" if gone else "passing", "blue": "warning"})
                    self.agent("red", "service/register", {"Name": "red", "Port": 80} | red)
                    self.agent(user, f"service/deregister/{name}")
                    self.assertEqual(self.states(), {"red": "passing"})
                    self.agent("red", f"service/deregister/{red['ID']}")
                    self.assertEqual(self.ctl(*self.options, "get", "--prefix", "/gateway/"), "")

    def test_a_late_request_does_not_reach_the_instance_of_another_user(self):
        for users in (("red", "root"), ("root", "red"), ("red", "blue"), ("blue", "red")):
            with self.subTest(users):
                late, = set(users) - {"red"}
                bodies = {user: {"Name": name, "ID": "same", "Port": 80, "Check": TTL} for user, name in (("red", "red"), (late, "blue"))}
                for user in users:
                    self.agent(user, "service/register", bodies[user])
                self.agent(late, "service/deregister/same")
                for _ in range(2):
                    self.refused(self.send(late, "agent/check/fail/service:same"), 500, "register the service again")
                    self.refused(self.send(late, "agent/service/deregister/same"), 404, "Unknown service ID")
                    self.assertEqual(self.states(), {"red": "passing"})
                    self.agent("red", "service/register", bodies["red"])
                self.agent("root", "service/deregister/same?service=red")

    def test_a_late_heartbeat_does_not_reach_an_instance_that_registered_later(self):
        bodies = {user: {"Name": user, "Port": 80, "Check": TTL | {"CheckID": "alive"}} for user in ("red", "root")}
        for user, body in bodies.items():
            self.agent(user, "service/register", body)
        self.agent("red", "service/deregister/red")
        self.agent("red", "service/register", bodies["red"])
        self.addCleanup(self.agent, "red", "service/deregister/red")
        self.agent("root", "service/deregister/root")
        self.refused(self.send("root", "agent/check/fail/alive"), 500, "register the service again")

    def test_a_repeated_removal_keeps_the_active_check_of_another_user(self):
        self.addCleanup(until, lambda: not self.ctl(*self.options, "get", "--prefix", "/gateway/"))
        self.gateway = self.enterContext(Gateway(self.ctl, *self.options, "--check-networks=127.0.0.0/8"))
        for user in ("red", "root"):
            check = {"CheckID": "port", "TCP": f"127.0.0.1:{self.gateway.port}", "Interval": "1h", "Status": "passing"}
            self.agent(user, "service/register", {"Name": user, "Port": 80, "Check": check})
            self.addCleanup(self.agent, user, f"service/deregister/{user}")
        self.agent("root", "check/deregister/port")
        self.refused(self.send("root", "agent/check/deregister/port"), 409, "?service=red")

    def test_an_operator_names_the_service_of_a_shared_id(self):
        for team in ("red", "blue"):
            self.agent(team, "service/register", {"Name": team, "ID": "shared", "Port": 80})
        self.assertEqual(list(self.send("root", "agent/services", method="GET").json), ["shared", "shared@blue/shared"])
        self.refused(self.send("root", "agent/service/deregister/shared"), 409, "?service=")
        for team in ("red", "blue"):
            self.assertEqual(self.send(team, "agent/service/shared", method="GET").json["Service"], team)
            self.agent("root", f"service/deregister/shared?service={team}")
            self.refused(self.send(team, "agent/service/shared", method="GET"), 404, "Unknown service ID")

    def test_a_gateway_that_may_not_read_definitions_serves_records(self):
        self.agent("red", "service/register", {"Name": "red", "Port": 80})
        self.addCleanup(self.agent, "red", "service/deregister/red")
        with Gateway(self.ctl, f"--user=viewer:{password('viewer')}", "--anonymous-http") as gateway:
            self.assertEqual(ids(gateway.get("/v1/health/service/red?consistent")), ["red"])
            until(lambda: "/gateway/v1/instances/" in gateway.log())


if __name__ == "__main__":
    unittest.main()
