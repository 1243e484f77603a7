"""Weights and host names in nginx, HAProxy, dnsmasq and unbound, in a private network with its own /etc/hosts."""
import collections
import http.client
import http.server
import re
import select
import socket
import threading
import unittest
from pathlib import Path

from cluster import eventually
from ctl_harness import TIMEOUT
from dns_test import answers, dig, register
from gateway_harness import Gateway
from namespaces import isolate, run
from ports import reserve_port
from programs import ProgramTest, conda, fetch, installed, snippet

WEB, SRV, ADDR = "web.service.conclave", "_web._tcp.service.conclave", "_web._tcp.addr.conclave"
HOSTS = "127.0.0.1 localhost\n127.0.0.2 dual.test\nfd00::2 dual.test\n127.0.0.3 short\n127.0.1.1 own\n"


class Backend(http.server.BaseHTTPRequestHandler):
    """Responds with its IP address, and to /fail not at all."""

    def do_GET(self):
        if self.path != "/fail":
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + self.connection.getsockname()[0].encode())


class DnsClients(ProgramTest):
    def setUp(self):
        super().setUp()
        self.ctl("del", "--prefix", "/services/")

    def gateway(self, weights, *options):
        for address, weight in weights.items():
            register(self.members[0], "web", address, address, weight=weight)
        return self.enterContext(Gateway(self.ctl, *options))

    def resolver(self, name, gateway):
        """Starts dnsmasq or unbound. Clients use the result in place of the gateway."""
        front = Gateway(self.ctl)
        front.dns_port = port = reserve_port()
        if name == "dnsmasq":
            settings = f"port={port}\nno-resolv\nno-hosts\n" + snippet("server=/", gateway)
            self.start(installed(name), "--no-daemon", "-C", self.write(name, settings))
        else:
            settings = f'server:\n port: {port}\n username: ""\n chroot: ""\n directory: ""\n' + snippet("stub-zone", gateway)
            self.start(installed(name), "-ddp", "-c", self.write(name, settings))
        eventually(lambda: socket.create_connection(("127.0.0.1", port)).close() is None, TIMEOUT, name)
        return front

    def assert_shares(self, port, shares):
        """`shares` has the expected number of requests for 127.0.0.1, 127.0.0.2 and so on."""
        counts = collections.Counter(fetch(port) for _ in range(sum(shares)))
        for host, share in enumerate(shares, 1):
            self.assertAlmostEqual(counts[f"127.0.0.{host}"], share, delta=3, msg=counts)

    def reach(self, port, instances):
        seen = set()
        eventually(lambda: seen.update(fetch(port, f"/{n}") for n in range(20)) or len(seen) == instances, TIMEOUT, "all instances")
        return port

    def test_nginx_restores_the_share_of_an_instance_after_a_failure(self):
        for shares in ((25, 25, 25, 25), (10, 20, 30, 40)):
            gateway = self.gateway({f"127.0.0.{host}": 4 * share for host, share in enumerate(shares, 1)})
            upstream = snippet("upstream", gateway).replace("resolve;", "resolve fail_timeout=1s;")  # instead of 10 s
            port = self.reach(self.srv_nginx(upstream), 4)
            self.assertRaises(http.client.HTTPException, fetch, port, "/fail")
            self.assert_shares(self.reach(port, 4), shares)

    def test_consistent_hashing_in_nginx_needs_little_memory(self):
        gateway = self.gateway({f"127.0.0.{host}": 100 for host in range(1, 5)})
        for server in (gateway, self.resolver("unbound", gateway)):
            port = self.reach(self.srv_nginx(snippet("upstream", server).replace("zone", "hash $uri consistent; zone")), 4)
            status = Path("/proc", (self.directory / f"nginx-{port}.pid").read_text().strip(), "status").read_text()
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+) kB", status)[1]), 20 * 1024)

    def test_both_proxies_follow_weights_and_host_names_also_through_resolvers(self):
        gateway = self.gateway({"127.0.0.1": 10, "dual.test": 30, "short": 60, "unknown.test": 10})
        servers = {"gateway": gateway} | {name: self.resolver(name, gateway) for name in ("dnsmasq", "unbound")}
        for name, server in servers.items():
            with self.subTest(name):
                self.assert_shares(self.reach(self.srv_nginx(snippet("upstream", server)), 3), (10, 30, 60))
                self.assert_shares(self.reach(self.haproxy(server), 3), (10, 30, 60))

    def test_nginx_alternates_between_two_gateways(self):
        first, second = self.gateway({"127.0.0.1": 100, "dual.test": 100, "short": 100}), self.gateway({})
        upstream = snippet("upstream", first).replace("resolver ", f"resolver 127.0.0.1:{second.dns_port} ")
        self.assert_shares(self.reach(self.srv_nginx(upstream), 3), (20, 20, 20))

    def test_both_proxies_also_work_with_the_service_name(self):
        """As in the manual of 0.3.0."""
        gateway = self.gateway({"127.0.0.1": 25, "127.0.0.2": 75})
        upstream = snippet("upstream", gateway).replace("addr.conclave", "service.conclave")
        for port in (self.srv_nginx(upstream), self.haproxy(gateway, "service.conclave")):
            self.assert_shares(self.reach(port, 2), (25, 75))

    def test_the_first_query_through_a_resolver_finds_a_host_name(self):
        for hosts, addresses in ((["dual.test"], [2]), (["127.0.0.1", "dual.test", "short"], [1, 2, 3])):
            for name in ("dnsmasq", "unbound"):
                with self.subTest(name, hosts=hosts):
                    # The NS record stays cached, and its target has no address.
                    server = self.resolver(name, self.gateway(dict.fromkeys(hosts, 100), "--dns-listen=:0", "--dns-ttl=1m"))
                    self.assertEqual(answers(server, WEB), [f"127.0.0.{host}" for host in addresses])
                    self.assertEqual(answers(server, "conclave", "NS"), ["ns.conclave."])
                    self.assertEqual(answers(server, WEB, "AAAA"), ["fd00::2"])
                    for service in (WEB, SRV):
                        self.assertEqual([record.split()[3] for record in answers(server, service, "SRV")],
                                         ["7f000001.addr.conclave." if host == "127.0.0.1" else f"{host}." for host in hosts])
                    self.assertEqual([answers(server, record.split()[3]) for record in answers(server, ADDR, "SRV")],
                                     [[f"127.0.0.{host}"] for host in addresses])

    def test_a_silent_name_server_delays_neither_other_queries_nor_the_exit(self):
        with socket.socket(type=socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 53))
            register(self.members[0], "web", "a", "silent.test")
            register(self.members[0], "db", "a", "short")
            for transport in ("+notcp", "+tcp"):
                with Gateway(self.ctl) as gateway:
                    self.assertEqual(answers(gateway, transport, WEB), ["silent.test."])
                    self.assertIn("status: SERVFAIL", dig(gateway, transport, ADDR, "SRV"))
                    self.assertEqual(answers(gateway, transport, "db.service.conclave"), ["127.0.0.3"])
                    self.assertNotIn("silent.test", gateway.log(), "the lookup has ended")
            self.assertTrue(select.select([silent], [], [], 0)[0])

    def test_names_that_lead_back_to_the_gateway_keep_no_address_alive(self):
        """The gateway is its own name server here, and the search domain completes "web"."""
        gateway = self.gateway({"127.0.0.1": 100, WEB: 100, "web": 100}, "--dns-listen=127.0.0.1:53")
        self.assertEqual(answers(gateway, WEB), ["127.0.0.1"])
        eventually(lambda: gateway.log().count("within --domain") == 2, TIMEOUT, "a warning for each name")
        self.ctl("del", "/services/web/127.0.0.1")
        eventually(lambda: answers(gateway, WEB) in ([f"{WEB}."], ["web."]), TIMEOUT, "an alias without an address")

    def test_other_hosts_do_not_get_the_placeholder_for_the_gateways_host(self):
        self.assertEqual(answers(self.gateway({"own": 100}), WEB), ["127.0.1.1"])
        gateway = self.gateway({}, "--dns-listen=:0")
        self.assertEqual(answers(gateway, WEB), ["own."])
        self.assertIn("cannot reach 127.0.1.1", gateway.log())


if __name__ == "__main__":
    conda("nginx")  # while there is a network
    isolate("gateway_consumers_dns_clients")
    run("ip", "link", "set", "lo", "up")
    for file, text in {"hosts": HOSTS, "nsswitch.conf": "hosts: files dns\n",
                       "resolv.conf": "nameserver 127.0.0.1\nsearch service.conclave\noptions timeout:30 attempts:5\n"}.items():
        Path("/run", file).write_text(text)
        run("mount", "-n", "--bind", f"/run/{file}", f"/etc/{file}")
    threading.Thread(target=http.server.ThreadingHTTPServer(("", 80), Backend).serve_forever, daemon=True).start()
    unittest.main()
