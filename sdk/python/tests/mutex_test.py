"""Reusable locks, and waiting for a loss."""
import asyncio
import gc
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, contextmanager

import pytest
from conclave_sdk import AsyncClient, Client, Error, LockHeld, LockLost, Put


def on_another_thread(function, *arguments):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function, *arguments).result()


def test_threads_share_a_mutex_in_all_three_forms(client):
    mutex = client.mutex("locks/a")

    def increment():
        mutex.current.commit(Put("count", str(int(client.get("count").value) + 1)))

    def in_block():
        with mutex as lock:
            assert lock is mutex.current
            increment()

    def explicit():
        assert mutex.acquire() is True
        increment()
        mutex.release()

    client.put("count", "0")
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda form: form(), [in_block, explicit, mutex(increment)] * 15))
    assert client.get("count").text == "45" and client.get_prefix("locks/") == []


def test_tasks_share_a_mutex_in_all_three_forms(other):
    client = AsyncClient(timeout=30)
    mutex = client.mutex("locks/a")

    async def increment():
        await mutex.current.commit_and_unlock(Put("count", str(int((await client.get("count")).value) + 1)))

    async def in_block():
        async with mutex:
            await increment()

    async def explicit():
        assert await asyncio.wait_for(mutex.acquire(), 60) is True
        await increment()
        await mutex.release()

    async def main():
        async with client:
            await asyncio.gather(*(form() for form in [in_block, explicit, mutex(increment)] * 15))

    other.put("count", "0")
    asyncio.run(main())
    assert other.get("count").text == "45"


def test_acquire_is_false_for_a_held_lock_and_raises_in_an_outage(client, other, server):
    mutex = client.mutex("a")
    with other.mutex("a"), client.mutex("b"):
        assert [mutex.acquire(blocking=False), mutex.acquire(timeout=0), mutex.acquire(timeout=0.1)] == [False] * 3
        with pytest.raises(LockHeld), client.mutex("a", timeout=0):
            pass
    server.kill()
    with Client(timeout=2) as late:  # the timeouts expire, but only after a connection attempt
        for options in ({"blocking": False}, {"timeout": 2}):
            with pytest.raises(Error, match="refused"):
                late.mutex("a").acquire(**options)
    server.start()


def test_misuse_is_refused_and_keeps_the_lock(client):
    mutex = client.mutex("a")
    mutex.acquire()
    with pytest.raises(RuntimeError, match="no successful acquire"):
        on_another_thread(mutex.release)
    assert mutex.current.held
    mutex.release()
    with mutex as lock:
        with pytest.raises(RuntimeError, match="not reentrant"):
            mutex(print)()
        assert lock.held
    for function in (asyncio.sleep, contextmanager(lambda: (yield)), lambda: asyncio.sleep(0)):
        with pytest.raises(TypeError, match="coroutine or generator"):
            mutex(function)()


def test_any_thread_releases_a_permit(client):
    slots = client.semaphore("s", 3)
    with ThreadPoolExecutor(4) as pool, slots as block:
        releases = []
        for _ in range(20):
            assert slots.acquire(timeout=30)
            releases.append(pool.submit(slots.release))
        assert [release.result() for release in releases] == [None] * 20
        with pytest.raises(RuntimeError, match="no successful acquire"):
            pool.submit(slots.release).result()
        assert block.held


def test_a_thread_releases_its_own_permit_first_and_then_that_of_an_ended_thread(client):
    slots = client.semaphore("s", 3)

    def acquire():
        assert slots.acquire()
        return slots.current

    with ThreadPoolExecutor(1) as pool:
        permits = [pool.submit(acquire).result(), on_another_thread(acquire), acquire()]
        for held in ([True, True, False], [True, False, False], [False, False, False]):
            slots.release()
            assert [permit.held for permit in permits] == held


@pytest.mark.parametrize("make", [lambda c: c.mutex("a"), lambda c: c.mutex("a", "b"), lambda c: c.rwlock("a").read,
                                  lambda c: c.rwlock("a").write])
def test_a_lock_can_be_released_once_its_thread_has_ended(client, make):
    mutex, acquired, may_end = make(client), threading.Event(), threading.Event()
    owner = threading.Thread(target=lambda: (mutex.acquire(), acquired.set(), may_end.wait(30)))
    owner.start()
    assert acquired.wait(30)
    with pytest.raises(RuntimeError, match="no successful acquire"):
        mutex.release()
    may_end.set()
    owner.join()
    mutex.release()
    assert client.get_prefix("a/") == []


def test_another_task_releases_a_permit_or_the_lock_of_an_ended_task(other):
    async def call(method):
        await method()

    async def main():
        async with AsyncClient(timeout=30) as client:
            slots, mutex = client.semaphore("s", 1), client.mutex("a")
            await slots.acquire()
            await asyncio.create_task(call(slots.release))
            await asyncio.create_task(call(mutex.acquire))
            await mutex.release()
            assert await slots.acquire(blocking=False) and await mutex.acquire(blocking=False)
            with pytest.raises(RuntimeError, match="no successful acquire"):
                await asyncio.create_task(call(mutex.release))

    asyncio.run(main())


def test_the_holder_of_a_lost_lock_does_not_release_its_successor(client, ctl):
    mutex = client.mutex("a")
    with ThreadPoolExecutor(1) as successor:
        with pytest.raises(LockLost), mutex as lock:
            ctl("lease", "revoke", format(client.get(lock.key).lease, "x"))
            assert lock.wait_lost(30)
            assert successor.submit(mutex.acquire, timeout=30).result()
        assert successor.submit(lambda: mutex.current.commit(Put("k", "v"))).result()
        successor.submit(mutex.release).result()


