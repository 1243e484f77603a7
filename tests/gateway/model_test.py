"""Seeded histories of registrations, crashes, address reuse, resolver failures and gateway kills, against real gateways.

Once a history has settled, each service must list exactly its live instances. CONCLAVE_SIM_FIRST and CONCLAVE_GATEWAY_SEEDS
choose the seeds.

The model keeps to what a gateway can observe: an address is reused only after a probe has found it silent, except that two
instances may swap theirs at once, and then run until a gateway has noticed that.
"""
import os
import random
import time
import unittest
from dataclasses import dataclass

from checks_test import Backend
from gateway_case import until
from liveness_test import Fleet

HOSTS = [f"127.0.0.{number}" for number in range(2, 8)]
PROGRAMS = [("orders",), ("billing",), ("stock",), ("api", "admin")]  # the services that one process registers
STEPS = 40


@dataclass
class Process:
    services: tuple[str, ...]
    suffix: str  # of its IDs
    address: str
    backend: Backend
    started: float


class Model(Fleet):
    def setUp(self):
        super().setUp()
        self.gateways = [self.start(), self.start()]
        self.live, self.history = {}, []

    def launch(self, host, services, suffix="8080", named=False):
        address = f"host-{len(self.history)}.test" if named else host
        if named:
            (self.names / address).write_text(host)
        backend = self.listen(host)
        for service in services:
            self.announce(service, host, f"{service}-{suffix}", address, DeregisterCriticalServiceAfter="1m")
        self.live[host] = Process(services, suffix, address, backend, time.monotonic())

    def end(self, host):
        process = self.live.pop(host)
        process.backend.server_close()
        (self.names / process.address).unlink(missing_ok=True)

    def stored_at(self, address):
        return [one for one in self.definitions() if one["record"]["address"] == address]

    def until_probed(self, host):
        """Until all its services pass, and have noted each other. A new name needs a working resolver."""
        process = self.live[host]
        if process.address != host and not all(one["active_checks"][0].get("addresses") for one in self.stored_at(process.address)):
            self.repair_resolvers()
        until(lambda: sum(one["active_checks"][0]["status"] == "passing" and one["record"]["id"].startswith(f"{service}-{process.suffix}")
                          and set(process.services) <= {service, *one["active_checks"][0].get("port_shared_with", ())}
                          for one in self.stored_at(process.address) for service in process.services) == len(process.services))

    def until_alone(self, host):
        until(lambda: sum("superseded_ms" not in one["active_checks"][0] for one in self.stored_at(host)) == 1)

    def repair_resolvers(self):
        for gateway in self.gateways:
            gateway.fault.unlink(missing_ok=True)

    def do_start(self):
        if free := [host for host in HOSTS if host not in self.live]:
            host = self.dice.choice(free)
            until(lambda: not any(one["active_checks"][0].get("responds") for one in self.stored_at(host)))
            suffix = self.dice.choice(["8080", "8080", f"n{len(self.history)}x"])
            self.launch(host, self.dice.choice(PROGRAMS), suffix, named=self.dice.random() < 0.25)
            return host, self.live[host].services, suffix, self.live[host].address

    def do_crash(self):
        if self.live:
            host = self.dice.choice(sorted(self.live))
            self.until_probed(host)
            self.end(host)
            return host

    def do_stop(self):
        if self.live:
            host = self.dice.choice(sorted(self.live))
            self.until_probed(host)
            for service in self.live[host].services:
                self.put(f"/v1/agent/service/deregister/{service}-{self.live[host].suffix}", source=host)
            self.end(host)
            return host

    def do_swap(self):
        movable = {one.services: host for host, one in sorted(self.live.items())
                   if one.address == host and one.suffix == "8080" and len(one.services) == 1}
        if len(movable) >= 2:
            (first, a), (second, b) = self.dice.sample(sorted(movable.items()), 2)
            for host in (a, b):
                self.until_probed(host)
                self.until_alone(host)
                time.sleep(max(0.0, self.live[host].started + 1.1 - time.monotonic()))
            self.end(a)
            self.end(b)
            self.launch(b, first)
            self.launch(a, second)
            self.until_alone(a)
            self.until_alone(b)
            return a, b

    def do_toggle_resolver(self):
        fault = self.dice.choice(self.gateways).fault
        fault.unlink() if fault.exists() else fault.touch()
        return fault.exists()

    def do_kill_gateway(self):
        self.gateways.pop(self.dice.randrange(2)).kill()
        self.gateways.append(self.start())

    def check(self, seed):
        try:
            self.play(seed)
        except AssertionError as error:
            error.add_note(f"This was after {self.history}, with {self.definitions()}")
            raise

    def play(self, seed):
        self.dice = random.Random(seed)
        actions = {self.do_start: 8, self.do_crash: 4, self.do_stop: 1, self.do_swap: 3, self.do_toggle_resolver: 2, self.do_kill_gateway: 1}
        for _ in range(STEPS):
            action, = self.dice.choices(list(actions), list(actions.values()))
            self.gateway = self.dice.choice(self.gateways)
            self.history.append((action.__name__, action()))
            time.sleep(self.dice.choice([0, 0, 0.1, 0.5]))
        self.repair_resolvers()

        def settled():
            for gateway in self.gateways:
                for service in sum(PROGRAMS, ()):
                    expected = sorted(one.address for one in self.live.values() if service in one.services)
                    self.assertEqual(self.addresses(service, gateway=gateway), expected, service)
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
