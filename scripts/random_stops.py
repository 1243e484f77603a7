#!/usr/bin/env python3
"""Runs a command while stopping it and its descendants at random, to expose tests that assume prompt scheduling.

Each process is stopped independently of the others. Half of the stops affect all its threads, and half a random subset.
The stops use ptrace, because SIGCONT would also resume a process that a test has stopped. Exits with the command's status.
"""
import argparse
import contextlib
import ctypes
import math
import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
PR_SET_CHILD_SUBREAPER = 36
WAIT_ALL_THREADS = 0x40000000  # __WALL
TICK_SECONDS = 0.01

libc = ctypes.CDLL(None, use_errno=True)


def ptrace(request: int, thread: int, data: int = 0) -> bool:
    return libc.ptrace(ctypes.c_long(request), ctypes.c_long(thread), None, ctypes.c_void_p(data)) == 0


class Stopper:
    """Stops and resumes the descendants of this process, and reaps its children."""

    def __init__(self, stop_seconds: float, gap_seconds: float) -> None:
        self.stop_seconds = stop_seconds
        self.gap_seconds = gap_seconds
        self.stops = 0
        self.status: int | None = None  # of the command
        self.unrelated: set[int] = set()
        self.next_stop: dict[int, float] = {}  # by descendant
        self.resume_at: dict[int, float] = {}  # by attached thread
        self.pending_signal: dict[int, int] = {}  # by thread that has come to a stop; 0 for none

    def gap(self) -> float:
        return random.expovariate(1 / self.gap_seconds)

    def find_descendants(self, now: float) -> None:
        alive = {int(name) for name in os.listdir("/proc") if name.isdigit()}
        self.unrelated &= alive
        self.next_stop = {pid: when for pid, when in self.next_stop.items() if pid in alive}
        for pid in sorted(alive - self.unrelated - self.next_stop.keys()):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                parent = int(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1])
                if parent == os.getpid() or parent in self.next_stop:
                    self.next_stop[pid] = now + self.gap()
                elif parent in self.unrelated or parent == 0:
                    self.unrelated.add(pid)

    def stop(self, pid: int) -> None:
        threads = [int(name) for name in os.listdir(f"/proc/{pid}/task")]
        if random.random() < 0.5:
            threads = [thread for thread in threads if random.random() < 0.5]
        attached = [thread for thread in threads if ptrace(PTRACE_SEIZE, thread)]
        for thread in attached:
            ptrace(PTRACE_INTERRUPT, thread)
            self.resume_at[thread] = time.monotonic() + self.stop_seconds
        self.stops += bool(attached)

    def reap(self, child: int) -> None:
        """Collects wait statuses until `child` has ended. Needs its own thread, because attaching to a process that is
        in exec() blocks until the process's other threads are reaped."""
        while self.status is None:
            thread, status = os.waitpid(-1, WAIT_ALL_THREADS)
            if os.WIFSTOPPED(status):
                # Without a ptrace event in the high bits, the thread was about to receive this signal.
                self.pending_signal[thread] = 0 if status >> 16 else os.WSTOPSIG(status)
            elif thread == child:
                self.status = status

    def run(self, child: int) -> int:
        """Returns the wait status of `child` when it has ended."""
        threading.Thread(target=self.reap, args=(child,), daemon=True).start()
        while self.status is None:
            now = time.monotonic()
            for thread in list(self.pending_signal):
                if now >= self.resume_at.get(thread, now):
                    ptrace(PTRACE_DETACH, thread, self.pending_signal.pop(thread))
                    self.resume_at.pop(thread, None)
            self.find_descendants(now)
            for pid, when in self.next_stop.items():
                if now >= when:
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                        self.stop(pid)
                    self.next_stop[pid] = now + self.stop_seconds + TICK_SECONDS + self.gap()
            time.sleep(TICK_SECONDS)
        return self.status


def seconds(text: str) -> float:
    value = float(text)
    if not 0 < value < math.inf:
        raise ValueError(text)
    return value


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--stop", type=seconds, default=0.1, help="length of a stop in seconds (default: %(default)s)")
    parser.add_argument("--gap", type=seconds, default=1.0,
                        help="mean time in seconds that a process runs between stops (default: %(default)s)")
    parser.add_argument("command", nargs=argparse.REMAINDER, help="the command and its arguments")
    options = parser.parse_args()
    if not options.command:
        parser.error("a command is required")

    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as probe:
        if not ptrace(PTRACE_SEIZE, probe.pid):
            print(f"random_stops: cannot stop processes with ptrace: {os.strerror(ctypes.get_errno())}", file=sys.stderr)
            return 1

    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # so that orphans remain descendants
    try:
        child = os.posix_spawnp(options.command[0], options.command, os.environ, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
    except OSError as error:
        print(f"random_stops: cannot run {options.command[0]}: {error.strerror}", file=sys.stderr)
        return 127
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal sends it to the command too
    signal.signal(signal.SIGTERM, lambda number, _: os.kill(child, number))

    stopper = Stopper(options.stop, options.gap)
    code = os.waitstatus_to_exitcode(stopper.run(child))
    print(f"random_stops: made {stopper.stops} stops of {options.stop:g} s", file=sys.stderr)
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main())
