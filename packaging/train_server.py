#!/usr/bin/env python3
"""Runs a fixed workload on an instrumented server, which writes its profile into the build directory when it exits.

packaging/build-optimized runs this script. The compiler optimizes for the requests that are frequent here.
"""
import argparse
import json
import shlex
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
sys.path += [str(ROOT / "bench"), str(ROOT / "tests/cluster")]
from workloads.measurements import expect, watch_fan_out
from workloads.servers import FAILURES, Member, leader, running_cluster, settle

from accounts import Json, prefix
from http2 import DATA, Http2
from server import b64

ROUNDS = 150  # per client
WIDTH = 16  # calls in a batch, or in flight on a gRPC connection
TIMEOUT_SECONDS = 600
STOP_SIGNALS = (signal.SIGALRM, signal.SIGHUP, signal.SIGINT, signal.SIGTERM)


def value(number: int) -> bytes:
    return b"v" * (16, 100, 300, 1000)[number % 4]


def json_client(member: Member, name: str) -> None:
    """Sends single requests as etcd's JSON clients do, and batches of exactly-once writes as the SDK does."""
    with closing(member.connect(timeout=60)) as connection:
        def call(method: str, **request: Any) -> Json:
            status, response = member.post(f"/v3/{method}", request, connection=connection)
            expect(f"status of {method} with the response {response}", status, 200)
            return response

        client, sequence = call("once/register")["client"], 1

        def write(requests: list[Json]) -> None:
            nonlocal sequence
            calls = [{"request_once": {"identity": {"client": client, "sequence": str(number), "floor": str(sequence)},
                                       **request}} for number, request in enumerate(requests, sequence)]
            sequence += len(calls)
            batch(calls)

        def batch(calls: list[Json]) -> None:
            connection.request("POST", "/v3/kv/batch", json.dumps({"calls": calls}))
            lines = connection.getresponse().read().splitlines()
            expect(f"successful calls in {lines}", sum(b'"header"' in line for line in lines), len(calls))

        for turn in range(ROUNDS):
            lease = call("lease/grant", TTL=600)["ID"]
            keys = [b64(f"{name}/{turn}/{number}") for number in range(WIDTH)]
            puts = [{"key": key, "value": b64(value(number))} for number, key in enumerate(keys)]
            write([{"request_txn": {"compare": [{"key": key, "target": "CREATE", "create_revision": "0"}],
                                    "success": [{"request_put": {"key": key, "lease": lease}},
                                                {"request_range": {**prefix(f"{name}/{turn}/"), "limit": "1"}}],
                                    "failure": [{"request_range": {"key": key}}]}} for key in keys])
            write([{"request_put": put} for put in puts])
            batch([{"request_range": {"key": key}} for key in keys])
            write([{"request_delete_range": {"key": key}} for key in keys[::2]])
            for put in puts[::2]:
                call("kv/put", **put, lease=lease)
                expect("value read", call("kv/range", key=put["key"])["kvs"][0]["value"], put["value"])
            expect("keys listed", len(call("kv/range", **prefix(f"{name}/{turn}/"))["kvs"]), WIDTH)
            call("kv/txn", compare=[{"key": keys[0], "target": "MOD", "result": "GREATER", "mod_revision": "0"}],
                 success=[{"request_put": puts[0]}])
            call("lock/unlock", key=call("lock/lock", name=b64("lock"), lease=lease)["key"])
            call("lease/keepalive", ID=lease)
            call("lease/revoke", ID=lease)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(fields: dict[int, bytes | int]) -> bytes:
    """Returns a protobuf message. api/rpc.proto has the field numbers."""
    return b"".join(varint(number << 3) + varint(item) if isinstance(item, int)
                    else varint(number << 3 | 2) + varint(len(item)) + item for number, item in fields.items())


