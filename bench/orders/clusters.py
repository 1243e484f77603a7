"""Starts three servers of each compared system on the loopback interface. All of them sync writes to disk."""
import json
import re
import shlex
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from workloads.servers import READY_SECONDS, running_cluster, settle

from cluster import eventually
from ports import reserve_port
from server import Server

SIZE = 3
ZOOKEEPER_JAR = "/usr/share/java/zookeeper.jar"


class Cluster(NamedTuple):
    endpoints: str
    version: str  # as the running server reports it


class Links(NamedTuple):
    """The network between the servers."""
    proxy: Path  # delay_proxy
    delay_ms: float  # in each direction

    def route(self, cleanup: ExitStack, port: int) -> int:
        """Returns the port through which the other servers reach `port`."""
        if not self.delay_ms:
            return port
        front: int = reserve_port()
        command = [str(argument) for argument in (self.proxy, round(1000 * self.delay_ms), front, port)]
        process = cleanup.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        cleanup.callback(process.kill)
        if not process.stdout or not process.stdout.readline():
            raise RuntimeError(f"{self.proxy} did not start")
        return front


def get_json(server: Server, path: str) -> Any:
    with closing(server.connect()) as connection:
        connection.request("GET", path)
        return json.load(connection.getresponse())


@contextmanager
def etcd_compatible(program: Path, links: Links) -> Iterator[Cluster]:
    template = shlex.quote(str(program)) + " {flags}"
    with ExitStack() as proxies, running_cluster(template, SIZE, partial(links.route, proxies)) as members:
        settle(members)
        release = re.search(r'conclave_build_info{.*?version="(.*?)"', members[0].metrics())
        version = f"Conclave {release[1]}" if release else "etcd " + get_json(members[0], "/version")["etcdserver"]
        yield Cluster(",".join(member.url for member in members), version)


class Peer(Server):
    """A server that does not take etcd's flags. `gossip_port` is for ZooKeeper's elections and Consul's Serf."""

    def __init__(self, program: str) -> None:
        super().__init__(program)
        self.gossip_port = reserve_port()

    def command(self) -> list[str]:
        return [self.program, *self.flags]

    def write(self, name: str, text: str) -> str:
        Path(self.folder, name).write_text(text)
        return f"{self.folder}/{name}"

    def assert_running(self) -> None:
        if fate := self.fate():
            raise RuntimeError(self.program + fate)


def zookeeper_command(server: Peer, word: bytes) -> str:
    server.assert_running()
    with socket.create_connection(("127.0.0.1", server.port), 5) as connection, connection.makefile() as response:
        connection.sendall(word)
        return response.read()


@contextmanager
def zookeeper(links: Links) -> Iterator[Cluster]:
    """The endpoint is the leader. The tick and the two limits are those of Debian's zoo.cfg."""
    with ExitStack() as cleanup:
        servers = {number: cleanup.push(Peer("java")) for number in range(1, SIZE + 1)}
        routes = {number: links.route(cleanup, server.peer_port) for number, server in servers.items()}
        for number, server in servers.items():
            ports = routes | {number: server.peer_port}  # a server listens on its own entry
            settings = ["tickTime=2000", "initLimit=10", "syncLimit=5", f"dataDir={server.folder}",
                        "clientPortAddress=127.0.0.1", f"clientPort={server.port}", "maxClientCnxns=0",
                        "admin.enableServer=false", "4lw.commands.whitelist=srvr,envi",
                        *(f"server.{n}=127.0.0.1:{ports[n]}:{peer.gossip_port}" for n, peer in servers.items())]
            server.write("myid", str(number))
            server.flags = ["-cp", ZOOKEEPER_JAR, "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                            server.write("zoo.cfg", "\n".join(settings))]
            server.start(wait=False)

        def ready_leader() -> Peer | None:
            modes = {server: re.findall(r"Mode: (\w+)", zookeeper_command(server, b"srvr")) for server in servers.values()}
            return next((server for server, mode in modes.items() if mode == ["leader"] and all(modes.values())), None)

        leader = eventually(ready_leader, READY_SECONDS, "ZooKeeper's leader and followers")
        facts = dict(re.findall(r"(\S+)=([\d.]+)", zookeeper_command(leader, b"envi")))
        yield Cluster(f"127.0.0.1:{leader.port}", f"ZooKeeper {facts['zookeeper.version']} on Java {facts['java.version']}")


@contextmanager
def consul(program: Path) -> Iterator[Cluster]:
    """The endpoint is the leader. raft_multiplier has the value that Consul recommends for production."""
    with ExitStack() as cleanup:
        servers = [cleanup.push(Peer(str(program))) for _ in range(SIZE)]
        for number, server in enumerate(servers):
            settings = {"server": True, "bootstrap_expect": SIZE, "node_name": f"m{number}", "bind_addr": "127.0.0.1",
                        "data_dir": f"{server.folder}/data", "log_level": "warn", "disable_update_check": True,
                        "retry_join": [f"127.0.0.1:{peer.gossip_port}" for peer in servers], "retry_interval": "200ms",
                        "ports": {"http": server.port, "server": server.peer_port, "serf_lan": server.gossip_port,
                                  "serf_wan": -1, "dns": -1, "grpc": -1},
                        "performance": {"raft_multiplier": 1}, "limits": {"http_max_conns_per_client": 10000}}
            server.flags = ["agent", "-config-file", server.write("consul.json", json.dumps(settings))]
            server.start(wait=False)

        def ready_leader() -> Peer | None:
            for server in servers:
                server.assert_running()
            voters = [peer for peer in get_json(servers[0], "/v1/operator/raft/configuration")["Servers"] if peer["Voter"]]
            healthy = get_json(servers[0], "/v1/health/state/passing")  # a session needs its node's health check
            if len(voters) != SIZE or len(healthy) != SIZE:
                return None
            return next((servers[int(peer["Node"][1:])] for peer in voters if peer["Leader"]), None)

        leader = eventually(ready_leader, READY_SECONDS, "Consul's leader and followers")
        yield Cluster(f"127.0.0.1:{leader.port}", "Consul " + get_json(leader, "/v1/agent/self")["Config"]["Version"])
