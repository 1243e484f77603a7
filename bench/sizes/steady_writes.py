"""Puts at a fixed rate. Latency counts from the time a put was due, so a stall is charged to every put behind it."""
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
    def __init__(self, member: Member, rate: float, value_bytes: int) -> None:
        self.count = math.ceil(rate * INTERVAL_SECONDS)
        self.member, self.interval, self.value = member, self.count / rate, b64(b"s" * value_bytes)
        self.latencies_ms: list[float] = []
        self.failures: list[str] = []
        self.stop = threading.Event()
        self.pool = ThreadPoolExecutor(self.count)

    def __enter__(self) -> Self:
        begin = time.monotonic()
        self.writers = [self.pool.submit(self.write, f"steady/{number}", begin + number * self.interval / self.count)
                        for number in range(self.count)]
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.pool.shutdown()
        for writer in self.writers:
            writer.result()

    def write(self, key: str, due: float) -> None:
        with closing(self.member.connect(60)) as connection:
            while not self.stop.wait(max(0, due - time.monotonic())):
                status, response = self.member.post("/v3/kv/put", {"key": b64(key), "value": self.value},
                                                    connection=connection)
                self.latencies_ms.append(1000 * (time.monotonic() - due))
                if status != 200:
                    self.failures.append(str(response))
                due += self.interval
