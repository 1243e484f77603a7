#!/usr/bin/env python3
"""https for clients, asked by the programs that people use: etcdctl (gRPC), curl (the gateway), openssl.

tls_test.py PROGRAM
"""
import json, os, shutil, subprocess, sys, tempfile, time

from certificates import Authority
from cluster import eventually
from ports import reserve_port
from server import Server, b64


def run(*command, stdin=b"", env=None):
    return subprocess.run(command, input=stdin, capture_output=True, timeout=30, env={**os.environ, **(env or {})})


class SecureServer(Server):
    """One that speaks http on `port`, for the helpers, and https on `secure_port`."""

    def __init__(self, program, flags):
        super().__init__(program, flags)
        self.secure_port = reserve_port()
        self.url = f"https://127.0.0.1:{self.secure_port}"
        self.flags += ["--listen-client-urls", f"http://127.0.0.1:{self.port},{self.url}", "--advertise-client-urls", self.url]


def etcdctl(server, *arguments, files=()):
    return run("etcdctl", "--endpoints", server.url, "--command-timeout=3s", "--dial-timeout=3s", *files, *arguments,
               env={"ETCDCTL_API": "3"})


def with_certificates(program, folder):
    ca = Authority(folder)
    (cert, key), (client, client_key) = ca.issue("server"), ca.issue("client")
    with SecureServer(program, ["--cert-file", cert, "--key-file", key, "--trusted-ca-file", ca.cert, "--client-cert-auth"]) as server:
        known = ["--cacert", ca.cert, "--cert", client, "--key", client_key]
        done = etcdctl(server, "put", "k", "v", files=known)
        assert done.stdout == b"OK\n", done
        assert etcdctl(server, "get", "k", files=known).stdout == b"k\nv\n"
        assert server.post("/v3/kv/range", {"key": b64("k")})[1]["count"] == "1", "the same keys over http"
        assert etcdctl(server, "get", "k", files=known[:2]).returncode != 0, "a client without a certificate got in"
        for version in ("--http1.1", "--http2"):  # curl offers both protocols with the latter
            answer = run("curl", "-sS", version, *known, f"{server.url}/v3/kv/range", "-d", json.dumps({"key": b64("k")}))
            assert json.loads(answer.stdout or "{}").get("count") == "1", answer
        assert run("curl", "-sS", "--cacert", ca.cert, f"{server.url}/health").returncode != 0
        files = ["-CAfile", ca.cert, "-cert", client, "-key", client_key]
        for version, spoken in (("-tls1_1", False), ("-tls1_2", True), ("-tls1_3", True)):
            text = run("openssl", "s_client", "-connect", f"127.0.0.1:{server.secure_port}", "-cipher", "ALL:@SECLEVEL=0", version, *files)
            assert (b"Verify return code: 0" in text.stdout and b"Cipher is (NONE)" not in text.stdout) == spoken, (version, text)

        # A new certificate of another CA: used without a restart, and calls in flight go on.
        other = Authority(tempfile.mkdtemp(dir=folder))
        watch = subprocess.Popen(["etcdctl", "--endpoints", server.url, *known, "watch", "k"], stdout=subprocess.PIPE,
                                 env={**os.environ, "ETCDCTL_API": "3"})
        try:
            while server.post("/v3/kv/put", {"key": b64("k"), "value": b64("w")})[0] == 200 and b"etcd_debugging_mvcc_watcher_total 1" not in run(
                    "curl", "-s", f"http://127.0.0.1:{server.port}/metrics").stdout:
                time.sleep(0.05)
            for renewed, path in zip(other.issue("server"), (cert, key)):
                os.rename(renewed, path)
            new, end = ["--cacert", other.cert, *known[2:]], time.monotonic() + 10
            while etcdctl(server, "get", "k", files=new).returncode != 0:
                assert time.monotonic() < end, "the new certificate is not used"
            assert etcdctl(server, "put", "k", "x", files=new).stdout == b"OK\n"
            lines = [watch.stdout.readline() for _ in range(3)]
            while lines[-1] != b"x\n":
                lines.append(watch.stdout.readline())
                assert lines[-1], "the watch has ended"
        finally:
            watch.kill()
            watch.communicate()
    print("certificates: etcdctl, curl and openssl; a new one without a restart")


