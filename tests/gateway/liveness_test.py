"""Reused addresses, failing resolvers and missing probers. Every name resolves to a loopback address."""
import json
import os
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from accounts import add_user, enable_auth, password, prefix
from checks_test import LOOPBACK, REGISTER, Backend, ChecksTest
from ctl_harness import Ctl
from gateway_case import until
from gateway_harness import Gateway
from ports import reserve_port

A, B, C = "127.0.0.2", "127.0.0.3", "127.0.0.4"
TOGETHER = 2.0  # seconds between two registrations of one process


class Fleet(ChecksTest):
    """Processes that all listen on one port, each at its own address."""

    def setUp(self):
        super().setUp()
        self.port = reserve_port()
        self.names = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *options):
        """The gateway's resolver fails while its file `fault` exists."""
        fault = Path(self.enterContext(tempfile.TemporaryDirectory())) / "fault"
        self.gateway = self.enterContext(Gateway(Ctl(self.members, env={
            "LD_PRELOAD": os.environ["TEST_RESOLVER"], "TEST_NAMES": str(self.names), "TEST_RESOLVER_FAULT": str(fault),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}), *(options or [LOOPBACK])))
        self.gateway.fault = fault
        return self.gateway

    def listen(self, host):
        return self.enterContext(Backend(host, port=self.port))

    def announce(self, service, host, instance=None, address=None, **check):
        """By default as Spring does, with the same ID on every host."""
        address = address or host
        self.put(REGISTER, {"Name": service, "ID": instance or f"{service}-8080", "Address": address, "Port": self.port,
                            "Check": {"HTTP": f"http://{address}:{self.port}/health", "Interval": "1s", **check}}, source=host)

    def addresses(self, service, query="?passing", gateway=None):
        return sorted(entry["Service"]["Address"] for entry in (gateway or self.gateway).get(f"/v1/health/service/{service}{query}").json)

    def expect_dns(self, **services):
        def resolve(service):
            command = ["dig", "-r", "+short", "@127.0.0.1", "-p", str(self.gateway.dns_port), f"{service}.service.conclave"]
            return sorted(subprocess.check_output(command, text=True).split())
        until(lambda: self.assertEqual({service: resolve(service) for service in services}, services) or True)

    def definitions(self):
        lines = self.ctl("get", "--prefix", "/gateway/v1/instances/", "--print-value-only").splitlines()
        return [json.loads(line) for line in lines]

    def age_failure(self, instance):
        """As if its check had failed for another two minutes."""
        until(lambda: self.checks()[f"service:{instance}"]["Output"])
        definition = json.loads(self.ctl("get", f"/gateway/v1/instances/{instance}", "--print-value-only"))
        definition["active_checks"][0]["failing_since_ms"] -= 120_000
        self.members[0].put(f"/gateway/v1/instances/{instance}", json.dumps(definition))


