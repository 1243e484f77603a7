"""Libraries that patch the standard library: debugpy, gevent, grequests and eventlet."""
import pytest

IMPORT = "from conclave_sdk import AsyncClient, Client, Error, Put"


@pytest.mark.parametrize(("before_import", "after_import"), [
    ("import debugpy; debugpy.listen(('127.0.0.1', 0))", ""),
    ("", "import debugpy; debugpy.listen(('127.0.0.1', 0))"),
    ("import grequests", ""),
    ("", "import grequests"),
    ("import eventlet; eventlet.monkey_patch(thread=False)", ""),
    ("import eventlet, gevent.monkey", ""),
])
def test_the_sdk_works_while_threads_are_real(run_python, before_import, after_import):
    done = run_python(f"""
        {before_import}
        {IMPORT}
        {after_import}
        import asyncio, threading
        changed = threading.Event()
        with Client(timeout=30) as client, client.watch("app/k") as watch:
            config = client.config("app/", parse=dict, on_change=lambda _: changed.set())
            client.register("orders", "127.0.0.1", 1, check=lambda: True)
            with client.lock("a") as lock:
                lock.commit(Put("app/k", "v"))
            print(next(watch).kv.text, changed.wait(30), config.value, client.discover("orders").instances[0].usable)

            async def main():
                async with AsyncClient(timeout=30) as twin, twin.lock("a") as lock:
                    print(lock.held)
            asyncio.run(main())
        """)
    assert done.stdout == "v True {'k': 'v'} True\nTrue\n", done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("patch", ["import gevent.monkey; gevent.monkey.patch_all()",
                                   "import eventlet; eventlet.monkey_patch()"], ids=["gevent", "eventlet"])
@pytest.mark.parametrize(("before_patch", "use"), [
    ("", "Client()"),
    (IMPORT, "Client()"),
    (f"{IMPORT}; client = Client(timeout=30); client.get('k')", "client.config('app/', parse=dict)"),
], ids=["before import", "after import", "after a call"])
def test_green_threads_are_refused(run_python, patch, before_patch, use):
    done = run_python(f"""
        {before_patch}
        {patch}
        {IMPORT}
        try:
            {use}
        except Error as error:
            print(error.code.name, error.message)
        """)
    assert done.stdout.startswith("UNIMPLEMENTED gevent and eventlet are not supported")
