"""samples/python_orders under gunicorn and Celery, beside samples/order_lock, on three members with TLS and logins."""
import itertools
import json
import os
import re
import subprocess
import sys
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from celery import Celery
from conclave_sdk import Client

from accounts import FAST_HASHES, add_user, call, enable_auth, password, prefix
from cluster import Cluster, eventually
from ports import reserve_port

SAMPLE = Path(__file__).resolve().parents[3] / "samples/python_orders"
PREFIX = "config/python-orders/"
ROLES = {  # as in samples/README.md
    "orders": {"READWRITE": ["orders/", "locks/order-queue/", "/services/orders/"],
               "READ": [PREFIX, f"/config-releases/v1/{PREFIX}#"], "WRITE": [f"/config-releases/v1/{PREFIX}#instance/"]},
    "invoices": {"READWRITE": ["invoices/", "locks/invoices/"]},
}


def login(user, directory):
    file = directory / f"{user}.password"
    file.write_text(password(user))
    return {"CONCLAVE_USER": user, "CONCLAVE_PASSWORD_FILE": str(file)}


def secure(cluster):
    """Enables authentication, and returns the variables that every client needs."""
    leader, authority = cluster.leader(), cluster.authority
    for user, role in ROLES.items():
        add_user(leader, user)
        for kind, prefixes in role.items():
            for keys in prefixes:
                call(leader, "auth/role/grant", name=user, perm={"permType": kind, **prefix(keys)})
    enable_auth(*cluster)
    return {"CONCLAVE_ENDPOINTS": ",".join(f"https://127.0.0.1:{member.port}" for member in cluster),
            "CONCLAVE_CA_FILE": authority.cert, "CONCLAVE_SDK_CERT_FILE": authority.anonymous.cert,
            "CONCLAVE_SDK_KEY_FILE": authority.anonymous.key}


def start(stack, command, log, **environment):
    with log.open("w") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output, env={**os.environ, **environment})
    stack.enter_context(process)
    stack.callback(process.terminate)
    return process


class InvoiceWorker:
    """A Celery worker with two pool processes, and directories as its broker."""

    def __init__(self, stack, directory):
        self.log, self.sending = directory / "celery.log", threading.Lock()
        self.outbox, self.inbox = directory / "outbox", directory / "inbox"
        self.outbox.mkdir()
        self.inbox.mkdir()
        options = {"data_folder_out": str(self.outbox), "data_folder_in": str(self.inbox),
                   "control_folder": str(directory / "control"), "polling_interval": 0.02}
        settings = {"broker_url": "filesystem://", "broker_transport_options": options,
                    "worker_prefetch_multiplier": 0, "worker_enable_remote_control": False}
        config = directory / "broker.py"
        config.write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))
        self.app = stack.enter_context(Celery(config_source=settings))
        path = os.pathsep.join([str(SAMPLE), *filter(None, [os.environ.get("PYTHONPATH")])])
        self.process = start(stack, [sys.executable, "-m", "celery", "--workdir", directory, "--config", config.stem,
                                     "-A", "invoices", "worker", "--concurrency", "2", "--loglevel", "INFO"],
                             self.log, PYTHONPATH=path, **login("invoices", directory))

    def deliver_twice(self, order):
        with self.sending:
            for copy in "ab":
                self.app.send_task("invoices.invoice", [order], task_id=f"{order}{copy}")
            for message in self.outbox.iterdir():  # kombu would read a file that is still being written
                message.rename(self.inbox / message.name)

    def results(self):
        """Returns the pool process, order and invoice number of each finished task. No task may fail or be retried."""
        log = self.log.read_text()
        assert not re.search(r"\] (retry|raised)", log), log
        found = re.findall(r"ForkPoolWorker-(\d+)\] Task invoices.invoice\[(\d+)[ab]\] succeeded in \S+ (\d+)\n", log)
        return [tuple(map(int, fields)) for fields in found]


def request(port, path, method="GET"):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(f"http://127.0.0.1:{port}{path}", method=method), timeout=60) as response:
        return json.load(response)


