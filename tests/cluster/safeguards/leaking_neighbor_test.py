#!/usr/bin/env python3
"""A program that leaks connections with watches, at the same address as programs that renew leases.

leaking_neighbor_test.py PROGRAM               the member's rules, one step at a time
leaking_neighbor_test.py PROGRAM CONCLAVECTL   lock holders during a leak of 300 connections a second
"""
import contextlib
import json
import resource
import select
import socket
import subprocess
import sys
import time

from descriptors_test import Limited
from http2 import DATA, END_STREAM, Http2, message
from server import b64
from services_test import SECONDS, call, keys, wait_for

WATCH = json.dumps({"create_request": {"key": b64("leak")}})
LEASE = 7


def leak(server, stack):
    connection = stack.enter_context(socket.create_connection(("127.0.0.1", server.port), SECONDS))
    with contextlib.suppress(ConnectionError):
        connection.sendall(f"POST /v3/watch HTTP/1.1\r\nHost: h\r\nContent-Length: {len(WATCH)}\r\n\r\n{WATCH}".encode())
    return connection


def is_served(connection):
    with contextlib.suppress(ConnectionError):
        return connection.recv(65536).startswith(b"HTTP/1.1 200")
    return False


def await_end(connection):
    ended = select.poll()
    ended.register(connection, select.POLLRDHUP)
    assert ended.poll(SECONDS * 1000), "the member keeps a connection that renews no lease"


class JsonCalls:
    def __init__(self, server):
        self.server, self.connection = server, server.connect(SECONDS)
        self.close = self.connection.close

    def renew(self, lease=LEASE):
        status, response = self.server.post("/v3/lease/keepalive", {"ID": lease}, connection=self.connection)
        return status == 200 and self.connection.sock is not None and response["result"].get("TTL") == "600"


class JsonStream:
    def __init__(self, server):
        self.socket = socket.create_connection(("127.0.0.1", server.port), SECONDS)
        self.socket.sendall(b"POST /v3/lease/keepalive HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
        self.close = self.socket.close

    def renew(self):
        self.socket.sendall(b'8\r\n{"ID":%d}\r\n' % LEASE)
        seen = b""
        while b'"TTL":"600"' not in seen and (more := self.socket.recv(65536)):
            seen += more
        return b'"TTL":"600"' in seen


class GrpcCalls(Http2):
    def __init__(self, server):
        super().__init__(server.port, SECONDS)

    def renew(self):
        self.send(self.request("Lease/LeaseKeepAlive", bytes([8, LEASE]), END_STREAM))
        return self.response_sizes(1)[0] > 0


class GrpcStream(Http2):
    def __init__(self, server):
        super().__init__(server.port, SECONDS)
        self.send(self.headers("Lease/LeaseKeepAlive"))

    def renew(self):
        self.send(message(self.stream, bytes([8, LEASE]), flags=0))
        return bool(self.read(DATA)[3])


def open_renewers(server, stack):
    renewers = [stack.enter_context(contextlib.closing(kind(server))) for kind in (JsonCalls, JsonStream, GrpcCalls, GrpcStream)]
    assert all(renewer.renew() for renewer in renewers)
    return renewers


def check_rules(server, stack):
    call(server, "/v3/lease/grant", {"ID": LEASE, "TTL": 600})
    early = open_renewers(server, stack)
    useless = stack.enter_context(contextlib.closing(JsonCalls(server)))
    assert not useless.renew(LEASE + 1)  # no such lease
    served = sum(is_served(leak(server, stack)) for _ in range(1000))
    assert served == 1000, f"{served} were served: leaked watches must make room for new connections"
    await_end(useless.connection.sock)

    assert all(is_served(leak(server, stack)) for _ in range(100))  # fills the address's share again
    late = open_renewers(server, stack)
    for _ in range(100):
        newest = leak(server, stack)
        assert is_served(newest)
    await_end(newest)  # it was beyond the share, and is younger than the renewers
    for renewer in early + late:
        assert renewer.renew(), type(renewer).__name__


def check_holders(server, stack, ctl):
    def hold(number):
        holder = stack.enter_context(subprocess.Popen(
            [ctl, f"--endpoints=127.0.0.1:{server.port}", "lock", f"l/{number}"], stdout=subprocess.DEVNULL))
        stack.callback(holder.kill)
        return holder
    holders = [hold(number) for number in range(8)]
    wait_for("all hold their locks", lambda: len(keys(server, "l/")) == 8)
    with contextlib.ExitStack() as leaked:
        started = time.monotonic()
        for count in range(25 * 300):
            time.sleep(max(0, started + count / 300 - time.monotonic()))
            leak(server, leaked)
            if count == 5 * 300:
                holders += [hold(number) for number in range(8, 12)]
        assert (codes := [holder.poll() for holder in holders]) == [None] * 12, codes
    wait_for("all still hold their locks", lambda: len(keys(server, "l/")) == 12)


def main():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 16384), hard))
    with Limited(sys.argv[1], 1024, 1024) as server, contextlib.ExitStack() as stack:
        check_holders(server, stack, sys.argv[2]) if sys.argv[2:] else check_rules(server, stack)


if __name__ == "__main__":
    main()