def grpc_client(member: Member, name: str) -> None:
    """Sends concurrent calls on one connection, and watches their keys on another."""
    with closing(Http2(member.port)) as connection, closing(Http2(member.port)) as watch:
        def call(method: str, requests: list[bytes]) -> None:
            connection.send(b"".join(connection.request(method, request) for request in requests))
            expect(f"{method} calls without a response message", connection.response_sizes(len(requests)).count(0), 0)

        span: dict[int, bytes | int] = {1: f"{name}/".encode(), 2: f"{name}0".encode()}
        watch.send(watch.request("Watch/Watch", encode({1: encode(span)}), flags=0))
        watch.read(DATA)
        for turn in range(ROUNDS):
            lease = member.port * ROUNDS + turn
            keys = [f"{name}/{turn}/{number}".encode() for number in range(WIDTH)]
            puts = [encode({1: key, 2: value(number)}) for number, key in enumerate(keys)]
            call("Lease/LeaseGrant", [encode({1: 600, 2: lease})])
            call("KV/Txn", [encode({1: encode({2: 1, 3: key, 5: 0}), 2: encode({2: encode({1: key, 3: lease})}),
                                    3: encode({1: encode({1: key})})}) for key in keys])
            call("KV/Put", puts * 2)
            call("KV/Range", [encode({1: key, 7: serializable}) for key in keys for serializable in (0, 0, 1)])
            call("KV/Range", [encode({**span, 3: 50})])
            call("KV/DeleteRange", [encode({1: key}) for key in keys[::2]])
            call("Lease/LeaseKeepAlive", [encode({1: lease})] * 4)
            call("KV/Put", [encode({1: keys[0], 2: f"end of {turn}.".encode(), 3: lease})])
            events = b""
            while f"end of {turn}.".encode() not in events:
                events += watch.read(DATA)[3]
            call("Lease/LeaseRevoke", [encode({1: lease})])


def stop(member: Member, build: Path) -> None:
    def profile() -> dict[Path, bytes]:
        return {file: file.read_bytes() for file in build.rglob("*.gcda")}

    if fate := member.fate():
        raise RuntimeError(f"{member.name} exited early{fate}")
    before = profile()
    expect(f"exit status of {member.name}", member.kill(signal.SIGTERM), 0)
    if profile() == before:
        raise RuntimeError(f"{member.name} wrote no profile to {build}:\n{member.log()[-2000:]}")


def train(build: Path) -> None:
    # Instrumented members are slow, and an election would fail requests.
    command = shlex.quote(str(build / "bin/conclave")) + " {flags} --election-timeout 5000"
    # After a failure, the members are killed first, which ends the clients' threads.
    with ThreadPoolExecutor(6) as pool, running_cluster(command, 3) as members:
        settle(members)
        clients = [pool.submit(client, member, f"{client.__name__}/{member.name}")
                   for client in (json_client, grpc_client) for member in members]
        for client in clients:
            if error := client.exception():
                raise RuntimeError(f"a client failed with {error!r}" + "".join(member.fate() for member in members))
        watch_fan_out(members, watchers=50, puts=200)
        members[0].call("kv/compaction", revision=leader(members).revision(), physical=True)
        settle(members)
        for member in members:
            stop(member, build)


def interrupt(number: int, _frame: object) -> None:
    for other in STOP_SIGNALS:
        signal.signal(other, lambda *_: None)  # a second signal would abort the cleanup
    reason = f"timed out after {TIMEOUT_SECONDS} s" if number == signal.SIGALRM else "interrupted"
    sys.exit(f"cannot train the server: {reason}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="a build directory whose server is compiled with -fprofile-generate")
    build = parser.parse_args().build.resolve()
    for number in STOP_SIGNALS:
        signal.signal(number, interrupt)
    signal.alarm(TIMEOUT_SECONDS)
    try:
        train(build)
    except FAILURES as error:
        sys.exit(f"cannot train the server: {type(error).__name__}: {error}")


if __name__ == "__main__":
    main()
