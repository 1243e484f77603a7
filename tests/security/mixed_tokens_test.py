"""Token renewals and stored tokens beside release 0.2.0, which ignores both: mixed_tokens_test.py OLD NEW"""
import signal
import sys

from accounts import FAST_HASHES, act_as, call, enable_auth
from cluster import Cluster, eventually


def restart(member, program):
    assert member.kill(signal.SIGTERM) == 0
    member.program = program
    member.start()


def main(old, new):
    with Cluster(old, flags=[*FAST_HASHES, "--auth-token-ttl=8"]) as cluster:
        leader, (upgraded, _) = cluster.leader(), cluster.followers()
        enable_auth(leader)
        restart(upgraded, new)
        act_as("root", leader)
        upgraded.headers.update(leader.headers)
        index = upgraded.status()["raftIndex"]
        eventually(lambda: upgraded.status()["raftIndex"] != index, 30, "a renewal through the old leader")
        restart(upgraded, new)
        call(upgraded, "auth/status")
        for program in (old, new):
            restart(upgraded, program)
            act_as("root", *cluster)
            upgraded.put("program", program)
            cluster.same_everywhere()


if __name__ == "__main__":
    main(*sys.argv[1:])
