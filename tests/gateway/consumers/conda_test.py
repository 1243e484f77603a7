"""The consumers that Debian lacks: Traefik, an nginx that reads SRV records, and Prometheus with Consul discovery."""
import time
import unittest

from cluster import eventually
from ctl_harness import TIMEOUT, Ctl
from gateway_harness import Gateway
from ports import reserve_port
from programs import ProgramTest, conda, fetch, snippet
from rolling_deployment import DRAIN_LIMIT, DeploymentTest


class Balancers(DeploymentTest):
    def test_instances_on_one_host(self):
        gateway = self.enterContext(Gateway(self.ctl))
        consumers = {"nginx": self.srv_nginx(snippet("upstream", gateway)), "traefik": self.traefik(gateway), "haproxy": self.haproxy(gateway)}
        addresses = [f"127.0.0.1:{reserve_port()}" for _ in range(6)]
        self.deploy(consumers, addresses[:3], addresses[3:])

    def test_proxies_follow_a_gateway_that_has_returned_errors(self):
        address, listen = f"127.0.0.1:{reserve_port()}", f"--dns-listen=127.0.0.1:{reserve_port()}"
        with Gateway(self.ctl, listen) as gateway:
            consumers = {"nginx": self.srv_nginx(snippet("upstream", gateway)), "haproxy": self.haproxy(gateway)}
            instance = self.instance(address)
            for port in consumers.values():
                eventually(lambda port=port: fetch(port), TIMEOUT, "an instance")
        with Gateway(Ctl((), f"--endpoints=127.0.0.1:{reserve_port()}"), listen, wait=False):
            time.sleep(DRAIN_LIMIT)
            self.assertEqual([fetch(port) for port in consumers.values()], [address] * 2)
        with Gateway(self.ctl, listen):
            self.drain_all(consumers, [address])
        instance.terminate()
        instance.wait(TIMEOUT)


class Prometheus(ProgramTest):
    def test_both_jobs(self):
        consul, http = self.prometheus(conda("prometheus"), snippet("scrape_configs", self.gateway_with_instance()), 2)
        self.assertEqual({consul["__address__"], http["__address__"]}, {f"127.0.0.1:{self.members[0].port}"})
        self.assertEqual([consul[f"__meta_consul_{name}"] for name in ("service", "dc", "health", "service_metadata_zone")],
                         ["web", "dc1", "passing", "east"])

    def test_a_crash_raises_an_alert_in_both_jobs(self):
        self.check_crash_alert(conda("prometheus"), 2)


if __name__ == "__main__":
    unittest.main()
