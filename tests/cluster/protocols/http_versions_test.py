"""http_versions_test.py PROGRAM: a client that offers h2 and http/1.1 can use gRPC, and gets HTTP/1.1's JSON responses."""
import json
import subprocess
import sys
import tempfile
import unittest

from accounts import FAST_HASHES, call, enable_auth, prefix
from certificates import Authority
from ports import reserve_port
from server import Server, b64

FRAMING = ("date", "content-length", "transfer-encoding", "connection")
KEY = json.dumps({"key": b64("k")})


class Versions(unittest.TestCase):
    def start(self, *flags, tls=True):
        self.server, self.files = Server(PROGRAM, [*FAST_HASHES, *flags]), []
        if tls:
            authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
            self.server.use_tls(authority)
            cert, key = authority.issue("root")
            self.files = ["--cacert", authority.cert, "--cert", cert, "--key", key]
        self.url = f"{self.server.scheme}://127.0.0.1:{self.server.port}"
        self.enterContext(self.server)

    def curl(self, path, *options, body=None):
        """Returns the protocol, the status, the headers and the body."""
        done = subprocess.run(["curl", "-sSi", "--path-as-is", "-H", "Expect:", *self.files, *options, self.url + path,
                               *([] if body is None else ["--data-binary", "@-"])],
                              input=(body or "").encode(), capture_output=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        head, content = done.stdout.split(b"\r\n\r\n", 1)
        first, *lines = head.decode().lower().split("\r\n")
        return first.split()[0], int(first.split()[1]), [line for line in lines if not line.startswith(FRAMING)], content

    def same(self, status, path, *options, body=None):
        with self.subTest(path=path, options=options):
            old = self.curl(path, "--http1.1", *options, body=body)
            new = self.curl(path, "--http2" if self.files else "--http2-prior-knowledge", *options, body=body)
            self.assertEqual(new[:2], ("http/2", status))
            self.assertTrue(new[1:] == old[1:], f"{str(new)[:800]}\n{str(old)[:800]}")

    def test_grpc(self):
        self.start()
        put = "\0\0\0\0\3\n\1k"
        response = self.curl("/etcdserverpb.KV/Put", "--http2", "-H", "Content-Type: application/grpc", body=put)
        self.assertEqual(response[1], 200)
        self.assertEqual(call(self.server, "kv/range", key=b64("k"))["count"], "1")

    def test_routes(self):
        self.start()
        for status, *request in ((200, "/version"), (200, "/readyz?verbose"), (405, "/version", "-I"), (404, "/none"),
                                 (404, "/v3/none"), (501, "/v3/kv/put"), (307, "//version?a"), (400, "/%zz"),
                                 (200, "/v3/kv/put", "-X", "OPTIONS")):
            self.same(status, *request)

    def test_calls(self):
        self.start()
        for number in range(5):
            call(self.server, "kv/put", key=b64(f"k{number}"), value=b64("x" * 1_000_000))
        self.same(200, "/v3beta/kv/range", body=KEY)
        self.same(200, "/v3/kv/range", body=json.dumps(prefix("k")))
        self.same(200, "/v3/cluster/member/list", "-X", "POST")
        self.same(400, "/v3/kv/put", body="{")
        self.same(400, "/v3/kv/put", body="{}")
        self.same(429, "/v3/kv/put", body=json.dumps({"key": b64("x" * 2_200_000)}))
        self.assertEqual(self.curl("/v3/kv/put", "--http2", body=" " * 9_000_000)[1], 429)
        self.same(400, "/v3/kv/range", "-H", "Grpc-Timeout: soon", body=KEY)
        self.same(504, "/v3/kv/range", "-H", "Grpc-Timeout: 1n", body=KEY)

    def test_streams(self):
        self.start()
        self.same(200, "/v3/lease/keepalive", body='{"ID":1}{"ID":2}')
        self.same(200, "/v3/lease/keepalive", body="")
        self.same(400, "/v3/maintenance/snapshot", body="{")
        self.assertIn(b'"blob"', self.curl("/v3/maintenance/snapshot", "--http2", body="{}")[3])
        with subprocess.Popen(["curl", "-sN", "--http2", "-m", "60", *self.files, self.url + "/v3/watch", "-d",
                               f'{{"create_request":{KEY}}}'], stdout=subprocess.PIPE) as watch:
            self.assertTrue(json.loads(watch.stdout.readline())["result"]["created"])
            call(self.server, "kv/put", key=b64("k"))
            self.assertEqual(len(json.loads(watch.stdout.readline())["result"]["events"]), 1)
            self.server.process.terminate()
            self.assertEqual(json.loads(watch.stdout.readline())["error"]["message"], "etcdserver: server stopped")

    def test_credentials(self):
        self.start("--cors=*")
        enable_auth(self.server)
        foreign = ["-H", "Origin: https://other.test"]
        self.same(200, "/v3/kv/range", body=KEY)
        self.same(400, "/v3/kv/range", *foreign, body=KEY)
        self.same(401, "/v3/kv/range", "-H", "Authorization: wrong", body=KEY)
        for name in ("Authorization: Bearer", "Grpc-Metadata-Token:"):
            self.same(200, "/v3/kv/range", *foreign, "-H", f"{name} {self.server.headers['Authorization']}", body=KEY)

    def test_no_web_page_is_served_by_default(self):
        self.start(tls=False)
        rebound = ["-H", "Host: other.test:2379", "-H", "Origin: http://other.test:2379"]
        for headers in (["-H", "Origin: https://other.test"], ["-H", "Origin: null"], rebound):
            self.same(403, "/v3/kv/put", *headers, "-H", "Content-Type: text/plain", body=KEY)
            self.same(403, "/metrics", *headers)
        self.assertEqual(self.server.post("/v3/kv/range", {"key": "aw=="})[1]["header"]["revision"], "1")

    def test_origins_and_hosts(self):
        self.start("--cors=https://app.test", "--host-whitelist=127.0.0.1", tls=False)
        for status, header in ((200, "Origin: https://app.test"), (403, "Origin: https://other.test"), (421, "Host: other.test")):
            self.same(status, "/v3/kv/range", "-H", header, body=KEY)

    def test_separate_ports(self):
        server, grpc = Server(PROGRAM), f"http://127.0.0.1:{reserve_port()}"
        authority = Authority(server.folder)
        self.url, self.files = f"https://127.0.0.1:{reserve_port()}", ["--cacert", authority.cert]
        server.flags = [f"--listen-client-urls={grpc}", f"--listen-client-http-urls=http://127.0.0.1:{server.port},{self.url}",
                        "--cert-file", authority.member.cert, "--key-file", authority.member.key]
        with server:
            self.assertEqual(self.curl("/version", "--http2")[:2], ("http/1.1", 200))
            self.url = grpc
            self.assertEqual(self.curl("/version", "--http2-prior-knowledge")[1], 405)


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
