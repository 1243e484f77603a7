"""Signals, the GIL, fork() and the interpreter's exit."""
import signal

import pytest
from conclave_sdk import Closed, Put

from cluster import eventually
from server import suspend


def finishes(process, code=0):
    output, errors = process.communicate(timeout=60)
    assert process.returncode == code, errors
    return output, errors


@pytest.mark.parametrize("wait", [
    "client.lock('held')", "client.campaign('held', 'me')", "next(client.watch('k'))",
    "client.config('p/', parse=lambda values: 1 / 0)", "client.config('p/', parse=lambda values: time.sleep(600))",
    "client.register('s', '127.0.0.1', 1, grace=600).close()",
    "client.register('s', '127.0.0.1', 1, check=lambda: time.sleep(600))",
    "import asyncio; asyncio.run((twin := AsyncClient()).lock('held').__aenter__())",
])
def test_ctrl_c_ends_a_wait(script, other, wait):
    with other.lock("held"):
        process = script(f"""
            try:
                # A signal that reaches another thread would not end time.sleep() or the wait of an event loop.
                threading.Timer(0.5, signal.pthread_kill, (threading.get_ident(), signal.SIGINT)).start()
                {wait}
            except KeyboardInterrupt:
                print(client.put("after", "interrupt") > 0)
                sys.stdin.read()
            """)
        assert process.stdout.readline() == "True\n"
        eventually(lambda: len(other.get_prefix("held/")) == 1, 30, "the interrupted caller leaves the queue")
        finishes(process)


def test_ctrl_c_ends_a_call_to_a_frozen_member(script, server):
    suspend(server.process)
    process = script("""
        threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
        client.get("k")
        """)
    assert finishes(process, -signal.SIGINT)[1].rstrip().endswith("KeyboardInterrupt")


INTERRUPT_AT = """
        import itertools, warnings
        def interrupt_at(line):
            lines = itertools.count()
            def trace(frame, event, argument):
                if event == "line" and next(lines) == line:
                    raise KeyboardInterrupt
                return trace
            sys.settrace(trace)
"""


def test_ctrl_c_at_any_line_of_a_call_raises_nothing_else_and_leaves_no_lock(script):
    process = script(INTERRUPT_AT + """
        for line in itertools.count():
            try:
                interrupt_at(line)
                lock = client.lock("a")
                sys.settrace(None)
                break
            except KeyboardInterrupt:
                client.lock("a", timeout=30).unlock()
        print(line > 10, lock.held)
        """)
    assert finishes(process) == ("True True\n", "")


def test_ctrl_c_at_any_line_of_a_block_leaves_no_lock(script):
    process = script(INTERRUPT_AT + """
        warnings.filterwarnings("ignore", "the Lock acquired here was released")
        for line in itertools.count():
            mutex = client.mutex("a")
            try:
                interrupt_at(line)
                with mutex:
                    sys.settrace(None)
                break
            except KeyboardInterrupt:
                pass
            client.lock("a", timeout=30).unlock()
        print(line > 10)
        """)
    assert finishes(process) == ("True\n", "")


def test_heartbeats_continue_while_the_gil_is_held(script):
    process = script("""
        import ctypes
        client = Client(session_ttl=2)
        registration = client.register("s", "127.0.0.1", 1, ttl=2, check=lambda: True, check_interval=0.01)
        before = client.get_prefix("/services/")
        with client.lock("a") as lock:
            ctypes.PyDLL(None).sleep(6)  # PyDLL keeps the GIL
            lock.commit(Put("k", "v"))
        print(client.get_prefix("/services/") == before != [])
        """)
    assert finishes(process)[0] == "True\n"


@pytest.mark.parametrize("ending", ["pass", "sys.exit(0)", "client.close()", "del client"])
def test_exit_releases_everything_despite_stuck_threads_and_callbacks(script, other, ending):
    with other.lock("held"):
        process = script(f"""
            stuck = threading.Semaphore(0)
            def stick():
                stuck.release()
                while True:
                    time.sleep(0.001)
            def wait(call):
                try:
                    call()
                except Error:
                    pass
            lock = client.lock("mine")
            checks = iter([True])
            client.register("s", "127.0.0.1", 1, check=lambda: next(checks, None) or stick(), check_interval=0.01)
            client.config("p/", parse=lambda values: values and stick())
            client.config("q/", parse=dict, on_change=lambda values: stick())
            watch = iter(client.watch("k"))
            for call in (lambda c=client: c.lock("held"), lambda: next(watch, None), lambda c=client: c.put("n", "")):
                threading.Thread(target=wait, args=(call,), daemon=True).start()
            client.commit(Put("p/k", ""), Put("q/k", ""))
            for _ in range(3):
                stuck.acquire()
            {ending}
            """)
        assert "Traceback" not in finishes(process)[1]
        assert [len(other.get_prefix(prefix)) for prefix in ("held/", "mine/", "/services/")] == [1, 0, 0]


def test_a_forked_child_cannot_use_or_end_its_parents_objects(script):
    process = script("""
        import warnings
        warnings.simplefilter("ignore")  # Python warns of fork() in a process with threads
        config, watch, lock = client.config("p/", parse=dict), client.watch("k"), client.lock("a")
        registration, found = client.register("s", "127.0.0.1", 1, check=lambda: True), client.discover("s")
        if os.fork() == 0:
            for use in (lambda: client.get("k"), lambda: client.lock("b"), lambda: config.value, lambda: next(watch),
                        lambda: lock.commit(), lambda: registration.state, lambda: found.instances):
                try:
                    use()
                except Closed as error:
                    print("fork()" in error.message, end=" ")
            for inherited in (config, watch, registration, found, client):
                inherited.close()
            with Client() as own:
                own.put("k", f"held: {lock.held}")
            sys.exit(0)
        print(os.wait()[1], next(watch).kv.text, registration.state.name)
        lock.commit_and_unlock(Put("p/k", "v"))
        while config.value != {"k": "v"}:
            time.sleep(0.01)
        """)
    assert finishes(process)[0] == "True " * 7 + "0 held: False REGISTERED\n"


def test_a_signal_handler_may_close_the_client(script, other):
    with other.lock("held"):
        process = script("""
            signal.signal(signal.SIGTERM, lambda *_: client.close())
            try:
                client.lock("held")
            except Error as error:
                print(type(error).__name__)
            """)
        eventually(lambda: len(other.get_prefix("held/")) == 2, 30, "the script waits")
        process.terminate()
        assert finishes(process)[0] == "Closed\n"


def test_everything_raises_after_close(client):
    config, watch, lock = client.config("p/", parse=dict), client.watch("k"), client.lock("a")
    registration, found, view = client.register("s", "127.0.0.1", 1), client.discover("s"), client.observe("e")
    client.close()
    client.close()
    for use in (lambda: client.get("k"), lambda: client.lock("a"), lambda: client.config("p/", parse=dict),
                client.__enter__, lambda: config.value, lambda: config.release, watch.next,
                lambda: lock.commit(Put("k", "v")), lambda: registration.set_weight(1), lambda: found.instances,
                lambda: view.leader):
        with pytest.raises(Closed):
            use()
