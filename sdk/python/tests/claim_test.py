import asyncio
import queue

import pytest
from conclave_sdk import Client, Error, LockLost, Put, QueueEmpty


@pytest.fixture
def jobs(client):
    both = client.queue("jobs")
    both.put("first")
    both.put(b"\xff")
    return both


def test_the_end_of_the_block_completes_and_an_exception_returns_the_item(client, jobs):
    with pytest.raises(KeyError), jobs.claim() as failed:
        raise KeyError
    with jobs.claim(timeout=0) as job:
        assert (job.text, failed.attempts, job.attempts) == ("first", 0, 1) and job.token > failed.token
        assert client.get(job.key).text == "first"
    with jobs.claim() as job:
        assert job.value == b"\xff"
        result = job.complete(Put("state", "paid"))
    assert client.get("state").mod_revision == result.revision
    assert client.get_prefix("jobs/") == client.get_prefix("__jobs/") == []


def test_closing_releasing_and_dropping_return_the_item(jobs):
    jobs.claim().close()
    with jobs.claim() as job:
        job.release()
    jobs.claim()
    with jobs.claim() as job:
        assert (job.text, job.attempts) == ("first", 3)


def test_a_caught_failure_of_complete_does_not_complete_without_the_transaction(jobs):
    with jobs.claim() as job, pytest.raises(Error, match="duplicate key"):
        job.complete(Put("k", "1"), Put("k", "2"))
    assert jobs.claim().text == "first"


def test_a_killed_worker_loses_no_item(jobs, script):
    worker = script("""
        job = Client(timeout=600, session_ttl=2).queue("jobs").claim()
        print(job.text)
        input()
        """)
    assert worker.stdout.readline() == "first\n"
    worker.kill()
    with jobs.claim(timeout=60) as one, jobs.claim(timeout=60) as other:
        assert {(job.value, job.attempts) for job in (one, other)} == {(b"first", 1), (b"\xff", 0)}


def test_a_lost_claim_raises_at_the_end_of_its_block_and_leaves_the_item(jobs, other):
    with pytest.raises(LockLost, match="max_hold of 50 ms"), jobs.claim(max_hold=0.05) as job:
        assert job.wait_lost(60)
    with Client(timeout=30) as closing, pytest.raises(LockLost), closing.queue("jobs").claim():
        closing.close()
    assert len(other.get_prefix("jobs/")) == 2


@pytest.mark.parametrize("timeout", [0, 0.2])
def test_claimed_items_leave_the_queue_empty_but_an_outage_does_not(jobs, server, timeout):
    claims = [jobs.claim(), jobs.claim()]
    for take in (jobs.claim, jobs.get):
        with pytest.raises(QueueEmpty):
            take(timeout=timeout)
    assert all(claim.held for claim in claims)
    server.kill()
    with Client(timeout=0.2) as late, pytest.raises(Error) as failed:
        late.queue("jobs").claim(timeout=timeout)
    assert not isinstance(failed.value, queue.Empty)


def test_tasks_share_a_priority_queue_and_a_cancelled_one_returns_its_item(async_client):
    async def main():
        tickets, began = async_client.priority_queue("tickets"), asyncio.Event()
        for priority in (7, 1, 65535):
            await tickets.put(str(priority), priority)

        async def hang():
            async with tickets.claim():
                began.set()
                await asyncio.Event().wait()

        hung = asyncio.create_task(hang())
        await began.wait()
        hung.cancel()
        await asyncio.wait([hung])
        await (await tickets.claim()).close()
        async with tickets.claim() as ticket:
            ticket.complete(Put("state", "solved")).close()  # as a cancellation before its first step does
        seen = []
        for _ in range(3):
            async with tickets.claim(timeout=60) as ticket:
                seen.append((ticket.text, ticket.attempts))
        return seen, await async_client.get_prefix("tickets/")

    assert asyncio.run(main()) == ([("1", 3), ("7", 0), ("65535", 0)], [])


@pytest.mark.parametrize("make", [
    lambda client, **bound: client.mutex("a", **bound), lambda client, **bound: client.mutex("a", "b", **bound),
    lambda client, **bound: client.rwlock("a", **bound).write, lambda client, **bound: client.semaphore("a", 1, **bound)])
def test_max_hold_frees_each_kind_of_lock(client, make):
    with (pytest.raises(LockLost, match="max_hold"), make(client, max_hold=0.05) as hung,
          make(client, timeout=60) as successor):
        assert successor.held and not hung.held
    with pytest.raises(ValueError, match="max_hold must be positive"):
        make(client, max_hold=0)
