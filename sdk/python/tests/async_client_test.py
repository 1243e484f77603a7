"""AsyncClient's calls and callbacks, and its use of event loops."""
import asyncio
import gc
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from conclave_sdk import AsyncClient, Closed, Get, Health, Leader, LockLost, Put, RegistrationState

from cluster import eventually
from server import suspend


@pytest.fixture
def run(server):
    """Runs a coroutine function with a client."""
    async def main(scenario):
        async with AsyncClient(timeout=30) as client:
            await asyncio.wait_for(scenario(client), 90)

    return lambda scenario: asyncio.run(main(scenario))


def test_keys_leases_and_watches(run):
    @run
    async def _(client):
        async with client.lease(600) as lease:
            await client.put("a/1", "x", lease=lease)
            assert (await client.commit(Put("a/2", "y"), Get("a/1"))).results[1][0].lease == lease.id
            listed = await client.get_prefix("a/")
            assert [page async for page in client.pages("a/", size=1)] == [listed[:1], listed[1:]]
            assert await client.delete("a/2") == 1 and await lease.remaining() > 500
        watch = await asyncio.create_task(client.watch("a/", prefix=True, start_revision=listed.revision + 1))
        assert (await watch.next(30)).kv.key == "a/2"
        async for event in watch:
            await watch.close()
            assert event.deleted
        assert event.kv.key == "a/1" and await client.get("a/1") is None


async def cancel_twice(server, blocks):
    """Enters the blocks, and cancels each in its body and again while it exits, which a restart of the server delays."""
    entered = asyncio.Queue()

    async def stay_in(block):
        async with block:
            entered.put_nowait(None)
            await asyncio.Future()

    tasks = [asyncio.create_task(stay_in(block)) for block in blocks]
    for _ in tasks:
        await entered.get()
    server.kill()
    for _ in range(2):
        for task in tasks:
            task.cancel()
        await asyncio.sleep(0)
    await asyncio.wait(tasks)
    server.start()
    assert all(task.cancelled() for task in tasks)


@pytest.mark.parametrize("keep_alive", [False, True])
@pytest.mark.parametrize("closes", [False, True])
def test_a_lease_is_revoked_if_its_block_is_canceled_twice(run, server, ctl, keep_alive, closes):
    @run
    async def _(client):
        await cancel_twice(server, [client.lease(600, keep_alive=keep_alive) for _ in range(20)])
        if closes:
            await client.close()
        eventually(lambda: "found 0 leases" in ctl("lease", "list"), 30, "the revocations")


def test_a_lease_is_revoked_if_its_task_is_canceled_after_the_grant(run, ctl):
    @run
    async def _(client):
        opening = asyncio.create_task(client.lease(600))
        await asyncio.sleep(0)
        eventually(lambda: "found 1 leases" in ctl("lease", "list"), 30, "the grant")  # while the loop is blocked
        opening.cancel()
        await asyncio.wait([opening])
        assert opening.cancelled()
        eventually(lambda: "found 0 leases" in ctl("lease", "list"), 30, "the revocation")


def test_locks_terms_and_records_end_if_their_blocks_are_canceled_twice(run, server, other):
    @run
    async def _(client):
        await cancel_twice(server, [client.lock("a"), client.mutex("b", "c"), client.rwlock("d").read,
                                    client.campaign("e", "me"), client.register("s", "127.0.0.1", 1, grace=600)])
        eventually(lambda: other.get_prefix("") == [], 30, "the releases")


def test_a_leader_waits_for_its_loss(run):
    @run
    async def _(client):
        term = await client.campaign("e", "one")
        await term.proclaim("uno")
        async with client.observe("e") as view:
            assert view.leader == Leader("uno", term.token) and not await term.wait_lost(0.01)
        assert await asyncio.gather(term.wait_lost(), client.delete(term.key)) == [True, 1]
        with pytest.raises(LockLost):
            await term.resign()


def test_the_loop_runs_during_a_grace_period_and_cancellation_ends_it(run):
    @run
    async def _(client):
        lists = asyncio.Queue()
        await client.discover("s", on_change=lists.put)
        registration = await client.register("s", "127.0.0.1", 1, grace=600)
        await registration.set_weight(7)
        closing = asyncio.create_task(registration.close())
        while [(i.weight, i.draining) for i in await lists.get()] != [(7, True)]:
            pass
        assert registration.state == RegistrationState.DRAINING and closing.cancel()
        while await lists.get():
            pass


def test_the_loop_runs_while_closing_waits_for_the_cluster(run, server):
    @run
    async def _(client):
        async with client.lock("a"):
            pass
        suspend(server.process)
        waiter, closing = asyncio.create_task(client.lock("b")), asyncio.create_task(client.close())
        with pytest.raises(Closed):
            await waiter
        assert not closing.done()
        server.kill()
        server.start()
        await closing


def test_coroutine_callbacks_run_in_the_loop(run):
    @run
    async def _(client):
        seen, hang = asyncio.Queue(), [True]
        opening = asyncio.create_task(client.config("p/", parse=lambda values: values["k"], on_change=seen.put,
                                                    on_rejected=seen.put))
        assert isinstance(await seen.get(), KeyError)
        await client.put("p/k", "1")
        config = await opening
        await client.put("p/k", "2")
        assert await seen.get() == config.value == "2"

        async def check():
            return await asyncio.Future() if hang else await client.get("p/k") is not None

        await client.register("s", "127.0.0.1", 1, check=check, check_interval=0.01, check_timeout=0.5)
        await client.discover("s", on_change=seen.put)
        assert (await seen.get())[0].health == Health.CRITICAL
        hang.clear()  # the stuck check was cancelled, so a later one passes
        while (await seen.get())[0].health != Health.PASSING:
            pass


def test_a_missing_await_is_not_a_held_lock(run):
    @run
    async def _(client):
        for call in (client.lock("a", timeout=0), client.mutex("a").acquire(blocking=False)):
            with pytest.raises(TypeError, match="await"):
                bool(call)
            call.close()


def test_one_client_serves_many_loops_and_leaks_no_descriptor(server):
    def eventfds():
        gc.collect()
        return sum("eventfd" in os.path.realpath(entry.path) for entry in os.scandir("/proc/self/fd"))

    client = AsyncClient(timeout=30)
    first = asyncio.run(client.put("k", ""))
    before = eventfds()
    with ThreadPoolExecutor(4) as pool:
        revisions = sorted(pool.map(lambda _: asyncio.run(client.put("k", "")), range(40)))
    assert revisions == list(range(first + 1, first + 41)) and eventfds() <= before
    asyncio.run(client.close())


def test_a_blocking_call_does_not_wait_for_a_task_of_its_own_thread(async_client):
    async def hold():
        async with async_client.lock("a") as lock:
            return lock.token

    async def main():
        opens_the_session = asyncio.create_task(hold())
        await asyncio.sleep(0)
        with async_client.blocking.lock("b", timeout=30) as lock:
            assert await opens_the_session > lock.token

    asyncio.run(main())


def test_a_cancelled_release_continues(run):
    @run
    async def _(client):
        mutex = client.mutex("a")
        await mutex.acquire()
        releasing = asyncio.ensure_future(mutex.release())
        assert releasing.cancel() and await mutex.acquire(timeout=30)
        await mutex.release()
        with pytest.raises(TypeError, match="coroutine function"):
            mutex(lambda: None)
