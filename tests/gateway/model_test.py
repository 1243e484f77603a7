"""Seeded histories of registrations, crashes, address reuse, resolver failures and gateway kills, against real gateways.

Processes crash and addresses are reused at any moment. Once a history has settled, every live instance must pass, and no crashed one.
The exception is part of the rule: services that have registered a port together count as one process, so one may pass the other's check.
CONCLAVE_SIM_FIRST and CONCLAVE_GATEWAY_SEEDS choose the seeds.
"""
import os
import random
import time
import unittest
from dataclasses import dataclass

from checks_test import REGISTER, Backend
from gateway_case import until
from liveness_test import TOGETHER, Fleet

HOSTS = [f"127.0.0.{number}" for number in range(2, 8)]
PROGRAMS = [("orders",), ("billing",), ("stock",), ("users",), ("search",), ("api", "admin")]  # the services of one process
STEPS = 40


@dataclass(frozen=True)
class Registration:
    service: str
    id: str
    host: str
    address: str
    sent: float
    confirmed: float


@dataclass
class Process:
    registrations: list[Registration]
    backend: Backend


class Model(Fleet):
    def setUp(self):
        super().setUp()
        self.gateways = [self.start(), self.start()]
        self.live, self.history, self.registrations = {}, [], []

    def submit(self, service, instance, host, address):
        """Returns None if the ID is refused. A gateway cannot tell a restart from a second instance before it has resolved a name."""
        sent = time.monotonic()
        check = {"HTTP": f"http://{address}:{self.port}/health", "Interval": "1s", "DeregisterCriticalServiceAfter": "1m"}
        response = self.gateway.put(REGISTER, {"Name": service, "ID": instance, "Address": address, "Port": self.port, "Check": check}, source=host)
        if response.status == 409 and any((one.id, one.host) == (instance, host) and one.address != host for one in self.registrations):
            return None
        self.assertEqual(response.status, 200, response.text)
        self.registrations.append(Registration(service, instance, host, address, sent, time.monotonic()))
        return self.registrations[-1]

    def launch(self, host, services, suffix="8080", named=False):
        address = f"host-{len(self.history)}.test" if named else host
        if named:
            (self.names / address).write_text(host)
        backend = self.listen(host)

        def register_together():  # a stall of the machine can part them
            begin = time.monotonic()
            accepted = [self.submit(service, f"{service}-{suffix}", host, address) for service in services]
            self.live[host] = Process([one for one in accepted if one], backend)
            return time.monotonic() - begin < TOGETHER
        until(register_together)

    def end(self, host):
        process = self.live.pop(host)
        process.backend.server_close()
        for one in process.registrations:
            (self.names / one.address).unlink(missing_ok=True)
        return process

    def do_start(self):
        """At a free address, or in place of a process that crashes just then."""
        host = self.dice.choice(HOSTS)
        if host in self.live:
            self.end(host)
        arguments = host, self.dice.choice(PROGRAMS), self.dice.choice(["8080", "8080", f"n{len(self.history)}x"]), self.dice.random() < 0.25
        self.launch(*arguments)
        return arguments

    def do_crash(self):
        if self.live:
            host = self.dice.choice(sorted(self.live))
            self.end(host)
            return host

    def do_stop(self):
        if self.live:
            host = self.dice.choice(sorted(self.live))
            for one in self.live[host].registrations:
                self.put(f"/v1/agent/service/deregister/{one.id}", source=host)
            self.end(host)
            return host

    def do_swap(self):
        if len(self.live) >= 2:
            hosts = self.dice.sample(sorted(self.live), 2)
            for host, process in zip(reversed(hosts), [self.end(host) for host in hosts], strict=True):
                self.launch(host, [one.service for one in process.registrations])
            return hosts

    def do_toggle_resolver(self):
        fault = self.dice.choice(self.gateways).fault
        fault.unlink() if fault.exists() else fault.touch()
        return fault.exists()

    def do_kill_gateway(self):
        self.gateways.pop(self.dice.randrange(2)).kill()
        self.gateways.append(self.start())

    def partners(self, host):
        """The pairs of services that may have registered together at `host`, given when each request was sent and confirmed."""
        rounds = []
        for one in (one for one in self.registrations if one.host == host):
            if not rounds or one.sent - rounds[-1][-1].confirmed > TOGETHER + 0.001:  # the gateway counts whole milliseconds
                rounds.append([])
            rounds[-1].append(one)
        return {(a.service, b.service) for members in rounds for a in members for b in members if a is not b}

    def expected(self, service):
        """The instances that must pass, and the crashed ones that may, each as its ID and address."""
        live = {(one.id, one.address) for process in self.live.values() for one in process.registrations if one.service == service}
        partners = {host for host, process in self.live.items()
                    if all((service, one.service) in self.partners(host) for one in process.registrations)}
        return live, {(one.id, one.address) for one in self.registrations if one.service == service and one.address in partners}

    def check(self, seed):
        try:
            self.play(seed)
        except AssertionError as error:
            error.add_note(f"This was after {self.history} and {self.registrations}, with {self.definitions()}")
            raise

    def play(self, seed):
        self.dice = random.Random(seed)
        actions = {self.do_start: 8, self.do_crash: 2, self.do_stop: 1, self.do_swap: 2, self.do_toggle_resolver: 2, self.do_kill_gateway: 1}
        for _ in range(STEPS):
            action, = self.dice.choices(list(actions), list(actions.values()))
            self.gateway = self.dice.choice(self.gateways)
            self.history.append((action.__name__, action()))
            time.sleep(self.dice.choice([0, 0, 0.1, 0.5, 1, TOGETHER + 0.1]))
        for gateway in self.gateways:
            gateway.fault.unlink(missing_ok=True)

        def settled():
            for gateway in self.gateways:
                for service in sum(PROGRAMS, ()):
                    passing = {(entry["Service"]["ID"].split("@")[0], entry["Service"]["Address"])
                               for entry in gateway.get(f"/v1/health/service/{service}?passing").json}
                    live, partners = self.expected(service)
                    self.assertEqual(passing - (partners - live), live, service)
            return True

        # A dead instance at a reused address turns passing only at its next probe.
        until(lambda: len(self.stored("/gateway/v1/probers/")) == 2)
        time.sleep(3)
        until(settled)
        time.sleep(2)
        settled()


FIRST = int(os.environ.get("CONCLAVE_SIM_FIRST", "1"))
for number in range(FIRST, FIRST + int(os.environ.get("CONCLAVE_GATEWAY_SEEDS", "2"))):
    setattr(Model, f"test_seed_{number}", lambda self, seed=number: self.check(seed))

if __name__ == "__main__":
    unittest.main()
