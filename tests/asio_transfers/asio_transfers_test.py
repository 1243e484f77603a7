"""Keeps 2,000 transfers in flight in samples/asio_transfers while the leader is killed and the cluster is paused.

The receipts in the cluster are the truth. Every response, and every balance, is checked against them.
"""

import argparse
import collections
import os
import random
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "cluster"))
from cluster import Cluster, eventually
from ports import reserve_port
from server import b64, unb64

IN_FLIGHT = 2000
ACCOUNTS = 200
OPENING_BALANCE = 1000
RESPONSES_PER_PHASE = 300
LIMIT = 120  # seconds for any one step on a busy machine


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=LIMIT)
        self.lines = self.socket.makefile()

    def send(self, lines):
        self.socket.sendall("".join(f"{line}\n" for line in lines).encode())

    def receive(self):
        line = self.lines.readline()
        assert line, "the service closed the connection"
        return line.split()

    def status(self):
        self.send(["status"])
        return {name: float(value) for name, value in (word.split("=") for word in self.receive()[1:])}


class Load:
    """Sends transfers between random accounts and records their responses."""

    def __init__(self, port):
        self.connection = Connection(port)
        self.random = random.Random(1)
        self.requests, self.verdicts = {}, {}

    def send(self, count):
        ids = [str(len(self.requests) + i) for i in range(count)]
        for name in ids:
            source, target = self.random.sample(range(ACCOUNTS), 2)
            self.requests[name] = f"a{source} a{target} {self.random.randint(1, 400)}"
        self.connection.send(f"{name} {self.requests[name]}" for name in ids)

    def receive(self):
        name, verdict, *reason = self.connection.receive()
        assert name not in self.verdicts, f"transfer {name} got two responses"
        self.verdicts[name] = verdict
        if reason:
            print(name, verdict, *reason)

    def pending(self):
        return len(self.requests) - len(self.verdicts)

    def replace(self, count):
        """Sends a new transfer for each response, until `count` have arrived."""
        for _ in range(count):
            self.receive()
            self.send(1)


def read_prefix(member, prefix):
    """The keys below `prefix`, without it, in the order of their last change."""
    kvs = member.read(prefix, range_end=b64(prefix[:-1] + "0"), timeout=LIMIT).get("kvs", [])
    kvs.sort(key=lambda kv: int(kv["mod_revision"]))
    return {unb64(kv["key"]).removeprefix(prefix): kv for kv in kvs}


def pause_cluster(members, load, monitor, seconds):
    """Checks that the loop keeps running, with all transfers in flight, while no member can respond."""
    for member in members:
        member.pause()

    def full():
        missing = IN_FLIGHT - int(monitor.status()["in_flight"])
        load.send(min(max(missing, 0), 50))  # the last responses before the pause are not read yet
        return missing <= 0

    eventually(full, LIMIT, f"{IN_FLIGHT} transfers are in flight")
    time.sleep(seconds)
    ticks = monitor.status()["ticks"]
    eventually(lambda: monitor.status()["ticks"] >= ticks + 100, LIMIT, "the loop ticks while the cluster is paused")
    for member in members:
        member.resume()


def check_books(member, load):
    receipts = read_prefix(member, "receipts/")
    for name, verdict in load.verdicts.items():
        assert verdict in ("done", "declined", "failed", "unknown"), f"transfer {name}: {verdict}"
        if verdict != "unknown":
            assert (name in receipts) == (verdict == "done"), f"transfer {name} was wrongly reported as {verdict}"

    balances = collections.defaultdict(lambda: OPENING_BALANCE)
    lowest = collections.defaultdict(lambda: OPENING_BALANCE)
    for name, receipt in receipts.items():
        assert (unb64(receipt["value"]), receipt["version"]) == (load.requests[name], "1"), receipt
        source, target, amount = load.requests[name].split()
        balances[source] -= int(amount)
        balances[target] += int(amount)
        lowest[source] = min(lowest[source], balances[source])
        assert balances[source] >= 0, f"transfer {name} overdrew {source}"
    for name in (name for name, verdict in load.verdicts.items() if verdict == "declined"):
        source, _, amount = load.requests[name].split()
        assert lowest[source] < int(amount), f"transfer {name} was declined, but {source} always had enough"

    stored = {name: int(unb64(kv["value"])) for name, kv in read_prefix(member, "accounts/").items()}
    assert sum(stored.values()) == OPENING_BALANCE * len(stored), "the total has changed"
    assert stored == balances, "the balances differ from the receipts"


def run(cluster, port, options):
    load, monitor = Load(port), Connection(port)
    load.send(IN_FLIGHT)
    load.replace(RESPONSES_PER_PHASE)
    leader = cluster.leader()
    leader.kill()
    load.replace(RESPONSES_PER_PHASE)
    pause_cluster([member for member in cluster if member is not leader], load, monitor, options.pause)
    sent_before_resuming = len(load.requests)
    load.replace(RESPONSES_PER_PHASE)
    while load.pending():
        load.receive()
    stall = monitor.status()["longest_stall_ms"]
    print(f"{len(load.requests)} transfers: {dict(collections.Counter(load.verdicts.values()))}; longest stall {stall:.1f} ms")

    done = [name for name, verdict in load.verdicts.items() if verdict == "done"]
    assert any(int(name) >= sent_before_resuming for name in done), "no transfer succeeded after the faults"
    monitor.send([f"{done[0]} {load.requests[done[0]]}"])
    assert monitor.receive() == [done[0], "duplicate"]
    monitor.send(["self a1 a1 5"])
    assert monitor.receive()[:2] == ["self", "failed"]
    member = cluster.leader()
    eventually(lambda: not read_prefix(member, "locks/"), LIMIT, "all locks are released")
    check_books(member, load)
    assert stall < options.stall_limit_ms, f"the loop stalled for {stall:.1f} ms"

    load.send(IN_FLIGHT)  # the service must also stop cleanly with calls pending
    load.receive()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server")
    parser.add_argument("sample")
    parser.add_argument("--pause", type=float, default=0.5, help="seconds for which the cluster stays paused")
    parser.add_argument("--stall-limit-ms", type=float, default=float("inf"), help="fail if the loop stalls this long")
    options = parser.parse_args()
    with Cluster(options.server) as cluster:
        port = reserve_port()
        endpoints = ",".join(f"http://127.0.0.1:{member.port}" for member in cluster)
        with subprocess.Popen([options.sample, str(port)], env={**os.environ, "CONCLAVE_ENDPOINTS": endpoints},
                              stdout=subprocess.PIPE, text=True) as service:
            try:
                assert service.stdout.readline().startswith("listening on")
                run(cluster, port, options)
                service.terminate()
                assert service.wait(LIMIT) == 0
            finally:
                service.kill()


if __name__ == "__main__":
    main()
