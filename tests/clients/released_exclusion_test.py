"""This SDK, those of released versions and etcd's Go client contend for one lock and one election.

    released_exclusion_test.py SERVER HOLDER GO_CLIENT VERSION...
"""
import contextlib
import itertools
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from cluster import eventually
from leases import grant
from released_sdk import compile_program
from server import Server, b64

HERE = Path(__file__).resolve().parent
CURRENT = "current"
HOLDS = 100  # per client and run
TAKEOVERS_MIN = 10
SECONDS = 300


class Hold(NamedTuple):
    token: int
    begin: int
    end: int
    client: str


@contextlib.contextmanager
def running(server, program, mode, *arguments):
    """Yields a function that closes the program's input, waits for its exit and returns its lines as (token, rest)."""
    command = [program, mode, f"http://127.0.0.1:{server.port}", *arguments]
    with tempfile.TemporaryFile("w+") as output, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output) as process:
        def finish():
            process.stdin.close()
            assert process.wait(SECONDS) == 0, f"{command} exited with {process.returncode}"
            output.seek(0)
            return [line.removesuffix("\n").split(" ", 1) for line in output]

        try:
            yield finish
        finally:
            process.kill()


def count_keys(server, prefix):
    _, found = server.post("/v3/kv/range", {"key": b64(prefix + "/"), "range_end": b64(prefix + "0"), "count_only": True})
    return int(found.get("count", 0))


def contend(server, programs, kind, name_of):
    """Returns all holds in the order in which they began. Each client campaigns with its own name as the value."""
    gate = grant(server, SECONDS)  # its keys keep everyone waiting until all have queued
    for name in set(map(name_of, programs)):
        server.post("/v3/kv/put", {"key": b64(f"{name}/{int(gate):x}"), "value": b64("gate"), "lease": gate})
    with contextlib.ExitStack() as stack:
        started = []
        for client, program in programs.items():
            name = name_of(client)
            keys = count_keys(server, name) + 1
            started.append((client, stack.enter_context(running(server, program, kind, name, str(HOLDS), client))))
            eventually(lambda name=name, keys=keys: count_keys(server, name) == keys, 60, f"{client} waits for {name}")
        server.post("/v3/lease/revoke", {"ID": gate})
        holds = [Hold(int(token), *map(int, times.split()), client) for client, finish in started for token, times in finish()]
    assert len(holds) == HOLDS * len(programs), f"{kind}: only {len(holds)} holds"
    return sorted(holds, key=lambda hold: hold.begin)


def overlaps(holds):
    return [(first, second) for first, second in itertools.pairwise(holds) if second.begin <= first.end]


def check_exclusion(server, programs, kind, name):
    """This SDK contends with each other client alone, and then with all of them. Returns the holds."""
    pairs = [{CURRENT: programs[CURRENT], other: programs[other]} for other in programs if other != CURRENT]
    everything = []
    for group in (*pairs, programs):
        holds = contend(server, group, kind, lambda _: name)
        assert not overlaps(holds), f"{kind}: two holders at once: {overlaps(holds)[:3]}"
        successions = list(itertools.pairwise(holds))
        assert all(first.token < second.token for first, second in successions), f"{kind}: a token did not rise"
        takeovers = Counter(second.client for first, second in successions if first.client != second.client)
        assert all(takeovers[client] >= TAKEOVERS_MIN for client in group), f"{kind}: too little contention: {takeovers}"
        print(f"{kind}: {len(holds)} holds without overlap; takeovers from another client: {dict(takeovers)}")
        everything += holds
    return everything


def check_observer(observer, lines, holds, programs):
    leaders = {hold.token: hold.client for hold in holds}
    seen = [(int(token), value) for token, value in lines if value != "gate"]
    wrong = [(token, value) for token, value in seen if leaders.get(token) != value]
    assert not wrong, f"the observer of {observer} saw values that their leaders did not set: {wrong[:3]}"
    values = Counter(value for _, value in seen)
    assert values.keys() == programs.keys(), f"the observer of {observer} saw only {values}"
    print(f"elect: the observer of {observer} saw {dict(sorted(values.items()))}")


def main(server_program, holder, go_client, *versions):
    with tempfile.TemporaryDirectory() as work:
        programs = {CURRENT: holder, "go": go_client}
        for version in versions:
            build = subprocess.check_output([HERE / "../../scripts/build-release", version, "conclave_sdk"], text=True)
            programs[version] = Path(work, version)
            compile_program(Path(build.strip()), HERE / "holder.cc", programs[version])

        with Server(server_program) as server, contextlib.ExitStack() as stack:
            check_exclusion(server, programs, "lock", "lock")

            observers = {client: stack.enter_context(running(server, program, "observe", "election"))
                         for client, program in programs.items()}
            terms = check_exclusion(server, programs, "elect", "election")
            for client, finish in observers.items():
                check_observer(client, finish(), terms, programs)

            # Shows that the check can fail: with a name of its own, this SDK excludes none of the others.
            for kind in ("lock", "elect"):
                found = overlaps(contend(server, programs, kind, lambda client: "own" if client == CURRENT else "rest"))
                assert found, f"{kind}: no overlap was found between the holders of different names"
                print(f"{kind}: {len(found)} overlaps between the holders of different names")


if __name__ == "__main__":
    main(*sys.argv[1:])
