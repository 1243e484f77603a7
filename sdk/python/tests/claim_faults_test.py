"""Workers in three languages and the members of their cluster are killed and frozen. CONCLAVE_TEST_FAULTS sets how often."""
import base64
import os
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack

from conclave_sdk import Client

from cluster import Cluster, eventually
from server import b64, suspend

FAULTS = int(os.environ.get("CONCLAVE_TEST_FAULTS", "4"))
ITEMS_PER_FAULT = 100
PYTHON_WORKER = """
import contextlib, time
from conclave_sdk import Client, Error, Put
jobs = Client(session_ttl=2).queue("jobs")
while True:
    job = jobs.claim()
    with contextlib.suppress(Error), job:
        time.sleep(0.03)
        job.complete(Put("done/" + job.text, f"Python {job.attempts}"))
"""


def test_each_item_is_completed_exactly_once(programs, monkeypatch):
    dice = random.Random(FAULTS)
    commands = [[programs.parent / "tests/claim_worker_cpp"], [programs.parent / "tests/claim_worker_c"],
                [sys.executable, "-c", PYTHON_WORKER]]
    with Cluster(str(programs / "conclave")) as cluster, ExitStack() as stack:
        monkeypatch.setenv("CONCLAVE_ENDPOINTS", ",".join(f"http://127.0.0.1:{member.port}" for member in cluster))
        client = stack.enter_context(Client(timeout=120))

        def start(place):
            worker = stack.enter_context(subprocess.Popen(commands[place % len(commands)]))
            stack.callback(worker.kill)
            return worker

        workers = [start(place) for place in range(8)]
        for fault in range(FAULTS):
            for item in range(ITEMS_PER_FAULT):
                client.queue("jobs").put(str(fault * ITEMS_PER_FAULT + item))
            place, member = dice.randrange(len(workers)), dice.choice(list(cluster))
            if fault % 4 == 0:
                workers[place].kill()
                workers[place] = start(place)
            elif fault % 4 == 1:
                suspend(workers[place])
                time.sleep(3)  # longer than its TTL
                workers[place].send_signal(signal.SIGCONT)
            elif fault % 4 == 2:
                member.kill()
                member.start()
            else:
                member.pause()
                time.sleep(3)
                member.resume()
        eventually(lambda: not client.get_prefix("jobs/"), 200, "the queue is empty")
        assert [worker.poll() for worker in workers] == [None] * 8

        # The member counts the writes of each key.
        stored = cluster.leader().read("done/", timeout=60, range_end=b64("done0"))["kvs"]
        assert {base64.b64decode(kv["key"]).decode(): kv["version"] for kv in stored} == {
            f"done/{item}": "1" for item in range(FAULTS * ITEMS_PER_FAULT)}
        results = [base64.b64decode(kv["value"]).decode().split() for kv in stored]
        print("completed by", Counter(language for language, _ in results), "attempts", Counter(n for _, n in results))
