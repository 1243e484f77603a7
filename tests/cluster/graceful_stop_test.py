"""graceful_stop_test.py SERVER PUT_WORKER STOPS: SIGTERM to leaders and followers fails no write and repeats none."""
import collections
import signal
import subprocess
import sys
import time

from accounts import FAST_HASHES, act_as, enable_auth, password
from cluster import Cluster, eventually, spread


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
        assert worker.returncode == 0 and not failures, collections.Counter(failures)
        assert applied_writes(cluster) == int(succeeded)


if __name__ == "__main__":
    for with_tls_and_auth in (False, True):
        check(sys.argv[1], sys.argv[2], int(sys.argv[3]), with_tls_and_auth)
