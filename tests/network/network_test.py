"""The SDK on a faulty network: network_test.py SERVER NETWORK_SERVICE SCENARIO SIZE, with tests/cluster in PYTHONPATH.

Members and services use their default timeouts. A sleep is the duration of a fault, or of the watch for its effects.
"""
import os
import resource
import signal
import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from time import monotonic, sleep

from accounts import prefix
from cluster import eventually
from deployment import MEMBERS, WORKERS, Deployment
from namespaces import isolate

TTL, OUTAGE_GRACE = 10, 20


def rolling_restart(site, clients):
    """This many clients with passwords keep their sessions."""
    crowd = site.run("crowd", "sessions", clients)
    for member in site.members:
        member.restart()
    sleep(TTL)
    site.expect_none("lost")
    crowd.proceed()
    site.expect_none("lost", "failed", "unknown")


def busy_restart(site, clients):
    """The same on a busy machine, with each member down until all its clients have moved."""
    crowd = site.run("crowd", "sessions", clients)
    load = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(2 * len(os.sched_getaffinity(0)))]
    for member in site.members:
        member.kill(signal.SIGTERM)
        sleep(TTL * 0.4)
        member.start()
    sleep(TTL)
    for process in load:
        process.kill()
    crowd.proceed()
    site.expect_none("lost", "failed", "unknown")


def password_change(site, clients):
    """A lock is released while the password file is out of date. This many other clients share the password."""
    crowd = site.run("crowd", "sessions", clients, user="rotated")
    holder = site.run("holder", "holder", "app/rotated", user="rotated")
    site.leader().call("auth/user/changepw", name="rotated", password="changed")
    for member in site.members:
        member.call("kv/range", **prefix("app/rotated/"))  # waits until the member has applied the change
    holder.proceed()
    sleep(2)
    assert site.read("app/rotated/"), "the old password still works"
    Path("/run/rotated.password").write_text("changed")
    eventually(lambda: not site.read("app/rotated/"), TTL, "the lock is released")
    crowd.proceed()
    site.expect_none("lost", "failed", "unknown")
    assert holder.events("warning"), "the refusal was not reported"


def graceful_stop(site, stops):
    """No call fails during this many restarts by SIGTERM."""
    writer = site.run("put", "writer", "put")
    for stop in range(stops):
        site.members[stop % 3].restart()
        writer.wait("pushed", monotonic())
        site.wait_for_orders()
    site.expect_none("lost", "failed", "unknown")


def leader_kill(site, kills):
    """Lock::commit, Queue::push and put know their outcome through this many leader crashes."""
    writers = [site.run(call, "writer", call) for call in ("commit", "push", "put")]
    for _ in range(kills):
        leader = site.leader()
        leader.kill()
        site.wait_for_orders()
        leader.start()
        for writer in writers:
            writer.wait("pushed", monotonic())
    site.expect_none("lost", "unknown")


def write_stall(site, rounds):
    """Each silent fault, this many times, stalls a small or large put for no longer than the election and 1.5 s."""
    writer, uploader = site.run("put", "writer", "put"), site.run("large", "uploader", 400_000)
    network, hosts, late = site.network, list(site.network.addresses), []
    faults = {"the leader cannot send": lambda leader: network.drop([leader], hosts),
              "the leader cannot receive": lambda leader: network.drop(hosts, [leader]),
              "the leader is cut off": lambda leader: network.cut([leader], hosts),
              "the leader is cut off from its peers": lambda leader: network.cut([leader], MEMBERS),
              "the client's connections are forgotten": lambda _: [network.forget_connections(client, MEMBERS)
                                                                   for client in ("put", "large")]}
    for name, inject in [*faults.items()] * rounds:
        leader, since = site.leader(), monotonic()
        inject(leader.name)
        if "leader" in name:
            eventually(lambda leader=leader: any(m.leads() for m in site.members if m is not leader), 30, "a new leader")
        election = monotonic() - since if "leader" in name else 0
        sleep(6)  # longer than the call timeout
        stall = max((float(text) for _, text in writer.events("stalled", since)), default=0)
        large = max(float(text) for _, text in uploader.events("uploaded", since))
        print(f"{name}: election {election:.2f} s, longest write {stall:.2f} s, of 400 kB {large:.2f} s", flush=True)
        if max(stall, large) > election + 1.5:
            late.append(name)
        network.heal()
        since = monotonic()
        site.wait_for_catch_up()  # otherwise the next fault leaves no quorum that can commit
        print(f"  all members caught up in {monotonic() - since:.2f} s", flush=True)
        site.wait_for_orders()
        sleep(3)  # the client returns to the leader
    errors = [event for client in (writer, uploader) for kind in ("unknown", "failed") for event in client.events(kind)]
    assert not errors, errors
    assert not late, late


