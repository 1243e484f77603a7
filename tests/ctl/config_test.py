"""conclavectl config, except sync. Lost responses are tested against Conclave and etcd."""
import base64
import hashlib
import http.client
import http.server
import json
import random
import signal
import subprocess
import threading
import unittest

from cluster import Cluster
from config_harness import PrefixTest
from ctl_harness import SERVER, TIMEOUT, Ctl, etcd_program, read_until


class ConfigTest(PrefixTest):
    def report(self, instance, release, rejects=None):
        def digest(number):
            key = f"/config-releases/v1/{self.prefix}#release/{number:010}"
            return json.loads(self.ctl("get", key, "--print-value-only"))["digest"]

        record = {"version": 1, "labels": {"zone": "a"}, "accepts_canary": True, "release": release,
                  "digest": digest(release)}
        if rejects:
            record["rejected"] = {"release": rejects, "digest": digest(rejects), "reason": "too many\x1b[2J"}
        self.ctl("put", f"/config-releases/v1/{self.prefix}#instance/{instance}", json.dumps(record))

    def start_waiting(self, *arguments):
        process = self.ctl.start(self, "config", "publish", self.prefix, "--wait", "--wait-timeout=50s", *arguments)
        read_until(process.stdout.fileno(), b"\n")
        return process

    def test_a_forgotten_prefix_is_refused(self):
        files = self.file("a.json", "{}"), self.file("b.json", "{}")
        self.assertIn("must be the key prefix", self.ctl.fails(128, "config", "publish", *files))

    def test_included_drift_is_named(self):
        self.config("publish", "--set", "a=1", "--set", "b=1", "--set", "c=1")
        self.ctl("del", self.prefix + "c")
        for name in ("a", "b"):
            self.ctl("put", self.prefix + name, "direct")
        self.assertEqual(self.ctl.run("config", "publish", self.prefix, "--set", "b=2").stderr,
                         "Warning: the release includes direct changes to these keys: a, c (removed)\n"
                         "Warning: release 2 overwrites direct changes to these keys: b; to print their values, run: "
                         f"conclavectl config get {self.prefix} --overwritten-by 2\n")

    def test_overwritten_drift_survives_a_compaction(self):
        self.ctl("put", self.prefix + "app.yaml", "pw: unreleased")
        self.config("publish", "--set", "app.yaml=pw: old")
        self.assertEqual(self.config("get", "app.yaml", "--overwritten-by", 1), "pw: unreleased")
        for number, step in ((2, ["publish", "--set", "app.yaml=pw: old\nworkers: 8"]), (3, ["rollback", 1]),
                             (4, ["publish", "--replace", "--set", "other=1"])):
            self.ctl("put", self.prefix + "app.yaml", f"pw: rotated {number}")
            self.assertIn("overwrites direct changes to these keys: app.yaml\n", self.refused(0, *step, "--dry-run"))
            self.assertIn(f"--overwritten-by {number}\n", self.warnings(*step))
        self.ctl("put", self.prefix + "app.yaml", "pw: rotated 5")
        self.assertIn("promoting release 5 overwrites", self.warnings("rollback", 1, "--canary", 1))
        self.assertIn("--overwritten-by 5\n", self.warnings("promote"))
        self.assertEqual(self.warnings("rollback", 2, "--canary", 1), "")
        self.ctl("put", self.prefix + "app.yaml", "pw: rotated 6")
        self.assertIn("--overwritten-by 6\n", self.warnings("promote", "--force"))
        self.assertEqual(self.warnings("rollback", 1), "")
        self.ctl("compaction", self.status()["revision"])
        for number in range(2, 7):
            self.assertEqual(self.config("get", "--overwritten-by", number), f"==> app.yaml <==\npw: rotated {number}\n")
        self.assertEqual(self.config("history").count("(overwrote direct changes)"), 6)
        self.assertIn("has saved no overwritten values", self.refused(1, "get", "--overwritten-by", 7))

    def test_diff_compares_two_prefixes(self):
        self.config("publish", "--set", "a=1\n", "--set", "same=1")
        self.ctl("config", "publish", "production/", "--set", "a=2\n", "--set", "same=1")
        self.assertEqual(self.config("diff", "production"), "--- a/a\n+++ b/a\n@@ -1 +1 @@\n-1\n+2\n")
        self.assertIn("prodution/ has no keys", self.refused(1, "diff", "prodution/"))

    def test_publish_history_and_rollback(self):
        first = "\ufeffworkers: 4\r\n"
        self.assertEqual(self.config("publish", self.file("app.yaml", first), self.file("logo", "\0\udcff"),
                                     "--set", "banks=[a, b=c]", "-m", "[first]\nline", "--author", "ada"),
                         f"Published release 1 of {self.prefix} (3 added)\n")
        self.assertIn("(1 changed, 1 removed)",
                      self.config("publish", self.file("app.yaml", "workers: 8\n"), "--remove", "logo"))
        self.assertEqual(self.config("get"), "==> app.yaml <==\nworkers: 8\n==> banks <==\n[a, b=c]\n")
        self.assertIn("Nothing to publish: release 2", self.config("publish", self.directory / "app.yaml"))
        self.ctl("compaction", self.status()["revision"])
        self.config("rollback", 1)
        self.assertEqual(self.ctl.json("config", "get", self.prefix),
                         {"app.yaml": {"text": first}, "banks": {"text": "[a, b=c]"}, "logo": {"base64": "AP8="}})
        self.assertEqual(self.config("get", "app.yaml", "--release", 2), "workers: 8\n")
        self.assertRegex(self.config("history"), r"\A3, live, .*Roll back to release 1\n2, superseded, .*\n"
                                                 r"1, superseded, [-0-9]{10} [:0-9]{8} UTC, ada, \[first\]\\nline\n\Z")
        self.assertIn("(2 removed)", self.config("publish", "--set", "banks=[a, b=c]", "--replace", "--based-on", 3))
        self.config("retention", 1)
        self.assertEqual([one["number"] for one in self.ctl.json("config", "history", self.prefix)], [4, 3])
        self.assertIn(f"{self.prefix}, 4, none\n", self.ctl("config", "list"))

    def test_refusals_write_nothing(self):
        good = self.file("app.yaml", "workers: 4\n")
        self.config("publish", good)
        schema = '{"properties": {"workers": {"maximum": 64}}}'
        self.config("schema set", self.file("schema.json", "\ufeff" + schema), "--document", "app.yaml")
        self.assertEqual(self.config("schema get"), schema)
        for code, message, arguments in (
                (1, "bad.JSON: line 2", [self.file("bad.JSON", "{\n,}")]),
                (1, "app.yaml: line 1: workers", ["--set", "app.yaml=workers: 80", "--dry-run"]),
                (1, "release 1 is live", ["--set", "a=1", "--based-on", 0]),
                (3, "exceeds the limit of 524288", [self.file("large", "x" * 524289)]),
                (6, "cannot open", [self.directory / "missing"]),
                (128, "given twice", [good, "--set", "app.yaml=a: 1"]),
                (128, "not KEY=VALUE", ["--set", "a"]),
                (128, "from 1 to 100", ["--set", "a=1", "--canary", 101]),
                (128, "needs --wait", ["--set", "a=1", "--wait-timeout", "1s"]),
                (128, "soon", ["--set", "a=1", "--wait", "--wait-timeout", "soon"]),
                (128, "cannot be combined", ["--set", "a=1", "--wait", "--dry-run"])):
            self.assertIn(message, self.refused(code, "publish", *arguments))
        self.assertEqual(self.refused(0, "publish", "--set", "a=1", "--dry-run"), "")
        self.config("schema remove")
        self.assertIn("has no schema", self.refused(1, "schema get"))

    def test_diff_applies_with_git(self):
        generator = random.Random(1)
        sizes = [generator.randrange(1, 40) for _ in range(30)]
        before = {f"f{i}": [f"{generator.randrange(9)}\n" for _ in range(size)] for i, size in enumerate(sizes)}
        after = {name: [generator.choice([line] * 12 + ["", "x\n", line + "y\r\n"]) for line in lines] + ["end"] * (i % 2)
                 for i, (name, lines) in enumerate(before.items())}
        before["rewritten"], after["rewritten"] = ([f"{mark}{i}\n" for i in range(1600)] for mark in "ab")
        before["removed"], after["added"] = ["a\n"], ["b"]
        for files in (after, before):
            self.config("publish", "--replace", *(self.file(name, "".join(lines)) for name, lines in files.items()))
        (self.directory / "added").unlink()
        subprocess.run(["git", "apply", "--whitespace=nowarn"], input=self.config("diff", 2, 1).encode(),
                       cwd=self.directory, check=True, timeout=TIMEOUT)
        self.assertEqual({path.name: path.read_bytes().decode() for path in self.directory.iterdir()},
                         {name: "".join(lines) for name, lines in after.items()})

    def test_status_explains_drift(self):
        self.config("publish", "--set", "a=1\n")
        self.ctl("put", self.prefix + "a", "2\n")
        self.assertEqual(self.config("diff"), "--- a/a\n+++ b/a\n@@ -1 +1 @@\n-1\n+2\n")
        self.assertIn("Drift:     a changed\n", self.config("status"))
        self.assertIn(f"conclavectl config rollback {self.prefix} 1\n", self.config("status"))
        self.config("rollback", 1)
        self.assertIn("Drift:     none\n", self.config("status"))

    def test_wait(self):
        self.assertIn("release 1 was not verified: no instance reports adoption",
                      self.ctl.fails(1, "config", "publish", self.prefix, "--set", "a=1", "--wait", "--wait-timeout=0"))
        for instance in ("one", "two"):
            self.report(instance, 1)
        waiting = self.start_waiting("--set", "a=2")
        for instance in ("one", "two"):
            self.report(instance, 2)
        self.assertEqual(waiting.communicate(timeout=TIMEOUT), (b"2 of 2 instances applied release 2\n", b""))
        self.assertEqual(waiting.returncode, 0)

        waiting = self.start_waiting("--set", "a=3", "--canary", "100%", "--canary-label", "zone=a")
        self.report("two", 2, rejects=3)
        errors = waiting.communicate(timeout=TIMEOUT)[1].decode()
        self.assertEqual(waiting.returncode, 1)
        self.assertIn("two: rejected: too many\\x1b[2J\n", errors)
        self.assertIn("the canary was aborted", errors)
        self.assertEqual(self.config("get", "a"), "2")

        done = self.ctl.run("-w", "json", "config", "rollback", self.prefix, 1, "--wait", "--wait-timeout=0", code=1)
        self.assertEqual(json.loads(done.stdout)["rollout"]["outcome"], "timed out")
        self.assertIn("one: pending; runs release 2", done.stderr)

    def test_a_rejected_release_is_aborted(self):
        self.config("publish", "--set", "a=1")
        self.report("one", 1)
        waiting = self.start_waiting("--set", "a=bad", "--set", "b=1")
        self.report("one", 1, rejects=2)
        self.assertIn(b"the previous values are live again\n", waiting.communicate(timeout=TIMEOUT)[1])
        self.assertEqual((waiting.returncode, self.live()), (1, {"a": "1"}))
        self.assertRegex(self.config("history"), r"\A2, aborted, .*one rejected it: too many.*\n1, live")
        self.assertIn("1 of 1 instances applied release 1", self.config("publish", "--set", "a=1", "--wait"))
        self.assertIn("is already live", self.config("rollback", 1))
        self.config("publish", "--set", "a=bad", "--set", "b=1", "--canary", 1)
        for step in ("promote",), ("rollback", 2), ("publish", "--set", "a=bad", "--set", "b=1"):
            self.ctl.fails(1, "config", step[0], self.prefix, *step[1:], "--wait")
            self.assertEqual(self.live(), {"a": "1"})

    def test_repeating_rejected_content_is_no_success(self):
        for value in "1", "bad":
            self.config("publish", "--set", f"a={value}")
        self.report("one", 1, rejects=2)
        for step in ("publish", "--set", "a=bad"), ("publish", "--set", "a=bad", "--wait"), ("rollback", 2):
            self.assertIn("one: rejected: too many", self.refused(1, *step))

    def test_a_key_prefix_is_named(self):
        options = "--key-prefix", "prod/"
        self.ctl(*options, "config", "schema", "set", "config/orders/", self.file("schema.json", "{}"))
        self.assertIn('under the key prefix "prod/"', self.ctl.fails(1, "config", "publish", "prod/config/orders/", "--set", "a=1"))
        self.ctl(*options, "put", "/services/orders/1", "{}")
        self.ctl("put", "config/services/app.yaml", "{}")
        for batch in range(30):
            self.ctl("txn", stdin="\n" + "".join(f"put large/{batch}-{i} 1\n" for i in range(100)) + "\n\n")
        for command in "config", "service":
            self.assertRegex(self.ctl.run(command, "list").stderr, r"\AOther \w+ are listed with: --key-prefix prod/\n\Z")
        self.assertEqual(self.ctl.run(*options, "config", "list").stderr, "")

    def test_a_killed_publisher_leaves_a_canary_that_status_resolves(self):
        self.config("publish", "--set", "a=1")
        self.report("one", 1)
        for number, command, ending, value in ((2, "abort", signal.SIGKILL, "1"), (3, "promote", signal.SIGINT, "3")):
            waiting = self.start_waiting("--set", f"a={number}", "--canary", 100)
            waiting.send_signal(ending)
            self.assertEqual(waiting.wait(TIMEOUT), 5 if ending == signal.SIGINT else -ending)
            self.assertIn("promote or abort it first", self.refused(1, "publish", "--set", "b=1"))
            self.assertIn(f"+{number}\n", self.config("diff", "live", "canary"))
            self.assertIn(f"conclavectl config {command} {self.prefix} {number}\n", self.config("status"))
            self.config(command, number)
            self.assertEqual((self.config("get", "a"), self.status()["canary"]), (value, None))


