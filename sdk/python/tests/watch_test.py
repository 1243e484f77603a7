import asyncio
import contextlib
import queue
from concurrent.futures import ThreadPoolExecutor

import pytest
from conclave_sdk import Closed, DeadlineExceeded, Delete, Put, WatchGap


def test_events_arrive_in_order_through_a_restart(client, server):
    with client.watch("a/", prefix=True, prev_kv=True) as watch:
        client.commit(Put("a/1", "x"), Put("a/2", "y"), Put("b", "z"))
        server.kill()
        server.start()
        client.commit(Delete("a/1"))
        events = [next(watch) for _ in range(3)]
        assert [(e.kv.key, e.deleted) for e in events] == [("a/1", False), ("a/2", False), ("a/1", True)]
        assert events[0].previous is None and events[2].previous.text == "x"
        with pytest.raises(DeadlineExceeded):
            watch.next(timeout=0.01)
        client.put("a/3", "")
        assert watch.next(timeout=30).kv.key == "a/3"
    with pytest.raises(Closed):
        iter(watch)


def test_a_gap_raises_or_is_relisted(client, ctl):
    first = client.put("a/1", "x")
    client.put("a/1", "y")
    ctl("compaction", str(client.put("b", "")))
    with client.watch("a/", prefix=True, start_revision=first) as watch:
        with pytest.raises(WatchGap, match="read the keys again"):
            next(watch)
        client.put("a/2", "")
        assert next(watch).kv.key == "a/2"
    with client.watch("a/", prefix=True, start_revision=first, relist=True) as watch:
        event = next(watch)
        assert (event.kv.text, event.synthetic) == ("y", True)


@pytest.mark.parametrize("closed", ["watch", "client"])
def test_threads_share_a_watch_until_it_is_closed(client, other, closed):
    watch, seen = client.watch("k"), queue.Queue()

    def read(events):
        for event in events:
            seen.put(int(event.kv.value))

    with ThreadPoolExecutor() as pool:
        readers = [pool.submit(read, (event for event in watch)) for _ in range(3)]
        try:
            for number in range(50):
                other.put("k", str(number))
            assert sorted(seen.get(timeout=30) for _ in range(50)) == list(range(50))
        finally:
            {"watch": watch, "client": client}[closed].close()
        assert [reader.result() for reader in readers] == [None] * 3


def test_cancelled_readers_lose_no_event(async_client, client):
    async def main():
        async with async_client.watch("k") as watch:
            seen = []
            for number in range(100):
                reader = asyncio.ensure_future(anext(watch))
                await asyncio.sleep(0)
                client.put("k", str(number))  # the event races with the cancellation
                reader.cancel()
                with contextlib.suppress(asyncio.CancelledError):
                    seen.append(int((await reader).kv.value))
            assert len(seen) < 100
            async for event in watch:
                seen.append(int(event.kv.value))
                if event.kv.text == "99":
                    await watch.close()
            assert seen == list(range(100))

    asyncio.run(main())


def test_a_backlog_of_many_reads_arrives_whole(client):
    first = client.put("k/0", "")
    for start in range(1, 3001, 100):
        client.commit(*(Put(f"k/{n}", "x" * 100) for n in range(start, start + 100)))
    with client.watch("k/", prefix=True, start_revision=first) as watch:
        assert [watch.next(30).kv.key for _ in range(3001)] == [f"k/{n}" for n in range(3001)]
