"""requests_test.py PROGRAM CONCLAVECTL: small requests that cause large work neither kill nor stall a member."""
import json
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

from amplifiers import (
    MIB,
    Bystander,
    MemoryCap,
    batch,
    call,
    every_value_differs,
    fill,
    must,
    open_watch,
    outcome,
    prefix,
    put,
    smallest_value,
    version,
)

from cluster import Cluster, eventually
from http2 import DATA, SETTINGS, WINDOW_MAX, Http2, field, frame
from server import Server, b64

QUOTA = 16 * MIB


def in_parallel(function, arguments):
    with ThreadPoolExecutor(len(arguments)) as pool:
        return list(pool.map(function, arguments))


def size_in_use(server):
    must(server, "kv/range", {"key": b64("k"), "keys_only": True})  # waits until it has applied everything
    return int(must(server, "maintenance/status", {})["dbSizeInUse"])


class Amplification(unittest.TestCase):
    def setUp(self):
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)

    def server(self, *flags):
        server = self.stack.enter_context(Server(PROGRAM, ["--io-threads", "1", *flags]))
        self.stack.enter_context(MemoryCap([server]))
        return server

    def cluster(self, *flags):
        cluster = self.stack.enter_context(Cluster(PROGRAM, flags=[*flags, "--election-timeout", "2000"]))
        self.stack.enter_context(MemoryCap(cluster))
        return list(cluster)

    def test_a_response_that_is_too_large_says_whether_the_write_was_applied(self):
        server = self.server()
        fill(server, "big", 16, MIB)
        ranges = [{"request_range": prefix("big")}] * 127
        error = call(server, "kv/txn", {"success": [put("marker"), *ranges]})
        self.assertRegex(error["message"], r"was applied at revision 18 \(success branch\).*--max-response-bytes")
        self.assertRegex(call(server, "kv/txn", {"success": ranges})["message"], "not applied.*--max-response-bytes")
        server.kill()
        server.start()
        self.assertEqual(version(server, "marker"), 1)

    def test_conclavectl_reads_a_dropped_response_from_the_history(self):
        server = self.server()
        fill(server, "big", 33, MIB)
        command = [CTL, f"--endpoints=http://127.0.0.1:{server.port}", "del", "big/", "--prefix", "--prev-kv"]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertEqual(result.stdout.partition("\n")[0], "33")
        self.assertGreater(len(result.stdout), 33 * MIB)
        self.assertEqual(must(server, "kv/range", prefix("big"))["header"]["revision"], "35")

    def test_the_limit_can_be_raised(self):
        server = self.server("--max-response-bytes", str(40 * MIB))
        fill(server, "big", 12, MIB)
        response = must(server, "kv/txn", {"success": [put("marker"), *[{"request_range": prefix("big")}] * 3]})
        self.assertEqual(len(response["responses"][3]["response_range"]["kvs"]), 12)

    def test_unread_responses_of_writes_are_limited(self):
        server = self.server()
        fill(server, "big", 16, MIB)
        txn = field(2, field(2, field(1, b"marker"))) + field(2, field(1, field(1, b"big/") + field(2, b"big0")))
        with closing(Http2(server.port, window=0)) as unread:
            unread.send(b"".join(unread.request("KV/Txn", txn) for _ in range(60)))
            eventually(lambda: version(server, "marker") == 60, 60, "all are applied")
            fill(server, "big", 16, 1)
            response = must(server, "kv/put", {"key": b64("big/000000"), "prev_kv": True})
            self.assertEqual(response["prev_kv"]["value"], b64("v"))
            unread.send(frame(SETTINGS, 0, 0, b"\0\4" + WINDOW_MAX.to_bytes(4, "big")))  # opens every stream's window
            self.assertGreater(min(unread.response_sizes(60)), 16 * MIB)

    def test_unread_lists_of_a_lease_s_keys_are_limited(self):
        server = self.server()
        must(server, "lease/grant", {"TTL": 600, "ID": 1})
        for first in range(0, 900, 50):
            must(server, "kv/txn", {"success": [put(f"{i:020000}", lease=1) for i in range(first, first + 50)]})
        with closing(Http2(server.port)) as client:
            client.send(b"".join(client.request("Lease/LeaseTimeToLive", bytes([8, 1, 16, 1])) for _ in range(40)))
            self.assertGreater(min(client.response_sizes(40)), 900 * 20_000)

    def test_a_batch_returns_previous_values_up_to_the_limit(self):
        server = self.server()
        fill(server, "big", 8, MIB)
        reads = {"request_txn": {"success": [put("marker"), {"request_range": prefix("big")}]}}
        responses = batch(server, [put("small"), *[reads] * 100])
        self.assertEqual({outcome(response) for response in responses}, {"applied"})
        self.assertEqual(len(responses[1]["responses"][1]["response_range"]["kvs"]), 8)
        self.assertIn("too many large responses are unread", responses[-1]["message"])
        self.assertEqual(version(server, "marker"), 100)

    def test_copies_of_a_large_value(self):
        members = self.cluster()
        must(members[0], "kv/put", {"key": b64("k"), "value": b64("v" * MIB)})
        with Bystander(members[1]):
            batches = in_parallel(lambda _: batch(members[0], [put("k", ignore_value=True)] * 128), range(8))
        outcomes = [outcome(response) for responses in batches for response in responses]
        for member in members:
            copies = version(member, "k") - 1
            self.assertGreaterEqual(copies, outcomes.count("applied"))
            self.assertLessEqual(copies, len(outcomes) - outcomes.count("refused"))
        self.assertIn("applied", outcomes)

    def test_a_transaction_that_copies_too_much_is_refused(self):
        server = self.server()
        fill(server, "big", 33, MIB)
        copies = [put(f"big/{i:06}", ignore_value=True) for i in range(33)]
        self.assertRegex(call(server, "kv/txn", {"success": copies})["message"], "not applied.*ignore_value")
        self.assertEqual(version(server, "big/000000"), 1)
        must(server, "kv/txn", {"success": copies[:32]})

    def test_a_full_queue_of_reads_does_not_refuse_an_applied_write(self):
        server = self.server()
        fill(server, "r", 60_000, 1)
        newest = field(1, b"r/") + field(2, b"r0") + bytes([3 << 3, 1, 5 << 3, 2, 6 << 3, 3])  # limit, DESCEND, MOD
        value = {"key": b64("k"), "value": b64("v" * 300_000), "prev_kv": True}
        must(server, "kv/put", value)
        readers = [self.stack.enter_context(closing(Http2(server.port))) for _ in range(2)]
        for reader in readers:
            reader.send(b"".join(reader.request("KV/Range", newest) for _ in range(11_000)))
        eventually(lambda: self.refused_reads(server), 60, "the queue of large reads is full")
        with ThreadPoolExecutor(1) as pool:
            for _ in range(20):
                refill = b"".join(readers[0].request("KV/Range", newest) for _ in range(250))
                response = pool.submit(call, server, "kv/put", value)
                readers[0].send(refill)
                self.assertIn("prev_kv", response.result())

    @staticmethod
    def refused_reads(server):
        lines = server.get("/metrics", timeout=60)[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if '"ResourceExhausted"' in line and '"Range"' in line)

    def test_sorts_and_compares_are_judged_by_what_they_read(self):
        server = self.server()
        fill(server, "s", 1000, 100_000)
        sorts = [smallest_value("s")] * 127
        with Bystander(server):
            self.assertEqual(len(must(server, "kv/range", sorts[0]["request_range"])["kvs"]), 1)
            self.assertRegex(call(server, "kv/txn", {"success": sorts})["message"], "not applied.*would read more")
            self.assertEqual([len(response["kvs"]) for response in batch(server, sorts[:1])], [1])
            self.assertEqual(outcome(call(server, "kv/txn", {"success": [put("sorted"), *sorts]})), "applied")
            compares = [every_value_differs("s")] * 128
            self.assertTrue(must(server, "kv/txn", {"compare": compares[:1], "success": [put("compared")]})["succeeded"])
            self.assertEqual(outcome(call(server, "kv/txn", {"compare": compares, "success": [put("compared")]})), "refused")
        self.assertEqual((version(server, "sorted"), version(server, "compared")), (1, 1))

    def test_the_quota_counts_values_that_are_still_in_flight(self):
        server = self.server("--quota-backend-bytes", str(QUOTA))
        responses = batch(server, [put("k", "v" * MIB), *[put("k", ignore_value=True)] * 127])
        self.assertIn("database space exceeded", responses[-1]["message"])
        self.assertLess(size_in_use(server), QUOTA + MIB)

    def test_the_quota_counts_conditional_writes_on_every_member(self):
        members = self.cluster("--quota-backend-bytes", str(QUOTA))

        connections = [self.stack.enter_context(closing(members[i % 3].connect(120))) for i in range(150)]
        for i, connection in enumerate(connections):  # all but the last byte, so that they arrive together
            absent = {"key": b64(f"k{i}"), "target": "CREATE", "create_revision": 0}
            body = json.dumps({"compare": [absent], "success": [put(f"k{i}", "v" * MIB)]})
            connection.request("POST", "/v3/kv/txn", body[:-1], {"Content-Length": len(body)})
        for connection in connections:
            connection.send(b"}")
        created = [connection for connection in connections if connection.getresponse().status == 200]
        self.assertGreaterEqual(len(created), 15)
        self.assertLess(size_in_use(members[0]), QUOTA + 3 * MIB)

    def test_a_large_delete_reaches_watchers_of_previous_values(self):
        server = self.server()
        keys, value_bytes = 20_000, 5000
        fill(server, "d", keys, value_bytes)
        unread = [self.stack.enter_context(open_watch(server, **prefix("d"), prev_kv=True, watch_id=i)) for i in range(5)]
        with closing(Http2(server.port, timeout=120)) as grpc:
            grpc.send(grpc.request("Watch/Watch", field(1, field(1, b"d/") + field(2, b"d0") + bytes([6 << 3, 1])), 0))
            grpc.read(DATA)
            with Bystander(server):
                must(server, "kv/deleterange", prefix("d"))
                must(server, "kv/put", {"key": b64("d/after")})
                message = bytearray(grpc.read(DATA)[3])
                length = 5 + int.from_bytes(message[1:5], "big")
                while b"d/after" not in message[length:]:
                    message += grpc.read(DATA)[3]
                chunk = unread[0].fp.readline()
        self.assertEqual(message.count(b"v" * value_bytes), keys)
        self.assertEqual(int.from_bytes(message[length + 1:length + 5], "big"), len(message) - length - 5)
        # The end of the previous chunk may precede the size. Some clients parse each chunk as one message.
        size = int(chunk.strip() or unread[0].fp.readline(), 16)
        events = json.loads(unread[0].fp.read(size))["result"]["events"]
        self.assertEqual([event["prev_kv"]["key"] for event in events], [b64(f"d/{i:06}") for i in range(keys)])

    def test_watchers_share_a_large_revision(self):
        server = self.server()
        fill(server, "d", 50_000, 1)
        watches = [self.stack.enter_context(open_watch(server, **prefix("d"))) for _ in range(100)]
        must(server, "kv/deleterange", prefix("d"))
        self.assertEqual({watch.readline().count(b"DELETE") for watch in watches}, {50_000})

    def test_unread_watches_share_a_large_revision_from_history(self):
        server = self.server()
        fill(server, "big", 30, MIB)
        copied = must(server, "kv/txn", {"success": [put(f"big/{i:06}", ignore_value=True) for i in range(30)]})
        for _ in range(20):
            watch = open_watch(server, **prefix("big"), start_revision=copied["header"]["revision"])
            self.assertEqual(self.stack.enter_context(watch).read(1), b"{")

    def test_a_compaction_during_a_large_watch_message_ends_the_stream(self):
        server = self.server()
        fill(server, "d", 60, MIB)  # more than a member keeps in memory
        with open_watch(server, **prefix("d"), prev_kv=True) as watch:
            revision = must(server, "kv/deleterange", prefix("d"))["header"]["revision"]
            watch.read(1)
            must(server, "kv/compaction", {"revision": revision, "physical": True})
            with self.assertRaisesRegex(Exception, "IncompleteRead"):
                watch.read()
        with open_watch(server, **prefix("d"), prev_kv=True, start_revision=revision) as resumed:
            self.assertEqual(len(json.loads(resumed.readline())["result"]["events"]), 60)


if __name__ == "__main__":
    PROGRAM, CTL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