@pytest.mark.parametrize("form", ["with", "ExitStack"])
def test_a_block_may_end_on_the_thread_of_another_block(client, form):
    semaphore = client.semaphore("s", 3)

    def dependency():  # as FastAPI runs one
        with semaphore if form == "with" else ExitStack() as entered:
            yield entered if form == "with" else entered.enter_context(semaphore)

    blocks = [dependency() for _ in range(3)]
    permits = [next(blocks[0]), on_another_thread(next, blocks[1]), next(blocks[2])]
    next(blocks[1], None)
    assert [permit.held for permit in permits] == [True, False, True]
    on_another_thread(next, blocks[2], None)
    assert [permit.held for permit in permits] == [True, False, False]


def test_an_asyncio_block_may_end_in_another_task(server):
    async def main():
        async with AsyncClient(timeout=30) as client, AsyncExitStack() as first, AsyncExitStack() as second:
            semaphore = client.semaphore("s", 2)
            permits = [await asyncio.create_task(first.enter_async_context(semaphore)),
                       await second.enter_async_context(semaphore)]
            await first.aclose()
            assert [permit.held for permit in permits] == [False, True]

    asyncio.run(main())


def test_a_wrapper_may_call_the_special_methods(client):
    mutex = client.mutex("a")
    mutex.__enter__()
    assert mutex.current.held
    mutex.__exit__(None, None, None)
    assert client.get_prefix("a/") == []


def test_ctrl_c_on_entry_to_exit_does_not_keep_the_lock(run_python):
    assert run_python("""
        import sys
        from conclave_sdk import Client
        def interrupt(*_):
            raise KeyboardInterrupt
        mutex = Client().mutex("a")
        try:
            with mutex:
                sys.settrace(interrupt)
        except KeyboardInterrupt:
            pass
        print(mutex.acquire(timeout=30))
        """).stdout == "True\n"


def test_several_names_are_taken_together_in_any_order(client, other):
    def transfer(mutex):
        with mutex as lock:
            lock.commit_and_unlock(Put("count", str(int(client.get("count").value) + 1)))

    client.put("count", "0")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(transfer, [client.mutex("a", "b", timeout=60), other.mutex("b", "a", timeout=60)] * 10))
    assert client.get("count").text == "20"
    with client.mutex("b", "a") as lock:
        assert lock.tokens == {name: client.get_prefix(name + "/")[0].create_revision for name in "ab"}
        assert lock.token == lock.tokens["b"] and not other.mutex("c", "a").acquire(blocking=False)


def test_readers_and_permits_are_shared(client, other):
    mine, theirs = client.rwlock("rw"), other.rwlock("rw", timeout=0)
    with mine.read, theirs.read:
        assert not theirs.write.acquire()
    with mine.write:
        assert not theirs.read.acquire()
    with client.semaphore("s", 2), other.semaphore("s", 2, timeout=0):
        assert not client.semaphore("s", 2).acquire(blocking=False)
        with pytest.raises(Error, match="limit"):
            other.semaphore("s", 3).acquire()


@pytest.mark.parametrize("take", [lambda c: c.mutex("a"), lambda c: c.mutex("b", "a"), lambda c: c.campaign("a", "me")])
@pytest.mark.parametrize("cause", ["deleted", "client closed"])
def test_waiters_learn_of_a_loss(client, other, take, cause):
    with ThreadPoolExecutor() as pool, pytest.raises(LockLost), take(client) as hold:
        waiters = [pool.submit(hold.wait_lost) for _ in range(3)]
        assert hold.wait_lost(0.1) is False and not any(waiter.done() for waiter in waiters)
        other.delete("a/", prefix=True) if cause == "deleted" else client.close()
        assert [waiter.result(30) for waiter in waiters] == [True] * 3


def test_a_release_ends_the_wait_for_a_loss(client):
    with ThreadPoolExecutor() as pool:
        with client.lock("a") as lock:
            waiter = pool.submit(lock.wait_lost, 60)
            time.sleep(0.05)
        assert waiter.result(30) and lock.wait_lost()


@pytest.mark.parametrize("make", [lambda c: c.mutex("a"), lambda c: c.mutex("b", "a"), lambda c: c.rwlock("a").write,
                                  lambda c: c.semaphore("a", 1)])
def test_acquire_holds_without_its_object_until_release_or_close(client, other, make):
    assert make(client).acquire()
    gc.collect()
    assert not make(client).acquire(blocking=False)  # which would wait for a release in the background
    make(client).release()
    assert make(client).acquire(blocking=False)
    client.close()
    assert make(other).acquire(blocking=False)


def test_the_order_of_names_does_not_matter_to_release(client):
    client.mutex("a", "b").acquire()
    client.mutex("b", "a").release()
    assert client.get_prefix("") == []


def test_acquire_holds_without_its_client_object(run_python):
    assert run_python("""
        import asyncio, gc
        from conclave_sdk import AsyncClient, Client
        async def acquire():
            return await AsyncClient(timeout=30).mutex("b").acquire()
        print(Client(timeout=30).mutex("a").acquire(), asyncio.run(acquire()))
        gc.collect()
        print([Client(timeout=30).mutex(name).acquire(timeout=0.5) for name in "ab"])
        """).stdout == "True True\n[False, False]\n"


def test_a_client_keeps_nothing_of_a_released_lock(client):
    client.mutex("a").acquire()
    lock = weakref.ref(client.mutex("a").current)
    lock().commit_and_unlock(Put("k", "v"))
    assert lock() is None
