#!/usr/bin/env python3
"""Rolls out config releases to many reloaders on three members, and prints how long each step takes.

    rollout.py build/bin/conclave build/bin/conclavectl build/bench/adoption_worker [--instances 200] [--rounds 5]

With --services N, the instances belong to N services that inherit the released prefix, and only the first service
rejects the bad canaries.

Each reloader has its own client and default options. Times run from the start of conclavectl, or from the kill of the
leader. The exit status is 1 if an instance misses a release or sees one that it must not; times are never checked.
"""
import argparse
import collections
import contextlib
import json
import os
import resource
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "cluster"))
from cluster import Cluster, eventually, spread

PREFIX = "config/rollout/"
TIMEOUT = 120
REPORT_TTL = 300  # outlasts the pauses of the worker
SERVER_DEFAULTS = ("--heartbeat-interval=100", "--election-timeout=1000")  # the tests' cluster has shorter ones
CANARY = ("--canary", "10")


class Fleet:
    """The worker process, and what its instances have printed."""

    def __init__(self, process: subprocess.Popen[str], size: int) -> None:
        self.process, self.size = process, size
        self.changed = threading.Condition()
        self.running: dict[str, str] = {}
        self.seen: dict[str, set[str]] = collections.defaultdict(set)  # instances by version
        self.last_event = 0.0
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            instance, event, version = line.split()
            with self.changed:
                self.last_event = time.monotonic()
                self.seen[version].add(instance)
                if event == "applied":
                    self.running[instance] = version
                self.changed.notify_all()

    def wait_running(self, version: str, count: int | None = None) -> float:
        """Waits until `count` instances, by default all, run this version. Returns the time of the last event."""
        with self.changed:
            reached = self.changed.wait_for(
                lambda: list(self.running.values()).count(version) == (count or self.size), TIMEOUT)
            assert reached, f"waiting for {version}, the instances run {collections.Counter(self.running.values())}"
            return self.last_event

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


