"""An 8 GB store on three members under steady writes, through compaction, a restart, a backup and a new member."""
import argparse
import os
import shutil
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from workloads.measurements import expect
from workloads.servers import Member, follower, leader, running_cluster, settle

from server import b64

from .report import Report, peak_mb, reset_peak, say, term
from .steady_writes import SteadyWrites

STORE_BYTES = 8e9
BATCH_BYTES = 500_000
OVERWRITTEN = 8  # every eighth key gets a second value, which gives the compaction its work
PUT_MS_MAX = 500
MEMORY_MB_MAX = 1000
JOIN_PUT_BYTES = 8192
FLAGS = f" --quota-backend-bytes {16 << 30}"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--value-bytes", type=int, default=8192, help="of the stored keys; default: 8192")
    parser.add_argument("--rate", type=float, default=200, help="steady puts of 1 KiB per second; default: 200")
    parser.add_argument("--join-writes", type=float, default=5, metavar="MB",
                        help="written per second instead, in puts of 8 KiB, while the new member joins; default: 5")


def evict_from_page_cache(directory: str) -> None:
    """A small store fits in the page cache and a large one may not. Their times compare only if both are cold."""
    for path in Path(directory).rglob("*"):
        if path.is_file():
            with suppress(FileNotFoundError), path.open("rb") as file:  # a running member removes old files
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class LargeStore:
    def __init__(self, members: list[Member], args: argparse.Namespace, report: Report) -> None:
        self.members, self.args, self.report = members, args, report
        self.keys = max(1, int(STORE_BYTES * report.scale / args.value_bytes))
        self.value = b64(os.urandom(args.value_bytes))
        self.patience = 60 + 1800 * report.scale

    def put_keys(self, numbers: range) -> None:
        target, batch = leader(self.members), min(100, max(1, BATCH_BYTES // self.args.value_bytes))

        def put(first: int) -> None:
            target.call("kv/txn", success=[{"requestPut": {"key": b64(f"key/{number:09d}"), "value": self.value}}
                                           for number in numbers[first:first + batch]])

        with ThreadPoolExecutor(4) as pool:
            said = time.monotonic()
            for done, _ in enumerate(pool.map(put, range(0, len(numbers), batch))):
                if time.monotonic() > said + 15:
                    said = time.monotonic()
                    say(f"  {done * batch:,} of {len(numbers):,} keys")

    def wait(self, what: str, is_done: Callable[[], object]) -> None:
        begin = said = time.monotonic()
        while not is_done():
            if (now := time.monotonic()) > begin + self.patience:
                raise RuntimeError(f"timed out after {self.patience:.0f} s waiting for {what}")
            if now > said + 30:
                said = now
                say(f"  waiting for {what}")
            if exited := [member for member in self.members if member.process.poll() is not None]:
                raise RuntimeError(f"{exited[0].name} exited:\n{exited[0].log()[-2000:]}")
            time.sleep(0.1)

    @contextmanager
    def phase(self, name: str, rate: float | None = None, put_bytes: int = 1024) -> Iterator[None]:
        settle(self.members)
        for member in self.members:
            reset_peak(member)
        first_term = term(self.members)
        with SteadyWrites(leader(self.members), rate or self.args.rate, put_bytes) as writes:
            begin = time.monotonic()
            yield
            self.report.add(f"{name}: time", time.monotonic() - begin, "s", linear=True)
            time.sleep(2)  # includes delayed effects, such as releasing files
        self.report.add(f"{name}: elections", term(self.members) - first_term, limit=0)
        self.report.add(f"{name}: failed puts", len(writes.failures), limit=0)
        self.report.add(f"{name}: longest put", max(writes.latencies_ms), "ms", limit=PUT_MS_MAX)
        say(f"  {len(writes.latencies_ms) * put_bytes / 1e6:,.0f} MB written")
        peaks = {member.name: peak_mb(member) for member in self.members}
        say("  " + ", ".join(f"{member} {peak:.0f} MB" for member, peak in peaks.items()))
        self.report.add(f"{name}: peak memory of a member", max(peaks.values()), "MB", MEMORY_MB_MAX, linear=True)

    def fill(self) -> None:
        begin = time.monotonic()
        self.put_keys(range(self.keys))
        self.put_keys(range(0, self.keys, OVERWRITTEN))
        settle(self.members)
        self.report.add("fill: time", time.monotonic() - begin, "s", linear=True)
        self.report.add("fill: peak memory of a member", max(map(peak_mb, self.members)), "MB", MEMORY_MB_MAX, True)
        self.report.add("store size", int(self.members[0].call("maintenance/status")["dbSize"]) / 1e6, "MB")

    def compact(self) -> None:
        def in_use(member: Member) -> int:
            return int(member.call("maintenance/status")["dbSizeInUse"])

        garbage = self.keys // OVERWRITTEN * self.args.value_bytes
        goals = [(member, in_use(member) - garbage // 2) for member in self.members]
        with self.phase("compaction"):
            # A physical compaction can outlast the request timeout, so this polls for its end.
            self.members[0].call("kv/compaction", revision=self.members[0].revision())
            sizes: list[int] = []

            def has_ended() -> bool:
                sizes.append(sum(map(in_use, self.members)))
                return len(sizes) > 5 and sizes[-1] >= sizes[-6] and all(in_use(m) < goal for m, goal in goals)

            self.wait("the compaction", has_ended)

    def restart(self, member: Member, flags: tuple[str, ...] = ()) -> None:
        member.kill()
        evict_from_page_cache(member.folder)
        member.flags += flags
        member.start(wait=False)
        member.wait_ready(self.patience)

    def back_up(self, member: Member) -> None:
        directory = Path(member.folder, "backups")
        with self.phase("backup"):
            self.restart(member, ("--backup-dir", str(directory)))
            self.wait("the backup", lambda: list(directory.glob("*.snap")))
        (backup,) = directory.glob("*.snap")  # the member has verified it
        if backup.stat().st_size < self.keys * self.args.value_bytes:
            raise RuntimeError(f"the backup has only {backup.stat().st_size} bytes")

    def replace(self, old: Member, new: Member) -> None:
        """Removes the old member and its files first, so that the disk never holds four stores."""
        target = leader(self.members)
        target.call("cluster/member/remove", ID=old.call("maintenance/status")["header"]["member_id"])
        self.members.remove(old)
        old.kill()
        shutil.rmtree(old.folder)
        os.sync()
        evict_from_page_cache(target.folder)  # the source of the snapshot
        with self.phase("new member", self.args.join_writes * 1e6 / JOIN_PUT_BYTES, JOIN_PUT_BYTES):
            urls = {member.name: f"http://127.0.0.1:{member.peer_port}" for member in [*self.members, new]}
            added = target.call("cluster/member/add", peerURLs=[urls[new.name]], isLearner=True)["member"]["ID"]
            new.flags += ["--initial-cluster", ",".join(f"{name}={url}" for name, url in urls.items()),
                          "--initial-cluster-state", "existing"]
            new.start(wait=False)
            self.members.append(new)
            self.wait("the learner to catch up",
                      lambda: target.post("/v3/cluster/member/promote", {"ID": added}, 30)[0] == 200)
            new.wait_ready(self.patience)
        self.report.add("new member: snapshots fetched", new.log().count("fetching a snapshot"), limit=1)

    def verify(self) -> None:
        for member in self.members:
            found = member.call("kv/range", key=b64("key/"), range_end=b64("key0"), count_only=True)
            expect(f"keys on {member.name}", int(found["count"]), self.keys)
            for number in range(0, self.keys, 1 + self.keys // 100):
                (stored,) = member.call("kv/range", key=b64(f"key/{number:09d}"))["kvs"]
                expect(f"key {number} is intact on {member.name}", stored["value"] == self.value, True)


def run(args: argparse.Namespace, report: Report) -> None:
    with ExitStack() as cleanup:
        members = cleanup.enter_context(running_cluster(args.server + FLAGS, 3))
        needed, free = 6 * STORE_BYTES * report.scale, shutil.disk_usage(members[0].folder).free
        if free < needed:
            raise RuntimeError(f"TMPDIR needs {needed / 1e9:.0f} GB, but only {free / 1e9:.0f} GB are free")
        store = LargeStore(members, args, report)
        store.fill()
        store.compact()
        with store.phase("restart"):
            store.restart(follower(members))
        old = follower(members)
        store.back_up(old)
        store.replace(old, cleanup.push(Member(args.server + FLAGS, "m3")))
        store.verify()
