"""Commands of etcdctl or conclavectl (ETCDCTL) outlast a leak that has taken all streams of a member (CONCLAVE_BIN)."""
import contextlib
import os
import re
import signal
import unittest
import urllib.request

from accounts import call
from cluster import eventually
from etcdctl_test import SECONDS, Running
from http2 import Http2
from server import Server, b64
from watch_streams import open_watch_streams


class BesideALeak(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Server(os.environ["CONCLAVE_BIN"]))
        self.leak = self.enterContext(contextlib.ExitStack())

    def start(self, *arguments):
        endpoints = f"--endpoints=127.0.0.1:{self.server.port}"
        return self.enterContext(Running(os.environ, endpoints, *arguments))

    def leak_all_streams(self):
        def leak(count):
            client = self.leak.enter_context(contextlib.closing(Http2(self.server.port)))
            return open_watch_streams(client, count) == count
        for _ in range(4):
            self.assertTrue(leak(15_000))
        while leak(16):  # connections with few streams have an allowance
            pass

    def refusals(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.server.port}/metrics", timeout=SECONDS) as page:
            return float(re.search(r'client_refusals_total{resource="streams"} (\S+)', page.read().decode())[1])

    def start_refused(self, *arguments):
        """Returns the running command once its stream has been refused three times."""
        self.leak_all_streams()
        before = self.refusals()
        command = self.start(*arguments)
        eventually(lambda: command.process.poll() is not None or self.refusals() >= before + 3, SECONDS, "retries")
        self.assertIsNone(command.process.poll(), "the command exited instead of retrying")
        return command

    def test_watch_delivers_what_was_written_while_it_was_refused(self):
        revision = int(call(self.server, "kv/put", key=b64("other"))["header"]["revision"])
        watch = self.start_refused("watch", f"--rev={revision + 1}", "key")
        call(self.server, "kv/put", key=b64("key"), value=b64("value"))
        self.leak.close()
        self.assertEqual([watch.line() for _ in range(3)], ["PUT", "key", "value"])

    def test_lock_keeps_waiting(self):
        holder = self.start("lock", "name")
        held = holder.line()
        waiter = self.start_refused("lock", "name")
        self.leak.close()
        holder.process.send_signal(signal.SIGINT)
        self.assertRegex(waiter.line(), "^name/")
        self.assertNotEqual(waiter.lines, [held])


if __name__ == "__main__":
    unittest.main()
