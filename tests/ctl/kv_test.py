"""put, get, del, txn, watch and lease. etcdctl_test.py compares their ordinary output with etcdctl's."""
import http.server
import json
import threading
import unittest

from ctl_harness import TIMEOUT, ClusterTest, Ctl, read_until


class KeyValue(ClusterTest):
    def test_values_are_stored_unchanged(self):
        for value in ("[1,2]", "[]", "{}", "++", "get", "-5", "a=b", "", " two  words ", "\udcff\n"):
            self.assertEqual(self.ctl("put", "raw", value), "OK\n")
            self.assertEqual(self.ctl("get", "raw"), f"raw\n{value}\n")
        self.ctl("put", "--", "--key", "--help")
        self.assertEqual(self.ctl("get", "--print-value-only", "--", "--key"), "--help\n")

    def test_value_from_standard_input(self):
        self.ctl("put", "piped", stdin="\ufeffa\0b\r\n")
        self.assertIn("needs a value", self.ctl.fails(128, "put", "piped"))
        self.assertEqual(self.ctl("get", "piped", "--print-value-only"), "\ufeffa\0b\r\n\n")

    def test_json_has_the_real_header(self):
        header = self.ctl.json("put", "k", "v")["header"]
        self.assertEqual(header, {name: int(value) for name, value in self.members[0].read("k")["header"].items()})

    def test_table_escapes_and_aligns(self):
        self.ctl("put", "table/\x1b[2J", "a\nb\t\udcff\u009b\u202e")
        self.ctl("put", "table/日本", "é")
        lines = self.ctl("get", "table/", "--prefix", "-w", "table").splitlines()
        self.assertEqual([line.split("│")[1:3] for line in lines[3:-1]],
                         [[r" table/\x1b[2J ", r" a\nb\t\xff\xc2\x9b\xe2\x80\xae "],
                          [" table/日本    ", " é" + " " * 30]])
        self.assertEqual(self.ctl("get", "table/", "--prefix", "--count-only"), "2\n")

    def test_control_characters_are_escaped(self):
        controls = "\x7f\x80\x9b\x9f\u061c\u200e\u200f\u2028\u2029\u202a\u202e\u2066\u2069"
        name = f"é\\{controls}\xa0日"
        in_json = r"é\\\u007f\u0080\u009b\u009f\u061c\u200e\u200f\u2028\u2029\u202a\u202e\u2066\u2069" + "\xa0日"
        in_text = "é\\" + "".join(f"\\x{byte:02x}" for byte in controls.encode()) + "\xa0日"
        self.ctl("role", "add", name)
        self.ctl("put", f"controls/{name}", name)
        with self.subTest("json"):
            roles = self.ctl("role", "list", "-w", "json")
            self.assertIn(f'"roles":["{in_json}"]', roles)
            self.assertEqual(json.loads(roles)["roles"], [name])
        with self.subTest("export"):
            exported = self.ctl("export", "--prefix", f"controls/{name}")
            self.assertEqual(exported.count(in_json), 3)
            self.assertEqual(self.ctl("import", stdin=exported), "Imported 0 keys; already present: 1\n")
        with self.subTest("text"):
            self.assertEqual(self.ctl("role", "list"), in_text + "\n")
            self.assertEqual(self.ctl("get", "controls/", "--prefix", "-w", "table").count(in_text), 2)
            self.assertIn(in_text, self.ctl.fails(128, name))

    def test_unsupported_format_changes_nothing(self):
        self.assertIn("no table output", self.ctl.fails(4, "put", "unwritten", "v", "-w", "table"))
        self.assertEqual(self.ctl("get", "unwritten"), "")

    def test_range_delete_warns(self):
        self.ctl("put", "range/a", "v")
        done = self.ctl.run("del", "range/a", "range/b")
        self.assertEqual(done.stdout, "1\n")
        self.assertIn("pass --range", done.stderr)

    def test_key_prefix(self):
        Ctl(self.members, env={"CONCLAVE_KEY_PREFIX": "team/"})("put", "k", "v")
        self.assertEqual(self.ctl("get", "team/k"), "team/k\nv\n")
        self.assertEqual(self.ctl("--key-prefix", "team/", "get", "", "--from-key"), "k\nv\n")


