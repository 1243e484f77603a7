"""A client leaves a follower whose disk hangs, and keeps its lock.

    stalled_test.py [--auth] [--service ETCDCTL] SERVER CONCLAVECTL STUCK_DISK -- WORKER...

The worker reads ENDPOINTS, of which the first will stall, TTL, and with --auth also AUTH_USER and AUTH_PASSWORD. It takes
a lock and prints its key. Then it prints "ok" for each write that also reaches its watch, or else the error.
With --service, its only endpoint acts like a Kubernetes Service, and `etcdctl lock` and `conclavectl lock` hold locks too.
"""
import argparse
import contextlib
import os
import select
import socket
import socketserver
import subprocess
import threading
import time

from accounts import FAST_HASHES, enable_auth, password
from cluster import Cluster, eventually
from cluster_stuck_test import Disk

TTL = 21  # the least that Patroni allows with its default retry_timeout
MOVE_SECONDS = 15 + 10  # the second term is for a busy machine
STEADY_SECONDS = 10
PROBE_SECONDS, PROBE_FAILURES = 3, 3  # of the chart's readiness probe
STALLED = "member is stalled"


def address(server):
    return f"127.0.0.1:{server.port}"


class Service(socketserver.ThreadingTCPServer):
    """Sends each new connection to the first ready member, and closes none."""
    daemon_threads = True

    def __init__(self, members):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.failures, self.probed = self.server_address[1], dict.fromkeys(members, 0), time.monotonic()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def service_actions(self):
        if time.monotonic() > self.probed + PROBE_SECONDS:
            self.probed = time.monotonic()
            threading.Thread(target=self.probe, daemon=True).start()

    def probe(self):
        for member in self.failures:
            ready = False
            with contextlib.suppress(OSError):
                ready = member.get("/readyz")[0] == 200
            self.failures[member] = 0 if ready else self.failures[member] + 1

    def finish_request(self, request, client_address):
        ready = [member for member, failures in self.failures.items() if failures < PROBE_FAILURES]
        with contextlib.suppress(OSError, IndexError), socket.create_connection(("127.0.0.1", ready[0].port)) as member:
            other = {request: member, member: request}
            while data := (source := select.select(other, [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


@contextlib.contextmanager
def running(command, **variables):
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, **variables}) as process:
        try:
            yield process
        finally:
            process.kill()


def output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False).stdout


def record(worker):
    """Returns a list that grows by (time, line) for each of the worker's lines."""
    lines = []

    def read():
        with contextlib.suppress(ValueError):  # the pipe was closed
            for line in worker.stdout:
                lines.append((time.monotonic(), line.strip()))

    threading.Thread(target=read, daemon=True).start()
    return lines


def await_steady_success(lines, hung, stalled):
    """Returns the time of the first success that no failure follows."""
    while True:
        seen = list(lines)
        failures = [(at, line) for at, line in seen if line != "ok"]
        since = max([stalled, *(at for at, _ in failures)])
        successes = [at for at, _ in seen if at > since]
        moved = successes[0] if successes else time.monotonic()
        assert moved < hung + MOVE_SECONDS, f"{len(failures)} of {len(seen)} cycles failed; the last: {failures[-1:]}"
        if successes and successes[-1] > max(moved + STEADY_SECONDS, hung + TTL + 5):
            return moved
        assert time.monotonic() < hung + 120, "the worker is silent"
        time.sleep(0.1)


def check_diagnosis(stuck, arguments, login):
    for path, status in (("/health", 503), ("/readyz", 503), ("/livez", 200), ("/metrics", 200)):
        assert stuck.get(path)[0] == status, path
    endpoint = f"--endpoints=http://{address(stuck)}"
    assert "is stalled" in (text := output(arguments.ctl, endpoint, *login, "doctor")), text
    for program in filter(None, (arguments.ctl, arguments.service)):
        assert STALLED in (text := output(program, endpoint, *login, "endpoint", "status")), text


def main(arguments):
    cluster = Cluster(arguments.server, flags=[*FAST_HASHES, "--heartbeat-interval", "100", "--election-timeout", "1000"])
    disks = {member: Disk(member, arguments.stuck_disk) for member in cluster}
    with cluster, contextlib.ExitStack() as stack:
        account, login = {}, []
        if arguments.auth:
            enable_auth(*cluster)
            account, login = {"AUTH_USER": "root", "AUTH_PASSWORD": password("root")}, [f"--user=root:{password('root')}"]
        leader = cluster.leader()
        endpoints = [*cluster.followers(), leader]
        stuck, holders = endpoints[0], []
        if arguments.service:
            endpoints = [stack.enter_context(Service(endpoints))]
            for program in (arguments.ctl, arguments.service):
                for endpoint in (endpoints[0], stuck):
                    holders.append(stack.enter_context(running(
                        [program, f"--endpoints=http://{address(endpoint)}", *login, "lock", f"--ttl={TTL}", f"held-{len(holders)}"])))
        worker = stack.enter_context(running(arguments.worker, ENDPOINTS=",".join(map(address, endpoints)), TTL=str(TTL), **account))
        holders.append(worker)
        keys = [holder.stdout.readline().strip() for holder in holders]
        assert all(keys), "a holder has exited"
        locks = [leader.read(key)["kvs"] for key in keys]
        lines = record(worker)
        eventually(lambda: [line for _, line in lines[-6:]] == ["ok"] * 6, 60, "the worker succeeds")

        disks[stuck].hold("syncs")
        hung = time.monotonic()
        leader.put("another client", "writes")
        stuck.await_log(STALLED)
        moved = await_steady_success(lines, hung, time.monotonic())
        assert [leader.read(key).get("kvs") for key in keys] == locks, "a lock was lost"
        assert all(holder.poll() is None for holder in holders), "a holder has exited"
        check_diagnosis(stuck, arguments, login)
        failed = sum(line != "ok" for _, line in lines)
        print(f"every cycle succeeds from {moved - hung:.1f} s after the hang; {failed} of {len(lines)} failed")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--auth", action="store_true")
    parser.add_argument("--service", metavar="ETCDCTL")
    for name in ("server", "ctl", "stuck_disk"):
        parser.add_argument(name)
    parser.add_argument("worker", nargs="+")
    main(parser.parse_args())