class AddressReuse(Fleet):
    def later(self):
        time.sleep(TOGETHER + 0.1)

    def together(self, host, *services):
        """Registers them until the machine was fast enough."""
        def attempt():
            begin = time.monotonic()
            for service in services:
                self.announce(service, host)
            return time.monotonic() - begin < TOGETHER
        until(attempt)

    def test_a_reuse_between_two_probes(self):
        self.start()
        process = self.listen(A)
        self.announce("shop", A, Interval="1h")
        self.expect_dns(shop=[A])
        self.later()
        process.server_close()
        self.listen(A)
        self.announce("billing", A, Interval="1h")
        self.expect_dns(shop=[], billing=[A])
        self.expect("shop-8080", "critical", "billing/billing-8080 registered this address and port later")
        self.assertEqual(self.addresses("shop"), [])
        self.assertIn("critical", self.ctl("get", "/services/shop/shop-8080"))
        until(lambda: "billing/billing-8080 registered this address and port later" in self.gateway.log())

    def test_an_instance_stays_registered_and_critical_until_it_registers_again(self):
        self.start()
        process = self.listen(A)
        self.announce("orders", A, DeregisterCriticalServiceAfter="1m")
        self.expect_dns(orders=[A])
        process.server_close()
        self.expect_dns(orders=[])
        self.later()
        process = self.listen(A)
        self.announce("admin", A)
        self.expect("orders-8080", "critical", "admin")
        key = "/gateway/v1/instances/orders-8080"
        definition = json.loads(self.ctl("get", key, "--print-value-only"))
        definition["port_taken"][1] -= 3_600_000
        self.members[0].put(key, json.dumps(definition))
        self.put("/v1/agent/service/deregister/admin-8080", source=A)
        process.wait_for_probes("health", count=4)
        self.assertEqual((self.addresses("orders"), self.addresses("orders", "")), ([], [A]))
        self.together(A, "admin", "orders")
        self.expect_dns(orders=[A], admin=[A])

    def test_an_instance_that_registers_again_takes_the_port_back(self):
        self.start()
        self.listen(A)
        for newer, older in (("shop", "billing"), ("billing", "shop"), ("shop", "billing")):
            self.later()
            self.announce(newer, A, Interval="1h")
            self.expect_dns(**{newer: [A], older: []})

    def test_an_instance_of_the_same_service_has_the_port_only_while_it_is_there(self):
        self.start()
        process = self.listen(A)
        self.announce("web", A, "old", Interval="1h")
        self.expect_passing("old")
        self.later()
        self.announce("web", A, "new")
        self.expect("old", "critical", "web/new")
        self.put(REGISTER, {"Name": "web", "ID": "new", "Address": A, "Port": 80}, source=A)
        self.expect_passing("old", "new")
        self.later()
        self.announce("web", A, "new")
        self.expect("old", "critical", "web/new")
        process.server_close()
        self.put("/v1/agent/service/deregister/new", source=A)
        self.expect("old", "critical", "connect")

    def test_expiry_protection_keeps_no_address_that_another_service_has_taken(self):
        self.start("--expiry-protection=1h")
        for host in (A, B, C, "127.0.0.5"):
            self.put(REGISTER, {"Name": "shop", "ID": host, "Address": host, "Port": 80, "Check": {"TTL": "1h", "Status": "passing"}})
        self.ctl("del", "--prefix", "/services/shop/")  # as their expiry would
        self.later()
        self.put(REGISTER, {"Name": "billing", "Address": A, "Port": 80})
        self.expect_dns(shop=[B, C, "127.0.0.5"], billing=[A])

    def test_each_host_has_its_own_loopback_addresses(self):
        gateways = {host: self.start(f"--advertise-address={host}") for host in (A, B)}
        for service, host, address in (("first", A, "127.0.0.1"), ("replaced", B, "localhost"), ("last", B, "127.0.0.1")):
            self.gateway = gateways[host]
            self.later()
            self.put(REGISTER, {"Name": service, "Address": address, "Port": 80})
        until(lambda: [self.addresses(service) for service in ("first", "replaced", "last")] == [["127.0.0.1"], [], ["127.0.0.1"]])

    def test_a_program_that_cannot_bind_the_port_does_not_take_it(self):
        self.listen(A)
        result = self.ctl.run("service", "register", "late", f"{A}:{self.port}", "--", "sh", "-c", "sleep 0.3; exit 3", code=3)
        self.assertIn("ended before the instance was registered", result.stderr)

    def test_a_newcomer_at_the_address_of_a_host_name(self):
        self.start()
        name = self.names / "old.test"
        name.write_text(A)
        for host in (A, B):
            self.listen(host)
        self.announce("orders", A, address="old.test")
        until(lambda: self.addresses("orders"))
        self.later()
        self.ctl.start(self, "service", "register", "sdk", f"{A}:{self.port}")
        self.expect("orders-8080", "critical", "sdk/")
        name.write_text(B)
        self.expect("orders-8080", "passing")

    def test_a_port_stays_shared_through_restarts(self):
        self.start()
        process = self.listen(A)
        self.together(A, "orders", "admin")
        self.announce("metrics", A, HTTP=f"http://{A}:{self.port}/metrics")
        until(lambda: any("orders" in one.get("port_shared_with", ()) for one in self.definitions()))
        self.put("/v1/agent/service/deregister/orders-8080", source=A)  # a script has registered admin, once
        for service in ("orders", "admin"):
            self.later()
            self.announce(service, A)
            process.wait_for_probes("health", count=4)
            self.expect_dns(orders=[A], admin=[A], metrics=[A])

    def test_instances_without_active_checks(self):
        self.start("--datacenter=dc1")
        for service, check in (("plain", None), ("beating", {"TTL": "1h", "Status": "passing"}), ("newest", None)):
            self.later()
            self.put(REGISTER, {"Name": service, "Address": A, "Port": 80, "Check": check})
        self.expect_dns(plain=[], beating=[], newest=[A])
        self.put("/v1/agent/check/pass/service:beating")  # it still runs
        self.put(REGISTER, {"Name": "witness", "Address": B, "Port": 80})
        self.later()
        self.put(REGISTER, {"Name": "other", "Address": B, "Port": 80})
        self.expect_dns(witness=[], plain=[], beating=[A], newest=[A])
        until(lambda: any("beating" in one.get("port_shared_with", ()) for one in self.definitions() if one["record"]["id"] == "newest"))

    def test_one_user_cannot_take_the_port_of_another(self):
        for user in ("red", "blue"):
            add_user(self.members[0], user, readwrite=prefix(f"/services/{user}"))
        enable_auth(self.members[0])
        self.start(LOOPBACK, f"--user=root:{password('root')}", "--anonymous-dns")
        for user, service in (("red", "red"), ("blue", "blue-old"), ("blue", "blue-new")):
            self.later()
            self.put(REGISTER, {"Name": service, "Address": A, "Port": 80}, source=A, X_Consul_Token=f"{user}:{password(user)}")
        self.expect_dns(**{"blue-old": [], "blue-new": [A], "red": [A]})


