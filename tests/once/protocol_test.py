"""The protocol of docs/reference/exactly-once.md on one member: over JSON, in a batch and over gRPC."""
import unittest

import member_states as states
from accounts import call, prefix
from harness import OK, PROGRAM, UNKNOWN_CLIENT, outcome_of
from once_client import BARRED, NO_SPACE, OnceClient, as_repeat, delete, put, send_batch, version
from server import Server, b64

LARGE = "x" * 3000  # more than a stored result may hold


def header(revision):
    return {"header": {"revision": str(revision)}}


class OverJson(unittest.TestCase):
    protocol = "json"
    maxDiff = None

    def start(self, *flags):
        self.server = self.enterContext(Server(PROGRAM, flags))
        return OnceClient(self.server, self.protocol)

    def test_a_put_is_applied_once(self):
        client = self.start()
        expected = {**header(2), "identity": {"client": client.id, "sequence": "1"}, "response_put": header(2)}
        self.assertEqual(client.write(1, put("foo", "bar")), expected)
        call(self.server, "kv/put", key=b64("other"))
        self.assertEqual(client.write(1, put("foo", "bar")), as_repeat(expected))
        self.assertEqual(client.abandon(1), as_repeat(expected))
        self.assertEqual(version(self.server, "foo"), 1)
        self.assertEqual(states.metric(self.server, "conclave_once_repeats_total"), 1)

    def test_every_kind_of_write_repeats_its_first_response(self):
        client = self.start()
        create = {"compare": [{"key": b64("t"), "target": "CREATE", "create_revision": 0}],
                  "success": [put("t"), {"request_range": {"key": b64("k")}}], "failure": [put("failed")]}
        operations = [put("k", "1"), put("k", "2", prev_kv=True), {"request_txn": create}, delete("k", prev_kv=True),
                      {"request_lease_grant": {"TTL": 600}}, {"request_lease_grant": {"ID": 7, "TTL": 600}},
                      {"request_lease_revoke": {"ID": 7}}]
        first = [client.write(number, operation) for number, operation in enumerate(operations, 1)]
        self.assertEqual(first[1]["response_put"]["prev_kv"]["value"], b64("1"))
        self.assertTrue(first[2]["response_txn"]["succeeded"])
        self.assertEqual(first[2]["response_txn"]["responses"][1]["response_range"]["kvs"][0]["value"], b64("2"))
        self.assertEqual(first[3]["response_delete_range"]["deleted"], "1")
        self.assertIn("response_lease_revoke", first[6])

        self.assertEqual([client.write(number, operation) for number, operation in enumerate(operations, 1)],
                         list(map(as_repeat, first)))
        self.assertEqual([version(self.server, key) for key in ("k", "t", "failed")], [0, 1, 0])
        self.assertEqual(call(self.server, "lease/leases")["leases"], [{"ID": first[4]["response_lease_grant"]["ID"]}])

    def test_clients_are_independent_and_numbers_arrive_in_any_order(self):
        client = self.start()
        other = OnceClient(self.server, self.protocol)
        for sender, number in ((client, 4096), (client, 1), (other, 1)):
            self.assertNotIn("repeated", sender.write(number, put("k")))
        self.assertEqual(version(self.server, "k"), 3)
        self.assertEqual(states.metric(self.server, "conclave_once_clients"), 2)

    def test_an_abandoned_write_is_never_applied(self):
        client = self.start()
        for _ in range(2):
            self.assertEqual(client.abandon(1), {**header(1), "identity": {"client": client.id, "sequence": "1"}})
        applied = client.write(2, put("applied"))
        client.write(4, put("later"), abandoned=[2, 3])
        self.assertEqual([client.outcome(number, put("late")) for number in (1, 3)], [BARRED, BARRED])
        self.assertEqual(client.write(2, put("applied")), as_repeat(applied))
        self.assertEqual(version(self.server, "late"), 0)

    def test_the_floor_ends_lower_numbers(self):
        client = self.start()
        client.write(1, put("k"))
        third = client.write(3, put("k"))
        self.assertEqual(client.write(3, put("k"), floor=3), as_repeat(third))
        for number in (1, 2):
            self.assertEqual(client.outcome(number, put("k")),
                             (11, "etcdserver: the sequence number is below the client's floor"))
        self.assertEqual(version(self.server, "k"), 2)

    def test_a_failed_write_uses_up_its_number(self):
        client = self.start()
        self.assertEqual(client.outcome(1, put("k", lease=7)), (5, "etcdserver: requested lease not found"))
        call(self.server, "lease/grant", ID=7, TTL=600)
        self.assertEqual(client.outcome(1, put("k", lease=7)), BARRED)
        self.assertEqual(client.outcome(2, put("k", lease=7)), OK)

    def test_invalid_requests_change_nothing(self):
        client = self.start()
        client.write(1, put("first"))
        self.assertEqual(client.outcome(1, put("k")), (3, "etcdserver: the sequence number was used for a different write"))
        for sequence, floor, abandoned in ((0, 1, []), (2, 0, []), (2, 3, []), (4097, 1, []), (2, 1, [4, 3]), (2, 1, [4097])):
            self.assertEqual(client.outcome(sequence, put("k"), floor, abandoned)[0], 3, (sequence, floor, abandoned))
        self.assertEqual(client.outcome(2, {})[0], 3)
        self.assertEqual(outcome_of(client.send("write", put("k")))[0], 3)
        for client.id in (b64("short"), b64(bytes(16))):
            self.assertEqual([client.outcome(1, put("k")), client.abandon_outcome(1)], [UNKNOWN_CLIENT] * 2)
        self.assertEqual(call(self.server, "kv/range", key=b64("k"))["header"]["revision"], "2")
        self.assertEqual(states.metric(self.server, "conclave_once_clients"), 1)

    def test_a_repeat_with_large_values_is_incomplete(self):
        client = self.start()
        call(self.server, "kv/put", key=b64("k"), value=b64(LARGE))
        first = client.write(1, delete("k", prev_kv=True))
        self.assertNotIn("incomplete", first)
        self.assertEqual(client.write(1, delete("k", prev_kv=True)),
                         {**as_repeat(first), "incomplete": True, "response_delete_range": {**header(3), "deleted": "1"}})
        self.assertEqual(call(self.server, "kv/range", key=b64("k"), revision=2)["kvs"],
                         first["response_delete_range"]["prev_kvs"])

    def test_a_response_above_the_limit_is_incomplete(self):
        client = self.start("--max-request-bytes=100000", "--max-response-bytes=1048576")
        for number in range(15):
            call(self.server, "kv/put", key=b64(f"large/{number}"), value=b64("x" * 90_000))
        txn = {"request_txn": {"success": [put("k"), {"request_range": prefix("large/")}]}}
        first = client.write(1, txn)
        self.assertEqual(first, {**header(17), "identity": {"client": client.id, "sequence": "1"}, "incomplete": True,
                                 "response_txn": {**header(17), "succeeded": True, "responses": [
                                     {"response_put": header(17)}, {"response_range": header(17)}]}})
        self.assertEqual(client.write(1, txn), as_repeat(first))
        self.assertEqual(version(self.server, "k"), 1)

    def test_an_exhausted_quota(self):
        client = self.start(*states.QUOTA_FLAGS, "--auto-compaction-before-quota=false")
        applied = client.write(1, put("k", "x" * 60_000))
        states.exhaust_quota(self.server)
        self.assertEqual([kind for _, kind in states.alarms(self.server)], ["NOSPACE"])
        self.assertEqual(client.write(1, put("k", "x" * 60_000)), as_repeat(applied))
        self.assertEqual(client.outcome(2, put("refused")), NO_SPACE)

        late = OnceClient(self.server, self.protocol)
        self.assertEqual(late.write(1, delete("k"))["response_delete_range"]["deleted"], "1")
        self.assertEqual(list(late.abandon(2)), ["header", "identity"])

        states.free_quota(self.server)
        self.assertEqual([sender.outcome(2, put("refused")) for sender in (client, late)], [BARRED, BARRED])
        self.assertEqual(client.outcome(3, put("k")), OK)

    def test_a_repeat_that_would_not_fit_gets_its_result_and_raises_no_alarm(self):
        value = "x" * 350_000
        for name, write in (("copy", put("k", ignore_value=True)), ("put", put("k", value))):
            with self.subTest(name):
                client = self.start(*states.QUOTA_FLAGS)
                call(self.server, "kv/put", key=b64("k"), value=b64(value))
                applied = client.write(1, write)
                self.assertEqual(client.write(1, write), as_repeat(applied))
                self.assertEqual(states.alarms(self.server), [])
                self.assertEqual(client.outcome(2, write), NO_SPACE)
                self.assertEqual([kind for _, kind in states.alarms(self.server)], ["NOSPACE"])
                self.assertEqual(client.outcome(2, write), BARRED)
                self.assertEqual(client.write(1, write), as_repeat(applied))

    def test_a_repeat_that_would_copy_too_much_gets_its_result(self):
        client = self.start("--max-request-bytes=500000", "--max-response-bytes=1048576")
        copy = {"request_txn": {"success": [put(key, ignore_value=True) for key in "abcde"]}}
        for key in "abcde":
            call(self.server, "kv/put", key=b64(key))
        applied = client.write(1, copy)
        for key in "abcde":
            call(self.server, "kv/put", key=b64(key), value=b64("x" * 350_000))
        self.assertEqual(client.write(1, copy), as_repeat(applied))
        self.assertIn("its ignore_value puts would copy more than", client.outcome(2, copy)[1])
        self.assertEqual(states.alarms(self.server), [])

    def test_repeats_and_abandoning_work_under_every_alarm(self):
        for alarm, refusal in (("NOSPACE", NO_SPACE), ("CORRUPT", (15, "etcdserver: corrupt cluster"))):
            with self.subTest(alarm):
                client = self.start()
                applied = client.write(1, put("k"))
                call(self.server, "maintenance/alarm", action="ACTIVATE", memberID=7, alarm=alarm)
                self.assertEqual(client.outcome(2, put("k")), refusal)
                self.assertEqual([client.write(1, put("k")), client.abandon(1)], [as_repeat(applied)] * 2)
                self.assertEqual(list(client.abandon(3)), ["header", "identity"])


class OverGrpc(OverJson):
    protocol = "grpc"


class InBatches(OverJson):
    protocol = "batch"

    def test_each_call_has_its_own_identity(self):
        client = self.start()
        client.abandon(2)
        writes = [{"request_once": {"identity": client.identity(number), **put("k")}} for number in (1, 2, 1, 3)]
        one, barred, again, three, plain = send_batch(self.server, [*writes, put("plain")])
        self.assertEqual(outcome_of(barred), BARRED)
        self.assertEqual([response["identity"]["sequence"] for response in (one, again, three)], ["1", "1", "3"])
        self.assertCountEqual([one.get("repeated"), again.get("repeated")], [None, True])
        self.assertEqual(list(plain), ["header"])
        self.assertEqual([version(self.server, key) for key in ("k", "plain")], [2, 1])


if __name__ == "__main__":
    unittest.main()
