"""A minimal asyncio client of the JSON gateway, cheap enough to share two cores with the members."""
import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

RETRY_SECONDS = 0.05
GIVE_UP_SECONDS = 60
LOST = (OSError, EOFError)  # OSError includes TimeoutError


class Gateway:
    """One connection, which moves to the next member after a failure."""

    def __init__(self, ports: list[int], first: int) -> None:
        self.ports, self.turn = ports, first
        self.connection: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    def close(self) -> None:
        if self.connection:
            self.connection[1].transport.abort()
        self.connection = None

    async def move_on(self) -> None:
        self.close()
        self.turn += 1
        await asyncio.sleep(RETRY_SECONDS)

    async def send(self, method: str, body: bytes) -> tuple[asyncio.StreamReader, bytes]:
        """Returns the reader, at the start of the response's body, and the headers."""
        if not self.connection:
            port = self.ports[self.turn % len(self.ports)]
            self.connection = await asyncio.open_connection("127.0.0.1", port, limit=1 << 22)
        reader, writer = self.connection
        writer.write(f"POST /v3/{method} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode()
                     + body)
        headers = (await reader.readuntil(b"\r\n\r\n")).lower()
        if not headers.startswith(b"http/1.1 200"):
            raise ConnectionError(f"{method}: {headers.splitlines()[0].decode()}")
        return reader, headers

    async def exchange(self, method: str, body: bytes) -> bytes:
        """Returns the whole response. A stream keeps its chunk framing."""
        reader, headers = await self.send(method, body)
        if b"content-length:" in headers:
            return await reader.readexactly(int(headers.split(b"content-length:")[1].split()[0]))
        return await reader.readuntil(b"\r\n0\r\n\r\n")

    async def retry[T](self, attempt: Callable[[], Awaitable[T]], seconds: float) -> T:
        deadline = asyncio.get_running_loop().time() + GIVE_UP_SECONDS
        while True:
            try:
                async with asyncio.timeout(seconds):
                    return await attempt()
            except LOST as error:
                if asyncio.get_running_loop().time() > deadline:
                    raise RuntimeError(f"no member responded within {GIVE_UP_SECONDS} s: {error!r}") from error
                await self.move_on()

    async def call(self, method: str, seconds: float = 10, **request: Any) -> dict[str, Any]:
        return json.loads(await self.retry(lambda: self.exchange(method, json.dumps(request).encode()), seconds))

    async def stream(self, method: str, **request: Any) -> AsyncIterator[dict[str, Any]]:
        reader, _ = await self.send(method, json.dumps(request).encode())
        pending = b""
        while size := int(await reader.readuntil(b"\r\n"), 16):
            *lines, pending = (pending + (await reader.readexactly(size + 2))[:-2]).split(b"\n")
            for line in lines:
                yield json.loads(line)
