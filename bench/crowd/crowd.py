#!/usr/bin/env python3
"""1,000 registered instances and 1,000 discoveries of them in a few processes, through the death of the leader.

    crowd.py build/bin/conclave build/bench/crowd_worker [--instances 1000] [--views 1000] [--processes 4] [--services 10]

Each change puts a new instance into each service and takes its oldest one out: right after the leader, to which most processes
talk, is killed, and again when it is back. Printed is how long it takes until all views agree, and what the processes use. Ends
with 1 if that takes longer than --agree seconds, if a view missed an instance that nobody removed, if a registration ended, or
if a process had more than --connections.
"""
import argparse, collections, os, select, subprocess, sys, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "cluster"))
from cluster import Cluster, eventually  # noqa: E402
from server import b64, unb64  # noqa: E402

LISTENS = "0A"  # a socket in the kernel's table
# The server's defaults; the tests' cluster has shorter ones.
FLAGS = ("--heartbeat-interval=100", "--election-timeout=1000")


class Process:
    """What /proc says of one."""

    def __init__(self, pid):
        self.pid, self.most = pid, 0

    def connections(self):
        """How many to each port."""
        sockets, found = set(), collections.Counter()
        for entry in os.scandir(f"/proc/{self.pid}/fd"):
            try:
                sockets.add(os.readlink(entry.path))
            except FileNotFoundError:
                pass  # closed meanwhile
        with open(f"/proc/{self.pid}/net/tcp") as table:
            for line in list(table)[1:]:
                fields = line.split()
                if fields[3] != LISTENS and f"socket:[{fields[9]}]" in sockets:
                    sockets.remove(f"socket:[{fields[9]}]")  # the table can repeat a row while it changes
                    found[int(fields[2].split(":")[1], 16)] += 1
        self.most = max(self.most, found.total())
        return found

    def threads(self):
        return len(os.listdir(f"/proc/{self.pid}/task"))

    def memory(self):
        """In MiB."""
        with open(f"/proc/{self.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) / 1024

    def cpu(self):
        """Seconds so far."""
        with open(f"/proc/{self.pid}/stat") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Crowd:
    def __init__(self, options, cluster):
        self.options, self.cluster = options, cluster
        self.first, self.last = 0, options.instances  # the numbers of the instances that shall be there
        endpoints = ",".join(f"http://127.0.0.1:{member.port}" for member in cluster)
        self.workers = [subprocess.Popen([options.worker, *map(str, (i, options.processes, options.services, options.views))],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                         env={**os.environ, "CONCLAVE_ENDPOINTS": endpoints})
                        for i in range(options.processes)]
        self.processes = [Process(worker.pid) for worker in self.workers]

    def change(self):
        self.first += self.options.services
        self.last += self.options.services

    def agree(self, since, seconds, what):
        """Tells all processes who shall be there, and waits until all their views say so."""
        for worker in self.workers:
            worker.stdin.write(f"{self.first} {self.last}\n")
            worker.stdin.flush()
        waiting = [worker.stdout for worker in self.workers]
        while waiting:
            for answer in select.select(waiting, [], [], 0.05)[0]:
                assert answer.readline() == "agreed\n", f"{what}: a process ended, see above"
                waiting.remove(answer)
            for process in self.processes:
                process.connections()
            assert time.monotonic() < since + seconds, f"{what}: {len(waiting)} processes do not agree within {seconds} s"
        print(f"{what}: all views agree after {time.monotonic() - since:.2f} s", flush=True)

    def favourite(self):
        """The member that most of them talk to."""
        total = sum((process.connections() for process in self.processes), collections.Counter())
        return max(self.cluster, key=lambda member: total[member.port])

    def check_truth(self):
        """That the cluster holds what the views agree on."""
        answer = next(iter(self.cluster)).read("/services/", range_end=b64("/services0"), keys_only=True)
        wanted = {f"/services/crowd-{n % self.options.services}/{n}" for n in range(self.first, self.last)}
        assert {unb64(kv["key"]) for kv in answer["kvs"]} == wanted, "the views agree on what the cluster does not hold"

    def end(self):
        for worker in self.workers:
            worker.kill()
            worker.wait()


def make_leader(cluster, member):
    leader = cluster.leader()
    if leader is not member:
        member.status()
        leader.post("/v3/maintenance/transfer-leadership", {"targetID": member.member_id})
        eventually(lambda: cluster.leader_now() is member, 10, f"{member.name} leads")


def report(processes, names, seconds):
    """What they use, and how busy they are while nothing happens."""
    before = [process.cpu() for process in processes]
    time.sleep(seconds)
    for name, process, cpu in zip(names, processes, before):
        rest = f", {100 * (process.cpu() - cpu) / seconds:.1f} % of a core at rest" if seconds else ""
        print(f"{name}: {process.connections().total()} connections (at most {process.most}), {process.threads()} threads, "
              f"{process.memory():.0f} MiB, {cpu:.1f} s of processor time{rest}", flush=True)


def run(options, cluster, crowd):
    crowd.agree(time.monotonic(), options.start, "the beginning")
    leader = crowd.favourite()
    make_leader(cluster, leader)
    crowd.change()
    killed = time.monotonic()
    leader.kill()
    crowd.agree(killed, options.agree, "a change after the leader was killed")
    leader.start()
    crowd.change()
    crowd.agree(time.monotonic(), options.agree, "a change after it came back")
    crowd.check_truth()
    names = [f"process {i}" for i in range(len(crowd.processes))] + [member.name for member in cluster]
    report(crowd.processes + [Process(member.process.pid) for member in cluster], names, options.rest)
    most = max(process.most for process in crowd.processes)
    assert most <= options.connections, f"a process had {most} connections at once, more than {options.connections}"
    print("no view missed an instance, no registration ended")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server")
    parser.add_argument("worker")
    parser.add_argument("--instances", type=int, default=1000)
    parser.add_argument("--views", type=int, default=1000)
    parser.add_argument("--processes", type=int, default=4)
    parser.add_argument("--services", type=int, default=10)
    parser.add_argument("--start", type=float, default=60, help="seconds until all agree for the first time")
    parser.add_argument("--agree", type=float, default=10, help="seconds until all agree after a change")
    parser.add_argument("--connections", type=int, default=40, help="of a process at once")
    parser.add_argument("--rest", type=float, default=10, help="seconds to look at them while nothing happens")
    options = parser.parse_args()
    with Cluster(options.server, flags=FLAGS) as cluster:
        crowd = Crowd(options, cluster)
        try:
            run(options, cluster, crowd)
        except AssertionError as error:
            raise SystemExit(f"crowd.py: {error}")
        finally:
            crowd.end()


if __name__ == "__main__":
    main()
