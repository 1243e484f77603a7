"""Loopback ports for the servers that tests and benchmarks start."""
import socket

_reservations: list[socket.socket] = []


def reserve_port() -> int:
    """Returns a port on 127.0.0.1 that stays reserved until this process exits.

    The reservation is a bound socket that never listens. Linux does not assign its port to a bind to port 0 or to an
    outgoing connection. A server that sets SO_REUSEADDR can still listen on it, and connections are refused while no
    server does.
    """
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    _reservations.append(reservation)
    return reservation.getsockname()[1]
