#!/usr/bin/env python3
"""Requests that a frozen member reads only after their connections have ended.

abandoned_call_test.py PROGRAM
"""
import contextlib
import socket
import sys

from cluster import Cluster
from http2 import Http2, field
from server import b64
from services_test import answer, begin, call, keys, lease, wait_for


@contextlib.contextmanager
def frozen(member):
    """Afterwards, waits until the member has read all that was sent meanwhile, and has applied it."""
    member.pause()
    yield
    member.resume()
    wait_for("the member has closed the connections", lambda: not has_half_closed_connections(member))
    wait_for("a later write is applied", lambda: member.post("/v3/kv/put", {"key": b64("barrier")}, timeout=20)[0] == 200)


def has_half_closed_connections(member):
    close_wait = "08"
    with open("/proc/net/tcp") as table:
        return any(row[1].endswith(f":{member.port:04X}") and row[3] == close_wait for row in map(str.split, table))


def late_unlock_spares_the_next_lock(leader, follower):
    requests = [{"name": b64(name), "lease": lease(leader, 600)} for name in ("json", "grpc")]
    held = [call(leader, "/v3/lock/lock", request)["key"] for request in requests]
    names = keys(leader, "json/") + keys(leader, "grpc/")
    with frozen(follower):
        begin(follower, "/v3/lock/unlock", {"key": held[0]}).close()
        with contextlib.closing(Http2(follower.port)) as client:  # as Go's concurrency.Mutex unlocks
            client.send(client.request("KV/DeleteRange", field(1, names[1].encode())))
        for request, key in zip(requests, held):
            call(leader, "/v3/lock/unlock", {"key": key})
            call(leader, "/v3/lock/lock", request)
    assert (found := keys(leader, "json/") + keys(leader, "grpc/")) == names, found


def late_election_calls_change_nothing(leader, follower):
    term = call(leader, "/v3/election/campaign", {"name": b64("e"), "lease": lease(leader, 600)})["leader"]
    other = {"name": b64("e"), "lease": lease(leader, 600)}
    for path, body in (("election/resign", {"leader": term}), ("election/proclaim", {"leader": term, "value": b64("old")}),
                       ("election/campaign", other), ("lock/lock", other)):
        before = int(leader.status()["header"]["revision"])
        with frozen(follower):
            begin(follower, "/v3/" + path, body).close()
        changed = call(leader, "/v3/kv/range", {"key": b64("e/"), "range_end": b64("e0")})
        assert (changed.get("count"), int(changed["header"]["revision"])) == ("1", before + 1), (path, changed)


def half_closed_client_learns_the_outcome(leader, follower):
    key = call(leader, "/v3/lock/lock", {"name": b64("half"), "lease": lease(leader, 600)})["key"]
    with frozen(follower):
        connections = [begin(follower, path, {"key": key}) for path in ("/v3/lock/unlock", "/v3/kv/range")]
        for connection in connections:
            connection.sock.shutdown(socket.SHUT_WR)
    status, error = answer(connections[0])
    assert (status, error.get("message")) == (499, "context canceled"), error
    assert answer(connections[1])[0] == 200
    assert len(keys(leader, "half/")) == 1


def main():
    with Cluster(sys.argv[1]) as cluster:
        for case in (late_unlock_spares_the_next_lock, late_election_calls_change_nothing, half_closed_client_learns_the_outcome):
            case(cluster.leader(), cluster.followers()[0])


if __name__ == "__main__":
    main()