def slow_link(site, puts):
    """This many puts succeed although each upload takes 4 of the call's 5 s, which leaves no room for a second copy."""
    clients = {name: site.run(name, "uploader", 600_000, endpoints) for name, endpoints in (("all", MEMBERS), ("one", ["m0"]))}
    for name in clients:
        site.network.throttle(name, 210_000)
    for client in clients.values():
        eventually(lambda client=client: sum(float(text) > 3 for _, text in client.events("uploaded")) >= puts,
                   10 * puts, "the slow uploads end")
    site.expect_none("failed", "unknown")


def hanging_dns(site, seconds):
    """Lookups of a dead member's name hang for this long, and so do those of the load balancer, which still works."""
    leader = site.leader()
    dead = next(member for member in site.members if member is not leader)
    for member in site.members:  # moves the clients to the member that will die
        if member is not dead:
            member.restart()
        site.wait_for_orders()
    site.network.hanging.update([dead.name, "lb"])
    since = monotonic()
    dead.kill()
    site.wait_for_orders()
    newcomer = site.run("newcomer", "idle")  # knows no address yet, and checks all members
    sleep(seconds)
    site.wait_for_orders()
    assert site.network.unanswered
    for name in WORKERS:
        times = [since, *(at for at, _ in site.services[name].events("written", since))]
        stall = max(after - before for before, after in pairwise(times))
        assert stall < 5, f"{name} stalled for {stall:.1f} s"
    eventually(lambda: any("DNS" in text for _, text in newcomer.events("warning")), 10, "the log names DNS")
    blamed = [f"member https://{name}.test:2379 failed" for name in MEMBERS if name != dead.name]
    for _, text in newcomer.events("warning"):
        assert not text.startswith(tuple(blamed)), text
    for _, text in site.events("warning", since):
        assert "nginx" not in text, text
    site.expect_none("lost")
    site.network.hanging.clear()
    dead.start()


def idle_client(site, rounds):
    """Idle clients with one endpoint, a member or the load balancer, notice each of this many outages in 5 s."""
    clients = [site.run(f"idle-{host}", "idle", endpoints=[host]) for host in ("m0", "lb")]
    since = 0
    for _ in range(rounds):
        for client in clients:
            client.wait("state", since, "connected")
        since = monotonic()
        site.network.drop(["m0", "lb"], [client.name for client in clients])
        installing = monotonic() - since
        for client in clients:
            noticed = client.wait("state", since, "connecting", 20) - installing
            assert noticed < 5, f"{client.name} noticed after {noticed:.1f} s"
        since = monotonic()
        site.network.heal()


def start_discovery(site, instances):
    """Returns the instances' names and two callers, one of them behind the load balancer."""
    names = [site.run(f"i{n}", "instance", f"i{n}").name for n in range(instances)]
    callers = [site.run("caller", "caller"), site.run("caller-lb", "caller", endpoints=["lb"])]
    for caller in callers:
        caller.wait("list", text=" ".join(names))
    return names, callers


