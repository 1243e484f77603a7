#!/usr/bin/env python3
"""TLS between real members: rotation under load, joining, restoring, switching a plain cluster, Unix sockets.

peer_tls_test.py PROGRAM
"""
import base64
import contextlib
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from certificates import Authority
from cluster import Cluster, eventually
from ports import reserve_port
from server import b64

WAIT = 30  # seconds
CHANNELS = 4
HTTP_OK = 200
PUTS_PER_CONNECTION = 20


def secure_url(member):
    return f"https://127.0.0.1:{member.peer_port}"


def set_peer_url(member, url):
    member.flags += ["--listen-peer-urls", url, "--initial-advertise-peer-urls", url]


def set_peer_urls(cluster, url_of):
    for member in cluster:
        set_peer_url(member, url_of(member))
        member.initial = ",".join(f"{other.name}={url_of(other)}" for other in cluster)


def peer_flags(identity, trusted):
    return ["--peer-cert-file", identity.cert, "--peer-key-file", identity.key, "--peer-trusted-ca-file", trusted]


def replace(path, *sources):
    """Replaces a file atomically with the concatenation of `sources`."""
    Path(path + ".new").write_bytes(b"".join(Path(source).read_bytes() for source in sources))
    os.rename(path + ".new", path)


def client_context(trusted, identity=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    for authority in trusted:
        context.load_verify_locations(authority.cert)
    if identity:
        context.load_cert_chain(*identity)
    return context


def connect(port, context):
    return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=WAIT))


def get(port, path, context):
    """Returns the body, or None if the server refuses the TLS connection."""
    try:
        with connect(port, context) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
    except (ssl.SSLError, ConnectionError):
        return None


def metrics(member, name):
    """Returns the metric's values by their label text."""
    text = member.get("/metrics", WAIT)[1]
    return {labels: float(value) for labels, value in re.findall(rf"^{name}{{(.*)}} (\S+)$", text, re.MULTILINE)}


def change_members(member, call, body):
    """Repeats the call during an election or an earlier change."""
    def attempt():
        code, response = member.post(f"/v3/cluster/member/{call}", body, timeout=WAIT)
        assert code == HTTP_OK, response
        return response
    return eventually(attempt, WAIT, f"member {call}")


def wait_connected(cluster):
    peers = len(cluster.members) - 1
    for member in cluster:
        eventually(lambda m=member: sum(metrics(m, "etcd_network_active_peers").values()) == peers, WAIT, "connected peers")


class Writers:
    """One thread per member writes over TLS without retries, and reconnects regularly with the current `context`."""

    def __init__(self, cluster, context):
        self.context, self.stop = context, threading.Event()
        self.connections = dict.fromkeys(cluster, 0)
        self.pool = ThreadPoolExecutor(len(self.connections))
        self.results = [self.pool.submit(self.write, member) for member in cluster]

    def write(self, member):
        puts = 0
        while not self.stop.is_set():
            with connect(member.secure_port, self.context) as connection:
                for _ in range(PUTS_PER_CONNECTION):
                    code, response = member.post("/v3/kv/put", {"key": b64(member.name)}, connection=connection)
                    assert code == HTTP_OK, f"{member.name}: {response}"
                    puts += 1
            self.connections[member] += 1
        return puts

    def wait_reconnected(self):
        """Waits until every writer has completed a connection that began after this call."""
        before = dict(self.connections)
        eventually(lambda: any(result.done() for result in self.results) or
                   all(self.connections[member] >= count + 2 for member, count in before.items()), WAIT, "writes")
        for result in self.results:
            assert not result.done(), result.exception()

    def finish(self):
        """Returns the number of writes, or raises the first failure."""
        self.stop.set()
        self.pool.shutdown()
        return sum(result.result() for result in self.results)


@contextlib.contextmanager
def reloading(cluster, writers, path_of):
    """The body replaces files. Waits until both ports use them and all peer connections are renewed."""
    def reloads(member):
        return member.log().count(f'"msg":"reloaded a TLS file","file":"{path_of(member)}"')

    def renewals(member):
        return metrics(member, "conclave_peer_tls_renewals_total")

    def done(member):
        renewed = all(count >= before[member][1][peer] + CHANNELS for peer, count in renewals(member).items())
        return renewed and reloads(member) >= before[member][0] + 2

    before = {member: (reloads(member), renewals(member)) for member in cluster}
    yield
    eventually(lambda: all(done(member) for member in cluster), WAIT, "reloaded files and renewed connections")
    writers.wait_reconnected()


