"""--audit-log /dev/stdout, with each kind of standard output."""
import json
import os
import re
import select
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from accounts import call
from harness import PROGRAM, SECONDS
from server import Server, b64

# systemd connects a service to journald with a Unix stream socket.
STREAMS = {"pipe": os.pipe, "terminal": os.openpty, "socket": lambda: [end.detach() for end in socket.socketpair()]}
RECORDS = 20


def fill(server):
    """Produces 1 MB of records, which is more than any of the streams holds."""
    for _ in range(RECORDS):
        call(server, "kv/txn", success=[{"request_put": {"key": b64(f"{number:500}")}} for number in range(100)])


class AuditStream(unittest.TestCase):
    def start(self, output, *flags):
        server = Server(PROGRAM, ["--audit-log=/dev/stdout", *flags])
        self.addCleanup(server.__exit__)
        with open(server.log_path, "ab") as log:
            server.process = subprocess.Popen(server.command(), stdout=output, stderr=log)
        server.wait_ready()
        return server

    def open(self, kind):
        ends = STREAMS[kind]()
        for end in ends:
            self.addCleanup(os.close, end)
        return ends

    def test_a_reader_that_pauses_gets_every_record(self):
        for kind in STREAMS:
            with self.subTest(kind):
                reader, writer = self.open(kind)
                fill(self.start(writer))
                self.assertTrue(os.get_blocking(writer))
                text = b""
                while text.count(b"\n") < RECORDS:
                    self.assertTrue(select.select([reader], [], [], SECONDS)[0])
                    text += os.read(reader, 1 << 20)
                self.assertEqual(sorted(json.loads(line)["revision"] for line in text.splitlines()), list(range(2, RECORDS + 2)))

    def test_a_stalled_reader_does_not_prevent_a_shutdown(self):
        servers = {kind: self.start(self.open(kind)[1]) for kind in STREAMS}
        for server in servers.values():
            fill(server)
            server.process.terminate()
        for kind, server in servers.items():
            self.assertEqual(server.process.wait(SECONDS), 0, kind)
            self.assertIn("timed out waiting for the reader", server.log(), kind)

    def test_records_for_a_closed_pipe_are_counted_as_lost(self):
        server = self.start(subprocess.PIPE)
        server.process.stdout.close()
        call(server, "kv/put", key=b64("a"))
        server.await_log("Broken pipe")
        self.assertIn("\nconclave_audit_records_lost_total 1\n", server.get("/metrics")[1])

    def test_a_redirected_file_is_not_rotated_and_keeps_its_mode(self):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "output")
        with path.open("wb", buffering=0) as output:
            path.chmod(0o640)
            output.write(b"earlier\n")
            server = self.start(output, "--audit-log-max-bytes=4096", "--log-outputs=stdout")
        fill(server)
        server.process.terminate()
        self.assertEqual(server.process.wait(SECONDS), 0)
        self.assertEqual((list(path.parent.iterdir()), path.stat().st_mode & 0o777), ([path], 0o640))
        self.assertRegex(path.read_text(), "(?s)^earlier\n.*ready to serve")
        self.assertEqual([len(json.loads(line)["keys"]) for line in re.findall(r'(?m)^\{"time".*', path.read_text())], [100] * RECORDS)

    def test_a_closed_stream_is_refused(self):
        server = Server(PROGRAM, ["--audit-log=/dev/stdout"], self.enterContext(tempfile.TemporaryDirectory()))
        done = subprocess.run(server.command(), preexec_fn=lambda: os.close(1), stderr=subprocess.PIPE, timeout=SECONDS, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"/dev/stdout is not open for writing", done.stderr)

    def test_the_configuration_check_accepts_both_streams(self):
        for name in ("stdout", "stderr"):
            subprocess.run([PROGRAM, "check", f"--audit-log=/dev/{name}"], capture_output=True, check=True,
                           cwd=self.enterContext(tempfile.TemporaryDirectory()), timeout=SECONDS)


if __name__ == "__main__":
    unittest.main()