def expect_no_gap(callers, names, since):
    """Waits until the callers have seen the instances register again. A question mark denotes a protected one."""
    for caller in callers:
        caller.wait("list", since, " ".join(names))
        for at, listed in caller.events("list"):
            assert listed.replace("?", "").split() == names, f"{caller.name} listed [{listed}] at {at - since:+.1f} s"


def cut_off(site, seconds):
    """All clients are cut off for this long. The callers return first; after 30 s, by 8 s."""
    names, callers = start_discovery(site, 3)
    site.network.cut(list(site.services), [*MEMBERS, "lb"])
    sleep(seconds)
    eventually(lambda: not site.read("/services/"), 30, "the instances expire")
    since = monotonic()
    site.network.heal(*(caller.name for caller in callers))
    sleep(seconds * 8 / 30)
    for caller in callers:
        caller.wait("list", since, "i0? i1? i2?", 15)
    since = monotonic()
    site.network.heal()
    expect_no_gap(callers, names, since)

    since = monotonic()
    site.services["i2"].stop()
    for caller in callers:
        caller.wait("list", since, "i0 i1", 5)


def cluster_outage(site, instances):
    """All members are down for longer than the TTL. The records of this many instances are never deleted."""
    names, callers = start_discovery(site, instances)
    before = site.read("/services/")
    for member in site.members:
        member.kill()
    sleep(2 * TTL)
    since = monotonic()
    site.start_members()
    sleep(TTL + 2)
    expect_no_gap(callers, names, since)
    for old, new in zip(before, site.read("/services/"), strict=True):
        assert old["lease"] != new["lease"] and old["create_revision"] == new["create_revision"], (old, new)


def quorum_loss(site, instances):
    """The members lose each other, and this many instances crash meanwhile. They are kept, but not for long."""
    names, callers = start_discovery(site, instances)
    site.network.cut(MEMBERS, MEMBERS)
    sleep(TTL)
    for name in names:
        site.services.pop(name).process.kill()
    since = monotonic()
    site.network.heal()
    for caller in callers:
        caller.wait("list", since, " ".join(f"{name}?" for name in names))
        assert OUTAGE_GRACE <= caller.wait("list", since, "") < OUTAGE_GRACE + 10


def instance_crash(site, instances):
    """This many instances crash in turn, each during a failover from a killed or silent leader. None is protected."""
    names, callers = start_discovery(site, instances)
    while names:
        leader, since = site.leader(), monotonic()
        site.services.pop(names.pop()).process.kill()
        if len(names) % 2:
            leader.kill()
        else:
            site.network.cut([leader.name], list(site.network.addresses))
        gone = callers[0].wait("list", since, " ".join(names))
        assert gone < TTL + 4, f"listed for {gone:.1f} s"  # the election prolongs the lease
        leader.kill()
        site.network.heal()
        leader.start()
    assert not [text for _, text in callers[0].events("list") if "?" in text]


def one_way(site, seconds):
    """The leader, a worker and the load balancer in turn cannot send, then cannot receive, for this long."""
    for victim in None, "w0", "lb":
        for direction in 1, -1:
            site.network.drop(*([victim or site.leader().name], MEMBERS)[::direction])
            sleep(seconds)
            site.services["w1"].wait("written", monotonic())
            site.network.heal()
            site.wait_for_orders()


def packet_loss(site, seconds):
    """Every link loses 10% of its packets for this long."""
    hosts = list(site.network.addresses)
    site.network.drop(hosts, hosts, 10)
    sleep(seconds)
    site.network.heal()


def main(server, service, scenario, size):
    isolate(f"network_{scenario}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    site = Deployment(server, service)
    try:
        site.start()
        globals()[scenario](site, int(size))
        site.stop_and_check()
    except Exception:
        site.print_logs()
        raise


if __name__ == "__main__":
    main(*sys.argv[1:])
