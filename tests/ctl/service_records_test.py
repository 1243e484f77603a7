"""Tags, other registries, unreadable records, overrides, duplicate IDs and the health log."""
import json
import signal
import socket
import unittest

from ctl_harness import TIMEOUT, ClusterTest, read_until
from ports import reserve_port
from server import suspend

KRATOS = json.dumps({"id": "a", "name": "shop", "version": "v1", "metadata": None, "endpoints": ["grpc://10.0.0.7:9000"]})


class Records(ClusterTest):
    def register(self, name, *options):
        process = self.ctl.start(self, "service", "register", name, "10.0.0.7:80", "--ttl=600", *options)
        read_until(process.stderr.fileno(), b": registered")
        return process

    def test_tags_are_kept_verbatim_and_match_in_any_letter_case(self):
        rule = "traefik.http.routers.web.rule=Host(`a`, `b`)"
        self.register("web", "--id=a")
        self.assertNotIn("tags", self.ctl("service", "show", "web", "-w", "table").lower())
        self.register("web", "--id=b", "--tag", rule, "--tag= Blue\r")
        self.assertEqual([found["tags"] for found in self.ctl.json("service", "show", "web")], [[], [rule, "Blue"]])
        self.assertIn(rule, self.ctl("service", "show", "web", "-w", "table"))
        self.assertEqual(self.ctl.json("service", "list", "--tag=BLUE", "--tag", rule),
                         [{"service": "web", "instances": 1, "usable": 1, "tags": ["Blue", rule]}])
        self.assertIn("with these tags", self.ctl.fails(1, "service", "show", "web", "--tag=blue", "--tag=green"))
        watch = self.ctl.start(self, "service", "watch", "web", "--tag=blue")
        self.assertRegex(read_until(watch.stdout.fileno(), b"\n"), b"^added b, .* Blue\n")
        for tag in ("", "\udcff", "x" * 70000):
            self.assertIn("tag", self.ctl.fails(128, "service", "register", "web", "h:80", "--tag", tag))

    def test_each_registry_has_its_own_overrides(self):
        prefixes = ["/services", "/micro/registry", "/micro%2Fregistry/", "micro/registry"]
        for prefix in prefixes:
            self.ctl("put", prefix.removesuffix("/") + "/shop/a", KRATOS)
        for drained in prefixes:
            watch = self.ctl.start(self, "service", "watch", "shop", "--registry-prefix", drained)
            read_until(watch.stdout.fileno(), b"added a, 10.0.0.7:9000, passing, active")
            self.ctl("service", "drain", "shop", "a", "--registry-prefix", drained)
            read_until(watch.stdout.fileno(), b"draining")
            for prefix in prefixes:
                self.assertIn({"service": "shop", "instances": 1, "usable": int(prefix != drained)},
                              self.ctl.json("service", "list", "--registry-prefix", prefix))
            self.ctl("service", "undrain", "shop", "a", "--registry-prefix", drained)
        self.ctl("service", "weight", "shop", "a", 5, "--registry-prefix=/micro/registry/")
        self.assertIn('{"weight":5}', self.ctl("get", "/service-overrides/@%2Fmicro%2Fregistry/shop/a"))
        for prefix in ("", " ", "/service-overrides"):
            self.assertIn("--registry-prefix", self.ctl.fails(128, "service", "list", "--registry-prefix", prefix))

    def test_unreadable_records_are_named(self):
        self.ctl("put", "/services/bad/a", '{"port":80}')
        self.ctl("put", "/services//\x1b[2J", KRATOS)
        self.assertIn("/services/bad/a: address: missing", self.ctl.fails(1, "service", "show", "bad"))
        warnings = self.ctl.run("service", "list").stderr
        self.assertIn("/services/bad/a: address: missing", warnings)
        self.assertIn("/services//\\x1b[2J: the key is not /services/<service>/<id>", warnings)
        watch = self.ctl.start(self, "service", "watch", "bad")
        self.assertIn(b"/services/bad/a", read_until(watch.stderr.fileno(), b"address: missing"))

    def test_an_invalid_override_is_named_and_fails_a_drain(self):
        key = "/service-overrides/typo/a"
        self.ctl("put", "/services/typo/a", "h:80")
        self.ctl("put", key, '{"weight":"5"}')
        for command in (["show", "typo"], ["list"]):
            self.assertIn(f"{key}: invalid override: weight:", self.ctl.run("service", *command).stderr)
        self.assertIn(f"{key} is invalid (weight:", self.ctl.fails(1, "service", "drain", "typo", "a"))
        self.ctl("service", "weight", "typo", "a", 5)
        self.assertEqual(self.ctl.run("service", "show", "typo").stderr, "")

    def test_a_wrong_prefix_is_named(self):
        self.assertIn("no services below /service/", self.ctl.run("service", "list", "--registry-prefix=/service").stderr)
        self.assertIn("not registered below /services/", self.ctl.fails(1, "service", "drain", "none", "a"))

    def test_drain_warns_of_records_that_others_own(self):
        own = {"v": 1, "address": "h", "port": 80, "Addr": "h:80"}
        self.ctl("put", "/service-overrides/other/a", "\ufeff{}\r\n")
        for value, cause in (("h:80", "another program"), (KRATOS, "another program"), (json.dumps(own), "another program"),
                             (json.dumps(own | {"start": "gateway-1"}), "was not updated")):
            self.ctl("put", "/services/other/a", value)
            for command in (["drain", "other", "a"], ["weight", "other", "a", 0]):
                done = self.ctl.run("service", *command)
                self.assertEqual(done.stdout, "OK\n")
                self.assertIn(cause, done.stderr)
        self.assertIn("may still use", self.ctl.run("service", "undrain", "other", "a").stderr)  # weight 0 remains
        for command in (["weight", "other", "a", 1], ["weight", "other", "a", "reset"]):
            self.assertEqual(self.ctl.run("service", *command).stderr, "")

    def test_a_drain_reaches_the_record_of_a_stalled_instance(self):
        process = self.register("stalled", "--id=a")
        suspend(process)
        for command, listed in (("drain", False), ("undrain", True)):
            self.assertEqual(self.ctl.run("service", command, "stalled", "a").stderr, "")
            self.assertEqual('"Addr"' in self.ctl("get", "/services/stalled/a"), listed)
        process.send_signal(signal.SIGCONT)

    def test_the_override_of_a_generated_id_is_reported_listed_and_removed(self):
        process = self.register("random")
        generated = self.ctl.json("service", "show", "random")[0]["id"]
        for command in (["drain", "random", generated], ["weight", "random", generated, 5]):
            self.assertIn("once the instance restarts", self.ctl.run("service", *command).stderr)
        self.assertEqual(self.ctl.run("service", "undrain", "random", generated).stderr, "")
        entry = {"service": "random", "id": generated, "override": '{"weight":5}'}
        self.assertEqual(self.ctl.json("service", "overrides", "random"), [entry | {"registered": True}])
        process.terminate()
        process.wait(TIMEOUT)
        self.assertIn(entry | {"registered": False}, self.ctl.json("service", "overrides"))

        self.ctl("put", "/service-overrides/random/\x1b[2J", "\x1b[invalid")
        listing = self.ctl("service", "overrides", "random")
        self.assertEqual((listing.count("missing"), listing.count("\x1b")), (2, 0))
        for name in (generated, "\x1b[2J"):
            self.assertEqual(self.ctl("service", "reset", "random", name), "OK\n")
        self.assertEqual(self.ctl.json("service", "overrides", "random"), [])
        self.assertIn("not registered", self.ctl.fails(1, "service", "reset", "random", generated))

    def test_a_replaced_instance_returns_when_its_id_is_free(self):
        first = self.register("twice", "--id=a", "--zone=first")
        second = self.register("twice", "--id=a", "--zone=second")
        read_until(first.stderr.fileno(), b"same ID")
        second.terminate()
        read_until(first.stderr.fileno(), b"twice: registered")
        self.assertEqual([found["zone"] for found in self.ctl.json("service", "show", "twice")], ["first"])
        first.terminate()
        self.assertEqual(first.wait(TIMEOUT), 0)

    def test_each_change_of_health_is_logged_once(self):
        port = reserve_port()
        process = self.ctl.start(self, "service", "register", "logged", "10.0.0.7:80", "--id=a",
                                 f"--check=tcp://127.0.0.1:{port}", "--check-interval=50ms")
        log = read_until(process.stderr.fileno(), b"logged: registered")
        with socket.create_server(("127.0.0.1", port), backlog=1000):
            log = read_until(process.stderr.fileno(), b"(change 2)", log)
            process.terminate()
            log += process.communicate(timeout=TIMEOUT)[1]
        self.assertRegex("".join(line for line in log.decode().splitlines(True) if "conclavectl: logged: " not in line),
                         r"^conclavectl: /services/logged/a: health is now critical \(change 1\): .+\n"
                         r"conclavectl: /services/logged/a: health is now passing \(change 2\)\n$")


if __name__ == "__main__":
    unittest.main()
