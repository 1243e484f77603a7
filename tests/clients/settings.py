#!/usr/bin/env python3
"""Runs the scenario of a client against one member, against three, and against three of which the leader is killed.

    settings.py SERVER [--secure] COMMAND...

The command finds the members in ENDPOINTS ("127.0.0.1:1000,127.0.0.1:1001"), the one that may be killed first. When its
watches, locks and leases are in place it prints "ready" and reads a line: in between the leader is killed, in one of the
settings, and the line is then "killed". Then it checks that all of them go on, and ends with 0.

With --secure, the settings are instead three members with client TLS, peer TLS and authentication, whose leader is killed:
once with a password and once with a client certificate. TLS_CA, TLS_CERT and TLS_KEY name the client's files. With a password,
AUTH_USER and AUTH_PASSWORD are set and the certificate names no user. The user may access every key except "private".
"""

import os
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cluster"))
from accounts import FAST_HASHES, add_user, call, enable_auth, password, span  # noqa: E402
from cluster import EVERYTHING, Cluster  # noqa: E402

SECONDS = 60  # for one run of a scenario


def run(command, cluster, kill, **environment):
    """An AssertionError unless the scenario ends well."""
    leader = cluster.leader()
    leader.post("/v3/kv/deleterange", EVERYTHING)
    members = [leader, *(member for member in cluster if member is not leader)]
    endpoints = ",".join("127.0.0.1:%d" % member.port for member in members)
    scenario = subprocess.Popen(command, env={**os.environ, "ENDPOINTS": endpoints, **environment},
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    too_long = threading.Timer(SECONDS, scenario.kill)
    too_long.start()
    try:
        said = scenario.stdout.readline()
        assert said == "ready\n", "it said %r before it was ready" % said
        if kill:
            leader.kill()
        said, _ = scenario.communicate("killed\n" if kill else "go on\n")
        assert scenario.returncode == 0, "it ended with %d%s" % (scenario.returncode, said and ": " + said)
    finally:
        too_long.cancel()
        scenario.kill()
        scenario.wait()


def run_secure(server, command):
    for setting in ("password", "certificate"):
        with Cluster(server, flags=FAST_HASHES, tls=True) as cluster:
            enable_auth(*cluster)
            leader, authority = cluster.leader(), cluster.authority
            add_user(leader, "client", readwrite=span("\0", "private"))
            call(leader, "auth/role/grant", name="client", perm={"permType": "READWRITE", **span("private\0", "\0")})
            if setting == "password":
                identity, login = authority.anonymous, {"AUTH_USER": "client", "AUTH_PASSWORD": password("client")}
            else:
                identity, login = authority.issue("client"), {}
            print(f"three TLS members, {setting}, the leader killed", end=": ", flush=True)
            run(command, cluster, True, TLS_CA=authority.cert, TLS_CERT=identity.cert, TLS_KEY=identity.key, **login)
            print("good", flush=True)


def main():
    server, *command = sys.argv[1:]
    if command[0] == "--secure":
        return run_secure(server, command[1:])
    for size, settings in ((1, ["one member"]), (3, ["three members", "three members, the leader killed"])):
        with Cluster(server, size) as cluster:
            for setting in settings:
                begin = time.monotonic()
                print(setting, end=": ", flush=True)
                run(command, cluster, kill="killed" in setting)
                print("good, %.1f s" % (time.monotonic() - begin), flush=True)


if __name__ == "__main__":
    main()
