#!/usr/bin/env python3
"""order_service_test.py SERVER ORDER_SERVICE: three instances on three members, under load, lose the Raft leader.

The instances hold 10,000 idle sockets while 64 clients send every order four times at once, to all instances. The
service records each payment in a table without constraints or fencing, between two other transactions, so only the
lock keeps an order from being paid twice.
"""

import collections
import contextlib
import http.client
import itertools
import json
import os
import re
import resource
import signal
import socket
import sqlite3
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "cluster"))
from cluster import Cluster, eventually
from ports import reserve_port
from server import b64, unb64

IDLE_SOCKETS = 10_000
CLIENTS = 64
COPIES = 4  # of each order
RESPONSES_PER_PHASE = 400  # at least, both before and after the kill
SESSION_TTL = 10  # seconds; a session that missed the failover is lost within this time
LIMIT = 60  # seconds for any one step on a busy machine


class Service:
    """One order_service process."""

    def __init__(self, program, cluster, database, identity):
        self.port = reserve_port()
        self.log_path = Path(cluster.folder) / f"service-{self.port}.log"
        endpoints = ",".join(f"http://127.0.0.1:{member.port}" for member in cluster)
        with self.log_path.open("wb") as log:
            self.process = subprocess.Popen([program, "127.0.0.1", str(self.port), database], stdout=log, stderr=log,
                                            env={**os.environ, "CONCLAVE_ENDPOINTS": endpoints,
                                                 "ORDER_SERVICE_IDENTITY_FILE": identity})

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            print(f"{self.log_path}:\n{self.log()[-2000:]}")

    def log(self):
        return self.log_path.read_text(errors="replace")

    def wait_for_log(self, text):
        eventually(lambda: text in self.log(), LIMIT, f"{text!r} in the log")

    def request(self, method, path, body=None, headers=None):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=LIMIT)) as connection:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def order(self, name, quantity=1, authorization=None):
        headers = {"Authorization": authorization} if authorization else None
        return self.request("PUT", f"/orders/{name}", json.dumps({"quantity": quantity}), headers)

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def sessions_lost(self):
        metrics = self.request("GET", "/metrics")[1]
        return float(re.search(r"^conclave_client_sessions_lost_total (\S+)$", metrics, re.MULTILINE)[1])

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(LIMIT) == 0, f"exit code {self.process.returncode}"


def values(member, prefix):
    found = member.read(prefix, range_end=b64(prefix[:-1] + "0"))  # "0" follows "/"
    return [unb64(kv.get("value", "")) for kv in found.get("kvs", [])]


def leases(member):
    status, response = member.post("/v3/lease/leases", {})
    assert status == 200, response
    return {lease["ID"] for lease in response.get("leases", [])}


def query(database, sql):
    with contextlib.closing(sqlite3.connect(database, timeout=LIMIT)) as connection:
        return connection.execute(sql).fetchall()


def open_idle_sockets(services, stack):
    shares = collections.Counter(itertools.islice(itertools.cycle(services), IDLE_SOCKETS))
    for service, share in shares.items():
        for _ in range(share):
            idle = stack.enter_context(socket.create_connection(("127.0.0.1", service.port), timeout=LIMIT))
            idle.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no TIME_WAIT afterwards

    def all_held():
        return all(service.descriptors() > share for service, share in shares.items())

    eventually(all_held, LIMIT, "the instances accept the idle sockets")
    return all_held


def send_orders_and_kill_leader(cluster, services):
    """Returns (order, status, body) for every request. No request is retried."""
    responses, numbers, done = [], itertools.count(), threading.Event()

    def client():
        while not done.is_set():
            number = next(numbers)
            order = f"o{number // COPIES}"
            responses.append((order, *services[number % len(services)].order(order)))

    def wait_for_responses():
        wanted = len(responses) + RESPONSES_PER_PHASE
        eventually(lambda: len(responses) >= wanted or any(c.done() for c in clients), LIMIT, f"{wanted} responses")

    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(client) for _ in range(CLIENTS)]
        try:
            wait_for_responses()
            cluster.leader().kill(signal.SIGKILL)
            killed_at, before = time.monotonic(), len(responses)
            cluster.leader(seconds=LIMIT)
            wait_for_responses()
            time.sleep(max(0, killed_at + SESSION_TTL + 2 - time.monotonic()))
        finally:
            done.set()
        for finished in clients:
            finished.result()
    print(f"{before} responses before the kill, {len(responses) - before} after it")
    return responses


def check_orders(responses, database):
    payments = collections.Counter(order for (order,) in query(database, "SELECT order_id FROM payments"))
    twice = [order for order, count in payments.items() if count > 1]
    assert not twice, f"{len(twice)} of {len(payments)} orders were paid more than once, such as {twice[:5]}"
    failed = [response for response in responses if response[1] not in (200, 201)]
    assert not failed, f"{len(failed)} requests failed, such as {failed[:3]}"
    acknowledged = {order for order, _, _ in responses}
    created = collections.Counter(order for order, status, _ in responses if status == 201)
    assert created == payments == collections.Counter(acknowledged), "each order needs one payment and one status 201"
    stored = query(database, "SELECT id FROM orders WHERE state != 'new' AND fence > 0")
    assert {order for (order,) in stored} == acknowledged, "the stored orders are not the acknowledged ones"
    print(f"{len(acknowledged)} orders, each paid once")


