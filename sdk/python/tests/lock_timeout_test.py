"""The timeouts 0 and -1 of locks and elections."""
import asyncio
from concurrent.futures import ThreadPoolExecutor, wait

import conclave_sdk
import pytest
from conclave_sdk import AsyncClient, Code, DeadlineExceeded

from cluster import eventually
from server import suspend


@pytest.fixture(params=["lock", "campaign", "async lock", "async campaign"])
def acquire(request):
    """Acquires and releases the name "a" with an AsyncClient or its Client, and returns whether it was held."""
    async def enter(acquisition):
        async with acquisition as hold:
            return hold.held

    def call(client, timeout):
        name, *arguments = ["campaign", "a", "me"] if "campaign" in request.param else ["lock", "a"]
        if request.param.startswith("async"):
            return asyncio.run(enter(getattr(client, name)(*arguments, timeout=timeout)))
        with getattr(client.blocking, name)(*arguments, timeout=timeout) as hold:
            return hold.held

    return call


@pytest.mark.parametrize("timeout", [0, -1])
def test_a_free_name_is_acquired(async_client, acquire, timeout):
    assert acquire(async_client, timeout)


def test_zero_raises_lock_held_for_a_held_name(async_client, other, acquire):
    with other.lock("a") as holder:
        with pytest.raises(DeadlineExceeded) as held:
            acquire(async_client, 0)
        assert type(held.value) is not DeadlineExceeded
        assert isinstance(held.value, conclave_sdk.LockHeld) and held.value.code == Code.DEADLINE_EXCEEDED
        eventually(lambda: [kv.key for kv in other.get_prefix("a/")] == [holder.key], 30, "only the holder remains")


@pytest.mark.parametrize("has_session", [False, True])
def test_zero_does_not_report_a_frozen_cluster_as_held(server, acquire, has_session):
    client = AsyncClient(timeout=0.2, session_ttl=600)
    kept = client.blocking.lock("b", timeout=30) if has_session else None
    suspend(server.process)
    with pytest.raises(DeadlineExceeded) as frozen:
        acquire(client, 0)
    assert type(frozen.value) is DeadlineExceeded and (not has_session or kept.held)
    client.blocking.close(timeout=0)


def test_minus_one_waits_beyond_the_timeout_of_the_client(other, acquire):
    client = AsyncClient(timeout=0.2)
    with ThreadPoolExecutor(1) as pool, client.blocking:
        with other.lock("a"):
            waiter = pool.submit(acquire, client, -1)
            eventually(lambda: waiter.done() or len(other.get_prefix("a/")) == 2, 30, "the caller waits")
            assert not wait([waiter], timeout=0.4).done
        assert waiter.result(timeout=60)
