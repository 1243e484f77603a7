"""unread_responses_test.py PROGRAM: a client that reads slowly, or not at all, does not harm the others."""
import json
import struct
import sys
import unittest
from contextlib import closing

from amplifiers import MIB, MemoryCap, fill, must, open_watch, prefix, put, version

from cluster import eventually
from http2 import SETTINGS, WINDOW_MAX, WINDOW_UPDATE, Http2, cancel, field, frame
from server import Server, b64

PROMPT = 20  # seconds, well before the server closes a connection that reads nothing


def write_and_read(name):
    """A transaction that puts "marker" and reads a prefix."""
    return field(2, field(2, field(1, b"marker"))) + field(2, field(1, field(1, name + b"/") + field(2, name + b"0")))


class UnreadResponses(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Server(PROGRAM, ["--io-threads", "1"]))
        self.memory = self.enterContext(MemoryCap([self.server]))

    def connect(self, window=0):
        return self.enterContext(closing(Http2(self.server.port, timeout=PROMPT, window=window)))

    def apply(self, client, txn, count=1):
        goal = version(self.server, "marker") + count
        client.send(b"".join(client.request("KV/Txn", txn) for _ in range(count)))
        eventually(lambda: version(self.server, "marker") == goal, 60, "all are applied")
        return client

    def test_backlogs_leave_room_for_a_prompt_client(self):
        fill(self.server, "one", 1, MIB)
        fill(self.server, "ten", 10, MIB)
        for _ in range(2):
            self.apply(self.connect(), write_and_read(b"one"), 100)
        prompt = self.apply(self.connect(WINDOW_MAX), write_and_read(b"ten"))
        self.assertGreater(prompt.response_sizes(1)[0], 10 * MIB)

    def test_connections_take_turns(self):
        fill(self.server, "big", 63, MIB // 2)
        self.apply(self.connect(), write_and_read(b"big"), 6)  # holds two thirds of the budget
        slow = self.apply(self.connect(), write_and_read(b"big"), 6)
        read = {"request_range": prefix("big")}
        for _ in range(100):  # beyond protobuf's default limit for parsing
            read = {"request_txn": {"success": [read]}}
        prompt = self.enterContext(closing(self.server.connect(PROMPT)))
        prompt.request("POST", "/v3/kv/txn", json.dumps({"success": [put("prompt"), read]}))
        eventually(lambda: version(self.server, "prompt"), 60, "it is applied")
        must(self.server, "kv/put", {"key": b64("barrier")})  # answered after the earlier write's response is queued
        for stream in (1, 3):
            slow.send(frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", 32 * MIB)))
            slow.response_sizes(1)
        self.assertEqual(prompt.getresponse().read().count(b64("v" * (MIB // 2)).encode()), 63)

    def test_smaller_responses_leave_room_for_a_large_one_that_waits(self):
        for name, keys in (("one", 1), ("eight", 8), ("big", 27)):
            fill(self.server, name, keys, MIB)
        slow = [self.apply(self.connect(), write_and_read(b"eight")) for _ in range(11)]  # 88 of 96 MiB
        prompt = self.apply(self.connect(WINDOW_MAX), write_and_read(b"big"))
        self.apply(self.connect(WINDOW_MAX), write_and_read(b"one")).response_sizes(1)  # so the large one waits by now
        for client in slow:
            client.send(frame(WINDOW_UPDATE, 0, 1, struct.pack(">I", 32 * MIB)))
            client.response_sizes(1)
            self.apply(self.connect(), write_and_read(b"eight"))  # would fit, and is never read
        self.assertGreater(prompt.response_sizes(1)[0], 27 * MIB)

    def test_a_response_that_fits_does_not_wait_behind_one_that_does_not(self):
        for name, keys, value_bytes in (("small", 1, 5000), ("three", 3, MIB), ("big", 27, MIB)):
            fill(self.server, name, keys, value_bytes)
        for _ in range(4):  # the fourth waits
            self.apply(self.connect(), write_and_read(b"big"))
        client = self.apply(self.connect(WINDOW_MAX), write_and_read(b"big"))
        for _ in ("while the client's large one waits", "after it was canceled"):
            self.assertGreater(min(self.apply(client, write_and_read(b"small"), 10).response_sizes(10)), 5000)
            self.assertGreater(min(self.apply(client, write_and_read(b"three"), 3).response_sizes(3)), 3 * MIB)
            client.send(cancel(1))

    def test_waiting_responses_take_little_memory(self):
        fill(self.server, "t", 150, 20)
        fill(self.server, "one", 1, MIB)
        clients = [self.apply(self.connect(), write_and_read(b"one"), 64) for _ in range(2)]
        self.memory.check()
        before, count = self.memory.peak, 4000
        clients += [self.apply(self.connect(), write_and_read(b"t"), 500) for _ in range(count // 500)]
        self.memory.check()
        self.assertLess(self.memory.peak - before, count * 12_000)
        clients[-1].send(frame(SETTINGS, 0, 0, struct.pack(">HI", 4, WINDOW_MAX)))
        self.assertGreater(min(clients[-1].response_sizes(500)), 150 * 30)

    def test_a_stalled_watch_leaves_room_for_the_previous_values_of_another(self):
        def delete_under_a_watch(name, keys, value_bytes):
            fill(self.server, name, keys, value_bytes)
            watch = self.enterContext(open_watch(self.server, **prefix(name), prev_kv=True))
            must(self.server, "kv/deleterange", prefix(name))
            return watch.read(1), watch

        delete_under_a_watch("stalled", 50, MIB)
        start, watch = delete_under_a_watch("read", 1500, 10_000)
        revision = must(self.server, "kv/put", {"key": b64("later")})["header"]["revision"]
        must(self.server, "kv/compaction", {"revision": revision, "physical": True})
        events = json.loads(start + watch.readline())["result"]["events"]
        self.assertEqual([event["prev_kv"]["value"] for event in events], [b64("v" * 10_000)] * 1500)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
