"""service list, show, watch, drain, undrain, weight and register."""
import http.server
import socket
import threading
import unittest

from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, ClusterTest, Ctl, read_until
from ports import reserve_port


class StatusHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(b"body")

    def log_message(self, *_):
        pass


class Service(ClusterTest):
    def instance(self, name, **wanted):
        """Waits until the service's only instance has these fields."""
        def matching():
            (found,) = self.ctl.json("service", "show", name)
            assert wanted.items() <= found.items(), found
            return found
        return eventually(matching, TIMEOUT, f"{name} has {wanted}")

    def register(self, name, *arguments):
        return self.ctl.start(self, "service", "register", name, "10.0.0.7:8080", "--no-wait", *arguments)

    def test_instance_is_registered_while_the_command_runs(self):
        process = self.register("run", "--version=2.1", "--zone=a", "--weight=7", "--meta=x=1, 2", "--meta", "y=\x1b[2J",
                                "--", "sh", "-c", "echo $CONCLAVE_SERVICE_ID; read line; exit 3")
        found = self.instance("run", address="10.0.0.7:8080", version="2.1", zone="a", weight=7, usable=True,
                              metadata={"x": "1, 2", "y": "\x1b[2J"})
        self.assertIn({"service": "run", "instances": 1, "usable": 1}, self.ctl.json("service", "list"))
        self.assertIn("y=\\x1b[2J", self.ctl("service", "show", "run", "-w", "table"))
        self.assertEqual(process.communicate(b"\n", TIMEOUT)[0].decode(), found["id"] + "\n")
        self.assertEqual(process.returncode, 3)
        self.assertIn("has no instances", self.ctl.fails(1, "service", "show", "run"))

    def test_sigterm_drains_before_the_command_gets_it(self):
        # The command reports the state of its record at the time of the signal.
        script = "trap '\"$@\" get /services/term/a; echo stopped; exit 0' TERM; echo up; while :; do sleep 0.05; done"
        process = self.register("term", "--id=a", "--drain-time=100ms", "--", "sh", "-c", script, "sh", *self.ctl.command)
        read_until(process.stdout.fileno(), b"up\n")
        read_until(process.stderr.fileno(), b"term: registered")
        process.terminate()
        self.assertEqual((process.communicate(timeout=TIMEOUT)[0], process.returncode), (b"stopped\n", 0))

    def test_the_command_keeps_running_while_the_instance_is_draining(self):
        process = self.register("drains", "--drain-time=1h", "--", "cat")
        read_until(process.stderr.fileno(), b"drains: registered")
        process.terminate()
        self.instance("drains", draining=True)
        self.assertEqual((process.communicate(b"served", TIMEOUT)[0], process.returncode), (b"served", 0))
        self.assertIn("has no instances", self.ctl.fails(1, "service", "show", "drains"))

    def test_http_and_tcp_checks(self):
        port = reserve_port()
        self.register("http", f"--check=HTTP://127.0.0.1:{port}/", "--check-interval=50ms")
        self.register("tcp", f"--check=tcp://127.0.0.1:{port}", "--check-interval=50ms")
        for name in ("http", "tcp"):
            self.instance(name, health="critical", usable=False)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", port), StatusHandler))
        server.status = 200
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        for name in ("http", "tcp"):
            self.instance(name, health="passing", usable=True)
        for server.status, health in ((429, "warning"), (503, "critical")):
            self.instance("http", health=health, reason=f"HTTP status {server.status}")

    def start_waiting(self, name, address, script, *options):
        process = self.ctl.start(self, "service", "register", name, address, *options, "--", "sh", "-c", script)
        read_until(process.stderr.fileno(), f"{name}: waiting for {address} to accept a TCP connection (use --no-wait".encode())
        return process

    def test_instance_is_registered_once_its_port_accepts_a_connection(self):
        for name, host in (("ip", "127.0.0.1"), ("name", "localhost")):
            port = reserve_port()
            process = self.start_waiting(name, f"{host}:{port}", "echo $CONCLAVE_SERVICE_ID; cat")
            printed = read_until(process.stdout.fileno(), b"\n").decode().strip()
            self.assertIn("has no instances", self.ctl.fails(1, "service", "show", name))
            with socket.create_server(("127.0.0.1", port)):
                self.instance(name, id=printed, usable=True)

    def test_command_that_exits_during_the_wait_leaves_the_holder_of_its_id_alone(self):
        self.register("early", "--id=a")
        self.instance("early", usable=True)
        record = self.ctl.json("get", "/services/early/a")["kvs"]
        address = f"127.0.0.1:{reserve_port()}"
        process = self.start_waiting("early", address, "read line; exit 3", "--id=a")
        self.assertIn(f"while waiting for {address}", process.communicate(b"\n", TIMEOUT)[1].decode())
        self.assertEqual((process.returncode, self.ctl.json("get", "/services/early/a")["kvs"]), (3, record))

    def test_sigterm_ends_the_wait_and_reaches_the_command_without_a_drain(self):
        port = reserve_port()
        script = "trap 'echo term; read line; exit 4' TERM; echo up; while :; do sleep 0.05; done"
        process = self.start_waiting("ending", f"127.0.0.1:{port}", script, "--drain-time=1h")
        read_until(process.stdout.fileno(), b"up\n")
        process.terminate()
        read_until(process.stdout.fileno(), b"term\n")
        with socket.create_server(("127.0.0.1", port)):
            self.ctl.start(self, "service", "register", "witness", f"127.0.0.1:{port}", "--", "cat")
            self.instance("witness", usable=True)
            self.assertIn("has no instances", self.ctl.fails(1, "service", "show", "ending"))
            self.assertIn(b"ended before the instance was registered", process.communicate(b"\n", TIMEOUT)[1])
        self.assertEqual(process.returncode, 4)

    def test_exit_does_not_wait_for_a_connection_attempt(self):
        with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
            result = self.ctl.run("service", "register", "full", f"127.0.0.1:{full.getsockname()[1]}", "--check-timeout=1h",
                                  "--", "sh", "-c", "sleep 0.2; exit 3", code=3)
        self.assertIn("while waiting for", result.stderr)
        self.assertNotIn("cannot deregister", result.stderr)

    def test_overrides_and_watch(self):
        watch = self.ctl.start(self, "service", "watch", "steer")
        process = self.register("steer", "--id=a")

        def expect(line):
            read_until(watch.stdout.fileno(), line.encode())

        expect("added a, 10.0.0.7:8080, passing, active, 100\n")
        for command, state in ((["drain", "steer", "a"], "draining, 100"), (["weight", "steer", "a", 0], "draining, 0"),
                               (["undrain", "steer", "a"], "active, 0"), (["weight", "steer", "a", "reset"], "active, 100")):
            self.assertEqual(self.ctl("service", *command), "OK\n")
            expect(f"changed a, 10.0.0.7:8080, passing, {state}")
        self.assertEqual(self.ctl("get", "/service-overrides/steer/", "--prefix"), "")
        self.ctl("service", "drain", "steer", "a")
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 0)
        expect("removed a,")
        self.assertIn("not registered", self.ctl.fails(1, "service", "drain", "steer", "a"))
        self.ctl("service", "undrain", "steer", "a")
        self.assertEqual(self.ctl("get", "/service-overrides/steer/", "--prefix"), "")
        self.ctl.fails(128, "service", "weight", "steer", "a", 65536)
        self.register("steer", "--id=b", "--zone=north")
        expect("added b, 10.0.0.7:8080, passing, active, 100, -, north\n")

    def test_command_starts_during_an_outage_and_is_registered_afterwards(self):
        with Cluster(SERVER, 1) as cluster:
            (member,) = cluster
            member.kill()
            process = Ctl(cluster).start(self, "service", "register", "late", "[fd00::7]:80", "--no-wait",
                                         "--", "sh", "-c", "echo up; cat")
            read_until(process.stdout.fileno(), b"up\n")
            read_until(process.stderr.fileno(), str(member.port).encode())
            member.start()
            read_until(process.stderr.fileno(), b"late: registered")
            self.assertIn("[fd00::7]:80", Ctl(cluster)("service", "show", "late"))

    def test_bad_arguments_start_nothing(self):
        for arguments in (["a", "host"], ["a", "http://host:80"], ["a", "host:0"], ["a", "0.0.0.0:80"], ["a/b", "h:80"],
                          ["a", "h:80", "--check=file:///check"], ["a", "h:80", "--check=tcp://127.0.0.1"],
                          ["a", "h:80", "--meta=x"], ["a", "h:80", "--weight=4294967297"], ["a", "h:80", "--ttl=0"], ["a"],
                          ["a", "127.0.0.1:80", "--check-timeout=0s"]):
            self.assertEqual(self.ctl.run("service", "register", *arguments, "--", "echo", "ran", code=128).stdout, "")


if __name__ == "__main__":
    unittest.main()
