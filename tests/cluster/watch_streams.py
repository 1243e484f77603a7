"""Opens gRPC watch streams in bulk, as a client that leaks them does."""
from http2 import DATA, END_STREAM, HEADERS, Http2, field

WATCH = "Watch/Watch"


def watch_request(key: str) -> bytes:
    return field(1, field(1, key.encode()))


def open_watch_streams(client: Http2, count: int) -> int:
    """Returns how many of them the server accepted."""
    accepted = 0
    for start in range(0, count, 1000):
        batch = range(start, min(count, start + 1000))
        client.send(b"".join(client.request(WATCH, watch_request(f"jobs/{i}"), flags=0) for i in batch))
        pending = len(batch)
        while pending:
            kind, flags, _, _ = client.read(DATA, HEADERS)
            accepted += kind == DATA
            pending -= kind == DATA or bool(flags & END_STREAM)
    return accepted
