"""Sends requests to the JSON gateway. grpc_target.py offers the same interface over gRPC."""
import queue
import socket
import threading
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse

REQUEST_SECONDS = 15
STREAM_SECONDS = 120


def content_type(response: HTTPResponse) -> str:
    return (response.getheader("Content-Type") or "").replace("; escaping=underscores", "")


class Stream:
    """An open request. A thread queues the lines of its response."""

    def __init__(self, connection: HTTPConnection, path: str) -> None:
        self.connection, self.socket, self.path = connection, connection.sock, path
        self.head: tuple[int, str] | None = None  # status and content type
        self.ended = False
        self.lines: queue.Queue[str | None] = queue.Queue()
        self.thread = threading.Thread(target=self.receive, daemon=True)
        self.thread.start()

    def receive(self) -> None:
        with suppress(OSError, ValueError, HTTPException):
            response = self.connection.getresponse()
            self.head = response.status, content_type(response)
            while line := response.readline():
                if line.strip():
                    self.lines.put(line.decode(errors="replace"))
        self.lines.put(None)

    def take(self, seconds: float) -> str | None:
        """Returns the next line, or None on timeout or at the end of the response."""
        if self.ended:
            return None
        try:
            line = self.lines.get(timeout=max(0.0, seconds))
        except queue.Empty:
            return None
        self.ended = line is None
        return line

    def close(self) -> None:
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.connection.close()


class HttpTarget:
    def __init__(self, port: int) -> None:
        self.port = port

    def request(self, method: str, path: str, body: bytes | None,
                headers: dict[str, str]) -> tuple[int, HTTPResponse, str]:
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=REQUEST_SECONDS)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, response, response.read().decode(errors="replace")

    def open(self, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Stream:
        connection = HTTPConnection("127.0.0.1", self.port, timeout=STREAM_SECONDS)
        connection.request(method, path, body, headers)
        return Stream(connection, path)
