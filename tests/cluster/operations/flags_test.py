"""flags_test.py PROGRAM: the effect of --config-file and of the keepalive, socket, log, size and learner flags."""
import errno
import signal
import socket
import struct
import sys
import tempfile
import unittest
from pathlib import Path

from accounts import call
from cluster import eventually
from http2 import ACK, GOAWAY, PING, Http2, field, frame
from ports import reserve_port
from server import Server, b64

ENHANCE_YOUR_CALM = 11


def ping(flags=0, payload=bytes(8)):
    return frame(PING, flags, 0, payload)


class Flags(unittest.TestCase):
    def start(self, *flags):
        return self.enterContext(Server(PROGRAM, flags))

    def connect(self, server):
        client = Http2(server.port)
        self.addCleanup(client.close)
        return client

    def read_key(self, client):
        client.send(client.request("KV/Range", field(1, b"k")))
        self.assertGreater(client.response_sizes(1)[0], 0)

    def test_the_server_pings_again_after_each_response(self):
        client = self.connect(self.start("--grpc-keepalive-interval=10ms", "--grpc-keepalive-timeout=1h"))
        for _ in range(3):
            _, flags, _, payload = client.read(PING)
            self.assertEqual(flags, 0)
            client.send(ping(ACK, payload))
        self.read_key(client)

    def test_a_client_that_ignores_a_ping_is_disconnected(self):
        client = self.connect(self.start("--grpc-keepalive-interval=10ms", "--grpc-keepalive-timeout=10ms"))
        client.read(PING)
        self.assertEqual(client.input.read(), b"")

    def test_frequent_pings_end_the_connection_unless_responses_come_between(self):
        client = self.connect(self.start("--grpc-keepalive-min-time=1h"))
        for _ in range(3):
            client.send(ping() * 3)
            self.assertEqual([client.read(PING, GOAWAY)[0] for _ in range(3)], [PING] * 3)
            self.read_key(client)
        client.send(ping() * 4)
        self.assertEqual(client.read(GOAWAY)[3][4:], struct.pack(">I", ENHANCE_YOUR_CALM) + b"too_many_pings")
        self.assertEqual(client.input.read(), b"")

    def test_pings_are_not_limited_by_default(self):
        client = self.connect(self.start())
        client.send(ping() * 20)
        self.read_key(client)

    def test_reuse_port_lets_another_socket_listen(self):
        for flags, expected in ((["--socket-reuse-address"], errno.EADDRINUSE), (["--socket-reuse-port"], 0)):
            metrics_port = reserve_port()
            server = self.start(f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}", *flags)
            for port in (server.port, server.peer_port, metrics_port):
                with socket.socket() as other:
                    other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
                    result = 0
                    try:
                        other.bind(("127.0.0.1", port))
                        other.listen()
                    except OSError as error:
                        result = error.errno
                    self.assertEqual(result, expected, flags)

    def test_log_files_can_be_rotated(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        log, audit = directory / "log", directory / "audit"
        server = self.start(f"--log-outputs={log}", f"--audit-log={audit}")
        old_log, old_audit = log.rename(directory / "log.1"), audit.rename(directory / "audit.1")
        log.mkdir()
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: "cannot reopen a log file" in old_log.read_text(), 10, "an error in the previous file")
        log.rmdir()
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: log.read_text().startswith('{"level"'), 10, "a new log file")
        call(server, "auth/role/add", name="rotated")
        self.assertEqual(server.kill(signal.SIGTERM), 0)
        self.assertEqual(["stopping" in path.read_text() for path in (old_log, log)], [False, True])
        self.assertEqual(["rotated" in path.read_text() for path in (old_audit, audit)], [False, True])

    def test_the_cap_on_writes_is_reported(self):
        cap = 16 << 20
        server = self.start(f"--max-request-bytes={2 * cap}")
        server.await_log(f"writes are capped at {cap} bytes")
        for size, error in ((cap - 1024, None), (cap, "etcdserver: request is too large")):
            response = server.post("/v3/kv/put", {"key": b64("k"), "value": b64(bytes(size))}, timeout=60)[1]
            self.assertEqual(response.get("message"), error)

    def test_max_learners(self):
        for limit, flags in ((0, ["--max-learners=0"]), (1, []), (3, ["--max-learners=3"])):
            server = self.start(*flags)
            results = [server.post("/v3/cluster/member/add", timeout=30,
                                   body={"peerURLs": [f"http://127.0.0.1:{reserve_port()}"], "isLearner": True})[1]
                       for _ in range(limit + 1)]
            self.assertEqual([result.get("message") for result in results],
                             [None] * limit + ["etcdserver: too many learner members in cluster"])

    def test_a_configuration_file_replaces_the_flags(self):
        server = Server(PROGRAM)
        self.addCleanup(server.__exit__)
        client, peer = f"http://127.0.0.1:{server.port}", f"http://127.0.0.1:{server.peer_port}"
        path = Path(server.folder) / "conclave.yml"
        path.write_text(f"name: from-file\ndata-dir: {server.folder}/other\n"
                        f"listen-client-urls: {client}\nadvertise-client-urls: {client}\n"
                        f"listen-peer-urls: {peer}\ninitial-advertise-peer-urls: {peer}\n")
        server.environment["ETCD_CONFIG_FILE"] = str(path)
        server.command = lambda: [PROGRAM, "--require-auth"]
        server.start(wait=False)
        self.assertNotEqual(server.process.wait(30), 0)
        self.assertIn("--require-auth has no effect beside ETCD_CONFIG_FILE", server.log())
        server.command = lambda: [PROGRAM]
        server.start()
        self.assertEqual(server.post("/v3/cluster/member/list", {})[1]["members"][0]["name"], "from-file")


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
