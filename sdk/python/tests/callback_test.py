"""The threads on which callbacks run, and callbacks that are slow or stuck."""
import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conclave_sdk import Health, Put

from cluster import eventually


def test_parse_may_import_the_module_that_is_opening_the_config(run_python, client, tmp_path):
    client.put("app/workers", "4")
    (tmp_path / "settings.py").write_text("""
from conclave_sdk import Client
FACTOR = 2
def parse(values):
    import settings
    return int(values["workers"]) * settings.FACTOR
config = Client().config("app/", parse=parse, timeout=30)
""")
    assert run_python("import settings; print(settings.config.value)").stdout == "8\n"


def test_the_first_parse_runs_on_the_calling_thread(client):
    def parses_here():
        return client.config("app/", parse=lambda _: threading.get_ident()).value == threading.get_ident()

    assert parses_here()
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(parses_here).result()


@pytest.mark.parametrize("count", [2, 40])  # 40 is more than the threads of a default ThreadPoolExecutor
@pytest.mark.parametrize("callback", ["on_change", "parse"])
def test_slow_callbacks_delay_nothing_else_and_may_call_the_client(client, callback, count):
    entered, proceed, changes = [], threading.Event(), queue.Queue()

    def slow(values):
        if values == {"k": "1"}:
            entered.append(client.get("slow/k").text)
            proceed.wait()
            with client.lock("a", timeout=60) as lock:
                lock.commit(Put(f"done/{lock.token}", ""))
        return values

    configs = [client.config("slow/", **{"parse": dict, callback: slow}) for _ in range(count)]
    independent = client.config("fast/", parse=dict, on_change=changes.put)
    try:
        client.put("slow/k", "1")
        eventually(lambda: entered == ["1"] * count, 30, "all slow callbacks are running")
        client.commit(Put("fast/k", "v"), Put("slow/k", "2"))
        assert changes.get(timeout=30) == independent.value == {"k": "v"}
        assert client.config("fast/", parse=dict).value == {"k": "v"}
        client.register("orders", "127.0.0.1", 1, check=lambda: True)
        assert [instance.health for instance in client.discover("orders").instances] == [Health.PASSING]
    finally:
        proceed.set()
    eventually(lambda: len(client.get_prefix("done/")) == count, 60, "all slow callbacks have written")
    eventually(lambda: all(config.value == {"k": "2"} for config in configs), 30, "the slow configs catch up")


def test_a_health_check_that_keeps_the_gil_becomes_critical(script, client):
    process = script("""
        import re
        text = "a"
        client.register("orders", "127.0.0.1", 1, check=lambda: bool(re.fullmatch("(a+)+", text)),
                        check_interval=0.05, check_timeout=1)
        text = input()
        sys.stdin.read()
        """)
    orders = client.discover("orders")
    eventually(lambda: [i.health for i in orders.instances] == [Health.PASSING], 60, "the instance is passing")
    print("a" * 100 + "b", file=process.stdin, flush=True)
    eventually(lambda: [i.health for i in orders.instances] == [Health.CRITICAL], 30, "the instance is critical")
    assert orders.instances[0].health_reason == "the health check has not returned within 1 s"


def test_each_change_of_health_is_logged_once(client, caplog):
    results = iter([False])
    client.register("orders", "127.0.0.1", 1, id="a", check=lambda: next(results, True), check_interval=0.01)
    eventually(lambda: "(change 2)" in caplog.text, 30, "the recovery is logged")
    assert [message for message in caplog.messages if "health" in message] == [
        "/services/orders/a: health is now critical (change 1): the health check returned False",
        "/services/orders/a: health is now passing (change 2)"]


def test_health_checks_reuse_one_thread(client):
    threads = queue.Queue()

    def check():
        threads.put(threading.get_native_id())  # unlike get_ident(), a new thread gets a new number
        return True

    client.register("orders", "127.0.0.1", 1, check=check, check_interval=0.01)
    assert len({threads.get(timeout=30) for _ in range(10)}) == 1


@pytest.mark.parametrize("handler", ["stop", "functools.partial(stop, 1)"])
@pytest.mark.parametrize("options", ["parse=terminate", "parse=lambda _: 1 / 0, on_rejected=terminate"])
def test_a_signal_during_the_first_callbacks_ends_the_program(script, handler, options):
    process = script(f"""
        import functools
        def stop(*_):
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            sys.exit(7)
        signal.signal(signal.SIGTERM, {handler})
        terminate = lambda _: signal.raise_signal(signal.SIGTERM)
        client.config("app/", {options})
        """)
    assert "not usable" not in process.communicate(timeout=60)[1] and process.returncode == 7


def test_a_config_outlives_the_loop_of_its_callback(script):
    process = script("""
        import asyncio
        loop, running = asyncio.new_event_loop(), asyncio.Event()
        async def changed(_):
            running.set()
            await asyncio.sleep(600)
        config = loop.run_until_complete(AsyncClient(timeout=30).config("app/", parse=dict, on_change=changed))
        client.put("app/k", "1")
        loop.run_until_complete(running.wait())
        loop.close()
        client.put("app/k", "2")
        while config.value != {"k": "2"}:
            time.sleep(0.01)
        """)
    assert "on_change raised" in process.communicate(timeout=60)[1] and process.returncode == 0


def test_the_blocking_side_of_an_async_client_takes_callbacks_without_a_loop(async_client):
    async def check():
        return True

    with async_client.blocking.register("s", "::1", 1, check=lambda: True, grace=0) as registration:
        assert registration.state.name == "REGISTERED"
    with pytest.raises(TypeError, match="check must be a plain function"):
        async_client.blocking.register("s", "::1", 1, check=check)
