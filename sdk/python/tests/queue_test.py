import asyncio
import queue
import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from conclave_sdk import AsyncClient, Client, Error

from cluster import eventually


def test_items_arrive_in_order_and_once(client, other):
    jobs, items = client.queue("jobs"), [b"", b"\xff", *(b"%d" % n for n in range(20))]
    for item in items:
        jobs.put(item)
    assert [jobs.get(timeout=0), jobs.get()] == items[:2]
    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(lambda via: via.queue("jobs").get(timeout=60), [client, other] * 10)) == sorted(items[2:])


@pytest.mark.parametrize("timeout", [0, 0.2])
def test_an_outage_is_not_an_empty_queue(client, server, timeout):
    client.get("connect")
    with pytest.raises(queue.Empty):
        client.queue("jobs").get(timeout=timeout)
    server.kill()
    with Client(timeout=0.2) as late, pytest.raises(Error) as failed:
        late.queue("jobs").get(timeout=timeout)
    assert not isinstance(failed.value, queue.Empty)


def test_a_cancelled_consumer_puts_its_item_back(other):
    async def main():
        async with AsyncClient(timeout=30) as client:
            consumer = asyncio.create_task(client.queue("jobs").get())
            await asyncio.sleep(0)
            other.queue("jobs").put("only")
            eventually(lambda: other.get_prefix("jobs/") == [], 30, "the item is taken")  # while the loop is blocked
            while consumer.cancel():  # repeatedly, as anyio does
                await asyncio.sleep(0)
            assert consumer.cancelled()

    asyncio.run(main())
    assert other.queue("jobs").get(timeout=0) == b"only"


def test_timeouts_at_any_moment_lose_no_item(other):
    async def main():
        delays, seen = random.Random(1), []
        async with AsyncClient(timeout=30) as client:
            jobs = client.queue("jobs")
            for number in range(60):
                await jobs.put(str(number))
                try:
                    seen.append(await asyncio.wait_for(jobs.get(), delays.uniform(0, 0.004)))
                except TimeoutError:
                    seen.append(await jobs.get(timeout=0))
        return list(map(int, seen))

    assert asyncio.run(main()) == list(range(60)) and other.get_prefix("jobs/") == []


def test_ctrl_c_at_any_line_after_the_request_loses_no_item(run_python):
    assert run_python("""
        import itertools, sys
        from conclave_sdk import Client
        jobs = Client(timeout=30).queue("jobs")
        for line in itertools.count():
            lines = []
            def trace(frame, event, _):
                if event == "line" and (lines or frame.f_code.co_name == "__await__"):
                    lines.append(frame.f_lineno)
                    if len(lines) > line:
                        raise KeyboardInterrupt
                return trace
            jobs.put(str(line))
            try:
                sys.settrace(trace)
                jobs.get()
                sys.settrace(None)
                break
            except KeyboardInterrupt:
                assert int(jobs.get(timeout=0)) == line
        print(line > 10)
        """).stdout == "True\n"
