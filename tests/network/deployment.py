"""Three members with TLS and authentication, a TCP load balancer and services on the SDK, each on its own host."""
import http.client
import os
import signal
import ssl
import subprocess
import time
from collections import Counter
from itertools import pairwise
from pathlib import Path
from typing import Any

import accounts
from certificates import Authority
from cluster import eventually
from namespaces import Network
from server import Server, unb64

MEMBERS = ["m0", "m1", "m2"]
WORKERS = ["w0", "w1", "w2"]


class Member(Server):
    def __init__(self, program: str, name: str, network: Network, authority: Authority) -> None:
        super().__init__(program)
        self.name, self.network, self.address = name, network, network.add(name)
        self.context = ssl.create_default_context(cafile=authority.cert)
        cert, key = authority.create(name, f"/CN={name}", "-CA", authority.cert, "-CAkey", authority.key,
                                     "-addext", "basicConstraints=CA:FALSE",
                                     "-addext", f"subjectAltName=IP:{self.address},DNS:{name}.test,DNS:lb.test")
        self.flags = [f"--cert-file={cert}", f"--key-file={key}", f"--peer-cert-file={cert}", f"--peer-key-file={key}",
                      f"--peer-trusted-ca-file={authority.cert}", "--peer-client-cert-auth"]

    def command(self) -> list[str]:
        client, peer = f"https://{self.address}:2379", f"https://{self.address}:2380"
        initial = ",".join(f"{name}=https://{self.network.addresses[name]}:2380" for name in MEMBERS)
        return [*self.network.on(self.name), self.program, "--name", self.name, "--data-dir", f"{self.folder}/data",
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", initial, *self.flags]

    def connect(self, timeout: float = 5) -> http.client.HTTPConnection:
        return http.client.HTTPSConnection(self.address, 2379, timeout=timeout, context=self.context)

    def call(self, path: str, /, **request: Any) -> accounts.Json:
        """Calls as root, with a new login if the member no longer accepts the token."""
        if self.post("/v3/auth/user/list", {})[0] != 200:
            self.headers.clear()
            accounts.act_as("root", self)
        return accounts.call(self, path, **request)

    def leads(self) -> bool:
        status = self.call("maintenance/status")
        return status.get("leader") == status["header"]["member_id"]

    def restart(self) -> None:
        assert self.kill(signal.SIGTERM) in (0, -signal.SIGTERM), self.fate()
        self.start()


class Service:
    """One process of network_service.cc."""

    def __init__(self, name: str, command: list[str], environment: dict[str, str]) -> None:
        self.name, self.output = name, Path(f"/run/{name}.log")
        with self.output.open("w") as output:
            self.process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=output, bufsize=0)
        self.reader = self.output.open()
        self.partial = ""
        self.seen: dict[str, list[tuple[float, str]]] = {}

    def events(self, kind: str, since: float = 0) -> list[tuple[float, str]]:
        *lines, self.partial = (self.partial + self.reader.read()).split("\n")
        for at, event, text in (line.split(" ", 2) for line in lines):
            self.seen.setdefault(event, []).append((float(at), text.strip()))
        return [event for event in self.seen.get(kind, []) if event[0] >= since]

    def wait(self, kind: str, since: float = 0, text: str | None = None, seconds: float = 60) -> float:
        """Returns the time from `since` to the first such event."""
        return eventually(lambda: [at for at, found in self.events(kind, since) if text in (None, found)],
                          seconds, f"{self.name} reports {kind} {text or ''}")[0] - since

    def proceed(self) -> None:
        since = time.monotonic()
        assert self.process.stdin
        self.process.stdin.write(b"\n")
        self.wait("ready", since)

    def stop(self) -> None:
        if self.process.returncode is None:
            self.process.communicate(timeout=120)
            assert self.process.returncode == 0, f"{self.name} exited with {self.process.returncode}"


