#!/usr/bin/env python3
"""From one build of the server to another and back, on the same data folders and under the load of load.py.

  upgrade_test.py OLD NEW [ROUNDS [SEED]]             OLD and NEW must differ
  upgrade_test.py --restart BINARY [ROUNDS [SEED]]    the same steps with one build: a rolling restart

One member goes to NEW, back to OLD, and in the end to NEW, stopped in order and by SIGKILL in turns. Three members go
to NEW one at a time, and back one at a time; each time one of them misses more than the log keeps, so that it gets a
snapshot from the other build.

Shows: nothing acknowledged is lost, revisions never go back, leases stay, all members are equal in the end, and the
history of all clients is what a single correct store could have answered (tests/history).
"""
import filecmp, os, random, signal, sys, time

from accounts import call
from cluster import Cluster, eventually, spread
from cluster_kill_test import read_back
from history import History, checker_of
from leases import grant
from load import Load
from server import b64

FLAGS = ["--snapshot-count", "200"]
LARGE = "x" * 400_000
# Of them, more than the 16 MiB that a leader keeps in memory for members that lag, and that SQLite's -wal holds before
# it is copied into the database.
MANY = 60


def identity(member):
    header = eventually(lambda: member.status(timeout=5), 20, f"{member.name} tells its status")["header"]
    return header["cluster_id"], header["member_id"]


def runs(member, program):
    return os.readlink(f"/proc/{member.process.pid}/exe") == os.path.realpath(program)


