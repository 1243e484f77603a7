"""Consul's Go client with a token and two gateways. tests/clients/go/consumers/consul.go has the scenario."""
import os
import re
import subprocess
import unittest

from ctl_harness import TIMEOUT, Ctl, read_until
from gateway_harness import Gateway
from programs import ROOT, SECTION, ProgramTest


class GoClient(ProgramTest):
    def test_scenario(self):
        self.ctl("put", "config/shop/greeting", "hello")
        self.grant("shop", "config/shop/", "/services/shop/")
        self.enable_authentication()
        ctl = Ctl(self.members, "--user=gateway:secret")
        first, second = (f"127.0.0.1:{self.enterContext(Gateway(ctl, '--kv-prefix=config/')).port}" for _ in range(2))
        client = self.start(os.environ["TEST_GO"], "consul", second, stdout=subprocess.PIPE,
                            CONSUL_HTTP_ADDR=first, CONSUL_HTTP_TOKEN="shop:secret")
        read_until(client.stdout.fileno(), b"waiting")
        self.ctl("--user=root:secret", "put", "config/shop/greeting", "welcome")
        self.assertEqual(client.wait(TIMEOUT), 0)

    def test_the_programs_contain_the_go_snippets(self):
        source = "".join(path.read_text() for path in (ROOT / "tests/clients/go/consumers").glob("*.go"))
        grpc, consul = re.findall(r"(?s)```go\n(.*?)```", SECTION)
        self.assertEqual([line for line in (grpc + consul).splitlines() if line.strip() not in source], [])


if __name__ == "__main__":
    unittest.main()