class DeleteEverything(ClusterTest):
    def test_a_range_from_the_first_key_needs_yes(self):
        for arguments in (["", "--prefix"], ["", "--from-key"], ["", "--prefix", "--batch-size=1"], ["", "z", "--range"],
                          ["", "z"], ["", "--prefix", "--yes=false"], ["", "--prefix", "--key-prefix=a"]):
            with self.subTest(arguments):
                self.ctl("put", "app", "v")
                self.assertRegex(self.ctl.fails(128, "del", *arguments), "would delete all keys.* --yes")
                self.assertEqual(self.ctl("get", "app"), "app\nv\n")
                self.assertEqual(self.ctl("del", *arguments, "--yes"), "1\n")

    def test_an_empty_value_turns_no_option_on(self):
        self.ctl("put", "app", "v")
        for arguments in (["", "--prefix", "--yes="], ["a", "--from-key="], ["--prefix=", "a"]):
            self.assertIn("= has an empty value", self.ctl.fails(128, "del", *arguments))
        self.assertEqual(self.ctl("get", "app"), "app\nv\n")
        self.ctl("del", "app")

    def test_in_a_transaction(self):
        for keys in ('"" --prefix', '"" --from-key', '"" z', r'"" "\x00"', r'"\x00" "\x00"', r'"\x00" --from-key'):
            with self.subTest(keys):
                self.ctl("put", "app", "v")
                for text in (f"\ndel {keys}\n\n\n", f'mod("app") = "0"\n\n\ndel {keys}\n\n'):
                    self.assertRegex(self.ctl.fails(3, "txn", stdin=text), r"line \d: .* all keys.* --yes")
                self.assertEqual(self.ctl("get", "app"), "app\nv\n")
                self.assertEqual(self.ctl("txn", stdin=f"\ndel {keys} --yes\n\n\n"), "SUCCESS\n\n1\n")


class BatchDelete(ClusterTest):
    def fill(self, prefix, count):
        self.ctl("txn", stdin="\n" + "".join(f"put {prefix}{n:02} v\n" for n in range(count)) + "\n\n")
        return self.ctl.json("get", "x")["header"]["revision"]

    def refusing(self, calls_allowed, message, path="/deleterange", status=(400, 3), timeout="30s"):
        """A client of a proxy that rejects calls of one kind after the first few."""
        member, allowed = self.members[0], iter(range(calls_allowed))

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                enclosed = path == "/deleterange" and "request_delete_range" in body
                refused = (self.path.endswith(path) or enclosed) and next(allowed, None) is None
                code, answer = (status[0], {"code": status[1], "message": message}) if refused \
                    else member.post(self.path, body)
                data = json.dumps(answer).encode()
                self.send_response(code)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        self.addCleanup(proxy.shutdown)
        return Ctl((), f"--endpoints=http://127.0.0.1:{proxy.server_port}", f"--command-timeout={timeout}")

    def test_takes_one_revision_per_batch_and_stays_in_the_range(self):
        self.ctl("put", "b", "before")
        self.ctl("put", "b0", "after")
        for count, batches in ((10, 3), (8, 2), (1, 1), (0, 0)):
            revision = self.fill("b/", count)
            done = self.ctl.json("del", "b/", "--prefix", "--batch-size", 4)
            self.assertEqual((done.get("deleted", 0), done["header"]["revision"]), (count, revision + batches))
            self.assertEqual(self.ctl("get", "b", "--prefix"), "b\nbefore\nb0\nafter\n")

    def test_other_ranges(self):
        self.fill("r/", 9)
        self.ctl("put", "r/", "v")
        self.ctl("put", "r0", "after")
        inside = Ctl(self.members, "--key-prefix=r/")
        self.assertEqual(inside("del", "", "03", "--range", "--yes", "--batch-size", 1), "4\n")
        self.assertEqual(inside("del", "05", "--from-key", "--batch-size", 3), "4\n")
        self.assertEqual(inside("del", "", "--prefix", "--yes", "--batch-size", 1), "2\n")
        self.assertEqual(self.ctl("get", "r", "--prefix"), "r0\nafter\n")

    def test_failure_reports_the_progress(self):
        self.fill("f/", 10)
        message = self.refusing(2, "refused").fails(1, "del", "f/", "--prefix", "--batch-size", 3)
        self.assertIn("Deleted 6 of 10 keys", message)
        self.assertEqual(self.ctl("del", "f/", "--prefix", "--batch-size", 3), "4\n")

    def test_an_outage_after_a_batch_does_not_claim_that_nothing_changed(self):
        self.fill("u/", 4)
        client = self.refusing(1, "etcdserver: no leader", path="/range", status=(503, 14), timeout="4s")
        self.assertIn("Deleted 3 of 4 keys", client.fails(1, "del", "u/", "--prefix", "--batch-size", 3))

    def test_an_oversized_delete_names_the_option(self):
        for text in ("one request can change 1048575 keys at most; delete larger ranges in batches",
                     "too many operations in txn request"):
            self.assertIn("pass --batch-size", self.refusing(0, f"etcdserver: {text}").fails(1, "del", "o/", "--prefix"))

    def test_bad_options_delete_nothing(self):
        self.ctl("put", "kept", "v")
        for *options, message in (("--prefix", "--batch-size=0", "from 1 to"), ("--batch-size=5", "needs --prefix"),
                                  ("--prefix", "--batch-size=1000001", "from 1 to"),
                                  ("--prefix", "--batch-size=5", "--prev-kv", "--prev-kv")):
            self.assertIn(message, self.ctl.fails(128, "del", "kept", *options))
        self.assertIn("--batch-size", self.ctl.fails(3, "txn", stdin="\ndel kept --prefix --batch-size 5\n\n\n"))
        self.assertEqual(self.ctl("get", "kept"), "kept\nv\n")


