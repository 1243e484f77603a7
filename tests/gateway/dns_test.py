"""The gateway's DNS server, queried with dig and over plain sockets."""
import json
import select
import socket
import struct
import subprocess
import unittest

from cluster import eventually
from ctl_harness import TIMEOUT, ClusterTest, Ctl
from gateway_harness import Gateway
from ports import reserve_port

WEB, LARGE, LARGE_SIZE = "web.service.conclave", "large.service.conclave", 100


def dig(gateway, *arguments, server="127.0.0.1"):
    command = ["dig", "-r", f"@{server}", "-p", str(gateway.dns_port), "+tries=1", f"+timeout={TIMEOUT}", *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def answers(gateway, *arguments, **options):
    return sorted(dig(gateway, "+short", *arguments, **options).splitlines())


def register(member, service, name, address, **fields):
    member.put(f"/services/{service}/{name}", json.dumps({"v": 1, "address": address, "port": 80, **fields}), TIMEOUT)


def srv_query(number, flags=0):
    return struct.pack(">6H", number, flags, 1, 0, 0, 0) + b"\5large\7service\10conclave\0" + struct.pack(">2H", 33, 1)


def framed(message):
    return struct.pack(">H", len(message)) + message


class Dns(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        register(cls.members[0], "web", "a", "192.0.2.1", tags=["v1.2"])
        register(cls.members[0], "web", "b", "192.0.2.2", weight=10)
        register(cls.members[0], "six", "a", "fd00::1", tags=["t" * 64])
        register(cls.members[0], "named", "a", "localhost")
        register(cls.members[0], "a..b", "a", "192.0.2.1")
        for number in range(LARGE_SIZE):
            register(cls.members[0], "large", number, f"192.0.2.{number}")
        cls.gateway = cls.enterClassContext(Gateway(cls.ctl))

    def connect(self, kind=socket.SOCK_STREAM):
        connection = self.enterContext(socket.socket(type=kind))
        connection.settimeout(TIMEOUT)
        connection.connect(("127.0.0.1", self.gateway.dns_port))
        return connection

    def test_every_form_of_name_resolves_over_every_transport(self):
        for option, weight in (("+edns", 256), ("+noedns", 1), ("+tcp", 256), ("+bufsize=8192", 2560)):
            self.assertEqual(answers(self.gateway, option, WEB.upper()), ["192.0.2.1", "192.0.2.2"])
            self.assertEqual(answers(self.gateway, option, f"v1.2.{WEB}"), ["192.0.2.1"])
            self.assertEqual(answers(self.gateway, option, "_web._tcp.service.conclave", "SRV"),
                             [f"1 {weight} 80 c0000202.addr.conclave.", f"1 {10 * weight} 80 c0000201.addr.conclave."])
            self.assertEqual(answers(self.gateway, option, "c0000202.addr.conclave"), ["192.0.2.2"])

    def test_the_first_query_for_a_host_name_waits_for_its_address(self):
        for option in ("+notcp", "+tcp"):
            with Gateway(self.ctl, "--dns-listen=0.0.0.0:0") as gateway:
                self.assertEqual(answers(gateway, option, "-b", "127.0.0.1", "named.service.conclave", server="127.0.0.2"), ["127.0.0.1"])

    def test_the_apex_has_a_name_server(self):
        self.assertEqual(answers(self.gateway, "conclave", "NS"), ["ns.conclave."])
        self.assertEqual(answers(self.gateway, "ns.conclave"), ["127.0.0.1"])
        with Gateway(self.ctl, "--dns-listen=0.0.0.0:0") as gateway:
            self.assertRegex(dig(gateway, "ns.conclave"), r"NOERROR.*\n.*ANSWER: 0")

    def test_any_returns_a_type_that_the_name_has(self):
        target = f"fd{1:030}.addr.conclave."
        for name in ("six.service.conclave", target):
            self.assertEqual(answers(self.gateway, name, "ANY"), ["fd00::1"])
        self.assertEqual(answers(self.gateway, "_six._tcp.service.conclave", "ANY"), [f"1 1 80 {target}"])

    def test_a_question_count_other_than_one_gets_formerr(self):
        udp, tcp, question = self.connect(socket.SOCK_DGRAM), self.connect(), srv_query(0)[12:]
        for count, questions in ((0, 0), (0, 1), (2, 1), (2, 2), (65535, 0)):
            for connection, wrap in ((udp, bytes), (tcp, framed)):
                connection.send(wrap(struct.pack(">6H", 7, 0, count, 0, 0, 0) + question * questions))
                self.assertEqual(connection.recv(512), wrap(struct.pack(">6H", 7, 0x8001, 0, 0, 0, 0)))

    def test_names_that_dns_cannot_carry_get_a_warning(self):
        def warned(name):
            eventually(lambda: f'"{name}.service.conclave" is not a valid DNS name' in self.gateway.log(), TIMEOUT, name)

        warned("a..b")
        warned("t" * 64 + ".six")
        register(self.members[0], "s" * 64, "a", "192.0.2.1")
        warned("s" * 64)
        self.assertEqual(self.gateway.log().count("valid DNS name"), 3)

    def test_statuses(self):
        self.assertRegex(dig(self.gateway, WEB, "AAAA"), r"NOERROR.*\n.*qr aa rd; .*ANSWER: 0, AUTHORITY: 1")
        self.assertIn("status: NXDOMAIN", dig(self.gateway, "unknown.service.conclave"))
        self.assertIn("status: REFUSED", dig(self.gateway, "host.example"))
        self.assertIn("status: BADVERS", dig(self.gateway, WEB, "+edns=1", "+noednsnegotiation"))
        self.assertIn("flags: do;", dig(self.gateway, WEB, "+dnssec"))

    def test_a_truncated_response_is_completed_over_tcp(self):
        self.assertIn("flags: qr aa tc rd;", dig(self.gateway, LARGE, "SRV", "+ignore"))
        for options in ([], ["+ignore", "+bufsize=8192"]):
            self.assertEqual(len(set(answers(self.gateway, LARGE, "SRV", *options))), LARGE_SIZE)

    def test_a_drained_instance_disappears(self):
        for number in (1, 2):
            register(self.members[0], "api", number, f"192.0.2.{number}")
        eventually(lambda: len(answers(self.gateway, "api.service.conclave")) == 2, TIMEOUT, "both instances")
        self.ctl("service", "drain", "api", "1")
        eventually(lambda: answers(self.gateway, "api.service.conclave") == ["192.0.2.2"], TIMEOUT, "one instance")

    def test_domain_and_ttl(self):
        self.assertRegex(dig(self.gateway, WEB), r"\s1\s+IN\s+A\s")
        with Gateway(self.ctl, "--domain=SD.example.", "--dns-ttl=2m") as gateway:
            self.assertRegex(dig(gateway, "web.service.sd.example"), r"\s120\s+IN\s+A\s")
            self.assertIn("status: REFUSED", dig(gateway, WEB))

    def test_startup_errors_name_the_cause(self):
        taken = self.connect(socket.SOCK_DGRAM).getsockname()[1]
        for option, message in (("--domain=a..b", 'invalid DNS domain "a..b"'),
                                (f"--dns-listen=127.0.0.1:{taken}", f"port {taken}: Address already in use")):
            done = self.ctl.run("gateway", "--listen=127.0.0.1:0", "--dns-listen=127.0.0.1:0", option, code=None)
            self.assertGreater(done.returncode, 0)
            self.assertIn(message, done.stderr)

    def test_a_wildcard_listener_responds_from_the_queried_address(self):
        with Gateway(self.ctl, "--dns-listen=0.0.0.0:0") as gateway:
            self.assertEqual(len(answers(gateway, "-b", "127.0.0.1", WEB, server="127.0.0.2")), 2)

    def test_servfail_before_the_first_load(self):
        with Gateway(Ctl((), f"--endpoints=127.0.0.1:{reserve_port()}"), wait=False) as gateway:
            self.assertIn("status: SERVFAIL", dig(gateway, WEB))

    def test_udp_drops_garbage_and_responses(self):
        connection = self.connect(socket.SOCK_DGRAM)
        for packet in (b"", srv_query(1), b"x" * 9000, srv_query(2, flags=0x8000), srv_query(3)[:-1], srv_query(4)):
            connection.send(packet)
        self.assertEqual([connection.recv(512)[1] for _ in range(2)], [1, 4])

    def test_tcp_serves_split_and_pipelined_queries_to_a_slow_reader(self):
        connection, count = self.connect(), 500
        stream = b"".join(framed(srv_query(number)) for number in range(count))
        for part in (stream[:1], stream[1:9], stream[9:]):
            connection.sendall(part)
            self.assertEqual(len(answers(self.gateway, "+tcp", WEB)), 2)
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as reader:
            for number in range(count):
                response = reader.read(int.from_bytes(reader.read(2)))
                self.assertEqual(struct.unpack_from(">H4xH", response), (number, LARGE_SIZE))
            self.assertEqual(reader.read(), b"")

    def test_tcp_closes_on_garbage_and_on_a_stalled_query(self):
        stalled = self.connect()
        stalled.sendall(b"\0")
        for data in (framed(b""), framed(b"garbage"), b"\xff\xff"):
            connection = self.connect()
            connection.sendall(data)
            self.assertEqual(connection.recv(1), b"")
        self.assertFalse(select.select([stalled], [], [], 0)[0], "the others were closed only by the idle timeout")
        self.assertEqual(stalled.recv(1), b"")

    def test_the_oldest_tcp_connection_makes_room(self):
        connections = [self.connect() for _ in range(512)]
        self.assertEqual(len(answers(self.gateway, "+tcp", WEB)), 2)
        self.assertEqual(select.select(connections[:2], [], [], TIMEOUT)[0], connections[:1])


class Authentication(ClusterTest):
    def test_dns_is_refused_unless_the_operator_allows_it(self):
        register(self.members[0], "web", "a", "192.0.2.1")
        self.ctl("user", "add", "root:secret")
        self.ctl("auth", "enable")
        root = Ctl(self.members, "--user=root:secret")
        with Gateway(root, "--anonymous-http") as closed, Gateway(root, "--anonymous-dns") as allowed:
            for option in ("+notcp", "+tcp"):
                self.assertIn("status: REFUSED", dig(closed, option, WEB))
                self.assertEqual(answers(allowed, option, WEB), ["192.0.2.1"])


if __name__ == "__main__":
    unittest.main()
