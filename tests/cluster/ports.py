"""Loopback ports for the servers that tests and benchmarks start."""
import socket

_reservations: list[socket.socket] = []


def reserve_port(host: str = "127.0.0.1") -> int:
    """Returns a port on `host` that stays reserved until this process exits.

    The reservation is a bound socket that never listens. Linux does not assign its port to a bind to port 0 or to an
    outgoing connection. A server that sets SO_REUSEADDR can still listen on it, and connections are refused while no
    server does.
    """
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind((host, 0))
    _reservations.append(reservation)
    return reservation.getsockname()[1]
