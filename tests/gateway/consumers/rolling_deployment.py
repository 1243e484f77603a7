"""The scenario that every balancing consumer runs: a drain, then a rolling deployment during which the leader is killed."""
import http.client
import os
import re
import subprocess
import threading
import time

from cluster import eventually
from ctl_harness import TIMEOUT
from programs import SECTION, ProgramTest, fetch

DRAIN_LIMIT = 3


def instance_id(address: str) -> str:
    return address.replace(":", "-")


class Traffic(threading.Thread):
    """Sends requests to a consumer, without retries. A response is the address of an instance."""

    def __init__(self, name: str, port: int) -> None:
        super().__init__(name=name)
        self.port, self.stopped = port, threading.Event()
        self.calls: list[tuple[float, str]] = []
        self.failures: list[str] = []

    def run(self) -> None:
        while not self.stopped.wait(0.01):
            sent = time.monotonic()
            try:
                self.calls.append((sent, fetch(self.port)))
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(f"{time.strftime('%T')} {error!r}")

    def stop(self) -> None:
        self.stopped.set()
        self.join()

    def reaches(self, addresses: list[str], since: float) -> None:
        """Waits for calls to all of these instances and no others. pick_first calls only one of them."""

        def reached() -> bool:
            recent = [address for sent, address in self.calls[-30:] if sent > since]
            wanted = 1 if self.name == "pick_first" else len(addresses)
            assert len(set(recent)) == wanted and set(recent) <= set(addresses), (set(recent), self.failures[-1:])
            return len(recent) == 30

        eventually(reached, TIMEOUT, f"{self.name} calls {addresses}")


class DeploymentTest(ProgramTest):
    size = 3

    def instance(self, address: str) -> subprocess.Popen[bytes]:
        options = [f"--{name}={value}" for name, value in re.findall(r"--(tag) '?([^ ']+)", SECTION) +
                   re.findall(r"--(drain-time) (\w+)", SECTION)]
        return self.start(*self.ctl.command, "service", "register", "web", address, "--id", instance_id(address), *options,
                          f"--check=http://{address}/", "--check-interval=200ms", "--", os.environ["TEST_GO"], "backend", address)

    def deploy(self, consumers: dict[str, int], old: list[str], new: list[str]) -> None:
        """`consumers` maps names to ports. They have started before the service exists."""
        traffic = [Traffic(*consumer) for consumer in consumers.items()]

        def all_reach(addresses: list[str], delay: float = 0) -> None:
            since = time.monotonic() + delay
            for consumer in traffic:
                consumer.reaches(addresses, since)

        running = {address: self.instance(address) for address in old}
        for consumer in traffic:
            eventually(lambda port=consumer.port: fetch(port), TIMEOUT, f"{consumer.name} finds an instance")
            consumer.start()
            self.addCleanup(consumer.stop)
        all_reach(old)

        # The drained instance keeps responding, so only discovery can move the requests.
        drained = fetch(consumers["pick_first"]) if "pick_first" in consumers else old[0]
        self.ctl("service", "drain", "web", instance_id(drained))
        start = time.monotonic()
        all_reach([address for address in old if address != drained], DRAIN_LIMIT)
        delays = [max(sent for sent, address in consumer.calls if address == drained) - start for consumer in traffic]
        self.ctl("service", "undrain", "web", instance_id(drained))
        all_reach(old)

        for leaving, joining in zip(old, new, strict=True):
            running[joining] = self.instance(joining)
            all_reach(list(running))
            if leaving == old[0]:
                self.cluster.leader().kill()  # the election delays the drain
            running[leaving].terminate()
            self.assertEqual(running.pop(leaving).wait(TIMEOUT), 0)
        all_reach(new)

        for consumer, delay in zip(traffic, delays, strict=True):
            consumer.stop()
            print(f"{consumer.name}: drained in {max(delay, 0):.2f} s; {len(consumer.calls)} requests succeeded, "
                  f"{len(consumer.failures)} failed")
            with self.subTest(consumer.name):
                self.assertEqual(consumer.failures, [])
                self.assertLess(delay, DRAIN_LIMIT)
        self.drain_all(consumers, new)

    def drain_all(self, consumers: dict[str, int], addresses: list[str]) -> None:
        """A consumer must fail requests rather than keep its last list."""
        for address in addresses:
            self.ctl("service", "drain", "web", instance_id(address))
        time.sleep(DRAIN_LIMIT)
        for name, port in consumers.items():
            with self.subTest(f"{name} without instances"):
                self.assertRaises(http.client.HTTPException, fetch, port)