def check_api_and_reload(member, services):
    first = services[0]
    assert first.order("single", 50) == (201, '{"id":"single","quantity":50,"state":"paid"}')
    assert first.order("single", 51)[0] == 409
    assert first.request("GET", "/orders/missing")[0] == 404
    assert first.request("DELETE", "/orders/single")[0] == 405
    assert first.order("a%2Fb")[0] == 400
    for body in ("", "{", "[]", "{}", '{"quantity": "1"}', '{"quantity": 1.5}', '{"quantity": 4294967297}', " " * 5000):
        assert first.request("PUT", "/orders/bad", body)[0] == 400, body
    for value, logged in (("10", "limits reloaded"), ("many", "limits rejected")):
        member.put("config/order-service/max_quantity", value)
        for service in services:
            service.wait_for_log(logged)
            assert service.order("large", 11)[0] == 400
            assert service.order("small", 10)[0] in (200, 201)


def check_partners(member, service, identity):
    def encrypted(text):
        return subprocess.check_output(["age", "-e", "-i", identity], input=text.encode())

    def put_and_wait(key, value):
        before = service.log().count("limits reloaded")
        member.put(key, value)
        eventually(lambda: service.log().count("limits reloaded") > before, LIMIT, f"the reload of {key}")

    assert [service.order("anyone", quantity, "Bearer unknown")[0] for quantity in (11, 10)] == [400, 201]
    put_and_wait("config/order-service/max_quantity", "9")
    put_and_wait("config/common/partners/acme/token.age", encrypted("acme-s3cret"))
    put_and_wait("config/common/partners/acme/max_quantity", "20")
    put_and_wait("config/order-service/partners/acme/max_quantity", "30")
    put_and_wait("config/order-service/partners/blank/token", "")
    put_and_wait("config/order-service/partners/zeta/token.age", encrypted("zeta-s3cret"))
    for name, authorization, limit in (("acme", "Bearer acme-s3cret", 30), ("zeta", "bearer  zeta-s3cret", 1000),
                                       ("anonymous", None, 9), ("proxied", "Basic YTpi", 9)):
        assert [service.order(name, quantity, authorization)[0] for quantity in (limit + 1, limit)] == [400, 201], name
    for token in ("", "unknown", "acme-s3cre", "acme-s3cretacme-s3cret"):
        assert service.order("refused", 1, f"Bearer {token}")[0] == 401, token
    assert service.request("GET", "/orders/refused")[0] == 404 and "s3cret" not in service.log()


def check_fencing(service, database):
    with contextlib.closing(sqlite3.connect(database, timeout=LIMIT)) as connection, connection:
        connection.execute("INSERT INTO orders VALUES ('taken', 1, 'new', 1 << 60)")  # as by a later lock holder
    assert service.order("taken")[0] == 503
    assert not query(database, "SELECT * FROM payments WHERE order_id = 'taken'")


def check_scheduler_failover(services, database):
    (scheduler,) = [service for service in services if "scheduler: elected" in service.log()]
    scheduler.stop()
    other = next(service for service in services if service is not scheduler)
    assert other.order("last")[0] == 201
    eventually(lambda: not query(database, "SELECT id FROM orders WHERE state = 'paid'"), LIMIT, "all orders ship")


def main(server, program):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert hard >= IDLE_SOCKETS + 1000, f"this test needs {IDLE_SOCKETS + 1000} descriptors; `ulimit -Hn` is {hard}"
    resource.setrlimit(resource.RLIMIT_NOFILE, (IDLE_SOCKETS + 1000, hard))
    with Cluster(server) as cluster, contextlib.ExitStack() as stack:
        database = os.path.join(cluster.folder, "orders.db")
        cluster.leader().put("config/order-service/lock_timeout", f"{LIMIT - 10}s")
        identity = os.path.join(cluster.folder, "orders.key")
        subprocess.run(["age-keygen", "-o", identity], check=True, capture_output=True)
        services = []
        for _ in range(3):
            services.append(stack.enter_context(Service(program, cluster, database, identity)))
            services[-1].wait_for_log("listening on")
        # Each instance has a session, a candidate, a registration, and an adoption report for each of its two layers.
        eventually(lambda: len(leases(cluster.leader())) == 3 * 5, LIMIT, "five leases for each instance")
        leases_before = leases(cluster.leader())

        with contextlib.ExitStack() as sockets:
            all_held = open_idle_sockets(services, sockets)
            responses = send_orders_and_kill_leader(cluster, services)
            assert all_held(), "idle sockets were closed during the test"
        check_orders(responses, database)
        member = cluster.leader()
        assert [service.sessions_lost() for service in services] == [0, 0, 0]
        assert leases(member) == leases_before, "a lease was lost or replaced"
        eventually(lambda: not values(member, "locks/"), LIMIT, "all locks are released")
        registered = values(member, "/services/orders/")
        assert all(any(str(service.port) in record for record in registered) for service in services), registered

        check_api_and_reload(member, services)
        check_partners(member, services[0], identity)
        check_fencing(services[0], database)
        check_scheduler_failover(services, database)
        for service in services:
            service.stop()
        assert not values(member, "/services/orders/")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
