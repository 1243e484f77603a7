import gc
import queue
import threading

import pytest
from conclave_sdk import AsyncClient, Client, ConnectionState

from cluster import eventually


def listeners():
    return [thread for thread in threading.enumerate() if thread.name == "conclave-state"]


def test_an_outage_is_reported_with_its_reason_to_its_own_client_only(server):
    changes, others = queue.SimpleQueue(), queue.SimpleQueue()

    def wait_for(state):
        while (change := changes.get(timeout=60))[0] is not state:
            pass
        return change[1]

    with (Client("127.0.0.1:1", on_state=lambda state, _: others.put(state)),
          Client(on_state=lambda *change: changes.put(change)) as client):
        wait_for(ConnectionState.CONNECTED)  # without a call
        server.kill()
        assert f"127.0.0.1:{server.port}" in wait_for(ConnectionState.CONNECTING)
        assert client.state is ConnectionState.CONNECTING
        server.start()
        wait_for(ConnectionState.CONNECTED)
        eventually(lambda: client.state is ConnectionState.CONNECTED, 60, "the client is connected")
    assert client.state is ConnectionState.CLOSED
    wait_for(ConnectionState.CLOSED)
    assert others.get(timeout=60) is ConnectionState.CLOSED
    eventually(lambda: not listeners(), 60, "the threads end")
    assert changes.empty()


def test_a_blocked_callback_delays_no_other_client_and_an_exception_is_logged(server, caplog):
    blocked, proceed, seen = threading.Event(), threading.Event(), queue.SimpleQueue()

    def fail(state, _):
        seen.put(state)
        raise ValueError("from the callback")

    with Client(on_state=lambda *_: (blocked.set(), proceed.wait())):
        assert blocked.wait(60)
        with AsyncClient(on_state=fail).blocking:
            assert seen.get(timeout=60) is ConnectionState.CONNECTED
        proceed.set()
    eventually(lambda: not listeners(), 60, "the threads end")
    assert [seen.get() for _ in range(seen.qsize())][-1] is ConnectionState.CLOSED
    assert "on_state raised an exception" in caplog.text


def test_a_dropped_client_leaves_no_thread(server):
    Client(on_state=lambda *_: None)
    gc.collect()
    eventually(lambda: not listeners(), 60, "the thread ends")


def test_a_coroutine_function_is_refused():
    async def on_state(*_):
        pass

    with pytest.raises(TypeError, match="on_state must be a plain function"):
        AsyncClient(on_state=on_state)


def test_a_forked_child_gets_the_states_of_its_own_connection(run_python):
    assert run_python("""
        import os, queue
        from conclave_sdk import Client
        changes = {}
        def mine():
            return changes.setdefault(os.getpid(), queue.SimpleQueue())
        client = Client(timeout=30, on_state=lambda state, _: mine().put(state.name))
        print(mine().get(timeout=60))
        if os.fork() == 0:
            client.state
            print(mine().get(timeout=60), client.state.name)
            os._exit(0)
        os.wait()
        """).stdout == "CONNECTED\nCONNECTED CONNECTED\n"


def test_a_readiness_probe_needs_no_other_call_also_if_the_cluster_starts_later(server, caplog):
    with Client() as client:
        eventually(lambda: client.state is ConnectionState.CONNECTED, 60, "the client is connected")
    server.kill()
    with Client() as early:
        assert early.state is ConnectionState.CONNECTING
        eventually(lambda: f":{server.port} failed" in caplog.text, 60, "its first probe has failed")
        server.start()
        eventually(lambda: early.state is ConnectionState.CONNECTED, 60, "the client is connected")