class Rollouts:
    def __init__(self, cluster: Cluster, options: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
        self.cluster, self.cleanup = cluster, cleanup
        endpoints = [f"http://127.0.0.1:{member.port}" for member in cluster]
        self.command = [options.ctl, "--endpoints", ",".join(endpoints), f"--command-timeout={TIMEOUT}s"]
        self.number = 0
        self.live = self.next_version("good")
        self.ctl("config", "publish", PREFIX, "--set", f"version={self.live}", "-m", "first")
        services = [f"config/service-{number}/" for number in range(options.services)]
        for service in services:
            self.ctl("config", "publish", service, "--set", "strict=1" if service == services[0] else "tolerant=1", "-m", "first")
        worker = self.spawn([options.worker, ",".join([PREFIX, *services]), str(options.instances), str(REPORT_TTL), *endpoints])
        self.fleet = Fleet(worker, options.instances)
        self.fleet.wait_running(self.live)
        self.selected: set[str] = set()  # by a canary of 10%
        self.canary_only: list[str] = []  # versions that other instances must never see

    def spawn(self, command: list[str]) -> subprocess.Popen[str]:
        process = self.cleanup.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.cleanup.callback(process.kill)
        return process

    def ctl(self, *arguments: str) -> str:
        return self.finish(self.spawn([*self.command, *arguments]))

    def finish(self, process: subprocess.Popen[str], code: int = 0) -> str:
        output = process.communicate(timeout=2 * TIMEOUT)[0]
        assert process.returncode == code, f"{process.args!r}: exit code {process.returncode}\n{output}"
        return output

    def next_version(self, kind: str) -> str:
        self.number += 1
        return f"{kind}-{self.number}"

    def start_publisher(self, version: str, *options: str) -> subprocess.Popen[str]:
        return self.spawn([*self.command, "config", "publish", PREFIX, "--set", f"version={version}", "-m", version,
                           "--wait", f"--wait-timeout={TIMEOUT}s", *options])

    def status(self) -> dict:
        return json.loads(self.ctl("-w", "json", "config", "status", PREFIX))

    def wait_stored(self) -> None:
        key = f"/config-releases/v1/{PREFIX}#state"
        eventually(lambda: json.loads(self.ctl("get", key, "--print-value-only"))["last"] == self.number, TIMEOUT,
                   f"release {self.number}")

    @contextlib.contextmanager
    def publishing(self, version: str, fault: str, *options: str) -> Iterator[tuple[subprocess.Popen[str], float]]:
        """Yields the publisher and the start time. The leader is killed "before" or "during" the rollout, or not at all."""
        leader = self.cluster.leader()
        if fault == "during":
            with self.fleet.paused():
                publisher = self.start_publisher(version, *options)
                self.wait_stored()
                leader.kill()
            started = time.monotonic()
        else:
            if fault == "before":
                leader.kill()
            started = time.monotonic()
            publisher = self.start_publisher(version, *options)
        yield publisher, started
        if fault:
            leader.start()

    def expect_applied(self, publisher: subprocess.Popen[str], started: float) -> dict[str, float]:
        output = self.finish(publisher)
        confirmed = time.monotonic()
        assert f"{self.fleet.size} of {self.fleet.size} instances applied release {self.number}" in output, output
        return {"applied everywhere": self.fleet.wait_running(self.live) - started, "confirmed": confirmed - started}

    def good_release(self, fault: str = "") -> dict[str, float]:
        self.live = self.next_version("good")
        with self.publishing(self.live, fault) as (publisher, started):
            return self.expect_applied(publisher, started)

    def bad_canary(self, fault: str = "") -> dict[str, float]:
        version = self.next_version("bad")
        self.canary_only.append(version)
        with self.publishing(version, fault, *CANARY) as (publisher, started):
            output = self.finish(publisher, code=1)
            elapsed = time.monotonic() - started
        assert "version: not supported" in output and "abort" in output, output
        assert not self.status().get("canary"), "the canary was not aborted"
        assert self.ctl("get", PREFIX + "version", "--print-value-only").strip() == self.live
        self.fleet.wait_running(self.live)
        return {"aborted": elapsed}

    def killed_publisher(self, resolution: str) -> dict[str, float]:
        """Kills a publisher while it waits for its canary, then resolves the canary with "promote" or "abort"."""
        version = self.next_version("good")
        with self.fleet.paused():
            publisher = self.start_publisher(version, *CANARY)
            self.wait_stored()
            publisher.kill()
            self.finish(publisher, code=-signal.SIGKILL)
        status = self.status()
        assert status["canary"], status
        selected = {instance["id"].partition("@")[0] for instance in status["instances"] if instance["canary"]}
        assert 0 < len(selected) < self.fleet.size / 4, f"10% selected {len(selected)} instances"
        assert self.selected in (set(), selected), "the selection is not stable"
        self.selected = selected
        self.fleet.wait_running(version, len(selected))
        assert self.fleet.seen[version] == selected
        started = time.monotonic()
        self.ctl("config", resolution, PREFIX)
        if resolution == "promote":
            self.live = version
        else:
            self.canary_only.append(version)
        return {"resolved everywhere": self.fleet.wait_running(self.live) - started}

    def rollback_after_compaction(self) -> dict[str, float]:
        self.good_release()
        version, number = self.live, self.number
        self.good_release()
        self.ctl("compaction", "--physical", str(json.loads(self.ctl("-w", "json", "get", PREFIX))["header"]["revision"]))
        self.live, self.number = version, self.number + 1
        started = time.monotonic()
        rollback = ["config", "rollback", PREFIX, str(number), "--wait", f"--wait-timeout={TIMEOUT}s"]
        return self.expect_applied(self.spawn([*self.command, *rollback]), started)

    def check_isolation(self) -> None:
        for version in self.canary_only:
            assert self.fleet.seen[version], f"no instance saw {version}"
            assert self.fleet.seen[version] <= self.selected, f"{self.fleet.seen[version] - self.selected} saw {version}"
        print(f"canaries reached only the {len(self.selected)} selected instances of {self.fleet.size}")


def run_scenarios(rollouts: Rollouts, rounds: int) -> None:
    scenarios = {
        "good release": rollouts.good_release,
        "bad canary at 10%": rollouts.bad_canary,
        "good release, leader killed just before": lambda: rollouts.good_release("before"),
        "good release, leader killed during the rollout": lambda: rollouts.good_release("during"),
        "bad canary at 10%, leader killed just before": lambda: rollouts.bad_canary("before"),
        "bad canary at 10%, leader killed during the rollout": lambda: rollouts.bad_canary("during"),
        "publisher killed, then promote": lambda: rollouts.killed_publisher("promote"),
        "publisher killed, then abort": lambda: rollouts.killed_publisher("abort"),
        "rollback after a compaction": rollouts.rollback_after_compaction,
    }
    for name, scenario in scenarios.items():
        results = [scenario() for _ in range(rounds)]
        times = "; ".join(f"{step} {spread([result[step] for result in results])}" for step in results[0])
        print(f"{name}: {times}", flush=True)
    rollouts.check_isolation()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server")
    parser.add_argument("ctl")
    parser.add_argument("worker")
    parser.add_argument("--instances", type=int, default=200)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--services", type=int, default=0)
    options = parser.parse_args()
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    with Cluster(options.server, flags=SERVER_DEFAULTS) as cluster, contextlib.ExitStack() as cleanup:
        run_scenarios(Rollouts(cluster, options, cleanup), options.rounds)


if __name__ == "__main__":
    main()
