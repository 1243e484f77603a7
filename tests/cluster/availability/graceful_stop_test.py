"""graceful_stop_test.py SERVER PUT_WORKER STUCK_DISK_LIBRARY STOPS: SIGTERM to a member fails no write and repeats none."""
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from accounts import FAST_HASHES, act_as, enable_auth, password
from cluster import Cluster, eventually, spread
from cluster_stuck_test import Disk
from member_states import metric


def client_environment(cluster):
    settings = {"ENDPOINTS": ",".join(f"{member.scheme}://127.0.0.1:{member.port}" for member in cluster)}
    if authority := cluster.authority:
        password_file = authority.directory / "password"
        password_file.write_text(password("root"))
        settings |= {"CA_FILE": authority.cert, "SDK_CERT_FILE": authority.anonymous.cert,
                     "SDK_KEY_FILE": authority.anonymous.key, "USER": "root", "PASSWORD_FILE": str(password_file)}
    # cpprestsdk would spend most of the test parsing the system's CAs for each new connection.
    return {"SSL_CERT_FILE": "/dev/null"} | {f"CONCLAVE_{name}": value for name, value in settings.items()}


def applied_writes(cluster):
    return sum(int(pair["version"]) for pair in cluster.leader().read("k").get("kvs", []))


def wait_for_writes(cluster):
    goal = applied_writes(cluster) + 500
    eventually(lambda: applied_writes(cluster) >= goal, 60, "more writes")


def failure_report(cluster, failures):
    """The failed calls, and the log lines that show whether a stop or a slow member caused them."""
    lines = sorted(failures)[:20]
    for member in cluster:
        events = re.findall(r'"ts":"[^T]*T(.*"msg":"(?:stopping|ready|raft state|slow|leadership).*)', member.log())
        lines += [f"{member.name} on port {member.port}:", *(event[:200] for event in events[-25:])]
    return "\n".join(lines)


def check(server, put_worker, stops, secure):
    with Cluster(server, flags=FAST_HASHES, tls=secure) as cluster:
        if secure:
            enable_auth(*cluster)
        durations = []
        with subprocess.Popen([put_worker], env=client_environment(cluster), text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as worker:
            for stop in range(stops):
                wait_for_writes(cluster)
                member = cluster.followers()[0] if stop % 2 else cluster.leader()
                begin = time.monotonic()
                assert member.kill(signal.SIGTERM) == 0, member.log()[-2000:]
                durations.append(time.monotonic() - begin)
                member.start()
                if secure:
                    act_as("root", member)
            *failures, succeeded = worker.communicate(timeout=60)[0].splitlines()
        print(f"secure={secure}: {succeeded} writes, {len(failures)} failed; {stops} stops took {spread(durations)}")
        assert worker.returncode == 0 and not failures, failure_report(cluster, failures)
        assert applied_writes(cluster) == int(succeeded)


def check_slow_write(server):
    with Cluster(server, flags=["--election-timeout", "5000"]) as cluster, ThreadPoolExecutor(2) as pool:
        leader, stopping = cluster.leader(), cluster.followers()[0]
        leader.pause()
        write = pool.submit(stopping.put, "slow", "v", timeout=30)
        eventually(lambda: metric(stopping, "etcd_server_proposals_pending"), 5, "the write waits for the leader")
        exit_code = pool.submit(stopping.kill, signal.SIGTERM)
        time.sleep(1.2)  # twice what other calls get
        leader.resume()
        write.result()
        assert exit_code.result() == 0, stopping.log()[-2000:]


def check_slow_transfer(server, stuck_disk):
    """The leader cannot sync its vote, so the cluster has no leader for longer than other calls get."""
    cluster = Cluster(server, size=2, flags=["--election-timeout", "5000"])
    disks = {member.name: Disk(member, stuck_disk) for member in cluster}
    with cluster, ThreadPoolExecutor(2) as pool:
        leader = cluster.leader()
        disks[leader.name].hold("syncs")
        write = pool.submit(leader.put, "slow", "v", timeout=30)
        eventually(lambda: metric(leader, "etcd_server_proposals_pending"), 5, "the write waits for the disk")
        exit_code = pool.submit(leader.kill, signal.SIGTERM)
        time.sleep(1.5)
        disks[leader.name].go_on()
        write.result()
        assert exit_code.result() == 0, leader.log()[-2000:]


if __name__ == "__main__":
    check_slow_write(sys.argv[1])
    check_slow_transfer(sys.argv[1], sys.argv[3])
    for with_tls_and_auth in (False, True):
        check(sys.argv[1], sys.argv[2], int(sys.argv[4]), with_tls_and_auth)
