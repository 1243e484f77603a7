"""lock and elect with the default TTL, while the holder cannot reach the cluster."""
import contextlib
import selectors
import signal
import socket
import sys
import threading
import time
import unittest

from ctl_harness import TIMEOUT, ClusterTest, Ctl, read_until

LOST = 122
TTL = 10
# After SIGTERM, it needs the number of seconds in its argument.
JOB = [sys.executable, "-c", """import os, signal, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.write(1, b"%d\\n" % os.getpid())
signal.sigwait([signal.SIGTERM])
os.write(1, b"term\\n")
time.sleep(float(sys.argv[1]))
os.write(1, b"done\\n")"""]
REPORT_SURVIVOR = ["sh", "-c", 'if [ -e "/proc/$0" ]; then echo running; else echo gone; fi']


class Relay:
    """A TCP proxy with one outage, which begins with a keepalive: the worst moment for the lease.

    During a silent outage, old and new connections lose their data permanently. Otherwise they are closed.
    """

    scheme = "http"

    def __init__(self, test, member, silent=True):
        self.member, self.silent = member, silent
        self.outage_seconds, self.outage_until, self.renewed_after_outage = None, 0, threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.peers, self.dead, self.ending = {}, [], False
        self.selector = selectors.DefaultSelector()
        self.selector.register(self.listener, selectors.EVENT_READ)
        thread = threading.Thread(target=self.run)
        thread.start()
        test.addCleanup(thread.join)
        test.addCleanup(setattr, self, "ending", True)

    def drop(self, end, silently):
        for one in (end, self.peers[end]):
            self.selector.unregister(one)
            del self.peers[one]
            self.dead.append(one) if silently else one.close()

    def accept(self):
        client = self.listener.accept()[0]
        server = socket.create_connection(("127.0.0.1", self.member.port))
        self.peers |= {client: server, server: client}
        for end in (client, server):
            self.selector.register(end, selectors.EVENT_READ)

    def forward(self, end):
        with contextlib.suppress(ConnectionError):
            if data := end.recv(65536):
                if b"/v3/lease/keepalive" in data and self.outage_seconds:
                    self.outage_until, self.outage_seconds = time.monotonic() + self.outage_seconds, None
                if time.monotonic() < self.outage_until:
                    while self.peers:
                        self.drop(next(iter(self.peers)), self.silent)
                    return
                if b'"TTL"' in data and self.outage_until:
                    self.renewed_after_outage.set()
                self.peers[end].sendall(data)
                return
        self.drop(end, silently=False)

    def run(self):
        while not self.ending:
            for key, _ in self.selector.select(0.05):
                if key.fileobj is self.listener:
                    self.accept()
                elif key.fileobj in self.peers:
                    self.forward(key.fileobj)
        for one in (*self.peers, *self.dead, self.listener, self.selector):
            one.close()


class CutOff(ClusterTest):
    def hold(self, *arguments, silent=True):
        """Returns the holder, its relay and its first line."""
        relay = Relay(self, self.members[0], silent)
        holder = Ctl([relay]).start(self, *arguments)
        return holder, relay, read_until(holder.stdout.fileno(), b"\n").decode().split()[0]

    def test_work_has_ended_before_the_next_holder_begins(self):
        cases = []
        for command, output in ((["lock", "a", "--", *JOB, 1.5], b"term\ndone\n"),
                                (["lock", "b", "--kill-after=60s", "--", *JOB, 600], b"term\n"),
                                (["elect", "c", "v", "--", *JOB, 1.5], b"term\ndone\n"),
                                (["lock", "d"], None), (["elect", "e", "v"], None)):
            holder, relay, pid = self.hold(*command)
            successor = self.ctl.start(self, "lock", command[1], "--", *REPORT_SURVIVOR, pid if output else holder.pid)
            if not output:  # without a command, its caller acts on its exit
                threading.Thread(target=holder.wait).start()
            relay.outage_seconds = 600
            cases.append((command[1], holder, successor, output))
        stopped, _, pid = self.hold("lock", "stopped", "--", *JOB, 0)
        stopped.send_signal(signal.SIGSTOP)
        cases.append(("stopped", stopped, self.ctl.start(self, "lock", "stopped", "--", *REPORT_SURVIVOR, pid), b""))
        for name, holder, successor, output in cases:
            with self.subTest(name):
                self.assertEqual(successor.communicate(timeout=TIMEOUT)[0], b"gone\n")
                holder.send_signal(signal.SIGCONT)
                self.assertEqual(holder.wait(TIMEOUT), LOST)
                self.assertIn(b"was lost", holder.stderr.read())
                if output is not None:
                    self.assertEqual(holder.stdout.read(), output)

    def test_outage_of_half_the_ttl_ends_nothing(self):
        cases = [self.hold("lock", "f", "--", *JOB, 0), self.hold("lock", "g", "--", *JOB, 0, silent=False),
                 self.hold("elect", "h", "v")]
        for _, relay, _ in cases:
            relay.outage_seconds = TTL / 2
        for _, relay, _ in cases:
            self.assertTrue(relay.renewed_after_outage.wait(TIMEOUT))
        time.sleep(max(0, max(relay.outage_until for _, relay, _ in cases) + TTL / 2 - time.monotonic()))  # the first deadline
        self.assertEqual([holder.poll() for holder, _, _ in cases], [None] * 3)
        for holder, _, _ in cases:
            holder.terminate()
            self.assertEqual(holder.wait(TIMEOUT), 0)


if __name__ == "__main__":
    unittest.main()