class Probers(Fleet):
    def test_the_last_address_is_probed_while_the_resolver_fails(self):
        first = self.start()
        (self.names / "web.test").write_text(A)
        process = self.listen(A)
        self.announce("web", A, "a", "web.test", DeregisterCriticalServiceAfter="1m")
        self.expect_passing("a")
        before = self.stored()
        second = self.start()
        for gateway in (first, second):
            gateway.fault.touch()
        self.announce("other", A, "new", "other.test", Status="passing")
        first.kill()
        until(lambda: second.metric("probed_instances") == 2)
        process.wait_for_probes("health", count=3)
        self.assertEqual((self.stored("/services/web/"), self.addresses("other")), (before, ["other.test"]))
        process.server_close()
        self.expect("a", "critical", "connect")

    def check_witness_is_needed(self, address, witness):
        self.announce("web", A, "cut-off", address, Timeout="200ms", DeregisterCriticalServiceAfter="1m")
        self.age_failure("cut-off")
        time.sleep(4)  # four probes
        self.assertEqual(self.addresses("web", ""), [address])
        self.listen(B)
        self.announce("other", B, address=witness)
        until(lambda: not self.addresses("web", ""))

    def test_a_prober_that_reaches_nothing_deregisters_nothing(self):
        self.start()
        self.enterContext(socket.create_server((A, self.port), backlog=0))
        self.put(REGISTER, self.body("local") | {"Name": "local"})  # on the gateway's host, so it proves nothing
        self.enterContext(socket.create_connection((A, self.port)))  # with a full backlog, the kernel drops packets
        self.check_witness_is_needed(A, B)

    def test_a_prober_that_resolves_nothing_deregisters_nothing(self):
        self.start()
        self.listen(C)
        self.announce("numeric", C)
        (self.names / "other.test").write_text(B)
        self.check_witness_is_needed("web.test", "other.test")

    def test_an_unprobed_instance_is_used_only_while_no_probed_one_passes(self):
        lost = self.start(f"--check-networks={A}/32")
        process = self.listen(A)
        for service in ("web", "alone"):
            self.announce(service, A, Timeout="2s")
        self.start("--datacenter=dc1")  # it runs no checks
        self.expect_dns(web=[A], alone=[A])
        lost.kill()
        process.server_close()
        self.expect("alone-8080", "warning", "no gateway runs the check")
        until(lambda: self.addresses("alone") + self.addresses("web") == [])
        self.expect_dns(web=[A], alone=[A])

        self.start(f"--check-networks={B}/32")
        probed = self.listen(B)
        self.announce("web", B)
        self.expect_dns(web=[B], alone=[A])
        probed.statuses["/health"] = 503
        self.expect_dns(web=[A])
        probed.statuses.clear()
        self.listen(A)
        self.start(f"--check-networks={A}/32")
        self.expect_dns(web=[A, B], alone=[A])
        until(lambda: self.addresses("alone") == [A])


if __name__ == "__main__":
    unittest.main()
