#!/usr/bin/env python3
"""late_server.py SERVER PROGRAMS [SECONDS]

Starts the programs that the SDK's interface was drawn up with (sdk/cpp/tests/api, sdk/c/tests/api) while there is no
server, and the server SECONDS later. Each ends in the state it promises. One that gives up in the meantime must say why
and exit with 1; it is started again, as a service manager would.
"""
import os, signal, subprocess, sys, threading, time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from accounts import values_below
from cluster import eventually
from server import Server, b64

LIMIT = 60  # seconds for anything to come true on a busy machine


class Supervised:
    """A program, started again whenever it exits with 1."""

    def __init__(self, folder, name, environment):
        self.name, self.text, self.gave_up, self.code = name, "", 0, None
        self.command, self.environment, self.process = os.path.join(folder, name), environment, None
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while True:
            self.process = subprocess.Popen([self.command], env=self.environment, text=True, stdin=subprocess.DEVNULL,
                                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            said = ""
            for line in self.process.stdout:
                said += line
                self.text += line
            code = self.process.wait()
            if code != 1 or not said.strip():  # the end, or a failure in silence
                self.code = code
                return
            self.gave_up += 1
            time.sleep(0.1)

    def fate(self):
        return f"{self.name}: exit status {self.code}, gave up {self.gave_up} times, said:\n{self.text[-3000:]}"


def until(what, ready, programs):
    eventually(ready, LIMIT, lambda: "\n".join([what, *(program.fate() for program in programs)]), tolerated=())


def main(server_program, folder, delay):
    with Server(server_program) as server:
        def put(key, value):
            assert server.post("/v3/kv/put", {"key": b64(key), "value": b64(value)})[0] == 200, key

        put("config/orders/banks", "north, south")
        put("config/orders/workers", "4")
        put("tenants/acme", "2")
        put("/services/payments/p1",
            '{"v": 1, "id": "p1", "service": "payments", "address": "10.0.0.9", "port": 80, "zone": "eu-1a"}')
        server.kill()

        environment = {**os.environ, "CONCLAVE_TEST_PORT": str(server.port)}
        environment.pop("CONCLAVE_ENDPOINTS", None)
        names = ("c_pay", "c_register", "config", "discover", "elect", "lock", "reconcile", "register")
        programs = {name: Supervised(folder, name, environment) for name in names}
        everyone = programs.values()

        def said(name, text):
            return lambda: text in programs[name].text

        def ended_well(name):
            return lambda: programs[name].code == 0

        try:
            time.sleep(delay)
            for program in everyone:
                if program.code is not None:
                    sys.exit("without a server: " + program.fate())
            server.start()
            until("both registrations", lambda: len(values_below(server, "/services/orders/")) == 2, everyone)
            until("the payment", ended_well("discover"), everyone)
            assert "http://10.0.0.9:80/charge took order-42" in programs["discover"].text, programs["discover"].fate()
            until("the order", ended_well("lock"), everyone)
            assert values_below(server, "orders/42/") == {"orders/42/state": "done"}, values_below(server, "orders/42/")
            until("the lock from C", ended_well("c_pay"), everyone)
            until("the leader", said("elect", "leader: 10.0.0.7:8080"), everyone)
            until("its work", said("elect", "leads with "), everyone)
            until("the tenant", said("reconcile", "scaled tenants/acme to 2"), everyone)
            until("the tenant's update", lambda: values_below(server, "tenants/") == {"tenants/acme": "2\n"}, everyone)

            workers = 4

            def told_of_workers():  # nobody tells when it has its first set
                nonlocal workers
                workers = 12 - workers
                put("config/orders/workers", str(workers))
                time.sleep(0.5)
                return " -> " in programs["config"].text
            until("the new configuration", told_of_workers, everyone)

            for program in everyone:
                if program.code is None:
                    program.process.send_signal(signal.SIGTERM)
            until("the end of all", lambda: all(program.code == 0 for program in everyone), everyone)
            assert "server stopped" in programs["register"].text, programs["register"].fate()
            for prefix in ("/services/orders/", "elections/", "locks/"):
                until("nothing left below " + prefix, lambda: not values_below(server, prefix), everyone)
        finally:
            for program in everyone:
                if program.code is None and program.process:
                    program.process.kill()
    print(f"{len(programs)} programs, the server {delay} s later; started again: " +
          (", ".join(f"{program.name} {program.gave_up}x" for program in everyone if program.gave_up) or "none"))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], float(sys.argv[3]) if len(sys.argv) > 3 else 30)