class LossyProxy(http.server.ThreadingHTTPServer):
    """Forwards requests to a member, but closes the connection instead of responding to the first write."""

    scheme = "http"

    def __init__(self, member, deliver, afterwards, marker=b"request_put"):
        super().__init__(("127.0.0.1", 0), LossyHandler)
        self.port, self.member, self.deliver, self.afterwards, self.lost = self.server_port, member, deliver, afterwards, False
        self.marker = marker
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class LossyHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def forward(self, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.server.member.port, timeout=TIMEOUT)
        try:
            connection.request(self.command, self.path, body)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.marker in body and not self.server.lost:
            self.server.lost = self.close_connection = True
            if self.server.deliver:
                self.forward(body)
            self.server.afterwards()
            return
        status, content = self.forward(body)
        self.wfile.write(b"HTTP/1.1 %d Forwarded\r\nContent-Length: %d\r\n\r\n%s" % (status, len(content), content))

    do_GET = do_POST = relay

    def log_message(self, *_):
        pass


class LostResponseTest(unittest.TestCase):
    def check(self, program):
        with Cluster(program, 1) as cluster:
            ctl = Ctl(cluster)

            def lossy(*arguments, deliver=True, afterwards=lambda: None, code=0, **more):
                with LossyProxy(next(iter(cluster)), deliver, afterwards, **more) as proxy:
                    output = Ctl([proxy]).run("config", *arguments, code=code).stdout
                    self.assertTrue(proxy.lost)
                    return output

            def rival(value):
                return lambda: ctl("config", "publish", "app/", "--set", f"rival={value}")

            self.assertIn("release 1 ", lossy("publish", "app/", "--set", "a=1"))
            self.assertIn("release 2 ", lossy("publish", "app/", "--set", "a=2", deliver=False))
            self.assertIn("release 3 ", lossy("publish", "app/", "--set", "a=3", afterwards=rival(4)))
            lossy("publish", "app/", "--set", "a=never", deliver=False, afterwards=rival(5), code=1)
            lossy("publish", "app/", "--set", "a=6", "--canary", 1)
            lossy("abort", "app/")
            lossy("publish", "app/", "--set", "a=7", "--canary", 1)
            lossy("promote", "app/", deliver=False, afterwards=lambda: ctl("config", "abort", "app/"), code=1)
            lossy("publish", "app/", "--set", "a=8", "--canary", 1)
            lossy("promote", "app/")
            lossy("retention", "app/", 9)
            self.assertEqual([one["state"] for one in ctl.json("config", "history", "app/")],
                             ["live", "aborted", "aborted"] + ["superseded"] * 5)
            self.assertEqual([(base64.b64decode(kv["value"]), kv["version"]) for kv in ctl.json("get", "app/a")["kvs"]],
                             [(b"8", 4)])

            # Only the abort of the rejected release deletes a key.
            ctl("config", "publish", "rejected/", "--set", "a=1")
            rejected = {"release": 2, "digest": hashlib.sha256(b"1:a1:11:b1:1").hexdigest(), "reason": "no"}
            ctl("put", "/config-releases/v1/rejected/#instance/one", json.dumps(
                {"version": 1, "labels": {}, "accepts_canary": True, "release": 1, "digest": "", "rejected": rejected}))
            for deliver in True, False:
                output = lossy("publish", "rejected/", "--set", "b=1", "--wait", "-w", "json", deliver=deliver, code=1,
                               marker=b"request_delete_range")
                self.assertTrue(json.loads(output)["rollout"]["aborted"])
                self.assertEqual(ctl("get", "--prefix", "rejected/"), "rejected/a\n1\n")

            # Retention has removed the evidence, so on etcd the command must not claim either result.
            ctl("config", "retention", "app/", 1)
            lossy("publish", "app/", "--set", "a=9", afterwards=lambda: (rival(10)(), rival(11)()),
                  code=0 if program == SERVER else 7)

    def test_conclave(self):
        self.check(SERVER)

    def test_etcd(self):
        self.check(etcd_program())


if __name__ == "__main__":
    unittest.main()
