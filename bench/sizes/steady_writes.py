"""Puts at a fixed rate. Latency counts from the time a put was due, so a stall is charged to every put behind it."""
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Self

from workloads.servers import Member

from server import b64

WRITERS = 50  # enough that a put does not queue behind its own writer's previous one unless that is slow


class SteadyWrites:
    def __init__(self, member: Member, rate: float, value_bytes: int) -> None:
        self.member, self.interval, self.value = member, WRITERS / rate, b64(b"s" * value_bytes)
        self.latencies_ms: list[float] = []
        self.failures: list[str] = []
        self.stop = threading.Event()
        self.pool = ThreadPoolExecutor(WRITERS)

    def __enter__(self) -> Self:
        begin = time.monotonic()
        self.writers = [self.pool.submit(self.write, f"steady/{number}", begin + number * self.interval / WRITERS)
                        for number in range(WRITERS)]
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
