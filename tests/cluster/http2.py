"""A gRPC client at the level of HTTP/2 frames, for tests that control what is sent and what is left unread."""
import socket
import struct

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
WINDOW_MAX = 2**31 - 1


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def cancel(stream: int) -> bytes:
    return frame(RST_STREAM, 0, stream, struct.pack(">I", 8))


def message(stream: int, body: bytes, flags: int = END_STREAM) -> bytes:
    return frame(DATA, flags, stream, struct.pack(">BI", 0, len(body)) + body)


def short(text: bytes) -> bytes:
    """With a one-byte length prefix, as in HPACK and protobuf."""
    assert len(text) < 127
    return bytes([len(text)]) + text


def field(number: int, value: bytes) -> bytes:
    """A protobuf field of type bytes or message."""
    return bytes([number << 3 | 2]) + short(value)


class Http2:
    def __init__(self, port: int, timeout: float = 30, window: int = WINDOW_MAX, token: str = "") -> None:
        self.token = token
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.stream = -1  # the latest
        self.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, window))
                  + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_MAX - 65535)))

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def send(self, frames: bytes) -> None:
        self.socket.sendall(frames)

    def headers(self, method: str) -> bytes:
        """The frame that opens the next stream."""
        self.stream += 2
        pairs = {":method": "POST", ":path": f"/etcdserverpb.{method}", "content-type": "application/grpc"}
        if self.token:
            pairs["token"] = self.token
        block = b"".join(b"\0" + short(name.encode()) + short(value.encode()) for name, value in pairs.items())
        return frame(HEADERS, END_HEADERS, self.stream, block)

    def request(self, method: str, body: bytes, flags: int = END_STREAM) -> bytes:
        return self.headers(method) + message(self.stream, body, flags)

    def read(self, *kinds: int) -> tuple[int, int, int, bytes]:
        """Type, flags, stream and payload of the next frame of one of these types."""
        while True:
            head = self.input.read(9)
            assert len(head) == 9, "the server closed the connection"
            kind, flags, stream = struct.unpack(">BBI", head[3:])
            payload = self.input.read(int.from_bytes(head[:3], "big"))
            if kind in kinds:
                return kind, flags, stream, payload

    def response_sizes(self, count: int) -> list[int]:
        """Reads until `count` responses have ended."""
        sizes: dict[int, int] = {}
        ended: list[int] = []
        while len(ended) < count:
            kind, flags, stream, payload = self.read(DATA, HEADERS)
            if kind == DATA:
                sizes[stream] = sizes.get(stream, 0) + len(payload)
            if flags & END_STREAM:
                ended.append(sizes.get(stream, 0))
        return ended
