"""The consumers that Debian lacks: Traefik, an nginx that reads SRV records, and Prometheus with Consul discovery."""
import unittest

from gateway_harness import Gateway
from ports import reserve_port
from programs import ProgramTest, conda, snippet
from rolling_deployment import DeploymentTest


class Balancers(DeploymentTest):
    def test_instances_on_one_host(self):
        gateway = self.enterContext(Gateway(self.ctl))
        nginx = self.nginx(conda("nginx"), "location / { proxy_pass http://web; }", snippet("upstream", gateway))
        consumers = {"nginx": nginx, "traefik": self.traefik(gateway), "haproxy": self.haproxy(gateway)}
        addresses = [f"127.0.0.1:{reserve_port()}" for _ in range(6)]
        self.deploy(consumers, addresses[:3], addresses[3:])


class Prometheus(ProgramTest):
    def test_both_jobs(self):
        consul, http = self.prometheus(conda("prometheus"), snippet("scrape_configs", self.gateway_with_instance()), 2)
        self.assertEqual({consul["__address__"], http["__address__"]}, {f"127.0.0.1:{self.members[0].port}"})
        self.assertEqual([consul[f"__meta_consul_{name}"] for name in ("service", "dc", "health", "service_metadata_zone")],
                         ["web", "dc1", "passing", "east"])


if __name__ == "__main__":
    unittest.main()
