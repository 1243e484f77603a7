"""one_round.py CLIENT PORT OPERATION TASKS WARM_UP SECONDS: measures one client for throughput.py, and prints JSON."""
import asyncio
import inspect
import json
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from drivers import DRIVERS


async def in_tasks(operation: Callable[[str], Awaitable[None]], names: list[str], end: float) -> int:
    async def repeat(name: str) -> int:
        count = 0
        while not count or time.monotonic() < end:
            await operation(name)
            count += 1
        return count

    return sum(await asyncio.gather(*map(repeat, names)))


def in_threads(operation: Callable[[str], None], names: list[str], end: float) -> int:
    def repeat(name: str) -> int:
        count = 0
        while not count or time.monotonic() < end:
            operation(name)
            count += 1
        return count

    with ThreadPoolExecutor(len(names)) as pool:
        others = pool.map(repeat, names[1:])
        return repeat(names[0]) + sum(others)


def timed(run: Callable[[float], int], seconds: float) -> dict[str, float]:
    begin, cpu = time.monotonic(), time.process_time()
    return {"count": run(begin + seconds), "seconds": time.monotonic() - begin, "cpu": time.process_time() - cpu}


def main(client: str, port: str, method: str, tasks: str, *durations: str) -> None:
    names = [f"tasks/{n}" for n in range(int(tasks))]
    with closing(asyncio.new_event_loop()) as loop:
        driver = DRIVERS[client](int(port), names)
        operation = getattr(driver, method)

        def run(end: float) -> int:
            if inspect.iscoroutinefunction(operation):
                return loop.run_until_complete(in_tasks(operation, names, end))
            return in_threads(operation, names, end)

        print(json.dumps([timed(run, float(seconds)) for seconds in durations]))
        if inspect.isawaitable(closed := driver.close()):
            loop.run_until_complete(closed)


if __name__ == "__main__":
    main(*sys.argv[1:])
