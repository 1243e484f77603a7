"""Debian's HAProxy and nginx, and grpc-go, through a deployment."""
import os
import unittest

from ctl_harness import url
from gateway_harness import Gateway
from ports import reserve_port
from programs import installed, snippet
from rolling_deployment import DeploymentTest


class Balancers(DeploymentTest):
    def test_instances_with_one_port(self):
        gateway, port = self.enterContext(Gateway(self.ctl)), reserve_port()
        consumers = {"haproxy": self.haproxy(gateway),
                     "nginx": self.nginx(installed("nginx"), snippet("set $web", gateway).replace(":8080", f":{port}"))}
        for policy in ("round_robin", "pick_first"):
            consumers[policy] = reserve_port()
            self.start(os.environ["TEST_GO"], "grpc", f"127.0.0.1:{consumers[policy]}", policy, *map(url, self.members))
        addresses = [f"127.0.0.{host}:{port}" for host in range(1, 5)]
        self.deploy(consumers, addresses[:2], addresses[2:])


if __name__ == "__main__":
    unittest.main()