class Txn(ClusterTest):
    def test_tolerates_encodings_and_spacing(self):
        text = '\ufeff VERSION ( t1 )=="0" \r\n \r\n\tPUT t1 "\\x00\\u00e9\\101\\n\\""\r\n\r\nget t1'
        self.assertEqual(self.ctl("txn", stdin=text), "SUCCESS\n\nOK\n")
        self.assertEqual(self.ctl("txn", stdin=text), 'FAILURE\n\nt1\n\0éA\n"\n')

    def test_lease_comparison(self):
        lease = self.ctl("lease", "grant", 600).split()[1]
        self.ctl("put", "t2", "v", "--lease", lease)
        self.assertEqual(self.ctl("txn", stdin=f'lease("t2") = "{lease}"\n\n\n'), "SUCCESS\n")
        self.assertEqual(self.ctl("txn", stdin='lease("t2") = "0"\n\n\n'), "FAILURE\n")

    def test_malformed_input_applies_nothing(self):
        for text, message in (("", "incomplete"), ("\nput t3 v\n", "incomplete"), ("put t3 v\n\n\n\n", "line 1"),
                              ('mod("a") >= "0"\n\nput t3 v\n\n\n', "operators"), ('mod("a") > "x"\n\n\n\n', '"x"'),
                              ('\nput t3 v\nput a "b\n\n\n', "line 3"), ('\nput t3 "\\q"\n\n\n', "escape"),
                              ("\nput t3 two words\n\n\n", "KEY [VALUE]"), ("\nput t3\n\n\n", "needs a value"),
                              ("\nput t3 v\ncompaction 1\n\n\n", "only put"), ("\nput t3 v\n\n\nget a\n", "line 5")):
            self.assertIn(message, self.ctl.fails(3, "txn", stdin=text), text)
        self.ctl.fails(3, "txn", "-i", stdin="\nput t3 v\n\n")
        self.assertEqual(self.ctl("get", "t3"), "")


class WatchAndLease(ClusterTest):
    def put(self, key, value):
        return self.ctl.json("put", key, value)["header"]["revision"]

    def test_watch_survives_a_restart(self):
        watch = self.ctl.start(self, "watch", "w1", "--rev", self.put("w1", "before"))
        seen = read_until(watch.stdout.fileno(), b"before\n")
        self.members[0].kill()
        self.members[0].start()
        self.put("w1", "after")
        self.assertEqual(read_until(watch.stdout.fileno(), b"after\n", seen), b"PUT\nw1\nbefore\nPUT\nw1\nafter\n")

    def test_watch_of_compacted_history_fails(self):
        first = self.put("w2", "1")
        self.ctl("compaction", self.put("w2", "2"))
        self.assertIn("compacted", self.ctl.fails(5, "watch", "w2", "--rev", first))

    def test_watch_runs_a_command(self):
        revision = self.put("w3", '$(id) "x"\n')
        done = self.ctl.run("watch", "w3", "--rev", revision, "--", "sh", "-c",
                            'printf "%s|" "$ETCD_WATCH_REVISION" "$ETCD_WATCH_KEY" "$ETCD_WATCH_VALUE"; exit 9', code=1)
        self.assertTrue(done.stdout.endswith(f'{revision}|"w3"|"$(id) \\"x\\"\\n"|'), done.stdout)
        self.assertIn("exited with code 9", done.stderr)

    def test_interactive_watch(self):
        watch = self.ctl.start(self, "watch", "-i", bufsize=0)
        watch.stdin.write(b"watch w4\r\nwatch --prefix 'w 5'\nprogress\n")
        seen = read_until(watch.stdout.fileno(), b"progress notify: ")
        watch.stdin.close()
        for key in ("w4", "w 5/a"):
            self.put(key, "v")
            seen = read_until(watch.stdout.fileno(), f"PUT\n{key}\nv\n".encode(), seen)
        self.assertIn("watch and progress", self.ctl.fails(3, "watch", "-i", stdin="get a\n"))

    def test_keep_alive_runs_until_the_lease_is_revoked(self):
        lease = self.ctl("lease", "grant", 6).split()[1]
        keeper = self.ctl.start(self, "lease", "keep-alive", lease)
        seen = read_until(keeper.stdout.fileno(), f"lease {lease} keepalived with TTL(6)\n".encode() * 2)
        self.ctl("lease", "revoke", lease)
        read_until(keeper.stdout.fileno(), b"expired or revoked.\n", seen)
        self.assertEqual(keeper.wait(TIMEOUT), 0)


if __name__ == "__main__":
    unittest.main()
