#!/usr/bin/env python3
"""Measures the limit of grpc-put-serial-3 on this machine and the disk of TMPDIR: a log sync and two round trips.

The last row runs the whole exchange between four processes that do nothing else. Unlike the sum, it includes the cost
of three members syncing on one disk. Python adds a few microseconds to each step.
"""
import argparse
import multiprocessing
import os
import select
import socket
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

MESSAGE = b"x" * 350  # a put with a 256-byte value
STEPS = 3_000


@contextmanager
def log_file() -> Iterator[Callable[[], None]]:
    """Yields a function that appends and syncs one entry. The file is filled first, like a log segment."""
    with tempfile.TemporaryFile() as file:
        for _ in range(STEPS * len(MESSAGE) // 4096 + 2):
            os.write(file.fileno(), bytes(4096))
        os.fsync(file.fileno())
        file.seek(0)

        def append() -> None:
            os.write(file.fileno(), MESSAGE)
            os.fdatasync(file.fileno())

        yield append


@contextmanager
def peer(serve: Callable[[socket.socket], None]) -> Iterator[socket.socket]:
    """Yields a loopback connection to a process that runs `serve`, once that process is ready."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as near:
        with listener.accept()[0] as far:
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            process = multiprocessing.get_context("fork").Process(target=serve, args=(far,))
            process.start()
        try:
            receive(near)
            yield near
        finally:
            near.shutdown(socket.SHUT_WR)
            process.join()


def receive(connection: socket.socket) -> bool:
    return len(connection.recv(len(MESSAGE), socket.MSG_WAITALL)) == len(MESSAGE)


def respond(connection: socket.socket, work: Callable[[], None] = lambda: None) -> None:
    connection.sendall(MESSAGE)
    while receive(connection):
        work()
        connection.sendall(MESSAGE)


def follow(connection: socket.socket) -> None:
    with log_file() as append:
        respond(connection, append)


def lead(connection: socket.socket) -> None:
    with log_file() as append, peer(follow) as first, peer(follow) as second:
        unacknowledged = {first: 0, second: 0}

        def commit() -> None:
            for follower in unacknowledged:
                follower.sendall(MESSAGE)
                unacknowledged[follower] += 1
            append()
            while all(unacknowledged.values()):
                for follower in select.select(list(unacknowledged), [], [])[0]:
                    if not receive(follower):
                        raise RuntimeError("a follower exited")
                    unacknowledged[follower] -= 1

        respond(connection, commit)


def mean_seconds(step: Callable[[], None]) -> float:
    begin = time.monotonic()
    for _ in range(STEPS):
        step()
    return (time.monotonic() - begin) / STEPS


def round_trip(serve: Callable[[socket.socket], None]) -> float:
    with peer(serve) as connection:
        def call() -> None:
            connection.sendall(MESSAGE)
            if not receive(connection):
                raise RuntimeError("the other process exited")

        return mean_seconds(call)


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    with log_file() as append:
        sync = mean_seconds(append)
    trip = round_trip(respond)
    for name, seconds in (("one log sync", sync), ("one loopback round trip", trip),
                          ("one sync and two round trips", sync + 2 * trip),
                          ("three members on one disk", round_trip(lead))):
        print(f"{name:30} {1e6 * seconds:7.0f} us {1 / seconds:9,.0f} per second")


if __name__ == "__main__":
    main()
