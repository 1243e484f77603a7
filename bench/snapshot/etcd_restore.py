#!/usr/bin/env python3
"""Fills etcd, saves a snapshot, and measures the time and peak memory of restoring it with Conclave and etcdutl.

Needs GNU time. Files go under TMPDIR, which needs four times the snapshot's size.
Example: bench/snapshot/etcd_restore.py build/bin/conclave build/peers --megabytes 1000 --value-bytes 100
"""

import argparse
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests" / "cluster"))
from server import Server, b64

TXN_PUTS_MAX = 128
TXN_BYTES_MAX = 1 << 20
WRITERS = 4
EVERYTHING = {"key": b64("\0"), "range_end": b64("\0")}


def request(server: Server, path: str, body: dict[str, Any]) -> dict[str, Any]:
    status, response = server.post(f"/v3/{path}", body, timeout=300)
    if status != 200:
        sys.exit(f"{path}: {response}")
    return dict(response)


def fill(etcd: Server, size: int, value_bytes: int) -> None:
    """Every put has its own key, which is the worst case for the restore's memory."""
    puts = max(1, min(TXN_PUTS_MAX, TXN_BYTES_MAX // (value_bytes + 100)))
    value = b64(random.Random(1).randbytes(value_bytes))

    def write(number: int) -> None:
        keys = (f"/registry/objects/{number:09}/{i:03}" for i in range(puts))
        request(etcd, "kv/txn", {"success": [{"request_put": {"key": b64(key), "value": value}} for key in keys]})

    written = 0
    with ThreadPoolExecutor(WRITERS) as pool:
        while int(request(etcd, "maintenance/status", {})["dbSize"]) < size:
            list(pool.map(write, range(written, written + 4 * WRITERS)))
            written += 4 * WRITERS


def state(server: Server) -> tuple[str, str]:
    response = request(server, "kv/range", {**EVERYTHING, "count_only": True})
    return response["header"]["revision"], response["count"]


def measure(name: str, command: list[str]) -> None:
    # A direct child would report this interpreter's memory as part of its peak.
    done = subprocess.run(["time", "--format=%e %U %S %M", *command], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{name} failed:\n{done.stderr}")
    seconds, user, system, kibibytes = map(float, done.stderr.splitlines()[-1].split())
    print(f"{name:9} {seconds:6.1f} s  {user + system:6.1f} s CPU  {kibibytes * 1024 / 1e6:6.0f} MB peak RSS", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("conclave", help="the server program")
    parser.add_argument("peers", type=Path, help="directory with etcd, etcdctl and etcdutl (bench/peers.sh)")
    parser.add_argument("--megabytes", type=int, default=1000, help="minimum size of the snapshot")
    parser.add_argument("--value-bytes", type=int, default=1024)
    args = parser.parse_args()
    quota = f"--quota-backend-bytes={8 << 30}"

    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as directory:
        snapshot = f"{directory}/etcd.db"
        with Server(str(args.peers / "etcd"), [quota, "--unsafe-no-fsync"]) as etcd:
            fill(etcd, args.megabytes * 1_000_000, args.value_bytes)
            expected = state(etcd)
            subprocess.run([args.peers / "etcdctl", f"--endpoints=127.0.0.1:{etcd.port}", "snapshot", "save", snapshot],
                           check=True, capture_output=True)
        print(json.dumps({"bytes": os.path.getsize(snapshot), "revision": expected[0], "keys": expected[1]}))

        measure("etcdutl", [str(args.peers / "etcdutl"), "snapshot", "restore", snapshot, f"--data-dir={directory}/e"])
        shutil.rmtree(f"{directory}/e")
        server = Server(args.conclave, [quota], folder=directory)
        measure("conclave", [args.conclave, "snapshot", "restore", snapshot, *server.command()[1:]])
        try:
            server.start(wait=False)
            server.wait_ready(seconds=300)
            if (found := state(server)) != expected:
                sys.exit(f"the restored member has (revision, keys) {found}, expected {expected}")
        finally:
            server.kill()


if __name__ == "__main__":
    main()
