"""Loopback ports for the servers that tests and benchmarks start."""
import socket

_reservations: list[socket.socket] = []


def reserve_port() -> int:
    """Returns a port that stays reserved until this process exits, on all addresses, so that a wildcard can listen on it.

    The reservation is a bound socket that never listens. Linux does not assign its port to a bind to port 0 or to an
    outgoing connection. A server that sets SO_REUSEADDR can still listen on it, and connections are refused while no
    server does.
    """
    both = socket.has_dualstack_ipv6()
    reservation = socket.socket(socket.AF_INET6 if both else socket.AF_INET)
    if both:
        reservation.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("", 0))
    _reservations.append(reservation)
    return reservation.getsockname()[1]


def has_ipv6() -> bool:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        return True
    except OSError:
        return False
