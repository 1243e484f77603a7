"""Locks and elections."""
import asyncio
import gc
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack
from pathlib import Path

import pytest
from conclave_sdk import Client, Closed, Code, Compare, DeadlineExceeded, Error, Leader, LockLost, Put

from cluster import eventually


def contenders(client, name="locks/a"):
    return len(client.get_prefix(name + "/"))


def assert_lost_by_recovery(client, lock, caplog):
    client.get(lock.key)  # The client may have noticed the jump already, and revoked the lease.
    assert lock.wait_lost(30)
    eventually(lambda: "the session is lost: the cluster was recovered" in caplog.text, 30, "the recovery is the cause")


def test_threads_of_two_clients_exclude_each_other(client, other):
    def increment(via):
        with via.lock("locks/a") as lock:
            count = int(via.get("count").value) + 1
            lock.commit(Put("count", str(count)))
            return count, lock.token

    client.put("count", "0")
    with ThreadPoolExecutor(6) as pool:
        counts, tokens = zip(*sorted(pool.map(increment, [client, other] * 20)), strict=True)
    assert counts == tuple(range(1, 41)) and tokens == tuple(sorted(set(tokens)))
    assert contenders(client) == 0


@pytest.mark.parametrize("acquire", [lambda c: c.lock("locks/a"), lambda c: c.campaign("locks/a", "me")])
def test_a_hold_admits_one_block(client, acquire):
    remedy = "for each `with` block"
    shared, tried = acquire(client), threading.Barrier(4, timeout=30)

    def enter(_):
        try:
            with shared:
                tried.wait()
                return "inside"
        except Error as error:
            tried.wait()
            return "refused" if remedy in error.message else error

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(enter, range(4)), key=str) == ["inside", "refused", "refused", "refused"]

    with acquire(client) as outer:
        with pytest.raises(Error, match=remedy) as nested, outer:
            pass
        assert nested.value.code == Code.FAILED_PRECONDITION
        assert outer.held and contenders(client) == 1

    released = acquire(client)
    released.close()
    for hold in (outer, released):
        with pytest.raises(Closed, match=remedy), hold:
            pass


@pytest.mark.parametrize("acquire", [lambda c: c.lock("locks/a"), lambda c: c.campaign("locks/a", "me")])
def test_an_async_hold_admits_one_block(async_client, other, acquire):
    async def main():
        async with acquire(async_client) as hold:
            with pytest.raises(Error, match="for each `with` block"):
                async with hold:
                    pass
            assert hold.held and contenders(other) == 1
        assert contenders(other) == 0

    asyncio.run(main())


def test_timeouts(client, other):
    with client.lock("locks/a", timeout=0) as lock:
        for timeout in (0, 0.2):
            with pytest.raises(DeadlineExceeded):
                other.lock("locks/a", timeout=timeout)
        assert lock.held
    assert not lock.held
    eventually(lambda: contenders(client) == 0, 30, "the waiters have left")


def test_commit_and_unlock_releases_even_if_the_conditions_fail(client):
    with client.lock("locks/a") as lock:
        assert not lock.commit_and_unlock(Put("k", "v"), when=[Compare("k", "version", ">", 0)])
        assert not lock.held and contenders(client) == 0
        with pytest.raises(Closed):
            lock.commit(Put("k", "v"))
    assert client.get("k") is None


@pytest.mark.parametrize("acquire", [lambda c: c.lock("locks/a"), lambda c: c.campaign("locks/a", "me")])
def test_a_lost_hold_is_fenced_and_its_block_raises(client, other, acquire, caplog):
    with pytest.raises(LockLost) as lost, acquire(client) as hold:
        other.delete(hold.key)
    assert lost.value.code == Code.ABORTED

    with pytest.raises(ZeroDivisionError), acquire(client) as hold:
        other.delete(hold.key)
        with pytest.raises(LockLost):
            hold.commit(Put("k", "v"))
        raise ZeroDivisionError
    assert client.get("k") is None
    assert f"releasing {hold.key}" in caplog.text

    with pytest.raises(LockLost, match="client was closed"), acquire(client):
        client.close()
    assert contenders(other) == 0


def test_locks_work_again_after_the_session_is_lost(client, ctl):
    with pytest.raises(LockLost), client.lock("locks/a") as lock:
        ctl("lease", "revoke", format(client.get(lock.key).lease, "x"))
        eventually(lambda: not lock.held, 30, "the loss is noticed")
    with client.lock("locks/a", timeout=30) as again:
        assert again.token > lock.token


def test_a_forced_start_ends_the_session_because_writes_may_be_lost(server, caplog):
    with Client(timeout=30, session_ttl=600) as client:
        lock = client.lock("locks/a")
        server.kill()
        server.flags.append("--force-new-cluster")
        server.start()
        assert_lost_by_recovery(client, lock, caplog)


def test_a_forced_start_ends_the_session_if_the_revision_is_ahead_of_the_clock(server, ctl, tmp_path, caplog):
    ctl("snapshot", "save", tmp_path / "backup")
    server.restore(tmp_path / "backup", f"--bump-revision={8 * 10**12}", "--mark-compacted")
    data = Path(server.folder, "data")
    with Client(timeout=30, session_ttl=600) as client:
        lock = client.lock("locks/a")
        server.kill()
        older = shutil.copytree(data, tmp_path / "older")
        server.start()
        for _ in range(3):
            client.put("k", "lost")
        server.kill()
        shutil.rmtree(data)
        shutil.move(older, data)
        server.flags.append("--force-new-cluster")
        server.start()
        assert_lost_by_recovery(client, lock, caplog)


