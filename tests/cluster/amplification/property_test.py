"""property_test.py PROGRAM FIRST_SEED SEEDS: random amplifying requests on three members under a memory
cap. No member dies, each restarts within the cap, a bystander's lease survives, and every refused write is absent."""
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from amplifiers import (
    MIB,
    Bystander,
    MemoryCap,
    batch,
    call,
    every_value_differs,
    fill,
    must,
    open_watch,
    outcome,
    prefix,
    put,
    smallest_value,
    version,
)

from cluster import Cluster, eventually
from server import b64

CLIENTS = 4
BIG_KEYS = 40


class Request:
    """One amplifying request. Its writes put marker keys, whose presence shows whether they were applied."""

    def __init__(self, name, member, choose):
        self.name, self.member, self.choose = name, member, choose
        self.outcomes = {}

    def marker(self, number=0):
        return f"marker/{self.name}/{number}"

    def write(self, operations, compares=()):
        response = call(self.member, "kv/txn", {"compare": list(compares), "success": [put(self.marker()), *operations]})
        self.outcomes[self.marker()] = outcome(response)

    def read_or_write(self, operations):
        if self.choose.random() < 0.5:
            return self.write(operations)
        response = call(self.member, "kv/txn", {"success": operations})
        assert outcome(response) != "refused" or "--max-response-bytes" in response["message"], response

    def big_keys(self):
        return [f"big/{i:06}" for i in self.choose.sample(range(BIG_KEYS), self.choose.randint(1, BIG_KEYS))]

    def nested_ranges(self):
        inner = {"request_txn": {"success": [{"request_range": prefix("big")}] * self.choose.randint(1, 60)}}
        self.read_or_write([inner] * self.choose.randint(1, 60))

    def sorts(self):
        self.read_or_write([smallest_value("big")] * self.choose.randint(1, 127))

    def value_compares(self):
        self.write([], [every_value_differs("big")] * self.choose.choice([1, 4, 128]))

    def copies(self):
        self.write([put(key, ignore_value=True, prev_kv=self.choose.random() < 0.5) for key in self.big_keys()])

    def batched_copies(self):
        keys = self.big_keys()
        calls = [{"request_txn": {"success": [put(self.marker(i)), put(key, ignore_value=True, prev_kv=True)]}}
                 for i, key in enumerate(keys)]
        for i, response in enumerate(batch(self.member, calls)):
            self.outcomes[self.marker(i)] = outcome(response)

    def prepare_keys(self, **more):
        keys = self.choose.choice([40, 2000, 20_000])
        fill(self.member, f"temporary/{self.name}", keys, min(MIB, 20 * MIB // keys), **more)

    def large_delete(self):
        self.prepare_keys()
        self.write([{"request_delete_range": {**prefix(f"temporary/{self.name}"), "prev_kv": True}}])

    def lease_revocation(self):
        lease = must(self.member, "lease/grant", {"TTL": 600})["ID"]
        self.prepare_keys(lease=lease)
        must(self.member, "lease/timetolive", {"ID": lease, "keys": True})
        must(self.member, "lease/revoke", {"ID": lease})

    KINDS = (nested_ranges, sorts, value_compares, copies, batched_copies, large_delete, lease_revocation)


def open_unread_watches(stack, members, choose):
    """Different IDs and ranges keep them from sharing responses."""
    for i in range(24):
        watch = open_watch(choose.choice(members), key=b64(choose.choice(["big/", "temporary/"])), range_end=b64(f"u{i}"),
                           prev_kv=True, watch_id=i + 1, fragment=choose.random() < 0.5)
        stack.enter_context(watch)


def run(program, seed):
    choose = random.Random(seed)
    with Cluster(program, flags=["--election-timeout", "2000"]) as cluster, MemoryCap(cluster) as memory:
        members = list(cluster)
        fill(members[0], "big", BIG_KEYS, MIB)
        kinds = choose.sample(2 * Request.KINDS, 2 * len(Request.KINDS))
        requests = [Request(str(i), choose.choice(members), random.Random(choose.random())) for i in range(len(kinds))]
        with ExitStack() as watches, Bystander(choose.choice(members)) as bystander, ThreadPoolExecutor(CLIENTS) as pool:
            open_unread_watches(watches, members, choose)
            for result in [pool.submit(kind, request) for kind, request in zip(kinds, requests)]:
                result.result()
        assert all(member.alive() for member in members)
        for member in members:
            member.kill()
        cluster.start()
        outcomes = {key: result for request in requests for key, result in request.outcomes.items()}
        for member in members:
            eventually(lambda member=member: member.read("x"), 60, f"{member.name} has caught up")
            for key, result in outcomes.items():
                assert version(member, key) in {"applied": [1], "refused": [0], "unknown": [0, 1]}[result], (key, result)
        cluster.same_hash()
    counts = {result: list(outcomes.values()).count(result) for result in sorted(set(outcomes.values()))}
    print(f"seed {seed}: {counts}, peak {memory.peak // MIB} MiB, slowest keepalive {bystander.longest:.2f} s", flush=True)
    return set(outcomes.values())


if __name__ == "__main__":
    first, count = int(sys.argv[2]), int(sys.argv[3])
    seen = set().union(*(run(sys.argv[1], seed) for seed in range(first, first + count)))
    assert {"applied", "refused"} <= seen, f"these seeds only led to {seen}"
