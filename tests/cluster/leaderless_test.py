#!/usr/bin/env python3
"""A member that has lost its majority: calls that ask for a leader (`hasleader`, Go's WithRequireLeader) are refused,
writes wait for one. A write whose client gave up, or whose time was up, never happens. One that still waits when the
member is stopped hears so.

leaderless_test.py PROGRAM
"""
import json, signal, socket, sys, time

from cluster import ELECTION, EVERYTHING, Cluster, eventually
from server import b64, unb64

ASKS = b"Grpc-Metadata-Hasleader: true\r\n"
REQUEST_TIMEOUT = 5 + 2 * ELECTION  # etcd's
WATCH = json.dumps({"create_request": {"key": b64("k")}}).encode()


def ask(member, path, body, headers):
    client = socket.create_connection(("127.0.0.1", member.port), timeout=20)
    client.sendall(b"POST %s HTTP/1.1\r\nHost: x\r\n%sContent-Length: %d\r\n\r\n%s" % (path, headers, len(body), body))
    return client


def put(member, key, headers=b""):
    return ask(member, b"/v3/kv/put", json.dumps({"key": b64(key), "value": b64("x")}).encode(), headers)


def until(client, text):
    got = b""
    while text not in got:
        some = client.recv(65536)
        assert some, f"it ended without {text!r}: {got!r}"
        got += some


def was_read(client):
    """Whether the server has read all that the client sent: the queues at both ends are empty."""
    ports = {client.getsockname()[1], client.getpeername()[1]}
    with open("/proc/net/tcp") as table:
        rows = [line.split() for line in table][1:]
    queues = [row[4] for row in rows if {int(address[-4:], 16) for address in row[1:3]} == ports]
    return queues == ["00000000:00000000"] * 2


def main(program):
    with Cluster(program) as cluster:
        leader = cluster.leader()
        left = next(member for member in cluster if member is not leader)
        asking, patient = ask(left, b"/v3/watch", WATCH, ASKS), ask(left, b"/v3/watch", WATCH, b"")
        for client in (asking, patient):
            until(client, b'"created":true')
        begin = time.monotonic()
        for member in cluster:
            if member is not left:
                member.kill()
        until(asking, b"etcdserver: no leader")
        took = time.monotonic() - begin
        assert took < 4 * ELECTION + 2, f"the watch ended after {took:.1f} s"
        until(ask(left, b"/v3/watch", WATCH, ASKS), b"etcdserver: no leader")
        read = json.dumps({"key": b64("k"), "serializable": True}).encode()
        until(ask(left, b"/v3/kv/range", read, ASKS), b"etcdserver: no leader")
        until(ask(left, b"/v3/kv/range", read, b""), b"200 OK")

        until(put(left, "asks", ASKS), b"etcdserver: no leader")
        begin = time.monotonic()
        until(put(left, "late"), b"context deadline exceeded")
        waited = time.monotonic() - begin
        assert REQUEST_TIMEOUT <= waited < REQUEST_TIMEOUT + 3, f"a write waited for {waited:.1f} s"
        until(put(left, "short", b"Grpc-Timeout: 100m\r\n"), b"context deadline exceeded")
        gone, waiting = put(left, "gone"), put(left, "k")
        gone.close()
        for member in cluster:
            if member is not left:
                member.start(wait=False)
        until(waiting, b"200 OK")
        until(patient, b'"events"')  # it was not told of anything meanwhile
        keys = [unb64(kv["key"]) for kv in left.post("/v3/kv/range", EVERYTHING)[1]["kvs"]]
        assert keys == ["k"], f"not all of these were to be written: {keys}"
        until(ask(left, b"/v3/kv/range", read, ASKS), b"200 OK")

        for member in cluster:
            if member is not left:
                member.kill()
        until(ask(left, b"/v3/watch", WATCH, ASKS), b"etcdserver: no leader")  # once it has noticed
        waiting = [put(left, "k"), ask(left, b"/v3/kv/range", json.dumps({"key": b64("k")}).encode(), b"")]
        eventually(lambda: all(map(was_read, waiting)), 5, "the member has read both requests")
        begin = time.monotonic()
        assert left.kill(signal.SIGTERM) == 0, left.log()[-1000:]
        stopped = time.monotonic() - begin
        assert stopped < 1.5, f"stopping took {stopped:.2f} s"
        for client in waiting:
            until(client, b'{"code":14,"message":"etcdserver: server stopped"}')
        print(f"a watch that asked for a leader ended {took:.2f} s after the majority; one that did not went on, and "
              f"so did a write; without a leader one ended after {waited:.2f} s")


if __name__ == "__main__":
    main(sys.argv[1])