def test_the_first_lock_waits_through_an_outage(server):
    server.kill()
    with ThreadPoolExecutor() as pool, Client(timeout=0.2) as client:
        waiter = pool.submit(client.lock, "locks/a")
        with pytest.raises(Error):
            client.lock("locks/b", timeout=0)
        assert not wait([waiter], timeout=0.5).done
        server.start()
        with waiter.result(60) as lock:
            assert lock.held


@pytest.mark.parametrize("in_cycle", [False, True])
@pytest.mark.parametrize("acquire", [lambda c: c.lock("locks/a"), lambda c: c.campaign("locks/a", "me")])
def test_a_dropped_hold_lasts_until_its_client_closes(client, other, acquire, in_cycle):
    def drop():
        owner = [acquire(client)]
        assert not owner[0].wait_lost(0)
        owner.append(owner if in_cycle else None)
        del owner
        gc.collect()

    with pytest.warns(RuntimeWarning, match="stays held"):
        drop()
    assert not client.mutex("locks/a").acquire(blocking=False)  # which would wait for a release in the background
    client.close()
    assert contenders(other) == 0


@pytest.mark.parametrize("block", [lambda c: c.lock("locks/a"), lambda c: c.mutex("locks/a")])
def test_a_block_that_an_exit_stack_gives_up_stays_held(client, block):
    with ExitStack() as stack:
        stack.enter_context(block(client))
        with pytest.warns(RuntimeWarning, match="stays held"):
            stack.pop_all()
    assert not client.mutex("locks/a").acquire(blocking=False)


def test_a_hold_that_is_dropped_while_a_cancellation_is_handled_stays_held(client):
    holds = [client.lock("locks/a")]
    try:
        raise asyncio.CancelledError
    except asyncio.CancelledError:
        with pytest.warns(RuntimeWarning, match="stays held"):
            holds.clear()
    assert not client.mutex("locks/a").acquire(blocking=False)


def test_dropping_a_lost_hold_frees_its_name(client, other):
    term = client.campaign("locks/a", "me")
    other.delete(term.key)
    assert term.wait_lost(30)
    del term
    client.campaign("locks/a", "me", timeout=30).resign()


@pytest.mark.parametrize("acquire", [lambda c: c.lock("locks/a"), lambda c: c.campaign("locks/a", "me")])
def test_a_cancelled_task_leaves_the_queue_and_releases_its_hold(async_client, other, acquire):
    async def until(count):
        await asyncio.to_thread(eventually, lambda: contenders(other) == count, 30, f"{count} contenders")

    async def hold(entered):
        async with acquire(async_client):
            entered.set()
            await asyncio.Future()

    async def cancel(task):
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    async def main():
        entered = asyncio.Event()
        with other.lock("locks/a"):
            waiter = asyncio.create_task(hold(entered))
            await until(2)
            await cancel(waiter)
            await until(1)
        holder = asyncio.create_task(hold(entered))
        await entered.wait()
        await cancel(holder)
        assert contenders(other) == 0

        granted = asyncio.create_task(hold(entered))
        await asyncio.sleep(0)
        eventually(lambda: contenders(other) == 1, 30, "the lock is granted")  # while the event loop is blocked
        await cancel(granted)
        await until(0)

    asyncio.run(main())


def test_more_tasks_wait_than_an_executor_has_threads(async_client, client):
    async def increment():
        async with async_client.lock("locks/a") as lock:
            count = int((await asyncio.to_thread(client.get, "count")).value)
            await lock.commit(Put("last", str(lock.token)))
            await lock.commit_and_unlock(Put("count", str(count + 1)))

    async def main():
        await asyncio.gather(*(increment() for _ in range(64)))
        with pytest.raises(LockLost):
            async with async_client.lock("locks/a") as lock:
                client.delete(lock.key)

    client.put("count", "0")
    asyncio.run(main())
    assert client.get("count").text == "64"


def test_an_election_passes_to_the_next_candidate(client, other):
    with Client() as observer, observer.observe("leader") as view, ThreadPoolExecutor() as pool:
        assert view.leader is None
        with client.campaign("leader", "one") as first:
            second = pool.submit(other.campaign, "leader", "two", timeout=60)
            first.proclaim("uno")
            eventually(lambda: view.leader == Leader("uno", first.token), 30, "the first leader")
            assert not second.done()
        with second.result() as term:
            eventually(lambda: view.leader == Leader("two", term.token), 30, "the second leader")
            assert term.token > first.token and term.commit(Put("k", "v"))
        eventually(lambda: view.leader is None, 30, "no leader")


def test_an_asyncio_leader_proclaims(async_client, client):
    async def main():
        async with async_client.campaign("leader", "one") as term:
            await term.proclaim("uno")
            assert term.held and client.observe("leader").leader == Leader("uno", term.token)

    asyncio.run(main())


def test_cancelled_acquisitions_log_nothing(async_client, caplog):
    async def hold(name):
        async with async_client.lock(name):
            await asyncio.Future()

    async def main():
        for round_ in range(300):
            tasks = [asyncio.create_task(hold(f"locks/{number}")) for number in range(30)]
            await asyncio.sleep(round_ % 5 / 1000)
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

    asyncio.run(main())
    eventually(lambda: not async_client.blocking.get_prefix("locks/"), 30, "all keys are removed")
    assert "existed after its release" not in caplog.text
