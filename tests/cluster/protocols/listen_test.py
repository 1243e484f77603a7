"""listen_test.py PROGRAM: reaching the server over IPv6 and through a reverse proxy."""
import http.client
import json
import socket
import sys
import unittest
from contextlib import closing

from ports import has_ipv6, reserve_port
from server import Server, b64


class Listen(unittest.TestCase):
    def start(self, server, *hosts):
        self.ports = {"client": server.port, "peer": server.peer_port, "metrics": reserve_port()}
        for name, port in self.ports.items():
            server.flags += [f"--listen-{name}-urls", ",".join(f"http://{host}:{port}" for host in hosts)]
        return server

    def expect_reachable(self, host):
        for name, port in self.ports.items():
            with closing(http.client.HTTPConnection(host, port, timeout=30)) as connection:
                connection.request("GET", "/metrics" if name == "metrics" else "/version")
                self.assertEqual(connection.getresponse().status, 200, name)

    def test_wildcard_accepts_ipv4(self):
        with self.start(Server(PROGRAM), "0.0.0.0"):
            self.expect_reachable("127.0.0.1")

    @unittest.skipUnless(has_ipv6(), "no IPv6")
    def test_wildcard_accepts_ipv6(self):
        with self.start(Server(PROGRAM), "0.0.0.0"):
            self.expect_reachable("::1")

    @unittest.skipUnless(has_ipv6(), "no IPv6")
    def test_wildcard_beside_an_ipv6_url(self):
        with self.start(Server(PROGRAM), "0.0.0.0", "[::1]"):
            self.expect_reachable("127.0.0.1")
            self.expect_reachable("::1")

    @unittest.skipUnless(has_ipv6(), "no IPv6")
    def test_wildcard_falls_back_to_ipv4(self):
        server = Server(PROGRAM)
        with socket.create_server(("::1", server.port), family=socket.AF_INET6), self.start(server, "0.0.0.0"):
            self.expect_reachable("127.0.0.1")

    def test_streams_disable_proxy_buffering(self):
        key = {"key": b64("k")}
        with Server(PROGRAM) as server:
            for path, body, expected in (("watch", {"create_request": key}, "no"), ("lease/keepalive", {"ID": 1}, "no"),
                                         ("maintenance/snapshot", {}, "no"), ("kv/range", key, None)):
                with closing(server.connect(timeout=30)) as connection:
                    connection.request("POST", f"/v3/{path}", json.dumps(body))
                    self.assertEqual(connection.getresponse().getheader("X-Accel-Buffering"), expected, path)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    result = unittest.main(exit=False).result
    for test, reason in result.skipped:
        print(f"SKIPPED: process_listen.{test.id().split('.')[-1]}: {reason}")
    sys.exit(not result.wasSuccessful())