class Upgrade:
    """A cluster that began with one build, its load, and what is done to it."""

    def __init__(self, program, size, choose, checker):
        self.cluster, self.choose = Cluster(program, size, flags=FLAGS), choose
        self.puts, self.changes, self.snapshots, self.pauses = 0, 0, 0, []
        self.history = History(os.path.join(self.cluster.folder, "history"), checker)
        self.load, self.client = Load(self.cluster, choose, history=self.history), self.history.client()

    def __enter__(self):
        self.cluster.__enter__()
        self.load.__enter__()
        try:
            self.load.wait_for_writes(10, 20)
            member = self.cluster.leader()
            self.lease = grant(member, 3600)
            self.put(member, "leased", "1", lease=self.lease)
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def finish_load(self, kind=None):
        if not self.load.stop.is_set():
            self.load.__exit__(kind)
            if kind is None:
                self.verdict = self.history.check()

    def __exit__(self, kind, *_):
        try:
            self.finish_load(kind)
        except BaseException as error:
            kind = type(error)
            raise
        finally:
            self.cluster.__exit__(kind)

    def put(self, member, key, value, **more):
        """Through a member that leads or follows; again with another value until it is acknowledged."""
        def once():
            self.puts += 1
            body = {"key": b64(key), "value": b64(f"{value}:{self.puts}"), **more}
            return self.history.post(self.client, member, "/v3/kv/put", body, timeout=5)[0] == 200
        eventually(once, 20, f"a put of {key}")

    def fill(self, member, count):
        for i in range(count):
            self.put(member, f"large/{i % 4}", LARGE)

    def compact(self, member):
        """Up to what the watch has heard; the rows go while the server is being stopped."""
        revision = self.load.watcher.last
        def once():
            code, answer = member.post("/v3/kv/compaction", {"revision": str(revision)})
            return code == 200 or "has been compacted" in str(answer)  # by a request whose answer was lost
        eventually(once, 20, f"compaction up to {revision}")

    def check(self, member, acknowledged, revision):
        """Right after its start."""
        read_back(member, self.load, acknowledged)
        answer = eventually(lambda: member.read("leased", timeout=2), 20, f"{member.name} reads")
        assert answer["kvs"][0]["lease"] == self.lease, answer
        now = int(answer["header"]["revision"])
        assert now >= revision, f"{member.name}: revision {now} after its restart, {revision} was known before"
        def time_left():
            code, answer = member.post("/v3/lease/timetolive", {"ID": self.lease, "keys": True})
            return answer if code == 200 else None
        lease = eventually(time_left, 20, f"{member.name} tells of the lease")
        assert 0 < int(lease["TTL"]) <= 3600 and lease["keys"] == [b64("leased")], lease

    def stop(self, member, sig):
        code, expected = member.kill(sig), 0 if sig == signal.SIGTERM else -sig
        assert code == expected, f"{member.name} ended with {code}:\n{member.log()[-2000:]}"

    def change(self, member, program, sig, missed=0):
        """Stops it and starts the other build on its folder. `missed`: large values that others take meanwhile."""
        before = identity(member)
        acknowledged, revision = [writer.acknowledged for writer in self.load.writers], self.load.revision
        self.stop(member, sig)
        size = len(member.log())
        others = [other for other in self.cluster if other is not member]
        if missed:
            self.fill(self.cluster.leader(others), missed)
        elif others:
            self.pauses.append(self.load.wait_for_writes(20))
        member.program = program
        member.start(wait=False)
        member.wait_ready(60)
        assert runs(member, program), f"{member.name} is not of {program}"
        self.check(member, acknowledged, revision)
        assert identity(member) == before, f"{member.name} is another member now"
        if missed:
            member.await_snapshot(size)
            self.snapshots += 1
        self.load.wait_for_writes(20, 20)
        self.changes += 1

    def roll(self, program, turn):
        """All members, one after the other; the leader is the first or the last."""
        leader = self.cluster.leader()
        order = [member for member in self.cluster if member is not leader]
        self.choose.shuffle(order)
        order.insert(0 if turn % 2 == 0 else len(order), leader)
        for at, member in enumerate(order):
            sig = signal.SIGTERM if (turn // 2 + at) % 2 == 0 else signal.SIGKILL
            self.change(member, program, sig, MANY if at == 0 else 0)  # the snapshot is made by the other build
            self.same_hashes()
            if at == 1:
                self.compact(self.cluster.leader())

    def same_hashes(self):
        """Of members of both builds, at one revision, while they go on."""
        for _ in range(100):
            revision = min(eventually(lambda: int(member.read("x")["header"]["revision"]), 20, f"{member.name} reads")
                           for member in self.cluster)
            answers = {}
            for member in self.cluster:
                code, answer = member.post("/v3/maintenance/hashkv", {"revision": str(revision)}, timeout=20)
                assert code == 200, answer
                answers[member.name] = answer
            if len({answer.get("compact_revision") for answer in answers.values()}) > 1:
                continue  # one of them has yet to hear of a compaction
            assert len({answer["hash"] for answer in answers.values()}) == 1, f"hashkv differs: {answers}"
            return
        raise AssertionError(f"compacted at different revisions: {answers}")

    def summary(self):
        snapshots = f", {self.snapshots} with a snapshot transfer" if self.snapshots else ""
        pauses = f", writes again after {spread(self.pauses)}" if self.pauses else ""
        return f"{self.changes} restarts{snapshots}{pauses}; {self.load.summary()}; history: {self.verdict}"


def one_member(old, new, rounds, choose, checker):
    with Upgrade(old, 1, choose, checker) as upgrade:
        (member,) = upgrade.cluster
        for step in range(2 * rounds + 1):  # forward, back, forward, back, ... forward
            upgrade.fill(member, MANY)
            upgrade.compact(member)
            time.sleep(choose.uniform(0, 0.3))
            sig = signal.SIGTERM if (step + step // 2) % 2 == 0 else signal.SIGKILL
            upgrade.change(member, new if step % 2 == 0 else old, sig)
    print(f"one member: {upgrade.summary()}: ok", flush=True)


def three_members(old, new, rounds, choose, checker):
    with Upgrade(old, 3, choose, checker) as upgrade:
        for turn in range(rounds):
            upgrade.roll(new, turn)
            upgrade.roll(old, turn)
    print(f"three members: {upgrade.summary()}: ok", flush=True)


def new_cluster_rolled_back(old, new):
    """It has exactly-once writes, although no client used them before the rollback."""
    with Cluster(new, 1) as cluster:
        (member,) = cluster
        member.put("k", "v")
        assert member.kill(signal.SIGTERM) == 0, member.fate()
        member.program = old
        member.start()
        assert call(member, "once/register")["client"]


def main():
    if not 3 <= len(sys.argv) <= 5:
        sys.exit(__doc__)
    old, new = sys.argv[1:3]
    if old == "--restart":
        old, kind = new, "rolling restart"
    elif filecmp.cmp(old, new, shallow=False):
        sys.exit(f"cannot test an upgrade: {old} and {new} are identical; use --restart BINARY for a rolling restart")
    else:
        kind = "rolling upgrade"
    rounds = int(sys.argv[3]) if len(sys.argv) > 3 else 5
    if rounds < 1:
        sys.exit("ROUNDS must be at least 1")
    seed = int(sys.argv[4]) if len(sys.argv) > 4 else random.randrange(1 << 32)
    print(f"{kind}, seed {seed}", flush=True)
    random.seed(seed)
    choose, checker = random.Random(seed), checker_of(new)
    new_cluster_rolled_back(old, new)
    one_member(old, new, rounds, choose, checker)
    three_members(old, new, rounds, choose, checker)


if __name__ == "__main__":
    main()