def check_canary(ctl, port):
    def publish(work_ms, *flags, code=0):
        return ctl("config", "publish", PREFIX, "--set", f"work_ms={work_ms}", "--wait", *flags, code=code)

    def settings():
        found = request(port, "/settings")
        return found["work_ms"], found["canary"]

    assert "2 of 2" in publish(10)
    assert "work_ms must be 0 to 10000" in publish(99999, "--canary-label", "zone=north", code=1)
    assert settings() == (10, False)
    assert "2 of 2" in publish(20, "--canary-label", "zone=north")
    assert settings() == (20, True)
    ctl("config", "promote", PREFIX, "--wait")
    eventually(lambda: settings() == (20, False), 30, "the promoted release is live")


def check_invoices(client, results, orders):
    stored = client.get_prefix("invoices/orders/")
    assert {kv.version for kv in stored} == {1}
    numbers = {int(kv.key.removeprefix("invoices/orders/")): int(kv.value) for kv in stored}
    assert sorted(numbers) == sorted(orders)
    assert sorted(numbers.values()) == list(range(1, len(orders) + 1))
    assert sorted((order, number) for _, order, number in results) == sorted([*numbers.items()] * 2)


def test_orders_are_processed_once_through_a_leader_kill(programs, ctl, tmp_path, monkeypatch):
    with ExitStack() as stack:
        cluster, port = stack.enter_context(Cluster(programs / "conclave", flags=FAST_HASHES, tls=True)), reserve_port()
        for name in [name for name in os.environ if name.startswith("CELERY_")]:  # they could select a real broker
            monkeypatch.delenv(name)
        for name, value in (secure(cluster) | login("root", tmp_path)).items():
            monkeypatch.setenv(name, value)
        celery, as_orders = InvoiceWorker(stack, tmp_path), login("orders", tmp_path)
        client = stack.enter_context(Client(timeout=30))
        instances = client.discover("orders")
        gunicorn = start(stack, [sys.executable, "-m", "gunicorn", "--pythonpath", SAMPLE, "--preload", "-w", "2", "-k",
                                 "uvicorn_worker.UvicornWorker", "-b", f"127.0.0.1:{port}", "orders:app"],
                         tmp_path / "gunicorn.log", PORT=str(port), ZONE="north", HOME=str(tmp_path), **as_orders)
        eventually(lambda: [i.port for i in instances.instances] == [port] * 2, 60, "both workers register")
        check_canary(ctl, port)
        eventually(lambda: " ready." in celery.log.read_text(), 60, "the Celery worker starts")

        history = client.watch("orders/processed")
        cpp = start(stack, [programs / "order_lock", "cpp"], tmp_path / "cpp.log", **as_orders)
        responses, done = [], threading.Event()

        def post():
            while not done.is_set():
                responses.append(response := request(port, "/orders/next", "POST"))
                celery.deliver_twice(response["order"])

        def all_process_orders_after(first):
            def progress():
                for poster in posters:
                    assert not poster.done(), poster.exception()
                begun = [int(n) for n in re.findall(r"order (\d+),", (tmp_path / "cpp.log").read_text())]
                workers = {response["worker"] for response in responses if response["order"] > first}
                pool_processes = {process for process, order, _ in celery.results() if order > first}
                return len(workers) == len(pool_processes) == 2 and sum(n > first for n in begun) >= 3

            eventually(progress, 90, "both web workers, both Celery processes and the C++ program process orders")

        with ThreadPoolExecutor(6) as pool:
            posters = [pool.submit(post) for _ in range(6)]
            try:
                all_process_orders_after(0)
                leader = cluster.leader()
                eventually(lambda: client.get_prefix("locks/invoices/"), 60, "a Celery task holds its lock")
                leader.kill()
                all_process_orders_after(int(client.get("orders/processed").value))
            finally:
                done.set()
        assert [poster.result() for poster in posters] == [None] * 6
        eventually(lambda: len(celery.results()) == 2 * len(responses), 60, "every task finishes")
        for process in (cpp, gunicorn, celery.process):
            process.terminate()
        assert cpp.wait(60) == gunicorn.wait(60) == celery.process.wait(60) == 0
        assert client.get_prefix("/services/") == client.get_prefix("locks/") == []
        assert not call(cluster.leader(), "lease/leases").get("leases")

        last = client.get("orders/processed")
        written = [int(event.kv.value) for event in itertools.islice(history, last.version)]
        assert written == list(range(1, last.version + 1))
        by_python = [response["order"] for response in responses]
        assert len(set(by_python)) == len(by_python) < len(written)
        check_invoices(client, celery.results(), by_python)
        print(f"{len(written)} orders, {len(by_python)} of them by Python, none twice")
