#!/usr/bin/env python3
"""One member under service managers, sandboxes and operator mistakes.

operations_test.py PROGRAM DENIED_WRITE_OUT_LIBRARY [unittest arguments]
"""
import errno
import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

from cluster import eventually
from disk_test import put
from ports import reserve_port
from server import Server, b64

PROGRAM, DENIED_WRITE_OUT = sys.argv[1:3]
NO_SPACE = "etcdserver: mvcc: database space exceeded"


def server_with(*flags, **environment):
    server = Server(PROGRAM, flags)
    server.environment = environment
    return server


class Operations(unittest.TestCase):
    def test_stops_when_its_data_disappears(self):
        for command in ("rm -r data", "mv data moved", "mv data moved && cp -a moved data", "rm data/CURRENT",
                        "rm data/store/*/store.db", "rm data/store/*/store.db-wal", "rm -r log", "rm log/*"):
            server = server_with()
            server.flags += ["--wal-dir", os.path.join(server.folder, "log")]
            with self.subTest(command), server:
                subprocess.run(command, shell=True, check=True, cwd=server.folder)
                self.assertEqual(server.process.wait(timeout=5), 1)
                self.assertRegex(server.log(), server.folder + r"/(data|log)\S* was deleted, moved or replaced")

    def test_keeps_running_after_sighup(self):
        with server_with() as server:
            server.process.send_signal(signal.SIGHUP)
            eventually(lambda: "received SIGHUP" in server.log() or server.fate(), 5, "the signal is handled")
            self.assertEqual(put(server, "key", "value")[0], 200)
            self.assertEqual(server.kill(signal.SIGTERM), 0)

    def test_notifies_the_service_manager(self):
        with tempfile.TemporaryDirectory() as directory:
            for address in (f"{directory}/notify", f"@{directory}"):
                with self.subTest(address), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                    manager.bind(address.replace("@", "\0"))
                    manager.settimeout(5)
                    with server_with(NOTIFY_SOCKET=address) as server:
                        self.assertEqual(manager.recv(100), b"READY=1")
                        self.assertEqual(server.get("/readyz")[0], 200)
                        server.kill(signal.SIGTERM)
                        self.assertEqual(manager.recv(100), b"STOPPING=1")

    def test_logs_an_unusable_notify_socket(self):
        with server_with(NOTIFY_SOCKET="/" + "x" * 200) as server:
            server.await_log("cannot notify the service manager")
            self.assertEqual(put(server, "key", "value")[0], 200)

    def test_metrics_port_serves_each_health_check(self):
        port = reserve_port()
        with server_with("--listen-metrics-urls", f"http://127.0.0.1:{port}") as server:
            expected = {"/v3/kv/range": 404}
            for root in ("/livez", "/readyz"):
                checks = [line[3:].split()[0] for line in server.get(root + "?verbose")[1].splitlines() if line[0] == "["]
                self.assertIn("serializable_read", checks)
                expected.update({f"{root}/{check}": 200 for check in checks})
            for path, status in expected.items():
                connection = HTTPConnection("127.0.0.1", port, timeout=5)
                connection.request("GET", path)
                self.assertEqual(connection.getresponse().status, status, path)
                connection.close()

    def test_quota_counts_the_request(self):
        request = {"key": b64("second"), "value": b64("x" * 1_400_000)}
        nested = {"success": [{"request_txn": {"success": [{"request_put": request}]}}]}
        for path, body in (("/v3/kv/put", request), ("/v3/kv/txn", nested)):
            with self.subTest(path), server_with("--quota-backend-bytes", "2000000") as server:
                self.assertEqual(put(server, "first", "x" * 1_400_000)[0], 200)
                self.assertEqual(server.post(path, body)[1].get("message"), NO_SPACE)
                self.assertIn("NOSPACE", server.get("/health")[1])

    def test_quota_counts_requests_in_flight(self):
        with server_with("--quota-backend-bytes", "2000000") as server, ThreadPoolExecutor(8) as pool:
            responses = pool.map(lambda i: put(server, f"key{i}", "x" * 1_400_000)[1], range(8))
            self.assertGreaterEqual([response.get("message") for response in responses].count(NO_SPACE), 7)

    def test_works_without_sync_file_range(self):
        for code in (errno.EPERM, errno.EACCES, errno.EOPNOTSUPP):
            with self.subTest(code), server_with(LD_PRELOAD=DENIED_WRITE_OUT, CONCLAVE_TEST_ERRNO=str(code)) as server:
                self.assertEqual(put(server, "key", "x" * 1_000_000)[0], 200)
                server.await_log("sync_file_range denied")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
