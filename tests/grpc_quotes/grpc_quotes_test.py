"""grpc_quotes_test.py CONCLAVE SERVER CLIENT: counts the failed calls of samples/grpc_quotes, which never retries."""
import collections
import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "cluster"))
from cluster import eventually
from ports import reserve_port
from server import Server, b64

LIMIT = 60  # seconds for any one step on a busy machine


class Quotes(unittest.TestCase):
    def setUp(self):
        self.member = self.enterContext(Server(CONCLAVE))
        self.ports = [reserve_port() for _ in range(5)]
        self.servers = {port: self.start(SERVER, "127.0.0.1", port) for port in self.ports}
        records = {"key": b64("/services/quotes/"), "range_end": b64("/services/quotes0"), "count_only": True}
        eventually(lambda: self.member.post("/v3/kv/range", records)[1].get("count") == "5", LIMIT, "five instances")
        self.client = self.start(CLIENT, stdout=subprocess.PIPE)
        self.calls = collections.Counter()
        self.until_serving(self.ports)

    def start(self, *command, stdout=subprocess.DEVNULL):
        environment = os.environ | {"CONCLAVE_ENDPOINTS": f"http://127.0.0.1:{self.member.port}", "no_proxy": "127.0.0.1"}
        process = self.enterContext(subprocess.Popen(list(map(str, command)), env=environment, stdout=stdout, text=True))
        self.addCleanup(process.kill)
        return process

    def next_second(self):
        """Returns the ports that served calls."""
        counts = {name: int(count) for name, count in (word.split("=") for word in self.client.stdout.readline().split())}
        self.calls.update(failed=counts["failed"], all=sum(counts.values()))
        return {int(name.split(":")[1]) for name in counts if name != "failed"}

    def until_serving(self, ports):
        for _ in range(LIMIT):
            if self.next_second() == set(ports):
                return
        self.fail(f"calls do not reach exactly {ports}")

    def test_no_call_fails_in_a_drain_or_a_rolling_restart(self):
        for batch in (self.ports[:1], self.ports[1:3], self.ports[3:]):
            for port in batch:
                self.servers[port].terminate()
            self.until_serving(set(self.ports) - set(batch))
            for port in batch:
                self.assertEqual(self.servers[port].wait(LIMIT), 0)
                self.servers[port] = self.start(SERVER, "127.0.0.1", port)
            self.until_serving(self.ports)
        print(f"rolling restart: {dict(self.calls)}")
        self.assertEqual(self.calls["failed"], 0)

    def test_few_calls_fail_after_most_instances_crash(self):
        self.calls.clear()
        for port in self.ports[:3]:
            self.servers[port].kill()
        while self.calls["all"] < 2000:  # takes at least 20 s
            self.next_second()
        print(f"three of five killed: {dict(self.calls)}")
        self.assertLess(self.calls["failed"], self.calls["all"] / 100)
        self.calls.clear()
        for port in self.ports[:3]:
            self.start(SERVER, "127.0.0.1", port)
        self.until_serving(self.ports)
        self.assertEqual(self.calls["failed"], 0)


if __name__ == "__main__":
    CONCLAVE, SERVER, CLIENT = sys.argv[1:4]
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
