import asyncio
import queue
import threading

import pytest
from conclave_sdk import Client, Put

from cluster import eventually


def leads_until_lost(terms):
    def lead(term):
        terms.put(term)
        term.wait_lost()

    return lead


def keys(client):
    return [kv.text for kv in sorted(client.get_prefix("e/"), key=lambda kv: kv.create_revision)]


def test_it_starts_in_an_outage_and_campaigns_again_after_a_lost_key_or_lease(server, other, ctl):
    terms = queue.SimpleQueue()
    server.kill()
    with Client(timeout=30) as client, client.candidate("e", "me", lead=leads_until_lost(terms)) as candidate:
        assert not candidate.leading
        server.start()
        first = terms.get(timeout=60)
        assert candidate.leading and keys(other) == ["me"]
        other.delete(first.key)
        second = terms.get(timeout=60)
        ctl("lease", "revoke", f"{other.get(second.key).lease:x}")
        assert first.token < second.token < terms.get(timeout=60).token
    assert keys(other) == []


def test_a_return_or_an_exception_ends_the_term(client, caplog):
    terms, outcomes = queue.SimpleQueue(), [ValueError("a bug"), SystemExit(), None]

    def lead(term):
        if not outcomes:
            leads_until_lost(terms)(term)
        elif error := outcomes.pop(0):
            raise error

    with client.candidate("e", "me", lead=lead):
        assert terms.get(timeout=60).held
    assert caplog.text.count("election e: lead raised an exception") == 2 and "a bug" in caplog.text


def test_a_closing_leader_keeps_its_place_until_lead_has_returned(client, other):
    seen, began, successors = [], threading.Event(), queue.SimpleQueue()

    def lead(term):
        began.set()
        term.wait_lost()
        term.commit(Put("checkpoint", "saved"))
        seen.extend([term.held, keys(other)])

    first = client.candidate("e", "first", lead=lead)
    assert began.wait(60)
    with other.candidate("e", "second", lead=leads_until_lost(successors)):
        eventually(lambda: keys(other) == ["first", "second"], 60, "both campaign")
        first.close()
        assert seen == [False, ["first", "second"]] and keys(other) == ["second"]
        assert successors.get(timeout=60).held and other.get("checkpoint").text == "saved"


@pytest.mark.parametrize("closed", ["candidate", "client"])
def test_a_waiting_candidate_leaves_the_queue_and_never_leads(client, other, closed):
    terms = queue.SimpleQueue()
    with other.campaign("e", "leader"):
        candidate = client.candidate("e", "waiter", lead=terms.put)
        eventually(lambda: keys(other) == ["leader", "waiter"], 60, "it campaigns")
        (candidate if closed == "candidate" else client).close()
        eventually(lambda: keys(other) == ["leader"], 60, "it has left")
    eventually(threads_have_ended, 60, "its thread ends")
    assert terms.empty()


def test_lead_may_close_its_own_candidate(client, caplog):
    own, returned = queue.SimpleQueue(), threading.Event()
    own.put(client.candidate("e", "me", lead=lambda _: (own.get().close(), returned.set())))
    assert returned.wait(60)
    eventually(lambda: keys(client) == [], 60, "it has resigned")
    assert "has not resigned" not in caplog.text


def test_close_does_not_wait_forever_for_a_hung_leader(server, other, caplog):
    began, proceed = threading.Event(), threading.Event()
    with Client(timeout=0.5, session_ttl=60) as client:
        with client.candidate("e", "hung", lead=lambda _: (began.set(), proceed.wait())):
            assert began.wait(60)
        assert "has not resigned yet" in caplog.text and keys(other) == ["hung"]
        proceed.set()
        eventually(lambda: keys(other) == [], 60, "it has resigned")


def test_a_refused_campaign_is_logged_and_repeated(client, caplog):
    terms = queue.SimpleQueue()
    client.put("e/data", "")
    with client.candidate("e", "me", lead=leads_until_lost(terms)):
        eventually(lambda: "blocked by the data key" in caplog.text, 60, "the cause is logged")
        client.delete("e/data")
        assert terms.get(timeout=60).held


def test_a_coroutine_leads_in_the_loop_of_its_caller(async_client, other):
    async def main():
        terms, ended = asyncio.Queue(), []

        async def lead(term):
            await term.commit(Put("last-run", "1"))
            terms.put_nowait((term, asyncio.get_running_loop()))
            ended.append(await term.wait_lost())

        async with asyncio.timeout(120), async_client.candidate("e", "me", lead=lead) as candidate:
            first, loop = await terms.get()
            assert loop is asyncio.get_running_loop() and candidate.leading
            await async_client.delete(first.key)
            await terms.get()
        assert ended == [True, True] and keys(other) == []

    asyncio.run(main())


def threads_have_ended():
    return "conclave-lead" not in [thread.name for thread in threading.enumerate()]


def test_a_coroutine_may_close_its_own_candidate(async_client, caplog):
    async def main():
        own, closed = asyncio.Queue(), asyncio.Event()

        async def lead(_):
            await (await own.get()).close()
            closed.set()

        own.put_nowait(await async_client.candidate("e", "me", lead=lead))
        await asyncio.wait_for(closed.wait(), 120)

    asyncio.run(main())
    assert "has not resigned" not in caplog.text


def test_a_candidate_ends_with_its_event_loop(async_client, other, caplog):
    async def main():
        began = asyncio.Event()

        async def lead(term):
            began.set()
            await term.wait_lost()

        await async_client.candidate("e", "me", lead=lead)
        await asyncio.wait_for(began.wait(), 60)

    asyncio.run(main())
    eventually(threads_have_ended, 60, "its thread ends")
    assert keys(other) == [] and "its event loop has ended" in caplog.text


def test_a_candidate_that_is_closed_in_an_outage_leaves_no_thread(client, server, caplog):
    server.kill()
    with client.candidate("e", "me", lead=print):
        eventually(lambda: "election e: " in caplog.text, 60, "the outage is logged")
    eventually(threads_have_ended, 60, "its thread ends")


def test_bad_arguments_raise_at_once(client, async_client):
    with pytest.raises(TypeError, match="lead must be a coroutine function"):
        asyncio.run(async_client.candidate("e", "me", lead=print))
    with pytest.raises(ValueError, match="name of an election is empty"):
        client.candidate("", "me", lead=print)
    with pytest.raises(TypeError, match="value must be str or bytes"):
        client.candidate("e", 1, lead=print)
    with pytest.raises(TypeError, match="lead must be a plain function"):
        client.candidate("e", "me", lead=asyncio.sleep)
