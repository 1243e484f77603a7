"""The gateway before, during and after an outage of the cluster, and at its limits."""
import math
import shutil
import socket
import unittest

from accounts import FAST_HASHES, add_user, enable_auth, password, prefix
from cluster import Cluster
from ctl_harness import SERVER, Ctl
from gateway_case import block, ids, put_record, until
from gateway_harness import Gateway

ORDERS = "/v1/health/service/orders?passing"
READS = (ORDERS, "/v1/catalog/services", "/v1/health/state/any", "/prometheus/targets", "/v1/kv/config/?recurse")


class Outage(unittest.TestCase):
    def setUp(self):
        (self.member,) = self.enterContext(Cluster(SERVER, 1, flags=FAST_HASHES))
        self.ctl = Ctl([self.member], "--command-timeout=3s")
        put_record(self.member, "orders", "one")
        self.member.put("config/k", "v")

    def test_errors_before_the_first_load(self):
        self.member.kill()
        with Gateway(self.ctl, "--kv-prefix=config/", wait=False) as gateway:
            self.assertEqual({gateway.get(path).status for path in (*READS, "/readyz", "/health")}, {503})
            self.assertEqual((gateway.get("/livez").status, gateway.metric("staleness_seconds")), (200, math.inf))
            self.member.start()
            until(lambda: gateway.get("/health").status == 200)
            self.assertEqual(ids(gateway.get(ORDERS)), ["one"])
            until(lambda: 'loaded 1 instances from "/services/", 1 keys from "config/"' in gateway.log())

    def test_known_callers_get_stale_data_during_an_outage(self):
        add_user(self.member, "unseen", read=prefix("/services/"))
        enable_auth(self.member)
        root = {"X_Consul_Token": f"root:{password('root')}"}
        with Gateway(self.ctl, "--kv-prefix=config/", "--user", root["X_Consul_Token"]) as gateway:
            before, waiting = [gateway.get(path, **root).json for path in READS], block(gateway, ORDERS, **root)
            self.member.kill()
            self.assertEqual(gateway.get(ORDERS, X_Consul_Token=f"unseen:{password('unseen')}").status, 503)
            self.assertEqual(gateway.put("/v1/agent/check/pass/service:one", **root).status, 503)
            self.assertEqual(gateway.get(f"{ORDERS}&consistent", **root).status, 503)
            until(lambda: "stale" in gateway.log())
            for path, expected in zip(READS, before, strict=True):
                response = gateway.get(path, **root)
                self.assertEqual((response.json, response.headers["X-Consul-KnownLeader"]), (expected, "false"))
                self.assertGreaterEqual(int(response.headers["X-Consul-LastContact"]), 1000)
            self.assertEqual([gateway.get(path).status for path in ("/readyz", "/health")], [200, 503])
            self.assertGreaterEqual(gateway.metric("staleness_seconds"), 1)
            self.member.start()
            put_record(self.member, "orders", "two")
            self.assertEqual(ids(waiting.result()), ["one", "two"])
            until(lambda: gateway.get("/health").status == 200)

    def test_a_cluster_that_comes_back_empty(self):
        for number in range(5):
            self.member.put("padding", str(number))
        with Gateway(self.ctl, "--kv-prefix=config/") as gateway:
            index = gateway.get("/v1/kv/config/k").consul_index
            self.member.kill()
            shutil.rmtree(f"{self.member.folder}/data")
            self.member.start()
            until(lambda: "serving the last values" in gateway.log())
            self.assertEqual(gateway.get("/v1/kv/config/k?raw").text, "v")
            self.assertEqual(gateway.get("/v1/kv/config/k?consistent").status, 503)
            self.member.put("config/k", "new")
            response = gateway.get(f"/v1/kv/config/k?raw&index={index}")
            self.assertEqual((response.text, response.consul_index > index), ("new", True))

    def test_blocked_queries_leave_room_for_others_and_do_not_delay_the_exit(self):
        self.ctl.command[:0] = ["prlimit", "--nofile=100:100"]
        with Gateway(self.ctl) as gateway:
            until(lambda: "only 50 HTTP connections" in gateway.log())
            path = f"{ORDERS}&index={gateway.get(ORDERS).consul_index}"
            for _ in range(40):
                connection = self.enterContext(socket.create_connection(("127.0.0.1", gateway.port)))
                connection.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            until(lambda: gateway.metric("blocked_queries") == 40)
            self.assertEqual(gateway.get(path).status, 429)
            self.assertEqual(gateway.put("/v1/agent/service/register", {"Name": "other", "Port": 80}).status, 200)


if __name__ == "__main__":
    unittest.main()
