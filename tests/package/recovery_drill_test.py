"""Runs the manual's commands for backup, restore, member replacement and migration, with authentication enabled.

    recovery_drill_test.py PROGRAM_DIRECTORY COUNT|all [SEED]

Each procedure runs as written, and COUNT further runs have one mistake each. A run must end with all data served, or with
a refusal that changed no file. In both cases, no member may serve other data, and no store or backup may be deleted.
"""
import contextlib
import itertools
import os
import random
import shutil
import signal
import sys
import tempfile
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import accounts
from cluster import EVERYTHING, eventually
from file_state import file_state
from manual import commands_in
from packaged_host import SERVICE_USER, PackagedHost
from server import Server, b64

PROCEDURES = {"restore": commands_in("operate/backup.md", "Back up") + commands_in("operate/backup.md", "Restore"),
              "replace": commands_in("operate/cluster.md", "Replace a failed member"),
              "migrate": commands_in("operate/migration.md", "Restore an etcd snapshot")}
SETUPS = [("restore", 1), ("restore", 3), ("replace", 3), ("migrate", 1), ("migrate", 3)]


def put_back(host, name):
    """Replaces a part of the data directory with the copy from before the last writes."""
    shutil.rmtree(host.data / name, ignore_errors=True)
    shutil.copytree(host.state / "stale" / name, host.data / name)
    assert host.run(f"chown -R {SERVICE_USER} /var/lib/conclave").returncode == 0


DIRECTORY_MISTAKES = {
    "data-dir above": lambda host: host.configure(data_dir=host.state),
    "data-dir inside": lambda host: host.configure(data_dir=host.data / "data"),
    "empty data-dir": lambda host: host.configure(data_dir=host.state / "empty"),
    "empty wal-dir": lambda host: host.configure(wal_dir=host.state / "empty"),
    "stale wal-dir": lambda host: host.configure(wal_dir=host.state / "stale/wal"),
    "stale log": lambda host: put_back(host, "wal"),
    "stale store": lambda host: put_back(host, "store"),
    "stale directory": lambda host: put_back(host, ""),
}


def mistakes(procedure, size):
    """Each is a name and the number of the command that it affects or precedes."""
    commands = PROCEDURES[procedure]
    last = len(commands) - 1
    yield from itertools.product(["skip"], range(last))  # without the start, nothing would run
    yield from itertools.product(["repeat"], range(last + 1))
    steps = [number for number, command in enumerate(commands) if "snapshot restore" in command] + [last]
    for name, step in itertools.product(DIRECTORY_MISTAKES, steps):
        # Starting a sole member from a complete older directory is a rollback; backup_history_test.py covers it.
        is_rollback = (name, step, size) == ("stale directory", last, 1)
        if not is_rollback and not (procedure == "migrate" and "stale" in name):
            yield name, step


def content(server):
    server.headers.clear()
    assert server.post("/v3/kv/range", EVERYTHING, timeout=30)[0] != 200, "authentication is off"
    accounts.log_in(server, "app")
    accounts.act_as("root", server)
    return (accounts.call(server, "kv/range", **EVERYTHING).get("kvs"), accounts.call(server, "lease/leases").get("leases"),
            accounts.call(server, "auth/role/get", role="app")["perm"])


