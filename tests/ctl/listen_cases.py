"""Tests of listening addresses, request limits and certificate renewal, which the gateway and the console share."""
import ctypes
import errno
import http.client
import re
import shutil
import socket
import ssl
import tempfile
import unittest
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from certificates import Authority, openssl
from cluster import eventually
from ctl_harness import TIMEOUT, ClusterTest, read_until
from ports import has_ipv6


def remove_ipv6() -> None:
    """Makes socket(AF_INET6) fail in this process, as it does on a kernel without IPv6."""
    allow, fail, first_argument_equals = 0x7FFF0000, 0x50000, 4 << 32
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(allow))
    assert seccomp.seccomp_rule_add_array(rules, fail | errno.EAFNOSUPPORT, seccomp.seccomp_syscall_resolve_name(b"socket"),
                                          1, (ctypes.c_uint64 * 3)(first_argument_equals, socket.AF_INET6)) == 0
    assert seccomp.seccomp_load(rules) == 0


class ListenCases(ClusterTest):
    command: str
    listeners: tuple[str, ...]  # the options with an address, that of HTTP first
    path: str
    header_bytes_max: int

    def start(self, host: str, *options: object, **popen: Any) -> None:
        self.process = self.ctl.start(self, self.command, *(f"{name}={host}:0" for name in self.listeners), *options, **popen)
        assert self.process.stdout
        self.ports = [int(port) for port in re.findall(rb":(\d+)[/\n]", read_until(self.process.stdout.fileno(), b"\n"))]

    def status(self, connection: http.client.HTTPConnection, **headers: str) -> int:
        connection.request("GET", self.path, headers=headers)
        response = connection.getresponse()
        response.read()
        return response.status

    def expect_served(self, host: str) -> None:
        with closing(http.client.HTTPConnection(host, self.ports[0], timeout=TIMEOUT)) as connection:
            eventually(lambda: self.status(connection) == 200, TIMEOUT, "a response")
            self.assertEqual(self.status(connection, Host=""), 403)

    def expect_log(self, text: str) -> bytes:
        assert self.process.stderr
        return read_until(self.process.stderr.fileno(), text.encode())

    def ipv6_listeners(self) -> set[int]:
        rows = (line.split() for table in Path("/proc/net").glob("tcp6") for line in table.read_text().splitlines())
        return {int(row[1][-4:], 16) for row in rows if row[3] == "0A"} & set(self.ports)

    @unittest.skipUnless(has_ipv6(), "no IPv6")
    def test_a_port_without_a_host_serves_both_families(self) -> None:
        self.start("")
        self.expect_log("other hosts can reach")
        self.assertEqual(self.ipv6_listeners(), set(self.ports))
        for host in ("127.0.0.1", "127.0.0.2", "::1"):
            self.expect_served(host)

    def test_a_port_without_a_host_needs_no_ipv6(self) -> None:
        self.start("", preexec_fn=remove_ipv6)
        self.assertEqual(self.ipv6_listeners(), set())
        self.expect_served("127.0.0.2")

    def test_the_ipv4_wildcard_is_not_exposed_to_ipv6(self) -> None:
        self.start("0.0.0.0")
        self.assertEqual(self.ipv6_listeners(), set())

    def raw_status(self, tls: ssl.SSLContext | None, query: str = "", headers: str = "", body: str = "") -> int:
        """Without `headers`, the request has two."""
        request = f"GET {self.path}?{query} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n{headers}\r\n{body}"
        plain = socket.create_connection(("127.0.0.1", self.ports[0]), TIMEOUT)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with tls.wrap_socket(plain, server_hostname="127.0.0.1") if tls else plain as connection:
            with suppress(ConnectionError, ssl.SSLEOFError):  # the refusal can precede the end of the request
                connection.sendall(request.encode())
            with closing(http.client.HTTPResponse(connection)) as response:
                response.begin()
                response.read()
                return response.status

    def check_request_limits(self, tls: ssl.SSLContext | None, step: int) -> None:
        eventually(lambda: self.raw_status(tls) == 200, TIMEOUT, "a response")
        room = self.header_bytes_max - len(f"GET {self.path}? HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n") - 2 * 64
        buffer = self.header_bytes_max + 4096  # the library's
        for count in (100, 101, 200, *range(250, buffer // 2 + 500, buffer // 100)):
            self.assertEqual(self.raw_status(tls, "&".join("a" * count)) in (414, 431), count > 100, count)
        self.assertEqual(self.raw_status(tls, "&".join(f"p{number}=1" for number in range(200))), 414)

        # Each shape has a fixed cost and a cost for each repetition.
        shapes = {"long URL": (0, 1, lambda count: {"query": "&" * count}),
                  "long header": (5 + 64, 1, lambda count: {"headers": f"A: {'a' * count}\r\n"}),
                  "many headers": (0, 6 + 64, lambda count: {"headers": "A: a\r\n" * count}),
                  "long cookie": (14 + 2 * 64, 2, lambda count: {"headers": f"Cookie: a={'a' * count}\r\n"}),
                  "many cookies": (16 + 2 * 64, 8 + 64, lambda count: {"headers": f"Cookie: {'a=a;' * count}a=a\r\n"})}
        for name, (fixed, each, shape) in shapes.items():
            largest = (room - fixed) // each
            sizes = [*range(0, 2 * buffer, buffer // 10), *range(buffer - 800, buffer + 100, step)]
            if name == "long cookie":  # fills the buffer even before the library copies it
                sizes += range(2 * buffer - 1600, 2 * buffer, 2 * step)
            for count in sorted({largest, largest + 1, *(size // each for size in sizes)}):
                with self.subTest(name, count=count):
                    self.assertIn(self.raw_status(tls, **shape(count)), (200,) if count <= largest else (414, 431))
                    if count > largest:
                        self.assertIn(self.raw_status(tls, **shape(count), body="b" * 9000), (414, 431))

    def test_a_request_of_any_size_gets_a_response(self) -> None:
        self.start("127.0.0.1")
        self.check_request_limits(None, step=16)

    def test_a_request_of_any_size_gets_a_response_with_tls(self) -> None:
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        cert, key = authority.member
        self.start("127.0.0.1", "--tls-cert", cert, "--tls-key", key)
        self.check_request_limits(ssl.create_default_context(cafile=authority.cert), step=100)

    def connect(self, authority: Authority, expected: str) -> http.client.HTTPSConnection:
        connection = self.enterContext(closing(http.client.HTTPSConnection(
            "127.0.0.1", self.ports[0], timeout=TIMEOUT, context=ssl.create_default_context(cafile=authority.cert))))
        eventually(lambda: self.status(connection) == 200, TIMEOUT, "a response")
        self.assertEqual(connection.sock.getpeercert(True), ssl.PEM_cert_to_DER_cert(Path(expected).read_text()))
        return connection

    def test_only_a_usable_pair_replaces_the_certificate(self) -> None:
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        old, new = authority.issue("old"), authority.issue("new")
        cert, key, cut, expired = (authority.directory / name for name in ("cert", "key", "cut", "expired"))
        cut.write_text(Path(old.cert).read_text() + Path(authority.cert).read_text()[:200])
        openssl("x509", "-in", old.cert, "-signkey", old.key, "-days", "0", "-out", str(expired))
        cert.symlink_to(old.cert)
        shutil.copy(old.key, key)
        self.start("127.0.0.1", "--tls-cert", cert, "--tls-key", key)
        established = self.connect(authority, old.cert)

        for target, cause in (("missing", "cannot read"), (cut, "must be PEM files"), (expired, "has expired"),
                              (new.cert, "do not match")):
            cert.with_name("next").symlink_to(target)
            cert.with_name("next").replace(cert)
            self.assertEqual(self.expect_log(cause).count(b"the previous one stays in use"), 1)
            self.connect(authority, old.cert)
        key.write_text(Path(new.key).read_text()[:100])
        self.expect_log("the previous one stays in use")
        self.connect(authority, old.cert)
        shutil.copy(new.key, key)
        self.expect_log("reloaded the TLS certificate")
        self.connect(authority, new.cert)
        self.assertEqual(self.status(established), 200)
        self.process.terminate()
        self.assertEqual(self.process.wait(TIMEOUT), 0)
