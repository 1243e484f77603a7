#!/usr/bin/env python3
"""Opens the data of every released format and compares all of its content: golden_test.py PROGRAM"""
import json
import subprocess
import sys
import tarfile
import tempfile
from contextlib import contextmanager
from pathlib import Path

import accounts
from cluster import EVERYTHING, eventually
from golden_member import GoldenMember
from server import b64

ORIGIN = Path(__file__).parent / "origin-1/ORIGIN"
JUMP = Path(__file__).parent / "revision-jump-1"
HASHES_UPDATED = "updated the stored hashes of large values"


@contextmanager
def running(members, with_auth):
    try:
        for member in members:
            member.start(wait=False)
        for member in members:
            member.wait_ready()
            if with_auth:
                member.log_in()
        yield
    finally:
        for member in members:
            member.kill()


def assert_equal(actual, expected):
    assert actual == expected, f"expected {json.dumps(expected, indent=1)}\nfound {json.dumps(actual, indent=1)}"


def check_repeats(member, expected, restored):
    for write in expected.get("repeats", []):
        response = member.repeat(write)
        if restored:
            assert "unknown client ID" in response.get("message", ""), response
        else:
            assert_equal(response, write["response"])


def check(program, golden, kind, root):
    with tarfile.open(golden / f"{kind}.tar.xz") as tar:
        tar.extractall(root)
    expected = json.loads((golden / ("cluster.json" if kind == "cluster" else "single.json")).read_text())
    members = [GoldenMember(program, root, number) for number in range(len(expected["membership"]["members"]))]
    if kind == "snapshot":
        subprocess.run([program, "snapshot", "restore", root / "snapshot", "--bump-revision=0", *members[0].identity_flags()],
                       check=True)
    with running(members, "auth" in expected):
        for member in members:
            check_repeats(member, expected, restored=kind == "snapshot")
            assert_equal(member.content(), expected["content"])
            if "auth" in expected:
                assert_equal(member.auth(), expected["auth"])
            if "token" in expected:
                member.headers["Authorization"] = expected["token"]
                assert_equal(member.post("/v3/auth/status", {}, timeout=20)[0], 401 if kind == "snapshot" else 200)
                member.log_in()
            if kind != "snapshot":  # a restore creates a new cluster
                assert_equal(member.membership(), expected["membership"])
        write = {"identity": {"client": members[-1].call("once/register")["client"], "sequence": 1, "floor": 1},
                 "request_put": {"key": b64("upgraded"), "value": b64("yes"), "lease": 3}}
        assert_equal([members[0].call("once/write", **write).get("repeated") for _ in range(2)], [None, True])
        written = members[0].content()
        assert_equal(written["events"][:-1], expected["content"]["events"])
        if "auth" not in expected:  # migrates the store to format 2
            accounts.add_user(members[0], "app")
            accounts.enable_auth(members[0])
        lacks_hashes = golden.name in ("format-1", "format-2") and kind != "snapshot"
        if lacks_hashes:
            eventually(lambda: HASHES_UPDATED in members[0].log(), 30, "the migration to format 3")
    assert_equal((members[0].data / "ORIGIN").read_text(), ORIGIN.read_text())
    with running(members, True):
        for member in members:
            check_repeats(member, expected, restored=kind == "snapshot")
            assert_equal(member.content(), written)
        # The deletion subtracts the stored hashes from the content hash, which a restore validates against the rows.
        members[0].call("kv/deleterange", **EVERYTHING)
        members[0].save_snapshot(root / "emptied")
    subprocess.run([program, "snapshot", "restore", root / "emptied", "--data-dir", root / "restored"], check=True)
    assert_equal(members[0].log().count(HASHES_UPDATED), int(lacks_hashes))


def check_revision_jump(program, root):
    with tarfile.open(JUMP / "members.tar.xz") as tar:
        tar.extractall(root)
    revisions = {}
    for state in ("pending", "logged"):
        member = GoldenMember(program, root / state, 0)
        with running([member], False):
            found = member.call("kv/range", **EVERYTHING)
        assert_equal([(kv["key"], kv["mod_revision"]) for kv in found["kvs"]], [(b64("saved"), "2")])
        revisions[state] = int(found["header"]["revision"])
    assert_equal(revisions["logged"], int((JUMP / "logged-revision").read_text()))
    assert revisions["pending"] > 10**9, revisions


def main():
    with tempfile.TemporaryDirectory(prefix="conclave-golden-") as root:
        check_revision_jump(sys.argv[1], Path(root))
    formats = sorted(Path(__file__).parent.glob("format-*"))
    assert formats, "no golden data found"
    for golden in formats:
        for kind in ("single", "cluster", "snapshot"):
            with tempfile.TemporaryDirectory(prefix="conclave-golden-") as root:
                check(sys.argv[1], golden, kind, Path(root))
            print(f"{golden.name}/{kind}: ok")


if __name__ == "__main__":
    main()
