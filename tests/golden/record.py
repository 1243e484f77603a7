#!/usr/bin/env python3
"""Records golden data with a server binary: record.py PROGRAM NEW_DIRECTORY"""
import json
import random
import subprocess
import sys
import tarfile
import tempfile
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import accounts
from cluster import eventually
from golden_member import GoldenMember, Json, peer_url
from server import b64


def put(member: GoldenMember, key: str | bytes, value: str | bytes, lease: int = 0) -> int:
    return int(member.call("kv/put", key=b64(key), value=b64(value), lease=lease)["header"]["revision"])


def write_and_compact(member: GoldenMember) -> None:
    accounts.add_user(member, "app", read=accounts.span("config/workers"), readwrite=accounts.prefix("services/"))
    accounts.enable_auth(member)
    for lease in (1, 2, 3):
        member.call("lease/grant", ID=lease, TTL=100_000 * lease)
    put(member, "config/workers", "4")
    put(member, "services/orders/a", "a:8080", lease=1)
    put(member, "locks/orders/2", "", lease=2)
    put(member, b"\0binary\xff", bytes(range(256)))
    put(member, "overflow", random.Random(1).randbytes(4100))
    for _ in range(18):  # enough to trigger a checkpoint and a second log segment
        put(member, "filler", bytes(1_000_000))
    database = member.data / "store/0-0/store.db"
    eventually(lambda: database.stat().st_size > 15_000_000, 30, "a checkpoint")
    member.call("kv/deleterange", key=b64("filler"))
    member.call("kv/compaction", revision=put(member, "config/workers", "8"), physical=True)


def register_clients(member: GoldenMember) -> list[Json]:
    """Leaves an applied, an incomplete and an abandoned number for each of two users. Returns their requests."""
    requests = []
    for user in ("app", "root"):
        small, large = (b64(f"services/{user}/{name}") for name in ("small", "large"))
        member.call("kv/put", key=small, value=b64("old"))
        member.call("kv/put", key=large, value=b64(random.Random(3).randbytes(3000)))
        accounts.act_as(user, member)
        identity = {"client": member.call("once/register")["client"], "floor": 2}
        swap = {"compare": [{"key": small, "target": "VALUE", "value": b64("old")}],
                "success": [{"request_put": {"key": small, "value": b64("new"), "prev_kv": True}},
                            {"request_range": {"key": small}}]}
        below_floor, applied, incomplete, abandoned = (
            {"identity": {**identity, "sequence": 1, "floor": 1}, "request_put": {"key": small, "ignore_value": True}},
            {"identity": {**identity, "sequence": 2}, "request_txn": swap},
            {"identity": {**identity, "sequence": 3}, "request_delete_range": {"key": large, "prev_kv": True}},
            {"identity": {**identity, "sequence": 4}, "request_put": {"key": large}})
        for request in (below_floor, applied, incomplete):
            member.call("once/write", **request)
        member.call("once/abandon", identity=abandoned["identity"])
        requests += [{"user": user, "request": request} for request in (below_floor, applied, incomplete, abandoned)]
        member.log_in()
    return requests


def write_history(member: GoldenMember) -> None:
    put(member, "overflow", random.Random(2).randbytes(9000))
    member.call("kv/txn", success=[{"request_delete_range": {"key": b64("config/workers")}},
                                   {"request_put": {"key": b64("services/orders/b"), "value": b64("b:8080"), "lease": 1}}])
    member.call("lease/revoke", ID=2)
    member.call("auth/user/add", name="certificate-only", options={"no_password": True})
    member.call("auth/user/grant", user="certificate-only", role="app")
    member.log_in()
    put(member, "config/workers", "16")


def save_expected(member: GoldenMember, path: Path, writes: list[Json]) -> None:
    repeats = [{**write, "response": member.repeat(write)} for write in writes]
    expected = {"repeats": repeats, "content": member.content(), "membership": member.membership(),
                "auth": member.auth(), "token": member.headers["Authorization"]}
    path.write_text(json.dumps(expected, indent=1) + "\n")


def archive(path: Path, sources: list[Path]) -> None:
    with tarfile.open(path, "w:xz") as tar:
        for source in sources:
            tar.add(source, source.name)


def record_single(program: str, root: Path, output: Path) -> None:
    with GoldenMember(program, root, 0) as member:
        write_and_compact(member)
        writes = register_clients(member)
        write_history(member)
        save_expected(member, output / "single.json", writes)
        subprocess.run(["etcdctl", f"--endpoints=127.0.0.1:{member.port}", f"--user=root:{accounts.password('root')}",
                        "snapshot", "save", root / "snapshot"], check=True)
    archive(output / "single.tar.xz", [member.data])
    archive(output / "snapshot.tar.xz", [root / "snapshot"])


def record_cluster(program: str, root: Path, output: Path) -> None:
    members = [GoldenMember(program, root, number) for number in range(3)]
    with ExitStack() as running:
        first = running.enter_context(members[0])
        write_and_compact(first)
        writes = register_clients(first)
        for member in members[1:]:
            eventually(partial(first.call, "cluster/member/add", peerURLs=[peer_url(member.number)]), 30, "member add")
            running.enter_context(member)
        eventually(lambda: all("name" in m for m in first.call("cluster/member/list")["members"]), 30, "all names")
        members[2].kill()
        write_history(first)
        save_expected(first, output / "cluster.json", writes)
    archive(output / "cluster.tar.xz", [member.data for member in members])


def main() -> None:
    program, output = sys.argv[1], Path(sys.argv[2])
    output.mkdir()
    for record in (record_single, record_cluster):
        with tempfile.TemporaryDirectory(prefix="conclave-golden-") as root:
            record(program, Path(root), output)


if __name__ == "__main__":
    main()
