"""An HTTP proxy in front of an S3 server, through which a test changes single requests or responses."""
import contextlib
import http.client
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Exchange(BaseHTTPRequestHandler):
    """One request. If the script does not respond, the connection is closed."""
    protocol_version = "HTTP/1.1"
    upstream: int
    script: Callable[[Exchange], object]

    def serve(self) -> None:
        self.close_connection = True
        self.length = int(self.headers.get("Content-Length", 0))
        self.response_headers: list[tuple[str, str]] = []
        with contextlib.suppress(OSError):  # the client may have given up
            type(self).script(self)

    do_CONNECT = do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def read(self) -> bytes:
        return self.rfile.read(self.length)

    def forward(self, body: bytes | None = None) -> tuple[int, bytes]:
        body = self.read() if body is None else body
        if len(body) < self.length:
            raise ConnectionError
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.upstream, timeout=60)) as connection:
            connection.request(self.command, self.path, body, {name: value for name, value in self.headers.items() if name != "Expect"})
            response = connection.getresponse()
            self.response_headers = [pair for pair in response.getheaders() if pair[0].lower() in ("etag", "content-range")]
            if self.command == "HEAD":
                self.response_headers.append(("Content-Length", response.getheader("Content-Length", "0")))
            return response.status, response.read()

    def respond(self, status: int, body: bytes, cut_at: int | None = None) -> None:
        self.send_response_only(status)
        for name, value in ({"Content-Length": str(len(body)), "Connection": "close"} | dict(self.response_headers)).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:cut_at])

    def relay(self) -> None:
        self.respond(*self.forward())

    def refuse(self, status: int, code: str, more: str = "") -> None:
        self.read()
        self.respond(status, f" \n<Error><Code>{code}</Code><Message>Refused.</Message>{more}</Error>".encode())


@contextlib.contextmanager
def proxy(upstream: int, script: Callable[[Exchange], object], tls: ssl.SSLContext | None = None) -> Iterator[str]:
    """Yields the proxy's URL."""
    with ThreadingHTTPServer(("127.0.0.1", 0), type("Scripted", (Exchange,), {"upstream": upstream, "script": script})) as server:
        server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 200_000)  # so that slow reading slows the sender
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
