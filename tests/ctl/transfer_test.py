"""export and import, between Conclave and etcd."""
import base64
import json
import random
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import Cluster
from ctl_harness import SERVER, TIMEOUT, ClusterTest, Ctl, etcd_program, read_until
from member_states import QUOTA_FLAGS, exhaust_quota
from terminal import Terminal

GOLDEN = Path(__file__).with_name("export-1.jsonl")


def lines(pairs):
    return "".join(json.dumps({"key_base64": base64.b64encode(key).decode(),
                               "value_base64": base64.b64encode(value).decode()}) + "\n" for key, value in pairs.items())


def stored(ctl, prefix):
    return {base64.b64decode(kv["key"]): base64.b64decode(kv.get("value", ""))
            for kv in ctl.json("get", prefix, "--prefix").get("kvs", [])}


class Transfer(ClusterTest):
    flags = ("--max-txn-ops", "50")  # below the import's batch size

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def pipe(self, source, target):
        export = source.start(self, "export", stderr=subprocess.DEVNULL)
        output, errors = target.start(self, "import", stdin=export.stdout).communicate(timeout=TIMEOUT)
        self.assertEqual((export.wait(TIMEOUT), errors), (0, b""))
        return output.decode()

    def test_round_trip_through_etcd(self):
        generator = random.Random(1)
        data = {b"r/" + generator.randbytes(6): generator.randbytes(generator.randrange(40)) for _ in range(700)}
        data |= {b"\0": b"first", b"\xff\xff": b"last", b"r/text": "ünï\r\n\"".encode(), b"r/large": b"\xfe" * 700_000}
        with Cluster(SERVER, 1) as one, Cluster(etcd_program(), 1) as etcd, Cluster(SERVER, 1) as two:
            Ctl(one)("import", stdin=lines(data))
            lease = Ctl(one)("lease", "grant", 3600).split()[1]
            for key in ("leased/a", "leased/b"):
                Ctl(one)("put", key, "v", "--lease", lease)
                data[key.encode()] = b"v"
            for source, target in ((one, etcd), (etcd, two)):
                self.assertEqual(self.pipe(Ctl(source), Ctl(target)), f"Imported {len(data)} keys\n")
                self.assertEqual(stored(Ctl(target), ""), data)
            (shared,) = {kv["lease"] for kv in Ctl(two).json("get", "leased/", "--prefix")["kvs"]}
            self.assertTrue(3000 < Ctl(two).json("lease", "timetolive", f"{shared:x}")["ttl"] <= 3600)

    def test_export_holds_one_revision_while_keys_change(self):
        data = {f"one/{i:03}".encode(): b"x" * 5000 for i in range(300)}
        self.ctl("import", stdin=lines(data))
        self.ctl("put", "one0", "outside the prefix")
        export = self.ctl.start(self, "export", "--prefix", "one/")
        start = read_until(export.stdout.fileno(), b"\n")  # the full pipe now holds the export back
        self.ctl("del", "one/", "--prefix")
        output = start + export.communicate(timeout=TIMEOUT)[0]
        header, *keys, end = map(json.loads, output.splitlines())
        self.assertEqual({key["key"].encode(): key["value"].encode() for key in keys}, data)
        self.assertEqual(end, {"end": True, "keys": 300})

        file = self.directory / "old.jsonl"
        self.ctl("export", "--prefix=one/", "--rev", header["revision"], file)
        self.assertEqual((file.read_bytes(), file.stat().st_mode & 0o777), (output, 0o600))
        self.ctl("compaction", header["revision"] + 1)
        self.assertIn("compacted", self.ctl.fails(1, "export", "--rev", header["revision"], file))
        self.assertEqual((list(self.directory.iterdir()), file.read_bytes()), ([file], output))

    def test_golden_file(self):
        self.assertEqual(self.ctl("import", GOLDEN), "Imported 3 keys\n")
        leases = self.ctl("lease", "list")
        self.assertEqual(self.ctl("import", GOLDEN), "Imported 0 keys; already present: 3\n")
        self.assertEqual(self.ctl("lease", "list"), leases)
        self.assertEqual(stored(self.ctl, "golden/"),
                         {b"golden/empty": b"", b"golden/leased": "Zürich\n".encode(), b"golden/\xff": b"\0\1"})
        for written, golden in zip(self.ctl("export", "--prefix=golden/").splitlines(),
                                   GOLDEN.read_text().splitlines(), strict=True):
            self.assertEqual(list(json.loads(written)), list(json.loads(golden)))

    def test_progress_bars_on_a_terminal(self):
        file = self.directory / "bar.jsonl"
        self.ctl("put", "bar/a", "1")
        for label, arguments in (("Export", ["export", "--prefix=bar/", file]), ("Import", ["import", file])):
            terminal = Terminal(self, self.ctl, *arguments)
            terminal.expect(f"{label}ed")
            self.assertRegex(terminal.screen.decode(), label + r"ing \[#+\] 100% 1 of 1 keys")
            self.assertEqual(terminal.wait(), 0)

    def test_peer_port_is_not_taken_for_an_empty_store(self):
        peer_port = Ctl((), "--endpoints", self.members[0].peer_url)
        self.assertIn("not a client port", peer_port.fails(2, "export"))

    def test_existing_keys_are_replaced_only_on_request(self):
        self.ctl("import", stdin=lines({b"c/same": b"1", b"c/other": b"mine"}))
        update = lines({b"c/new": b"0", b"c/other": b"theirs", b"c/same": b"1"})
        done = self.ctl.run("import", stdin=update, code=1)
        self.assertEqual(done.stdout, "Imported 1 keys; already present: 1\n")
        self.assertIn('"c/other"', done.stderr)
        self.assertEqual(stored(self.ctl, "c/"), {b"c/new": b"0", b"c/other": b"mine", b"c/same": b"1"})
        self.ctl("import", "--overwrite", stdin=update)
        self.assertEqual(stored(self.ctl, "c/")[b"c/other"], b"theirs")

    def test_values_that_the_server_refuses_do_not_stop_the_others(self):
        small = {b"big/a": b"1", b"big/c": b"2", b"big/e": b"3"}
        large = {b"big/b": b"x" * 1_600_000, b"big/d": b"x" * 2_200_000}  # above the request and the message limit
        done = self.ctl.run("import", stdin=lines(dict(sorted((small | large).items()))), code=1)
        self.assertEqual((done.stdout, stored(self.ctl, "big/")), ("Imported 3 keys; too large: 2\n", small))
        self.assertRegex(done.stderr, r'"big/b" with its value of 1600000 bytes: .*\n.*"big/d" with its value of 2200000 bytes')

    def test_a_full_quota_stops_the_import(self):
        with Cluster(SERVER, 1, flags=QUOTA_FLAGS) as cluster:
            exhaust_quota(*cluster)
            errors = Ctl(cluster).fails(1, "import", stdin=lines({b"a": b"1", b"b": b"2"}))
        self.assertRegex(errors, r'^Imported 0 keys before the error.*\nError: cannot write "a": .*space exceeded')

    def test_bom_crlf_and_expired_keys(self):
        text = '\ufeff{"key": "v/a", "value": "1"} \r\n\r\n{"key": "v/b", "value": "", "lease": "A", "ttl": 0.0}'
        self.assertEqual(self.ctl("import", stdin=text), "Imported 1 keys; expired: 1\n")
        self.assertEqual(stored(self.ctl, "v/"), {b"v/a": b"1"})

    def test_base64_of_etcdctl_is_not_stored_as_text(self):
        for key, value in (("j/a", "text"), ("j/empty", ""), ("j/binary", b"\xff\0")):
            self.members[0].put(key, value)
        before = stored(self.ctl, "")
        for kv in self.ctl.json("get", "j/", "--prefix")["kvs"]:
            for record in (kv, dict(sorted(kv.items())), {"key": kv["key"], "value": kv.get("value", "")}):
                self.assertIn("etcdctl get -w json", self.ctl.fails(3, "import", stdin=json.dumps(record)))
        self.assertEqual(stored(self.ctl, ""), before)

    def test_text_that_is_valid_base64_is_imported(self):
        self.ctl("import", stdin='{"key":"mode","value":"true","create_revision":2,"mod_revision":2,"version":1}')
        self.ctl("import", stdin='{"conclave_export":1}\n{"key":"Zm9v","value":"YmFy"}\n{"end":true,"keys":1}')
        self.assertEqual(stored(self.ctl, "mode") | stored(self.ctl, "Zm9v"), {b"mode": b"true", b"Zm9v": b"YmFy"})

    def test_emptied_cluster_does_not_destroy_the_last_backup(self):
        file = self.directory / "backup"

        def check_kept(ctl, *command):
            good = file.read_bytes()
            self.assertIn("was kept as", ctl.run(*command, file).stderr)
            ctl(*command, file)
            (kept,) = set(self.directory.iterdir()) - {file}
            self.assertEqual(kept.read_bytes(), good)
            kept.unlink()

        with Cluster(SERVER, 1) as cluster:
            emptied = Ctl(cluster)
            file.write_bytes(bytes(100_000))  # another format, such as etcd's
            check_kept(emptied, "snapshot", "save")
            emptied("put", "written/after", "the loss")
            for command in (["snapshot", "save"], ["export"]):
                for value in "ab":
                    self.ctl("put", "backed/up", value)
                    self.ctl(*command, file)
                check_kept(emptied, *command)
        check_kept(self.ctl, "export", "--prefix=misspelled/")

    def test_bad_file_writes_nothing(self):
        good = '{"conclave_export": 1}\n' + lines({f"bad/{i}".encode(): b"" for i in range(200)})
        file = self.directory / "bad.jsonl"
        for tail, message in (("", "is truncated"), ('{"end": true, "keys": 201}', "line 202: the end line"),
                              ('{"key": "a", "val', "line 202: expected one JSON object"), ("[" * 100_000, "arrays"),
                              (json.dumps([{}] * 10_000), "too many elements"),
                              (json.dumps(dict.fromkeys(range(10_000))), "too many elements"),
                              ('{"key": "a", "valeu": ""}', '"valeu"'), ('{"key": "a"}', '"value"'),
                              ('{"key": "a", "value": 1}', "string"), ('{"key": "", "value": ""}', "empty"),
                              ('{"key": "a", "value_base64": "AA"}', "base64"),
                              ('{"key": "a", "value": "", "ttl": 5}', '"lease"')):
            file.write_text(good + tail)
            self.assertIn(message, self.ctl.fails(3, "import", file))
        self.assertEqual(stored(self.ctl, "bad/"), {})
        self.assertIn("is empty", self.ctl.fails(3, "import"))
        self.assertIn("version", self.ctl.fails(3, "import", stdin='{"conclave_export": 2}'))
        self.ctl.fails(6, "import", self.directory / "missing")
        self.assertIn("Imported 128 keys before the error", self.ctl.fails(3, "import", stdin=good))


if __name__ == "__main__":
    unittest.main()
