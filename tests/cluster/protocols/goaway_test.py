"""goaway_test.py PROGRAM: clients retry streams above a GOAWAY's id, so the server must never run them."""
import signal
import struct
import sys
import unittest

from http2 import ACK, DATA, GOAWAY, PING, Http2, cancel, field, frame, message
from server import Server, b64, unb64


class GoAway(unittest.TestCase):
    def setUp(self):
        self.server = Server(PROGRAM)
        self.addCleanup(self.server.__exit__)
        self.server.start()
        self.client = Http2(self.server.port)
        self.addCleanup(self.client.close)

    def put(self):
        """A put whose key contains its stream id."""
        return self.client.headers("KV/Put") + message(self.client.stream, field(1, b"k%d" % self.client.stream))

    def last_accepted(self):
        return struct.unpack(">I", self.client.read(GOAWAY)[3][:4])[0]

    def applied(self):
        self.server.post("/v3/kv/put", {"key": b64("barrier")}, timeout=30)
        _, found = self.server.post("/v3/kv/range", {"key": b64("k"), "range_end": b64("l")}, timeout=30)
        return sorted(int(unb64(pair["key"])[1:]) for pair in found.get("kvs", []))

    def expect_none_above(self, last):
        self.assertLess(last, self.client.stream)
        self.assertEqual([stream for stream in self.applied() if stream > last], [])

    def test_too_many_cancellations(self):
        frames, puts = [], []
        for _ in range(300):
            frames += [self.client.headers("KV/Range") + cancel(self.client.stream) for _ in range(100)] + [self.put()]
            puts.append(self.client.stream)
        self.client.send(b"".join(frames))
        last = self.last_accepted()
        self.client.input.read()
        self.expect_none_above(last)
        self.assertEqual(self.applied(), [stream for stream in puts if stream <= last])

    def test_shutdown(self):
        self.client.send(self.put())
        self.client.response_sizes(1)
        self.server.process.send_signal(signal.SIGTERM)
        received = [self.client.read(GOAWAY, PING) for _ in range(2)]
        ping = next(payload for kind, _, _, payload in received if kind == PING)
        self.client.send(self.put() + frame(PING, ACK, 0, ping) + self.put())
        last = self.last_accepted()
        self.assertEqual(self.server.process.wait(30), 0)
        self.server.start()
        self.expect_none_above(last)
        self.assertEqual(received[0][0], GOAWAY, "acknowledging the ping must prove that the client saw the notice")

    def test_protocol_error(self):
        self.client.send(self.put() + frame(DATA, 0, 0, b"no stream") + self.put())
        self.expect_none_above(self.last_accepted())

    def test_too_many_empty_frames(self):
        self.client.send(self.client.headers("KV/Put") + frame(DATA, 0, 1) * 10_000 + self.put())
        self.expect_none_above(self.last_accepted())

    def test_cancelling_answered_streams_is_no_flood(self):
        for _ in range(60):
            self.client.send(b"".join(self.client.request("Lease/LeaseKeepAlive", b"", flags=0) for _ in range(500)))
            responses = [self.client.read(DATA, GOAWAY) for _ in range(500)]
            self.assertEqual({response[0] for response in responses}, {DATA})
            self.client.send(b"".join(cancel(response[2]) for response in responses))
        self.client.send(self.put())
        self.client.response_sizes(1)
        self.assertEqual(self.applied(), [self.client.stream])


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
