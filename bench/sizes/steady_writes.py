"""Puts at a fixed rate. Latency counts from the time a put was due, so a stall is charged to every put behind it."""
import asyncio
import json
import math
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Self

from workloads.servers import Member

from server import b64

# Between the puts of one writer, at any rate. A put queues behind its writer's previous one only if that took longer.
INTERVAL_SECONDS = 0.25


class SteadyWrites:
    """All writers share one thread. With a thread each, they would wait for Python's global lock on a busy machine."""

    def __init__(self, member: Member, rate: float, value_bytes: int) -> None:
        self.count = math.ceil(rate * INTERVAL_SECONDS)
        self.member, self.interval, self.value = member, self.count / rate, b64(b"s" * value_bytes)
        self.latencies_ms: list[float] = []
        self.failures: list[str] = []
        self.stop = threading.Event()
        self.pool = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        self.writers = self.pool.submit(asyncio.run, self.write_all())
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.pool.shutdown()
        self.writers.result()

    async def write_all(self) -> None:
        begin = time.monotonic()
        await asyncio.gather(*(self.write(f"steady/{number}", begin + number * self.interval / self.count)
                               for number in range(self.count)))

    async def write(self, key: str, due: float) -> None:
        body = json.dumps({"key": b64(key), "value": self.value})
        request = f"POST /v3/kv/put HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        reader, writer = await asyncio.open_connection("127.0.0.1", self.member.port)
        with closing(writer):
            while not self.stop.is_set():
                await asyncio.sleep(due - time.monotonic())
                writer.write(request)
                try:
                    async with asyncio.timeout(60):
                        head = await reader.readuntil(b"\r\n\r\n")
                        response = await reader.readexactly(int(head.partition(b"Content-Length:")[2].partition(b"\r")[0]))
                except asyncio.IncompleteReadError as error:
                    raise ConnectionError(f"{self.member.name} closed the connection of a put") from error
                self.latencies_ms.append(1000 * (time.monotonic() - due))
                if not head.startswith(b"HTTP/1.1 200"):
                    self.failures.append(response.decode())
                due += self.interval