class Deployment:
    def __init__(self, server: str, service: str) -> None:
        self.program, self.network, self.authority = service, Network(), Authority("/run")
        self.members = [Member(server, name, self.network, self.authority) for name in MEMBERS]
        self.services: dict[str, Service] = {}

    def start(self) -> None:
        """The order workers run in every scenario. The last one connects through the load balancer."""
        self.start_members()
        for user in "app", "rotated":
            accounts.add_user(self.members[0], user, readwrite=accounts.span("/", "b"))
            Path(f"/run/{user}.password").write_text(accounts.password(user))
        accounts.enable_auth(self.members[0])
        Path("/run/haproxy.cfg").write_text(
            f"global\n maxconn 200\nlisten members\n mode tcp\n bind {self.network.add('lb')}:2379\n balance roundrobin\n"
            " option redispatch 1\n timeout connect 1s\n timeout client 1m\n timeout server 1m\n"
            + "".join(f" server {member.name} {member.address}:2379\n" for member in self.members))
        self.balancer = subprocess.Popen([*self.network.on("lb"), "haproxy", "-db", "-f", "/run/haproxy.cfg"])
        for name, endpoints in zip(WORKERS, (MEMBERS, MEMBERS, ["lb"]), strict=True):
            self.run(name, "orders", name, endpoints)
        self.wait_for_orders()

    def start_members(self) -> None:
        for member in self.members:
            member.start(wait=False)
        for member in self.members:
            member.wait_ready()

    def run(self, name: str, role: str, argument: object = "", endpoints: list[str] = MEMBERS, user: str = "app") -> Service:
        self.network.add(name)
        environment = {key: value for key, value in os.environ.items()
                       if key in ("PATH", "OPENSSL_CONF") or key.endswith("SAN_OPTIONS")}
        environment.update(CONCLAVE_ENDPOINTS=",".join(f"https://{host}.test:2379" for host in endpoints),
                           CONCLAVE_CA_FILE=self.authority.cert, CONCLAVE_USER=user,
                           CONCLAVE_PASSWORD_FILE=f"/run/{user}.password")
        self.services[name] = Service(name, [*self.network.on(name), self.program, role, str(argument)], environment)
        self.services[name].wait("ready", seconds=240)
        return self.services[name]

    def leader(self) -> Member:
        return eventually(lambda: next(filter(Member.leads, self.members), None), 30, "a leader")

    def read(self, prefix: str) -> list[accounts.Json]:
        return self.members[0].call("kv/range", **accounts.prefix(prefix)).get("kvs", [])

    def events(self, kind: str, since: float = 0) -> list[tuple[float, str]]:
        return sorted(event for service in self.services.values() for event in service.events(kind, since))

    def expect_none(self, *kinds: str) -> None:
        found = [f"{name}: {kind}: {text}" for name, service in self.services.items() for kind in kinds
                 for _, text in service.events(kind)]
        assert not found, f"{len(found)} unexpected events: {found[:5]}"

    def wait_for_orders(self) -> None:
        since = time.monotonic()
        for name in WORKERS:
            self.services[name].wait("written", since)

    def wait_for_catch_up(self) -> None:
        def applied() -> list[int]:
            return [int(member.call("maintenance/status")["raftAppliedIndex"]) for member in self.members]

        target = max(eventually(applied, 30, "all members respond"))
        eventually(lambda: min(applied()) >= target, 30, "all members catch up")

    def stop_and_check(self) -> None:
        """Checks for one holder at a time, rising tokens, and no lost or doubled order."""
        self.wait_for_orders()
        for service in self.services.values():
            service.stop()
        # Holders report at both ends of a hold, so an overlap shows as a falling token.
        held = sorted((at, int(token), name) for name in WORKERS for at, token in self.services[name].events("held"))
        for before, after in pairwise(held):
            assert before[1] < after[1] or before[1:] == after[1:], f"two holders: {before}, {after}"
        written = sorted(self.read("app/orders/"), key=lambda kv: int(kv["mod_revision"]))
        tokens = [int(unb64(kv["value"])) for kv in written]
        assert tokens == sorted(set(tokens)), "the tokens of the written orders do not rise"

        stored = Counter({unb64(kv["key"]).removeprefix("app/orders/"): int(kv["version"]) for kv in written})
        assert set(stored) == {order for _, order in self.events("written")}, "acknowledged and stored commits differ"
        for kv in self.read("app/queue/") + self.read("app/direct/"):
            stored[unb64(kv["value"])] += int(kv["version"])
        assert max(stored.values()) == 1, f"doubled orders: {stored.most_common(5)}"
        accepted = {order for _, order in self.events("pushed")}
        unknown = [text.split()[:2] for _, text in self.events("unknown")]
        lost = accepted - set(stored)
        assert len(lost) <= sum(call == "pop" for call, _ in unknown), f"lost orders: {lost}"  # pop is at most once
        refused = set(stored) - accepted - {order for _, order in unknown}
        assert not refused, f"orders that were reported as failed are stored: {refused}"
        print(f"{len(stored)} orders, {len(tokens)} holds, {len(unknown)} unknown outcomes, {len(lost)} lost by them")

    def print_logs(self) -> None:
        for member in self.members:
            print(f"--- {member.name}\n{member.log()[-1500:]}")
        for name, service in self.services.items():
            lines = [line for line in service.output.read_text().splitlines()
                     if line.split()[1] not in ("held", "pushed", "written")]
            print(f"--- {name}", *lines[-20:], sep="\n", flush=True)
