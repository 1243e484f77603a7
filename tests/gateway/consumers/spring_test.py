"""The application in spring/, on a real Consul and on the gateway."""
import csv
import functools
import json
import os
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from cluster import eventually
from ctl_harness import TIMEOUT, Ctl, read_until, url
from gateway_harness import Gateway
from ports import reserve_port
from programs import ProgramTest, fetch, installed, snippet

TTL = 5
CHECK_INTERVAL = 10  # Spring's default


@functools.cache
def build(boot, cloud):
    directory = shutil.copytree(Path(__file__).parent / "spring", Path(os.environ["TEST_WORK"], f"spring-{cloud}"),
                                dirs_exist_ok=True)
    pom = directory / "pom.xml"
    pom.write_text(pom.read_text().replace("${boot.version}", boot).replace("${cloud.version}", cloud))
    subprocess.run([installed("mvn"), "-B", "-q", "package"], cwd=directory, check=True)
    return directory / "target/shop-1.jar"


class Spring2025(ProgramTest):
    versions = ("3.5.16", "2025.0.0")

    def run_shop(self, agent, publish, **variables):
        """Starts the application, which must find "orders" and reload its configuration."""
        self.port = reserve_port()
        publish("greeting: hello")
        self.write("application.yaml", snippet("spring.", agent))
        shop = self.start(installed("java"), "-jar", build(*self.versions), "--spring.application.name=shop",
                          "--server.address=127.0.0.1", f"--server.port={self.port}", "--logging.level.root=warn",
                          "--spring.cloud.consul.discovery.hostname=127.0.0.1", "--management.endpoint.health.probes.enabled=true",
                          "--spring.cloud.consul.discovery.heartbeat.enabled=true",
                          f"--spring.cloud.consul.discovery.heartbeat.ttl={TTL}s", **variables)
        # Spring serves requests before it is ready, but discards refresh events until then.
        eventually(lambda: fetch(self.port, "/actuator/health/readiness"), 3 * TIMEOUT, "a ready application")
        self.assertEqual(fetch(self.port, "/greeting"), "hello")
        self.finds(["http://127.0.0.1:8081"])
        publish("greeting: welcome")
        eventually(lambda: fetch(self.port, "/greeting") == "welcome", TIMEOUT, "a reload")
        return shop

    def finds(self, wanted):
        eventually(lambda: json.loads(fetch(self.port, "/orders")) == wanted, TIMEOUT, f"the instances {wanted}")

    def on_gateway(self, gateway_user, admin, **variables):
        gateway = self.enterContext(Gateway(Ctl(self.members, *gateway_user), "--kv-prefix=config/"))
        ctl = Ctl(self.members, env=admin)
        sample = functools.partial(self.start, os.environ["TEST_SAMPLE"], CONCLAVE_ENDPOINTS=url(self.members[0]), **admin)
        orders = sample("serve", "orders", "127.0.0.1", 8081)
        watcher = sample("watch", "shop", stdout=subprocess.PIPE).stdout.fileno()
        shop = self.run_shop(gateway, lambda text: ctl("config", "publish", "config/shop/",
                                                       f"application.yaml={self.write('release', text)}"), **variables)
        read_until(watcher, f"1 instances: 127.0.0.1:{self.port}\n".encode())

        record = ctl.json("get", "--prefix", "/services/shop/")["kvs"]
        self.assertTrue(record[0]["lease"])
        time.sleep(2 * TTL)  # only heartbeats can keep the record
        self.assertEqual(ctl.json("get", "--prefix", "/services/shop/")["kvs"], record)
        orders.terminate()
        self.finds([])
        orders.wait(TIMEOUT)
        shop.terminate()
        shop.wait(TIMEOUT)
        self.assertEqual(ctl("get", "--prefix", "/gateway/v1/") + ctl("get", "--prefix", "/services/shop/"), "")
        read_until(watcher, b"0 instances")

    def test_consul(self):
        consul = self.consul()
        consul.put("/v1/agent/service/register", {"Name": "orders", "Port": 8081})
        self.run_shop(consul, lambda text: consul.put("/v1/kv/config/shop/application.yaml", text.encode()))
        eventually(lambda: consul.get("/v1/health/service/shop?passing").json, TIMEOUT, "a heartbeat")

    def test_gateway(self):
        self.on_gateway([], {})

    def test_a_killed_application_with_default_settings_leaves_haproxy(self):
        gateway, port, proxy = self.enterContext(Gateway(self.ctl, "--check-networks=127.0.0.0/8")), reserve_port(), reserve_port()
        self.start(installed("haproxy"), "-f", self.write("haproxy.cfg", f"""
            global
              maxconn 100
            defaults
              mode http
              timeout connect 30s
              timeout client 30s
              timeout server 30s
            frontend test
              bind 127.0.0.1:{proxy}
              stats uri /stats
              default_backend web
            {snippet("server-template", gateway)}"""))

        def servers():
            """HAProxy runs no checks here, so only DNS removes a server."""
            rows = csv.DictReader(fetch(proxy, "/stats;csv").splitlines())
            return next(int(row["act"]) for row in rows if row["svname"] == "BACKEND")

        # The host name is the only discovery setting. It keeps the test on the loopback interface.
        web = self.start(installed("java"), "-jar", build(*self.versions), "--spring.application.name=web", "--greeting=hello",
                         "--server.address=127.0.0.1", f"--server.port={port}", "--logging.level.root=warn",
                         f"--spring.cloud.consul.port={gateway.port}", "--spring.cloud.consul.config.enabled=false",
                         "--spring.cloud.consul.discovery.hostname=localhost")
        self.addCleanup(gateway.put, f"/v1/agent/service/deregister/web-{port}")
        eventually(lambda: fetch(proxy, "/greeting") == "hello", 3 * TIMEOUT, "a proxied request")
        self.assertGreater(servers(), 0)
        web.kill()
        killed = time.monotonic()
        eventually(lambda: servers() == 0, 2 * CHECK_INTERVAL, "the removal from HAProxy")
        print(f"left HAProxy after {time.monotonic() - killed:.1f} s")
        self.assertEqual([(check["Type"], check["Status"]) for check in gateway.get("/v1/agent/checks").json.values()],
                         [("http", "critical")])

    def test_gateway_with_authentication(self):
        self.grant("shop", "/services/orders/ config/shop/ config/shop, config/application", "/services/shop/")
        self.enable_authentication()
        self.addCleanup(self.ctl, "--user=root:secret", "auth", "disable")
        root = {"CONCLAVE_USER": "root", "CONCLAVE_PASSWORD_FILE": str(self.write("password", "secret"))}
        self.on_gateway(["--user=gateway:secret"], root, CONSUL_TOKEN="shop:secret")


class Spring2026(Spring2025):
    """This release has another Consul client."""

    versions = ("4.2.1", "2026.0.1")


if __name__ == "__main__":
    unittest.main()
