"""The address of an instance that registers from loopback without one. Runs in private network namespaces."""
import json
import socket
import subprocess
import tempfile
import unittest

from ctl_harness import SERVER, Ctl
from gateway_case import ids, until
from gateway_harness import Gateway
from namespaces import CONTROLLER, Network, isolate, run
from ports import has_ipv6

REGISTER = "/v1/agent/service/register"
OWN_IPV6, REMOTE_IPV6 = "2001:db8::fe", "2001:db8::1"


class OwnAddress(unittest.TestCase):
    """The gateway runs on the test's own host, which also has an address that is not on the route to the cluster."""

    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.remote = cls.network.add("remote")
        run("ip", "address", "add", "198.51.100.1/32", "dev", "lo")

    def member(self, client, peer="127.0.0.1", *flags, host=None):
        data = self.enterContext(tempfile.TemporaryDirectory())
        process = self.enterContext(subprocess.Popen(
            [*(self.network.on(host) if host else []), SERVER, "--name", host or "local", "--data-dir", f"{data}/data",
             f"--listen-client-urls=http://{client}:2379", f"--advertise-client-urls=http://{client}:2379",
             "--listen-peer-urls=http://0.0.0.0:2380", f"--initial-advertise-peer-urls=http://{peer}:2380",
             f"--initial-cluster={host or 'local'}=http://{peer}:2380", *flags], stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)

    def gateway(self, endpoints, *options, wait=True):
        self.ctl = Ctl((), f"--endpoints={endpoints}", "--command-timeout=30s")
        return self.enterContext(Gateway(self.ctl, *options, wait=wait))

    def published(self, gateway, name="web", **fields):
        response = gateway.put(REGISTER, {"Name": name, "Port": 80, **fields})
        self.assertEqual(response.status, 200, response.text)
        return gateway.get(f"/v1/agent/service/{name}").json["Address"]

    def test_cluster_on_another_host(self):
        self.member(self.remote, host="remote")
        for number, endpoints in enumerate((f"http://{self.remote}:2379", "remote.test:2379", "127.0.0.1:1,gone.test:1,remote.test:2379")):
            gateway = self.gateway(endpoints)
            self.assertEqual(self.published(gateway, f"web{number}"), CONTROLLER)
        self.assertEqual(json.loads(self.ctl("get", "/gateway/v1/instances/web0", "--print-value-only"))["registered_from"],
                         f"127.0.0.1@{socket.gethostname()}")
        self.assertEqual(self.published(gateway, "explicit", Address="127.0.0.1"), "127.0.0.1")
        self.assertEqual(self.published(self.gateway("remote.test:2379", "--advertise-address=198.51.100.1")), "198.51.100.1")

    def test_near_the_agent_needs_no_registration_at_this_gateway(self):
        self.member(self.remote, host="remote")
        first = self.gateway("remote.test:2379")
        for name, address in (("a", "192.0.2.10"), ("b", ""), ("c", "192.0.2.11")):
            self.assertEqual(first.put(REGISTER, {"Name": "web", "ID": name, "Address": address, "Port": 80}).status, 200)
        second = self.gateway("remote.test:2379")
        until(lambda: ids(second.get("/v1/health/service/web?near=_agent"))[0] == "b")

    def test_ipv6(self):
        if not has_ipv6():  # not a decorator, which would run before the namespace's loopback is up
            self.skipTest("no IPv6")
        run("ip", "address", "add", f"{OWN_IPV6}/64", "dev", "switch", "nodad")
        run(*self.network.on("remote"), "ip", "address", "add", f"{REMOTE_IPV6}/64", "dev", "eth0", "nodad")
        self.member(f"[{REMOTE_IPV6}]", host="remote")
        self.assertEqual(self.published(self.gateway(f"http://[{REMOTE_IPV6}]:2379")), OWN_IPV6)

    def test_local_member_of_a_cluster_on_several_hosts(self):
        cluster = f"--initial-cluster=local=http://{CONTROLLER}:2380,remote=http://{self.remote}:2380"
        self.member("127.0.0.1", CONTROLLER, cluster)
        self.member("127.0.0.1", self.remote, cluster, host="remote")
        self.assertEqual(self.published(self.gateway("127.0.0.1:2379")), CONTROLLER)

    def test_cluster_on_loopback_until_it_grows(self):
        self.member("127.0.0.1")
        gateway = self.gateway("127.0.0.1:2379")
        self.assertEqual(self.published(gateway), "127.0.0.1")
        self.network.hanging.add("remote")
        self.addCleanup(self.network.hanging.clear)
        self.ctl("member", "add", "remote", "--learner", "--peer-urls=http://remote.test:2380")
        response = gateway.put(REGISTER, {"Name": "web", "Port": 80})
        self.assertEqual((response.status, "--advertise-address" in response.text), (503, True))
        self.assertEqual(self.published(gateway, "explicit", Address="192.0.2.10"), "192.0.2.10")
        self.network.hanging.clear()
        until(lambda: gateway.put(REGISTER, {"Name": "web", "Port": 80}).status == 200)
        self.assertEqual(list(gateway.get("/v1/agent/services").json), ["explicit", "web"])
        self.assertEqual(gateway.get("/v1/agent/service/web").json["Address"], CONTROLLER)

    def test_cluster_that_is_down_at_the_start(self):
        gateway = self.gateway("late.test:2379", wait=False)
        self.assertEqual(gateway.put(REGISTER, {"Name": "web", "Port": 80}).status, 503)
        self.member(self.network.add("late"), host="late")
        until(lambda: gateway.get("/readyz").status == 200)
        self.assertEqual(self.published(gateway), CONTROLLER)

    def test_a_check_of_localhost_probes_the_published_address(self):
        self.member(self.remote, host="remote")
        gateway = self.gateway("remote.test:2379", "--check-networks=192.0.2.0/24")
        for name, host, status in (("reachable", CONTROLLER, "passing"), ("private", "127.0.0.1", "critical")):
            port = self.enterContext(socket.create_server((host, 0))).getsockname()[1]
            check = {"TCP": f"localhost:{port}", "Interval": "1s", "Status": "critical" if status == "passing" else "passing"}
            self.assertEqual(self.published(gateway, name, Port=port, Check=check), CONTROLLER)
            until(lambda name=name, status=status: gateway.get("/v1/agent/checks").json[f"service:{name}"]["Status"] == status)


if __name__ == "__main__":
    isolate("gateway_own_address")
    unittest.main()