class Drill:
    def __init__(self, stack, programs, procedure, size):
        self.stack, self.procedure = stack, procedure
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="conclave-drill-")))
        root.chmod(0o755)
        self.hosts = [PackagedHost(root / name, programs) for name in "abc"[-size:]]
        self.victim = self.hosts[-1]  # the member to replace, and the place of the mistake
        for host in self.hosts:
            host.install(",".join(f"{other.name}={other.peer_url}" for other in self.hosts))
            stack.callback(host.kill)
        self.source = self.start_etcd() if procedure == "migrate" else self.start_cluster()
        accounts.call(self.source, "lease/grant", ID=7, TTL=3600)
        for number in range(10):
            accounts.call(self.source, "kv/put", key=b64(f"app/{number}"), value=b64("v" * 4**number), lease=number % 2 * 7)
        accounts.add_user(self.source, "app", read=accounts.prefix("app/"))
        accounts.enable_auth(self.source)
        self.expected = content(self.source)
        ids = {m.get("name"): int(m["ID"]) for m in accounts.call(self.source, "cluster/member/list")["members"]}
        self.placeholders = {"HOST:2379": f"127.0.0.1:{self.source.port}", " ID": f" {ids.get('c', 0):x}",
                             "HOST1:2379,HOST2:2379,HOST3:2379": ",".join(f"127.0.0.1:{host.port}" for host in self.hosts),
                             "http://c.example:2380": self.victim.peer_url}
        # An open file shows whether it was deleted, wherever it has been moved.
        self.precious = [stack.enter_context(path.open("rb")) for host in self.hosts
                         for path in (*host.data.rglob("store.db"), *host.backups.glob("*.snap"))]

    def start_etcd(self):
        etcd = Server("etcd", accounts.FAST_HASHES)
        etcd.port = self.victim.port
        return self.stack.enter_context(etcd)

    def start_cluster(self):
        for host in self.hosts:
            host.start(wait=False)
        for host in self.hosts:
            eventually(lambda host=host: "backup saved" in host.log() and "ready to serve" in host.log(), 60, "bootstrap")
        self.victim.kill(signal.SIGTERM)
        assert self.victim.run("cp -a /var/lib/conclave/data /var/lib/conclave/stale").returncode == 0
        self.victim.start()
        return self.hosts[0]

    def execute(self, host, command):
        """Returns the message of a refusal."""
        if command == "sudo systemctl disable --now etcd":
            if host is self.victim:
                self.source.kill(signal.SIGTERM)
            return None
        for placeholder, value in self.placeholders.items():
            command = command.replace(placeholder, value)
        if not host.is_running():
            host.files_before = file_state(host.state, host.backups)
            host.log_before = len(host.log()) if host.process else 0
        was_stopped = not host.is_running()
        done = host.run(command)
        if done.returncode != 0:
            assert not was_stopped or file_state(host.state, host.backups) == host.files_before, f"changed files: {command}"
            return done.stderr.strip().splitlines()[-1]
        if "snapshot save" in command and self.procedure == "restore" and not self.repeating:
            accounts.call(self.source, "kv/deleterange", **EVERYTHING)  # the reason for the restore
        if " mv " in command and host.is_running():  # it stops when it notices the move
            assert host.process.wait(timeout=30) == 1
        return None

    def follow_manual(self, mistake, step):
        for number, command in enumerate(PROCEDURES[self.procedure]):
            everywhere = command.startswith("sudo") and self.procedure != "replace"
            for host in self.hosts if everywhere else [self.victim]:
                now = mistake if number == step and host is self.victim else None
                if now in DIRECTORY_MISTAKES:
                    DIRECTORY_MISTAKES[now](host)
                for self.repeating in {"skip": [], "repeat": [True, False]}.get(now, [False]):
                    if refusal := self.execute(host, command):
                        return refusal
        return None

    def outcome_of(self, host):
        def log():
            return host.log()[host.log_before:]

        def is_excluded():
            return host is self.victim and "a peer belongs to another cluster" in log()

        eventually(lambda: not host.is_running() or is_excluded() or "ready to serve" in log(), 60, f"{host.name} starts")
        if "ready to serve" in log():
            assert content(host) == self.expected, f"{host.name} serves other data"
            return "served"
        if host.is_running():
            return "served by the quorum: the member belongs to another cluster"
        assert host.process.returncode == 1, log()
        if "member opened" in log() and len(self.hosts) > 1:
            return f"served by the quorum: {log().splitlines()[-1]}"
        assert file_state(host.state, host.backups) == host.files_before, f"a refused start changed files: {log()}"
        return f"refused: {log().splitlines()[-1]}"

    def run(self, mistake, step):
        if refusal := self.follow_manual(mistake, step):
            outcome = f"refused: {refusal}"
        else:
            outcome = self.outcome_of(self.victim)
        if not refusal or self.procedure == "replace":
            for host in self.hosts[:-1]:
                host.wait_ready()
                assert content(host) == self.expected, f"{host.name} serves other data"
        assert mistake or outcome == "served", outcome
        for file in self.precious:
            assert os.fstat(file.fileno()).st_nlink > 0, f"{file.name} was deleted"
        return outcome


def run_case(programs, case):
    procedure, size, mistake, step = case
    try:
        with contextlib.ExitStack() as stack:
            outcome = Drill(stack, programs, procedure, size).run(mistake, step)[:200]
    except AssertionError:
        outcome = f"FAILED: {traceback.format_exc()}"
    where = f"{mistake} at `{PROCEDURES[procedure][step][:40]}`" if mistake else "as written"
    print(f"{procedure}, {size} member(s), {where}: {outcome}", flush=True)
    return outcome.partition(":")[0]


def main():
    directory, count, seed = [*sys.argv[1:], "1"][:3]
    cases = [(*setup, *mistake) for setup in SETUPS for mistake in mistakes(*setup)]
    if count != "all":
        cases = random.Random(int(seed)).sample(cases, int(count))
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as programs, ThreadPoolExecutor(3) as pool:
        Path(programs).chmod(0o755)  # the service's user may be unable to read the build directory
        for name in ("conclave", "conclavectl"):
            Path(shutil.copy(Path(directory, name), programs)).chmod(0o755)
        outcomes = Counter(pool.map(lambda case: run_case(programs, case), [(*s, None, None) for s in SETUPS] + cases))
    print(dict(outcomes))
    return 1 if outcomes["FAILED"] else 0


if __name__ == "__main__":
    sys.exit(main())
