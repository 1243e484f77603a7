#!/usr/bin/env python3
"""The SDK's mutexes and elections, those of etcd's Go client and etcdctl's exclude each other.

    exclusion_test.py SERVER HOLDER GO_CLIENT ETCDCTL [COUNT]

All of them want one name at once. Holds never overlap, and fencing tokens rise from holder to holder. The SDK and the Go
client, which take turns by the hundred, have taken over from each other, and etcdctl from one of them and the other way round.
"""

import os
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster"))
from server import Server, b64  # noqa: E402

SECONDS = 120


def contend(kind, server, programs, etcdctl, count):
    """Holds as (token, begin, end, who), in the order of their begins."""
    url, name = "http://127.0.0.1:%d" % server.port, "exclusion/" + kind
    holds, failures = [], []

    def keep(who, lines):
        holds.extend((*map(int, line.split()), who) for line in lines)

    def worker(who, program):
        done = subprocess.run([program, kind, url, name, str(count)], stdout=subprocess.PIPE, text=True, timeout=SECONDS)
        assert done.returncode == 0, "%s ended with %d" % (who, done.returncode)
        keep(who, done.stdout.splitlines())

    def by_hand():
        for _ in range(max(3, count // 20)):
            keep("etcdctl", [{"lock": etcdctl_lock, "elect": etcdctl_elect}[kind]()])

    def etcdctl_lock():
        done = subprocess.run([etcdctl, "--endpoints=" + url, "lock", name, programs["go"], "stamp", url],
                              stdout=subprocess.PIPE, text=True, timeout=SECONDS)
        assert done.returncode == 0, "etcdctl lock ended with %d" % done.returncode
        return done.stdout

    def etcdctl_elect():
        with subprocess.Popen([etcdctl, "--endpoints=" + url, "elect", name, "etcdctl"], stdout=subprocess.PIPE, text=True) as leads:
            key, begin = leads.stdout.readline().strip(), time.monotonic_ns()
            _, found = server.post("/v3/kv/range", {"key": b64(key)})
            end = time.monotonic_ns()
            leads.send_signal(signal.SIGINT)  # it resigns
            leads.communicate(timeout=SECONDS)  # closing the pipe first could kill it with SIGPIPE
        assert leads.returncode == 0, "etcdctl elect ended with %d" % leads.returncode
        return "%s %d %d" % (found["kvs"][0]["create_revision"], begin, end)

    def watched(act, *arguments):
        try:
            act(*arguments)
        except Exception as error:  # told by the thread that joins
            failures.append(error)

    threads = [threading.Thread(target=watched, args=(by_hand,))]  # the slowest begins
    threads += [threading.Thread(target=watched, args=(worker, who, program)) for who, program in programs.items() for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures, failures
    return sorted(holds, key=lambda hold: hold[1])


def check(kind, holds):
    changes = {}
    for (token, _, end, who), (next_token, next_begin, _, next_who) in zip(holds, holds[1:]):
        assert next_begin > end, "%s: %s began %d ns before %s was done" % (kind, next_who, end - next_begin, who)
        assert next_token > token, "%s: token %d of %s after %d of %s" % (kind, next_token, next_who, token, who)
        changes[who, next_who] = changes.get((who, next_who), 0) + 1
    wanted = [("c++", "go"), ("go", "c++")]
    taken = [a for a, b in changes if b == "etcdctl" != a]
    given = [b for a, b in changes if a == "etcdctl" != b]
    assert taken and given and all(pair in changes for pair in wanted), "%s: they did not take turns: %s" % (kind, changes)
    print("%s: %d holds, no two at once, tokens rise; %s" %
          (kind, len(holds), ", ".join("%s to %s %d" % (*pair, times) for pair, times in sorted(changes.items()))))


def main():
    server_program, holder, go_client, etcdctl = sys.argv[1:5]
    count = int(sys.argv[5]) if len(sys.argv) > 5 else 100
    with Server(server_program) as server:
        for kind in "lock", "elect":
            check(kind, contend(kind, server, {"c++": holder, "go": go_client}, etcdctl, count))


if __name__ == "__main__":
    main()
