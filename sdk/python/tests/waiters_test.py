"""Many asyncio tasks that wait for one lock: threads, memory, order and outages."""
import asyncio
import re
import resource
import selectors
import sys
from contextlib import asynccontextmanager, closing

import conclave_sdk
import pytest

from cluster import eventually


@pytest.fixture(params=["AsyncClient", "mutex"])
def connect(request, server):
    """Opens a client for `async with`. It yields a function whose result locks the name "a" in an `async with`."""
    @asynccontextmanager
    async def opened():
        async with conclave_sdk.AsyncClient(timeout=30, session_ttl=600) as client:
            mutex = client.mutex("a")
            yield lambda: mutex if request.param == "mutex" else client.lock("a")

    return opened


class Waiters:
    """Tasks that record the order in which they get the lock."""

    def __init__(self, lock):
        self.lock, self.tasks, self.granted = lock, [], []

    async def add(self, count):
        async def wait(number):
            async with self.lock():
                self.granted.append(number)

        for _ in range(count):
            self.tasks.append(asyncio.create_task(wait(len(self.tasks))))
        await asyncio.sleep(0)  # each task runs up to its call

    async def check_order(self):
        await asyncio.wait_for(asyncio.gather(*self.tasks), 120)
        assert self.granted == list(range(len(self.tasks)))


class CountingSelector(selectors.DefaultSelector):
    """Counts the iterations of an event loop."""

    calls = 0

    def select(self, timeout=None):
        self.calls += 1
        return super().select(timeout)


@pytest.mark.parametrize("has_session", [False, True])
def test_tasks_get_the_lock_in_call_order(connect, has_session):
    async def main():
        async with connect() as lock:
            waiters = Waiters(lock)
            if has_session:
                await waiters.add(1)
                await waiters.check_order()
            for _ in range(20):  # the later calls overlap the first responses
                await waiters.add(10)
            await waiters.check_order()

    asyncio.run(main())


def test_calls_from_before_during_and_after_an_outage_keep_their_order(connect, server):
    async def main():
        async with connect() as lock:
            waiters = Waiters(lock)
            with rival.lock("a"):
                await waiters.add(30)
                await asyncio.to_thread(eventually, lambda: len(rival.get_prefix("a/")) > 1, 30, "the first task waits")
                server.kill()
                await waiters.add(30)
                await asyncio.to_thread(server.start)
                await waiters.add(30)
            await waiters.check_order()

    with conclave_sdk.Client(timeout=30, session_ttl=600) as rival:
        asyncio.run(main())


@pytest.mark.parametrize("has_session", [False, True])
def test_tasks_are_idle_during_an_outage_and_keep_their_order(connect, server, has_session):
    selector, count = CountingSelector(), 300

    async def main():
        async with connect() as lock:
            waiters = Waiters(lock)
            if has_session:
                await waiters.add(1)
                await waiters.check_order()
            server.kill()
            await waiters.add(count)
            await asyncio.sleep(0.1)
            selector.calls, before = 0, resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw
            await asyncio.sleep(0.5)
            iterations, thread_wakeups = selector.calls, resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw - before
            server.start()
            assert iterations == 2  # the timer of the sleep, and then this task
            assert thread_wakeups < count
            await waiters.check_order()

    with closing(asyncio.SelectorEventLoop(selector)) as loop:
        loop.run_until_complete(main())


def test_4000_tasks_need_at_most_12_threads_and_linear_memory(run_python, other):
    with other.lock("a"):
        done = run_python("""
            import asyncio, pathlib
            from conclave_sdk import *
            lock, tasks = AsyncClient(session_ttl=600).lock, []
            async def take(name):
                async with lock(name):
                    pass
            async def main():
                for count in (1, 400, 4000):
                    tasks.extend(asyncio.create_task(take("a")) for _ in range(count - len(tasks)))
                    await asyncio.create_task(take("free"))  # a round trip behind their calls
                    assert not any(task.done() for task in tasks)
                    print(pathlib.Path("/proc/self/status").read_text())
            asyncio.run(main())
            """)
    threads, (base, few, many) = ([int(number) for number in re.findall(rf"{field}:\s+(\d+)", done.stdout)]
                                  for field in ("Threads", "RssAnon"))
    assert max(threads) <= 12
    assert (many - base) / 4000 < 2 * (few - base) / 400


def test_calls_on_the_main_thread_start_no_thread(client):
    def work():
        with client.lock("a"):
            client.put("k", "v")
            client.get("k")

    called = set()
    work()
    sys.setprofile(lambda _, event, function: event == "c_call" and called.add(function.__name__))
    try:
        work()
    finally:
        sys.setprofile(None)
    assert called and not called & {"start_new_thread", "start_joinable_thread"}
