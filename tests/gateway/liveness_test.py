"""Reused addresses, failing resolvers and missing probers. Every name resolves to a loopback address."""
import json
import os
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from checks_test import LOOPBACK, REGISTER, Backend, ChecksTest
from ctl_harness import Ctl
from gateway_case import until
from gateway_harness import Gateway
from ports import reserve_port

A, B, C = "127.0.0.2", "127.0.0.3", "127.0.0.4"


class Fleet(ChecksTest):
    """Processes that all listen on one port, each at its own address."""

    def setUp(self):
        super().setUp()
        self.port = reserve_port()
        self.names = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, networks=LOOPBACK):
        """The gateway's resolver fails while its file `fault` exists."""
        fault = Path(self.enterContext(tempfile.TemporaryDirectory())) / "fault"
        self.gateway = self.enterContext(Gateway(Ctl(self.members, env={
            "LD_PRELOAD": os.environ["TEST_RESOLVER"], "TEST_NAMES": str(self.names), "TEST_RESOLVER_FAULT": str(fault),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}), networks))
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
    def swap(self, interval, while_down):
        self.start()
        processes = self.listen(A), self.listen(B)
        self.announce("orders", A, Interval=interval)
        self.announce("billing", B, Interval=interval)
        self.expect_dns(orders=[A], billing=[B])
        time.sleep(1.1)  # registrations within a second may come from one process
        for process in processes:
            process.server_close()
        while_down()
        for service, host in (("orders", B), ("billing", A)):
            self.listen(host)
            self.announce(service, host, Interval=interval)
        until(lambda: [self.addresses(service, "") for service in ("orders", "billing")] == [[B], [A]])
        self.expect_dns(orders=[B], billing=[A])
        until(lambda: "has lost its address and port" in self.gateway.log())

    def test_swapped_addresses_after_a_crash(self):
        self.swap("1s", lambda: self.expect_dns(orders=[], billing=[]))

    def test_swapped_addresses_between_two_probes(self):
        self.swap("1h", lambda: None)

    def test_a_newcomer_that_registers_before_it_listens_at_the_address_of_a_host_name(self):
        self.start()
        (self.names / "old.test").write_text(A)
        process = self.listen(A)
        self.announce("orders", A, address="old.test")
        until(lambda: self.addresses("orders"))
        time.sleep(1.1)  # registrations within a second may come from one process
        process.server_close()
        self.announce("billing", A)
        until(lambda: not self.addresses("orders"))
        self.listen(A)
        self.expect("orders-8080", "critical", "another instance")
        self.expect_dns(orders=[], billing=[A])

    def test_a_port_stays_shared_through_restarts(self):
        self.start()
        processes = {}
        for host, services in ((A, ("orders", "admin")), (B, ("admin", "orders")), (C, ("orders",))):
            processes[host] = self.listen(host)
            for service in services:
                self.announce(service, host)
                time.sleep(1.1)
        until(lambda: sum("port_shared_with" in one["active_checks"][0] for one in self.definitions()) == 4)
        self.put("/v1/agent/service/deregister/orders-8080", source=A)  # a script has registered admin, once
        processes[A].server_close()
        self.expect_dns(orders=[B, C], admin=[B])
        restarted = self.listen(A)
        self.announce("orders", A)
        restarted.wait_for_probes("health", count=6)
        self.expect_dns(orders=[A, B, C], admin=[A, B])

    def test_an_instance_that_registers_again_comes_back(self):
        self.start()
        process = self.listen(A)
        self.announce("orders", A)
        self.expect_dns(orders=[A])
        process.server_close()
        self.expect_dns(orders=[])
        process = self.listen(A)
        self.ctl.start(self, "service", "register", "sdk", f"{A}:{self.port}")
        self.expect("orders-8080", "critical", "another instance")
        self.announce("orders", A)
        process.wait_for_probes("health", count=3)
        self.expect_dns(orders=[A], sdk=[A])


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

    def test_an_unprobed_instance_leaves_while_probed_ones_pass(self):
        lost = self.start(f"--check-networks={A}/32")
        process = self.listen(A)
        for service in ("web", "alone"):
            self.announce(service, A, Timeout="2s")
        self.start(f"--check-networks={B}/32")
        probed = self.listen(B)
        self.announce("web", B)
        self.expect_dns(web=[A, B], alone=[A])
        # An instance of which only one check runs is no reason to withhold the other.
        (self.names / "half.test").write_text(B)
        self.announce("half", B, address="half.test")
        until(lambda: self.addresses("half"))
        self.gateway.fault.touch()
        self.put("/v1/agent/check/register", {"Name": "unresolved", "ServiceID": "half-8080", "Status": "passing", "Interval": "1s",
                                              "Timeout": "1s", "TCP": f"half.test:{self.port}"})
        half = self.stored("/services/half/")
        lost.kill()
        process.server_close()
        self.expect_dns(web=[B], alone=[A])
        self.assertIn("no gateway runs the check", self.ctl("get", "/services/web/web-8080"))
        self.assertEqual(self.stored("/services/half/"), half)
        probed.statuses["/health"] = 503
        self.expect_dns(web=[A])
        probed.statuses.clear()
        self.expect_dns(web=[B])
        self.listen(A)
        self.start(f"--check-networks={A}/32")
        self.expect_dns(web=[A, B], alone=[A])


if __name__ == "__main__":
    unittest.main()
