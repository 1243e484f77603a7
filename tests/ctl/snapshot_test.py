"""snapshot save: a real member for the good case, and a mock for broken downloads."""
import hashlib
import http.server
import json
import os
import signal
import struct
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, ClusterTest, Ctl
from server import b64
from terminal import Terminal


class RealMember(ClusterTest):
    def test_saves_a_valid_private_file_with_progress_only_on_a_terminal(self):
        for number in range(4):
            self.members[0].put(f"k{number}", os.urandom(700_000), timeout=TIMEOUT)
        backup = Path(self.cluster.folder, "backup.db")
        done = self.ctl.run("snapshot", "save", backup)
        self.assertEqual((done.stdout.splitlines()[0], done.stderr), (f"Snapshot saved at {backup}", ""))
        content = backup.read_bytes()
        self.assertGreater(len(content), 2_800_000)
        self.assertEqual(hashlib.sha256(content[:-32]).digest(), content[-32:])
        self.assertEqual(backup.stat().st_mode & 0o777, 0o600)
        subprocess.run([SERVER, "snapshot", "status", backup], check=True, capture_output=True)

        terminal = Terminal(self, Ctl(self.members, env={"TERM": "xterm"}), "snapshot", "save", backup)
        terminal.expect("Snapshot saved")
        self.assertRegex(terminal.screen, rb"Saving snapshot \[#+\] 100% [^\r]*\r\x1b\[KSnapshot saved")

    def test_standard_output_gets_only_the_snapshot(self):
        self.members[0].put("large", os.urandom(700_000), timeout=TIMEOUT)
        process = self.ctl.start(self, "snapshot", "save", "-")
        content, errors = process.communicate(timeout=TIMEOUT)
        self.assertEqual((process.returncode, errors, content[:8]), (0, b"", b"CNCLSNAP"))
        self.assertEqual(hashlib.sha256(content[:-32]).digest(), content[-32:])

        for end, code in ((subprocess.Popen.terminate, signal.SIGTERM), (lambda each: each.stdout.close(), signal.SIGPIPE)):
            stalled = self.ctl.start(self, "snapshot", "save", "-")
            self.assertEqual(stalled.stdout.read(8), b"CNCLSNAP")
            end(stalled)
            self.assertEqual(stalled.wait(TIMEOUT), -code)

    def test_unusable_standard_output(self):
        terminal = Terminal(self, self.ctl, "snapshot", "save", "-")
        terminal.expect("cannot write a snapshot to a terminal")
        self.assertEqual(terminal.wait(), 128)
        with open("/dev/full", "wb") as full:
            for output in ({"stdout": full}, {"preexec_fn": lambda: os.close(1)}):
                self.assertEqual(self.ctl.start(self, "snapshot", "save", "-", **output).wait(TIMEOUT), 6)

    def test_unwritable_targets(self):
        self.ctl.fails(6, "snapshot", "save", self.cluster.folder)
        self.ctl.fails(6, "snapshot", "save", f"{self.cluster.folder}/missing/backup.db")


class CutOffMember(unittest.TestCase):
    def test_stale_data_is_saved_only_on_request(self):
        cluster = self.enterContext(Cluster(SERVER, proxied=True))
        cut = cluster.followers()[0]
        cluster.leader().put("written", "earlier", timeout=TIMEOUT)
        cluster.same_everywhere()
        cluster.isolate([cut])
        others = [member for member in cluster if member is not cut]
        Ctl(others)("put", "missed", "later")
        backup = Path(cluster.folder, "backup.db")

        for target in (backup, "-"):
            done = Ctl([cut]).run("snapshot", "save", target, "--command-timeout=2s", code=2)
            self.assertEqual((done.stdout, list(backup.parent.glob("backup.db*"))), ("", []))
            self.assertIn("pass --allow-stale", done.stderr)
        Ctl([cut])("snapshot", "save", backup, "--allow-stale")
        self.assertIn(b"writtenearlier", backup.read_bytes())
        self.assertNotIn(b"missedlater", backup.read_bytes())
        Ctl([cut, *others])("snapshot", "save", backup, "--command-timeout=10s")
        self.assertIn(b"missedlater", backup.read_bytes())


def message(blob):
    return json.dumps({"result": {"blob": b64(blob)}}).encode() + b"\n"


class MockMember(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        snapshot = self.path.endswith("/snapshot")
        body = self.server.body if snapshot else b'{"header":{"member_id":"1","revision":"7"},"leader":"1"}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(body) + (self.server.missing if snapshot else 0)))
        self.end_headers()
        self.wfile.write(body)
        if snapshot:
            self.server.may_close.wait(TIMEOUT)

    def log_message(self, *_):
        pass


class BrokenDownloads(unittest.TestCase):
    def setUp(self):
        self.mock = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), MockMember))
        self.mock.missing, self.mock.may_close = 0, threading.Event()
        threading.Thread(target=self.mock.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.mock.shutdown)
        self.addCleanup(self.mock.may_close.set)
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.backup = self.folder / "backup.db"
        self.backup.write_text("the previous backup")
        self.ctl = Ctl((), f"--endpoints=127.0.0.1:{self.mock.server_port}", "--command-timeout=30s")

    def assert_untouched(self):
        self.assertEqual((list(self.folder.iterdir()), self.backup.read_text()), ([self.backup], "the previous backup"))

    def test_only_a_verified_download_replaces_the_file(self):
        self.mock.may_close.set()
        data = bytes(range(256)) * 4
        whole = data + hashlib.sha256(data).digest()
        failed = b'{"error":{"grpc_code":13,"message":"disk failed"}}'
        for body, missing, code, text in (
                (b"", 0, 1, "SHA-256"), (message(data), 0, 1, "SHA-256"), (message(b"x" + whole[1:]), 0, 1, "SHA-256"),
                (message(data) + failed, 0, 1, "disk failed"), (b"<html>", 0, 2, "<html>"),
                (b'{"result":{"blob":"!"}}', 0, 1, "base64"), (message(whole), 10, 2, "no snapshot was saved")):
            self.mock.body, self.mock.missing = body, missing
            self.assertIn(text, self.ctl.fails(code, "snapshot", "save", self.backup))
            self.assertIn(text, self.ctl.fails(code, "snapshot", "save", "-"))
            self.assert_untouched()
        self.mock.body, self.mock.missing = message(whole[:-5]) + message(whole[-5:]), 0
        self.ctl("snapshot", "save", self.backup)
        self.assertEqual(self.backup.read_bytes(), whole)

    def test_a_snapshot_that_is_behind_the_read_is_refused(self):
        def serve(revision):
            data = struct.pack("<8s64xQ432x", b"CNCLSNAP", revision)
            self.mock.body = message(data[:40]) + message(data[40:] + hashlib.sha256(data).digest())

        self.mock.may_close.set()
        serve(6)
        self.assertIn("lacks acknowledged writes", self.ctl.fails(2, "snapshot", "save", self.backup))
        self.assert_untouched()
        self.ctl("snapshot", "save", self.backup, "--allow-stale")
        serve(7)
        self.ctl("snapshot", "save", self.backup)

    def test_a_signal_removes_the_partial_file(self):
        self.mock.body, self.mock.missing = message(bytes(512)), 10
        process = self.ctl.start(self, "snapshot", "save", self.backup)
        eventually(lambda: len(list(self.folder.iterdir())) == 2, TIMEOUT, "the temporary file")
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 5)
        self.assert_untouched()


if __name__ == "__main__":
    unittest.main()
