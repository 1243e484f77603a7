"""Startup warnings about listeners that other hosts can use without credentials."""
import json
import os
import signal
import unittest

from accounts import FAST_HASHES, enable_auth
from server import Server


def listener_warnings(server):
    """Restarts the member with an empty log, and returns the start of each warning about a listener."""
    server.kill()
    os.truncate(server.log_path, 0)
    server.start()
    server.await_log("ready to serve")
    server.kill(signal.SIGTERM)  # handled only after the warnings are logged
    messages = [json.loads(line)["msg"] for line in server.log().splitlines()]
    return [message.partition(":")[0] for message in messages if "listener has no" in message]


class Warnings(unittest.TestCase):
    def test_only_listeners_beyond_loopback_are_reported(self):
        server = self.enterContext(Server(os.environ["CONCLAVE_BIN"], FAST_HASHES))
        self.assertEqual(listener_warnings(server), [])

        server.flags += ["--listen-client-urls", f"http://0.0.0.0:{server.port}",
                         "--listen-peer-urls", f"http://0.0.0.0:{server.peer_port}"]
        self.assertEqual(listener_warnings(server),
                         ["client listener has no authentication", "peer listener has no authentication"])

        server.start()
        enable_auth(server)
        self.assertEqual(listener_warnings(server),
                         ["client listener has no TLS", "peer listener has no authentication"])


if __name__ == "__main__":
    unittest.main()
