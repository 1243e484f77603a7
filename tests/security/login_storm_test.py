"""SDK clients with passwords through a rolling restart, a crash of all members and a password change.

Usage: login_storm_test.py SERVER LOGIN_CROWD CLIENTS USERS
"""
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from accounts import act_as, add_user, call, enable_auth, prefix
from cluster import Cluster, eventually
from server import b64

PASSWORD, HASH = "first", "$2b$10$abcdefghijklmnopqrstuuWKt98PEXi.1TuBuGXpEvyHLhRisM9Ya"  # at the default cost
CLIENTS_PER_PROCESS = 50  # they share the network thread of their process
TOKEN_TTL = 30  # short, so that the tokens are older than their TTL when the clients fail over


def run(cluster, crowds, clients, passwords):
    began = time.monotonic()

    def totals():
        time.sleep(0.1)  # limits the load from polling
        sums = Counter()
        for crowd in crowds:
            print(file=crowd.stdin, flush=True)
        for crowd in crowds:
            if not (line := crowd.stdout.readline()):
                raise RuntimeError(f"login_crowd exited with status {crowd.wait()}")
            sums.update({name: int(value) for name, value in (pair.split("=") for pair in line.split())})
        return dict(sums)

    def report(stage, rounds):
        """Waits for that many keepalives per session. Three take one session TTL."""
        goal = totals()["keepalives"] + rounds * clients
        eventually(lambda: totals()["keepalives"] >= goal or totals()["lost"], 120, "keepalives")
        now = totals()
        print(f"{time.monotonic() - began:.0f} s, {stage}: {now}", flush=True)
        assert now["lost"] == 0
        return now

    eventually(lambda: totals()["sessions"] == clients, 300, "all sessions")
    report("started", 0)
    report("one token TTL later", 10)
    for member in cluster:
        assert member.kill(signal.SIGTERM) == 0
        member.start()
        report(f"restarted {member.name}", 1)
    now = report("rolling restart", 3)
    assert (now["failed"], now["logins"], now["refused_logins"]) == (0, clients, 0)

    for member in cluster:
        member.kill()
    for member in cluster:
        member.start(wait=False)
    assert report("crash of all members", 4)["logins"] == clients

    act_as("root", member)
    call(member, "auth/user/changepw", name="user0", password="second")
    time.sleep(2)  # the file is updated late
    (passwords / "user0").write_text("second")
    assert report("password change", 4)["logins"] > clients


def main(server, program, clients, users):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Cluster(server, flags=[f"--auth-token-ttl={TOKEN_TTL}"]) as cluster, tempfile.TemporaryDirectory() as passwords:
        leader = cluster.leader()
        eventually(lambda: call(leader, "auth/role/add", name="first"), 20, "all members have connected")
        add_user(leader, "app", readwrite=prefix("app/"))
        for user in (f"user{number}" for number in range(int(users))):
            call(leader, "auth/user/add", name=user, hashedPassword=b64(HASH))
            call(leader, "auth/user/grant", user=user, role="app")
            Path(passwords, user).write_text(PASSWORD)
        enable_auth(leader)
        endpoints = [f"http://127.0.0.1:{member.port}" for member in cluster]
        with ExitStack() as running:
            crowds = []
            for first in range(0, int(clients), CLIENTS_PER_PROCESS):
                end = min(first + CLIENTS_PER_PROCESS, int(clients))
                crowd = subprocess.Popen([program, str(first), str(end), users, passwords, *endpoints],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
                crowds.append(running.enter_context(crowd))
                running.callback(crowd.kill)
            run(cluster, crowds, int(clients), Path(passwords))


if __name__ == "__main__":
    main(*sys.argv[1:])
