"""unread_test.py PROGRAM: a gRPC connection that reads nothing delays only itself, and gets everything once it reads."""
import sys
import unittest
from contextlib import closing

from cluster import Cluster, eventually
from http2 import HEADERS, WINDOW_MAX, WINDOW_UPDATE, Http2, field, frame
from server import Server, b64

MEGABYTE = 1_000_000
EVERYTHING = field(1, b"r") + field(2, b"s")
REQUESTS = {"KV/Range": EVERYTHING, "KV/Txn": field(2, field(1, EVERYTHING)), "KV/RangeStream": EVERYTHING}


def fill(server, megabytes):
    for i in range(megabytes):
        assert server.post("/v3/kv/put", {"key": b64(f"r{i}"), "value": b64("v" * MEGABYTE)}, timeout=30)[0] == 200


def reads_started(server):
    lines = server.get("/metrics")[1].splitlines()
    return sum(float(line.split()[1]) for line in lines if line.startswith(("etcd_mvcc_range_total", "etcd_mvcc_txn_total")))


class Unread(unittest.TestCase):
    def check(self, method):
        # The clients time out before the server disconnects the stalled one.
        with Server(PROGRAM) as server, closing(Http2(server.port)) as stalled, closing(Http2(server.port)) as other:
            fill(server, 5)
            before = reads_started(server)
            stalled.send(b"".join(stalled.request(method, REQUESTS[method]) for _ in range(40)))
            eventually(lambda: reads_started(server) >= before + 40, 30, "the unread calls start")
            for request in 3 * list(REQUESTS.items()):
                other.send(other.request(*request))
                self.assertGreater(other.response_sizes(1)[0], 5 * MEGABYTE)
            self.assertGreater(min(stalled.response_sizes(40)), 5 * MEGABYTE)

    def test_ranges(self):
        self.check("KV/Range")

    def test_transactions(self):
        self.check("KV/Txn")

    def test_range_streams(self):
        self.check("KV/RangeStream")

    def test_a_stream_that_is_read_continues_beside_unread_ones(self):
        with Server(PROGRAM) as server, closing(Http2(server.port, window=0)) as client:
            fill(server, 5)
            for streams, responses in ((1, 1), (60, 15)):  # 16 streams use up the connection's allowance
                client.send(b"".join(client.request("KV/RangeStream", EVERYTHING) for _ in range(streams)))
                for _ in range(responses):
                    client.read(HEADERS)
            client.send(frame(WINDOW_UPDATE, 0, 1, WINDOW_MAX.to_bytes(4, "big")))
            self.assertGreater(client.response_sizes(1)[0], 5 * MEGABYTE)

    def test_point_reads_that_wait_for_a_read_index_are_complete(self):
        with Cluster(PROGRAM) as cluster:
            member = next(iter(cluster))
            fill(member, 1)
            with closing(Http2(member.port)) as client:
                client.send(b"".join(client.request("KV/Range", field(1, b"r0")) for _ in range(200)))
                self.assertGreater(min(client.response_sizes(200)), MEGABYTE)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
