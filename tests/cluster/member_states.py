"""Puts real members into the states that an operator must notice: out of space, diverged, backups failing."""
import contextlib
import signal
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from accounts import call
from cluster import Cluster, Member, eventually
from server import Server, b64, suspend

QUOTA_FLAGS = ["--quota-backend-bytes", "1000000"]
MARKED_KEY, GOOD_VALUE, BAD_VALUE = "divergence/key", "the value that was written", "the value that was altered"
PAGE, WAL_HEADER, FRAME_HEADER = 4096, 32, 24


def metric(server: Server, name: str) -> Any:
    """The value of one series, named with its labels; None if it is absent."""
    lines = server.get("/metrics")[1].splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(name + " ")), None)


def alarms(server: Server) -> list[tuple[str, str]]:
    """The active alarms as (member ID, type) pairs."""
    response = call(server, "maintenance/alarm", action="GET", timeout=15)
    return [(alarm.get("memberID", "0"), alarm["alarm"]) for alarm in response.get("alarms", [])]


def exhaust_quota(server: Server) -> None:
    """Writes through a member that has QUOTA_FLAGS until NOSPACE is raised."""
    for number in range(100):
        _, response = server.post("/v3/kv/put", {"key": b64(f"fill/{number}"), "value": b64("x" * 50_000)}, timeout=15)
        if "database space exceeded" in response.get("message", ""):
            return
    raise AssertionError("the quota was never exceeded")


def free_quota(server: Server) -> None:
    """Deletes and compacts what exhaust_quota() wrote, and waits until the alarm has cleared itself.

    The member needs --auto-compaction-before-quota=false, or it may compact first.
    """
    _, deleted = server.post("/v3/kv/deleterange", {"key": b64("fill/"), "range_end": b64("fill0")}, timeout=15)
    call(server, "kv/compaction", revision=deleted["header"]["revision"], physical=True, timeout=15)
    eventually(lambda: not alarms(server), 30, "NOSPACE clears")


def await_backup(server: Server) -> float:
    """Waits for the first backup of a member that has --backup-dir, and returns its time."""
    return eventually(lambda: metric(server, "conclave_backup_last_success_timestamp_seconds"), 30, "a backup")


@contextlib.contextmanager
def failing_backups(server: Server, directory: str | Path) -> Iterator[Path]:
    """Puts a file in the place of --backup-dir and waits for a failure. Yields the path of the moved directory."""
    directory = Path(directory)
    moved = directory.with_name(directory.name + ".moved")
    failures = metric(server, "conclave_backup_failures_total")
    suspend(server.process)  # or it might create the directory again in between
    directory.rename(moved)
    directory.touch()
    server.process.send_signal(signal.SIGCONT)
    eventually(lambda: metric(server, "conclave_backup_failures_total") > failures, 30, "a failed backup")
    yield moved
    suspend(server.process)
    directory.unlink()
    moved.rename(directory)
    server.process.send_signal(signal.SIGCONT)


def alter_store(member: Member) -> None:
    """Stops the member and changes the value of MARKED_KEY in its store, with valid checksums."""
    member.put(MARKED_KEY, GOOD_VALUE, timeout=15)
    member.kill(signal.SIGTERM)
    (database,) = Path(member.data).glob("store/*/store.db")
    changed = _alter_database(database) + _alter_wal(database.with_name("store.db-wal"))
    assert changed > 0, "the value is not in the store"


def diverge(cluster: Cluster, member: Member) -> None:
    """Restarts one of three or more members with an altered store, and waits until all know and another one leads."""
    alter_store(member)
    member.start(wait=False)
    await_quarantine(cluster, member)


def await_quarantine(cluster: Cluster, member: Member) -> None:
    eventually(lambda: metric(member, "conclave_member_diverged"), 60, f"{member.name} is quarantined")
    for one in cluster:
        eventually(lambda one=one: metric(one, 'conclave_alarm_active{alarm="CORRUPT"}'), 30, f"{one.name} has the alarm")
    cluster.leader([one for one in cluster if one is not member], seconds=30)


def _crc32c(data: bytes | bytearray) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def _alter_page(content: bytearray, offset: int) -> int:
    """A page ends with its checksum and its number (docs/internals/format-store.md)."""
    page = content[offset:offset + PAGE]
    if GOOD_VALUE.encode() not in page:
        return 0
    body, number = page[:-8].replace(GOOD_VALUE.encode(), BAD_VALUE.encode()), page[-4:]
    content[offset:offset + PAGE] = body + struct.pack("<I", _crc32c(number + body)) + number
    return 1


def _alter_database(path: Path) -> int:
    content = bytearray(path.read_bytes())
    changed = sum(_alter_page(content, offset) for offset in range(0, len(content), PAGE))
    path.write_bytes(content)
    return changed


def _alter_wal(path: Path) -> int:
    """Each frame's checksum continues the previous one (https://sqlite.org/fileformat2.html, section 4)."""
    content = bytearray(path.read_bytes())
    if len(content) < WAL_HEADER:
        return 0
    order = ">II" if content[3] & 1 else "<II"
    first, second = struct.unpack_from(">II", content, 24)
    changed = 0
    for frame in range(WAL_HEADER, len(content) - FRAME_HEADER - PAGE + 1, FRAME_HEADER + PAGE):
        if content[frame + 8:frame + 16] != content[16:24]:  # other salts: left from before the last checkpoint
            break
        page = frame + FRAME_HEADER
        changed += _alter_page(content, page)
        for a, b in struct.iter_unpack(order, content[frame:frame + 8] + content[page:page + PAGE]):
            first = (first + a + second) & 0xFFFFFFFF
            second = (second + b + first) & 0xFFFFFFFF
        struct.pack_into(">II", content, frame + 16, first, second)
    path.write_bytes(content)
    return changed
