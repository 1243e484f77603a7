"""Defines each workload: its cluster size, initial data and measurement."""
import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from server import b64

from . import large, measurements
from .failover import failover_ms
from .generators import go_benchmark, go_puts, h2load, wrk
from .measurements import MIB, MS, Figures
from .servers import Member, follower, leader

Measure = Callable[[list[Member]], float | Figures]
Prepare = Callable[[list[Member]], object]
VALUE = b"x" * 256

# Encoded PutRequest and RangeRequest messages.
PUT = b"\x0a\x0ckey/00000001" + b"\x12\x80\x02" + VALUE
RANGE = b"\x0a\x03foo"
SERIALIZABLE_RANGE = RANGE + b"\x38\x01"

PUT_LUA = f"""
local n = 0
function request()
  n = n + 1
  return wrk.format(nil, nil, nil, '{{"key":"' .. key(n % 100000) .. '","value":"{b64(VALUE)}"}}')
end
"""
RANDOM_RANGE_LUA = """
function request() return wrk.format(nil, nil, nil, '{"key":"' .. key(math.random(0, 999999)) .. '"}') end
"""


def one_key(members: list[Member]) -> None:
    members[0].call("kv/put", key=b64("foo"), value=b64(VALUE))


@dataclass(frozen=True)
class Workload:
    measure: Measure
    unit: str = "req/s"
    prepare: Prepare = one_key
    size: int = 1


def keys(count: int, batch: int = 100) -> Prepare:
    def fill(members: list[Member]) -> None:
        def put_batch(first: int) -> None:
            members[0].call("kv/txn", success=[{"requestPut": {"key": b64(f"key/{number:08d}"), "value": b64(VALUE)}}
                                               for number in range(first, first + batch)])
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(put_batch, range(0, count, batch)))
        members[0].keys = count
    return fill


def under_writes(measure: Measure) -> Measure:
    """Measures while 16 JSON connections put at full speed."""
    def measure_under_writes(members: list[Member]) -> float | Figures:
        stop = threading.Event()

        def write() -> None:
            while not stop.is_set():
                wrk(members[0], "kv/put", PUT_LUA, seconds=2, connections=16)

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                time.sleep(0.5)
                return measure(members)
            finally:
                stop.set()
                writer.result()
    return measure_under_writes


def json_put(members: list[Member]) -> float:
    return wrk(leader(members), "kv/put", PUT_LUA)


def json_range(connections: int = 64, values: int = 1, **request: object) -> Measure:
    return lambda members: wrk(members[0], "kv/range", f"wrk.body = '{json.dumps(request)}'", connections=connections,
                               value_bytes=values * len(VALUE))


def grpc_range(request: bytes) -> Measure:
    return lambda members: h2load(members[0], "KV/Range", request, 100_000, value_bytes=len(VALUE))


def go(arguments: str) -> Measure:
    return lambda members: go_benchmark(members, arguments)


def go_put(key_size: int, value_size: int, total: int) -> Measure:
    return lambda members: go_puts(members, key_size, value_size, total)


def two_gb(members: list[Member]) -> None:
    go_puts(members, 64, 102_400, 20_000, "--key-space-size=1000000 --sequential-keys")
    members[0].keys = 20_000


TWO_MILLION_KEYS = keys(2_000_000)

# Workloads with one of these fills share a cluster, in the order of WORKLOADS. Each must leave the next one's
# starting state as it would be without it.
SHARED_FILLS = (TWO_MILLION_KEYS, two_gb)

WORKLOADS = {
    "json-put": Workload(json_put),
    "json-put-3": Workload(json_put, size=3),
    "json-range": Workload(json_range(key=b64("foo"))),
    "json-range-under-writes": Workload(under_writes(json_range(key=b64("foo")))),
    "json-range-10k": Workload(json_range(connections=4, values=10_000, key=b64("key/"), range_end=b64("key0"),
                                          limit=10_000), prepare=keys(20_000)),
    "json-range-random-1m": Workload(
        lambda members: wrk(members[0], "kv/range", RANDOM_RANGE_LUA, value_bytes=len(VALUE)), prepare=keys(1_000_000)),
    "grpc-put": Workload(lambda members: h2load(members[0], "KV/Put", PUT, 60_000)),
    "grpc-put-5s": Workload(lambda members: h2load(members[0], "KV/Put", PUT, seconds=5)),
    "grpc-put-serial-3": Workload(
        lambda members: h2load(leader(members), "KV/Put", PUT, 3_000, connections=1, streams=1), size=3),
    "grpc-range": Workload(grpc_range(RANGE)),
    "grpc-range-5s": Workload(lambda members: h2load(members[0], "KV/Range", RANGE, seconds=5, value_bytes=len(VALUE))),
    "grpc-range-under-writes": Workload(under_writes(grpc_range(RANGE))),
    "grpc-range-serializable": Workload(grpc_range(SERIALIZABLE_RANGE)),
    "grpc-range-follower-3": Workload(
        lambda members: h2load(follower(members), "KV/Range", RANGE, 100_000, value_bytes=len(VALUE)), size=3),
    "go-put": Workload(go_put(key_size=16, value_size=256, total=50_000)),
    "go-put-3": Workload(go_put(key_size=16, value_size=256, total=30_000), size=3),
    "go-put-8k-3": Workload(go_put(key_size=64, value_size=8192, total=10_000), size=3),
    "go-put-100k": Workload(large.put_100k),
    "go-range": Workload(go("range foo --consistency=l --total=60000")),
    "go-lease-keepalive": Workload(go("lease-keepalive --total=50000")),
    "go-lock-3": Workload(go("stm --stm-locker=lock-client --keys=100 --total=1000"), size=3),
    "watch-fan-out": Workload(measurements.watch_fan_out, "events/s"),
    "failover-3": Workload(failover_ms, MS, size=3),
    "list-200k-keys": Workload(measurements.list_ms, MS, keys(200_000)),
    "memory-200k-keys": Workload(measurements.resident_mib, MIB, keys(200_000)),
    "memory-2m-keys": Workload(measurements.resident_mib, MIB, TWO_MILLION_KEYS),
    "restart-200k-keys": Workload(measurements.restart_ms, MS, keys(200_000)),
    "restart-2m-keys": Workload(measurements.restart_ms, MS, TWO_MILLION_KEYS),
    "restart-2gb": Workload(large.restart_with_memory, MS, two_gb),
    "snapshot-2gb": Workload(lambda members: large.snapshot(members, 20_000 * 102_400), MS, two_gb),
    "delete-200k-keys": Workload(measurements.delete_ms, MS, keys(200_000)),
    "delete-2gb-restarted": Workload(measurements.delete_after_restart_ms, MS, two_gb),
}