def rotation_fails_no_request(program, folder):
    old, new = (Authority(tempfile.mkdtemp(dir=folder)) for _ in range(2))
    trusted, crl = f"{folder}/trusted.pem", f"{folder}/crl"
    replace(trusted, old.cert)
    replace(crl, old.revoke(old.issue("unused")))
    # An election would fail requests, so a stall of the machine must not cause one.
    cluster = Cluster(program, flags=["--election-timeout", "2000", "--peer-crl-file", crl, "--client-crl-file", crl])
    set_peer_urls(cluster, secure_url)
    identities = {member: old.issue(member.name) for member in cluster}
    for member, identity in identities.items():
        member.secure_port = reserve_port()
        member.flags += [*peer_flags(identity, trusted), "--trusted-ca-file", trusted,
                         "--cert-file", identity.cert, "--key-file", identity.key,
                         "--listen-client-urls", f"http://127.0.0.1:{member.port},https://127.0.0.1:{member.secure_port}"]
        old.revoke(identity)
    revoked_identity = old.issue("revoked")
    next_crl = old.revoke(revoked_identity)  # also lists the members' first certificates
    revoked = client_context([old, new], revoked_identity)
    old_client = client_context([old, new], old.issue("client"))

    def served(context):
        return [get(member.secure_port, "/version", context) is not None for member in cluster]

    with cluster:
        wait_connected(cluster)
        writers = Writers(cluster, old_client)
        try:
            writers.wait_reconnected()
            with reloading(cluster, writers, lambda _: trusted):
                replace(trusted, old.cert, new.cert)
            with reloading(cluster, writers, lambda member: identities[member].cert):
                for member, identity in identities.items():
                    for path, renewed in zip(identity, new.issue(member.name), strict=True):
                        replace(path, renewed)
            writers.context = client_context([new], new.issue("client"))
            assert all(served(revoked))
            with reloading(cluster, writers, lambda _: crl):
                replace(crl, next_crl)
            assert not any(served(revoked))
            assert all(served(old_client))
            with reloading(cluster, writers, lambda _: trusted):
                replace(trusted, new.cert)
            assert not any(served(old_client))

            replace(trusted)  # an empty file
            for member in cluster:
                eventually(lambda m=member: sum(metrics(m, "conclave_tls_reload_failing").values()) > 1, WAIT, "a failed reload")
                member.await_log(re.escape(f'the old ones stay in use","error":"{trusted}: '))
            writers.wait_reconnected()
        finally:
            puts = writers.finish()
        assert cluster.same_everywhere() == puts + 1
        for member in cluster:
            assert not re.search("peer became inactive|lost a connection|lost an inbound", member.log()), member.log()
            with connect(member.secure_port, writers.context) as connection:
                connection.connect()
                end = ssl.cert_time_to_seconds(connection.sock.getpeercert()["notAfter"])
            expiry = metrics(member, "conclave_tls_expiry_timestamp_seconds")
            assert set(expiry) == {f'port="{port}",file="{file}"' for file in ("cert", "ca", "crl") for port in ("client", "peer")}
            assert expiry['port="client",file="cert"'] == expiry['port="peer",file="cert"'] == end, expiry


def plain_cluster_switches_and_grows(program, folder):
    ca = Authority(folder)

    def restart(member):
        assert member.kill(signal.SIGTERM) == 0
        member.start()
        wait_connected(cluster)
        member.put(member.name, str(member.lives), timeout=WAIT)

    with Cluster(program, flags=["--snapshot-count", "1", "--strict-reconfig-check=false"]) as cluster:
        for member in cluster:
            member.flags += [*peer_flags(ca.member, ca.cert), "--listen-peer-urls", f"{member.peer_url},{secure_url(member)}"]
            restart(member)
        for member in cluster:
            change_members(member, "update", {"ID": member.member_id, "peerURLs": [secure_url(member)]})
        set_peer_urls(cluster, secure_url)
        for member in cluster:
            restart(member)

        first = next(iter(cluster))
        operator = client_context([ca], ca.member)
        assert "etcdserver" in json.loads(get(first.peer_port, "/version", operator))
        urls = [url for one in json.loads(get(first.peer_port, "/members", operator)) for url in one["peerURLs"]]
        assert sorted(urls) == sorted(map(secure_url, cluster))
        assert get(first.peer_port, "/members", client_context([ca])) is None
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", first.peer_port, timeout=WAIT)) as plain:
            plain.request("GET", "/members")
            assert plain.getresponse().read() == b"Client sent an HTTP request to an HTTPS server.\n"

        newcomer = cluster.make("", "existing")
        newcomer.flags += peer_flags(ca.member, ca.cert)
        set_peer_urls(cluster, secure_url)
        change_members(first, "add", {"peerURLs": [secure_url(newcomer)]})
        newcomer.start()
        cluster.same_everywhere()
        newcomer.await_snapshot()


def restored_cluster_uses_auto_tls_and_unix_sockets(program, folder):
    backup = f"{folder}/backup"
    with Cluster(program, size=1) as source:
        source.leader().put("key", "value")
        with contextlib.closing(source.leader().connect(WAIT)) as connection, open(backup, "wb") as file:
            connection.request("POST", "/v3/maintenance/snapshot", "{}")
            file.writelines(base64.b64decode(json.loads(line)["result"].get("blob", "")) for line in connection.getresponse())

    cluster = Cluster(program, flags=["--peer-auto-tls"])
    members = list(cluster)
    urls = dict(zip(members, [secure_url(members[0]), "unix://localhost:2380", f"unixs://{folder}/peer"], strict=True))
    set_peer_urls(cluster, urls.get)
    for member in cluster:
        subprocess.run([program, "snapshot", "restore", backup, "--name", member.name, "--data-dir", member.data,
                        "--initial-advertise-peer-urls", urls[member], "--initial-cluster", member.initial,
                        "--initial-cluster-token", member.token], check=True, capture_output=True)
    with cluster:
        members[1].kill()  # leaves its socket file behind
        assert os.path.exists("localhost:2380")
        members[1].start()
        wait_connected(cluster)
        cluster.same_everywhere()
        assert members[1].read("key")["kvs"][0]["value"] == b64("value")


def main():
    program = os.path.abspath(sys.argv[1])
    tests = (rotation_fails_no_request, plain_cluster_switches_and_grows, restored_cluster_uses_auto_tls_and_unix_sockets)
    with tempfile.TemporaryDirectory(prefix="conclave-peer-tls-") as folder, ThreadPoolExecutor(len(tests)) as pool:
        os.chdir(folder)  # for relative socket paths
        for result in [pool.submit(test, program, tempfile.mkdtemp(dir=folder)) for test in tests]:
            result.result()


if __name__ == "__main__":
    main()
