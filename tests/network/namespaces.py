"""A private network of hosts on one bridge, with packet filters and a DNS server."""
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterable
from pathlib import Path

CONTROLLER = "192.0.2.254"  # the test itself, which no fault affects
UNSHARE = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]


def run(*command: str, script: str = "") -> None:
    subprocess.run(command, input=script, text=True, check=True, timeout=60)


def isolate(test: str) -> None:
    """Restarts this program as PID 1 of new namespaces. All processes, links and files vanish when it ends."""
    if os.environ.get("ISOLATED_NETWORK_TEST") != test or os.getpid() != 1:
        os.environ.update(ISOLATED_NETWORK_TEST=test, PATH=os.environ["PATH"] + ":/usr/sbin:/sbin")
        trial = "ip link add type bridge; ip link add type veth; nft add table ip trial"
        probe = subprocess.run([*UNSHARE, "sh", "-ec", trial], capture_output=True, text=True, check=False)
        assert probe.returncode != 127, f"run scripts/install-deps: {probe.stderr}"
        if probe.returncode != 0:
            print(f"SKIPPED: {test}: network namespaces are unavailable: {' '.join(probe.stderr.split())}")
            sys.exit(77)
        os.execvp("unshare", [*UNSHARE, sys.executable, "-B", *sys.argv])
    resolver = Path("/etc/resolv.conf").resolve()
    run("mount", "-n", "-t", "tmpfs", "tmpfs", "/run")
    tempfile.tempdir = "/run"
    if resolver.is_relative_to("/run"):  # systemd-resolved
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    for name, text in ("resolv.conf", f"nameserver {CONTROLLER}\n"), ("nsswitch.conf", "hosts: dns\n"):
        Path(f"/run/private-{name}").write_text(text)
        run("mount", "-n", "--bind", f"/run/private-{name}", f"/etc/{name}")


class Network:
    """The host NAME resolves as NAME.test, unless it is in `hanging`."""

    def __init__(self) -> None:
        assert os.getpid() == 1, "call isolate() first"
        self.addresses: dict[str, str] = {}
        self.loss: dict[tuple[str, str], int] = {}  # percent by sender and receiver
        self.forgotten: set[tuple[str, int]] = set()  # connections, by their client's address and port
        self.hanging: set[str] = set()
        self.unanswered = 0
        run("ip", "-batch", "-", script="link set lo up\nlink add switch address 02:00:00:00:00:01 up type bridge\n"
                                        f"address add {CONTROLLER}/24 dev switch\n")
        self.dns = socket.socket(type=socket.SOCK_DGRAM)
        self.dns.bind((CONTROLLER, 53))
        threading.Thread(target=self.serve_dns, daemon=True).start()

    def add(self, host: str) -> str:
        address = self.addresses[host] = f"192.0.2.{len(self.addresses) + 1}"
        run("ip", "netns", "add", host)
        run("ip", "link", "add", f"to-{host}", "up", "master", "switch", "type", "veth", "peer", "eth0", "netns", host)
        run(*self.on(host), "ip", "-batch", "-",
            script=f"link set lo up\nlink set eth0 up\naddress add {address}/24 dev eth0\n")
        return address

    @staticmethod
    def on(host: str) -> list[str]:
        return ["nsenter", f"--net=/run/netns/{host}"]

    def drop(self, senders: list[str], receivers: list[str], percent: int = 100) -> None:
        self.loss.update({(sender, receiver): percent for sender in senders for receiver in receivers})
        self.install(receivers)

    def cut(self, hosts: list[str], peers: list[str]) -> None:
        self.drop(hosts, peers)
        self.drop(peers, hosts)

    def forget_connections(self, client: str, servers: list[str]) -> None:
        """The open connections of `client` carry nothing any more, as after a restart of a NAT. New ones work."""
        listed = subprocess.check_output([*self.on(client), "cat", "/proc/self/net/tcp"], text=True).splitlines()[1:]
        self.forgotten |= {(self.addresses[client], int(line.split()[1].split(":")[1], 16)) for line in listed}
        self.install(servers)

    def throttle(self, host: str, bytes_per_second: int) -> None:
        """Limits what `host` sends. heal() does not undo this."""
        run(*self.on(host), "tc", "qdisc", "add", "dev", "eth0", "root", "tbf",
            "rate", f"{bytes_per_second}bps", "burst", "16k", "latency", "1s")

    def heal(self, *hosts: str) -> None:
        """Removes the faults of these hosts' links, or all faults."""
        self.loss = {link: percent for link, percent in self.loss.items() if hosts and not set(link) & set(hosts)}
        self.forgotten = set()
        self.install(self.addresses)

    def install(self, receivers: Iterable[str]) -> None:
        """Packets are dropped on arrival, so that the sender gets no error."""
        for host in receivers:
            rules = "".join(f"ip saddr {self.addresses[sender]} numgen random mod 100 <= {percent - 1} drop; "
                            for (sender, receiver), percent in self.loss.items() if receiver == host)
            rules += "".join(f"ip saddr {address} tcp sport {port} drop; " for address, port in self.forgotten)
            run(*self.on(host), "nft",
                f"flush ruleset; table ip faults {{ chain arrivals {{ type filter hook input priority 0; {rules} }}; }}")

    def resolve(self, name: str) -> str | None:
        return self.addresses.get(name.partition(".")[0])

    def serve_dns(self) -> None:
        while True:
            query, sender = self.dns.recvfrom(512)
            labels, end = [], 12
            while size := query[end]:
                labels.append(query[end + 1:end + 1 + size].decode())
                end += 1 + size
            if labels[0] in self.hanging:
                self.unanswered += 1
                continue
            question = query[12:end + 5]
            address = self.resolve(".".join(labels))
            answer = b""
            if address and question.endswith(b"\0\1\0\1"):  # type A, class IN
                answer = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
            flags = 0x8180 if address else 0x8183  # NXDOMAIN
            self.dns.sendto(query[:2] + struct.pack("!5H", flags, 1, bool(answer), 0, 0) + question + answer, sender)