def with_auto_tls(program):
    with SecureServer(program, ["--auto-tls"]) as server:
        cert = f"{server.folder}/data/fixtures/client/cert.pem"
        assert etcdctl(server, "put", "k", "v", files=["--cacert", cert]).stdout == b"OK\n"
        assert etcdctl(server, "get", "k", files=["--insecure-skip-tls-verify", "--insecure-transport=false"]).stdout == b"k\nv\n"
        with open(cert) as file:
            before = file.read()
        server.kill()
        server.start()
        with open(cert) as file:
            assert file.read() == before, "the certificate is made once"
        assert etcdctl(server, "get", "k", files=["--cacert", cert]).stdout == b"k\nv\n"
        assert os.stat(f"{server.folder}/data/fixtures/client/key.pem").st_mode & 0o77 == 0

        expiring = ["openssl", "req", "-x509", "-key", cert.replace("cert.pem", "key.pem"), "-subj", "/O=old", "-days", "1"]
        for running in (True, False):
            if not running:
                server.kill()
            assert run(*expiring, "-out", cert + ".old").returncode == 0
            os.replace(cert + ".old", cert)
            if not running:
                server.start()
            eventually(lambda: run("openssl", "x509", "-in", cert, "-checkend", str(99 * 365 * 86400)).returncode == 0,
                       30, "the certificate is renewed")
            eventually(lambda: etcdctl(server, "get", "k", files=["--cacert", cert]).stdout == b"k\nv\n",
                       30, "the renewed certificate is served")

        since = len(server.log())
        os.rename(f"{server.folder}/data/fixtures", f"{server.folder}/moved")
        server.await_log("the new TLS files cannot be used", since)
        assert not os.path.exists(f"{server.folder}/data/fixtures")
    print("auto-tls: made once, kept, and renewed on its last day")


def ports_for_metrics(program):
    port = reserve_port()
    with Server(program, ["--listen-metrics-urls", f"http://127.0.0.1:{port}"]) as server:
        server.post("/v3/kv/put", {"key": b64("k")})
        text = run("curl", "-sS", f"http://127.0.0.1:{port}/metrics").stdout.decode()
        assert "etcd_server_has_leader 1\n" in text
        line = 'grpc_server_handled_total{grpc_code="%s",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} %d\n'
        assert line % ("OK", 1) in text and line % ("Unavailable", 0) in text, text
        assert run("curl", "-sS", f"http://127.0.0.1:{port}/health").stdout.startswith(b'{"health":"true"')
        assert b"Not Found" in run("curl", "-sS", f"http://127.0.0.1:{port}/v3/kv/range", "-d", "{}").stdout
    print("a port for metrics")


def a_port_for_grpc(program):
    server = Server(program)
    server.url = f"http://127.0.0.1:{reserve_port()}"
    server.flags += ["--listen-client-urls", server.url, "--advertise-client-urls", server.url,
                     "--listen-client-http-urls", f"http://127.0.0.1:{server.port}"]
    with server:
        assert etcdctl(server, "put", "k", "v").stdout == b"OK\n"
        raft = json.loads(run("curl", "-sS", f"http://127.0.0.1:{server.port}/debug/vars").stdout)["raft.status"]
        assert raft["raftState"] == "StateLeader" and raft["lead"] == raft["id"], raft
        assert run("curl", "-s", f"{server.url}/version").returncode != 0
    print("a port for gRPC alone")


if __name__ == "__main__":
    if not shutil.which("etcdctl"):
        sys.exit("this test needs etcdctl (Debian: etcd-client)")
    work = tempfile.mkdtemp(prefix="conclave-tls-")
    try:
        with_certificates(sys.argv[1], work)
        with_auto_tls(sys.argv[1])
        ports_for_metrics(sys.argv[1])
        a_port_for_grpc(sys.argv[1])
    finally:
        shutil.rmtree(work)
