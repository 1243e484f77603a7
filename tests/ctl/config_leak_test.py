"""A marked secret goes through every step of a release, and is then found nowhere."""
import base64
import os
import subprocess
import unittest
from pathlib import Path

from cluster import eventually
from config_harness import PrefixTest
from ctl_harness import TIMEOUT, url
from encryption.age_keys import AgeKey, reveals

MARK = "Zq7marked0s3cretXf2a"
CONTROL = "Yk4published0plainWd9b"  # shows that the search can read each store
OWN, COMMON = "config/orders/", "config/common/"


class Leaks(PrefixTest):
    def setUp(self):
        super().setUp()
        self.key = AgeKey(self.directory / "orders.key")
        self.outputs = []

    def step(self, *arguments, stdin="", code=0):
        done = self.ctl.run(*arguments, stdin=stdin, code=code)
        self.outputs.append((arguments, done.stdout + done.stderr))
        return done.stdout + done.stderr

    def publish(self, layer, document, *options, code=0):
        return self.step("config", "publish", layer, "app.yaml=/dev/stdin", "--encrypt-to", self.key.recipient, *options,
                         stdin=document, code=code)

    def inspect(self):
        for layer in (OWN, COMMON):
            for command in ("status", "history", "get"):
                for output in ("simple", "json"):
                    self.step("config", command, layer, "-w", output)
        self.step("config", "get", OWN, "--inherits", COMMON)
        return self.step("get", "--prefix", "")

    def start_service(self, name):
        log = self.directory / f"{name}.log"
        with log.open("wb") as output:
            process = self.enterContext(subprocess.Popen(
                [os.environ["TEST_SECRET_SERVICE"], name, self.key.path, self.directory / f"{name}.cache"], stdout=output,
                stderr=output, env=self.ctl.env | {"CONCLAVE_ENDPOINTS": url(self.members[0])}))
        self.addCleanup(process.kill)
        eventually(lambda: "started" in log.read_text() or process.poll() is not None, TIMEOUT, f"the start of {name}")
        self.assertIn(f"started with a password of {len(MARK)} bytes", log.read_text())
        return process

    def test_the_search_finds_every_alignment(self):
        for before in ("", "a", "ab"):
            self.assertTrue(reveals(base64.b64encode(f"{before}{MARK}z".encode()), MARK))

    def test_a_secret_is_found_nowhere(self):
        self.step("config", "publish", COMMON, "--set", f"app.yaml=password: {CONTROL}")
        self.publish(OWN, f"password: {MARK}")
        services = [self.start_service(name) for name in ("one", "two")]

        canary = ("--canary-label", "name=one", "--wait")
        for layer, document, reason in ((OWN, f"password: weak-{MARK}", "is too short"),
                                        (OWN, f"password: throws-{MARK}", "threw std::runtime_error"),
                                        (OWN, f"password: [{MARK}]", "password"),
                                        (OWN, f"password: !{MARK} x", "line 1"),
                                        (COMMON, f"pin: {MARK}", "pin")):
            self.assertIn(reason, self.publish(layer, document, *canary, code=1))
        self.assertIn("is too short", self.publish(OWN, f"password: weak-{MARK}", "--wait", code=1))
        self.publish(OWN, f"password: weak-{MARK}")
        self.step("config", "publish", OWN, "--wait", code=1)
        self.inspect()
        self.step("config", "rollback", OWN, 1, "--wait")
        self.publish(OWN, f"password: next-{MARK}\n{MARK}: unread", *canary)
        self.inspect()
        self.step("config", "promote", OWN, "--wait")
        self.step("config", "diff", OWN, 1, 2)
        self.step("config", "rollback", OWN, 1, "--wait")
        self.step("backup", "run", "--location", self.directory / "backups")
        self.assertIn(CONTROL, self.inspect())
        for service in services:
            service.terminate()
            self.assertEqual(service.wait(TIMEOUT), 0)
        self.members[0].kill()

        def files(directory, pattern="*"):
            return [(path, path.read_bytes()) for path in Path(directory).rglob(pattern) if path.is_file()]

        for store in (files(self.members[0].data), files(self.directory / "backups"), files(self.directory, "*.cache")):
            self.assertTrue(any(reveals(data, CONTROL) for _, data in store), [path for path, _ in store])
        for expected in ("rejected: ", "cannot reconnect with", "no field reads"):
            self.assertIn(expected, (self.directory / "one.log").read_text())
        everything = files(self.cluster.folder) + files(self.directory) + self.outputs
        self.assertEqual([place for place, data in everything if reveals(data, MARK)], [])


if __name__ == "__main__":
    unittest.main()
