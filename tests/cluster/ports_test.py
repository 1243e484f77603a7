#!/usr/bin/env python3
"""A reserved port is available to its server and to no other socket."""
import errno
import socket
import unittest

from ports import reserve_port

HOST = "127.0.0.1"


class ReservedPort(unittest.TestCase):
    def test_is_not_assigned_to_another_listener(self):
        # Without reservations, the default port range gives dozens of collisions.
        reserved = {reserve_port() for _ in range(300)}
        self.assertEqual(len(reserved), 300)
        for _ in range(3000):
            with socket.create_server((HOST, 0)) as other:
                self.assertFalse(other.getsockname()[1] in reserved)

    def test_is_not_in_use_on_another_address(self):
        others = [self.enterContext(socket.create_server(("127.0.0.2", 0))) for _ in range(200)]
        reserved = {reserve_port() for _ in range(400)}
        self.assertEqual(reserved & {other.getsockname()[1] for other in others}, set())
        for _ in range(3000):
            with socket.create_server(("127.0.0.2", 0)) as other:
                self.assertFalse(other.getsockname()[1] in reserved)

    def test_cannot_become_a_source_port_while_its_server_is_down(self):
        address = HOST, reserve_port()
        socket.create_server(address).close()
        with socket.create_server((HOST, 0)) as other, self.assertRaises(OSError) as raised:
            socket.create_connection(other.getsockname(), source_address=address).close()
        self.assertEqual(raised.exception.errno, errno.EADDRINUSE)

    def test_accepts_connections_only_while_its_server_runs(self):
        address = HOST, reserve_port()
        for _ in range(2):
            self.assertRaises(ConnectionRefusedError, socket.create_connection, address, 5)
            with socket.create_server(address) as server, socket.create_connection(address, 5):
                server.accept()[0].close()

    def test_admits_one_server_at_a_time(self):
        address = HOST, reserve_port()
        with socket.create_server(address), self.assertRaises(OSError) as raised:
            socket.create_server(address).close()
        self.assertEqual(raised.exception.errno, errno.EADDRINUSE)


if __name__ == "__main__":
    unittest.main()
