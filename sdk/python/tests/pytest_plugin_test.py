"""conclave_sdk.testing in a project of its own, which has no configuration."""
import os
import signal
import subprocess
import sys
import textwrap
from contextlib import suppress
from pathlib import Path

import pytest

from cluster import eventually


def processes_in(directory):
    found = []
    for link in (Path("/proc", name, "cwd") for name in os.listdir("/proc") if name.isdigit()):
        with suppress(OSError):
            if link.readlink().is_relative_to(directory):
                found.append(link.parent.name)
    return found


@pytest.fixture
def run_pytest(programs, tmp_path):
    """Checks pytest's exit status and that it leaves nothing behind, and returns its output."""
    def run(tests, *options, status=0, **variables):
        (tmp_path / "test_app.py").write_text("import os, signal, threading, pytest\nfrom conclave_sdk import *\n"
                                              + textwrap.dedent(tests))
        environment = {**os.environ, "CONCLAVE_BIN": programs / "conclave", "TMPDIR": tmp_path, **variables}
        done = subprocess.run([sys.executable, "-m", "pytest", "-Werror", *options], cwd=tmp_path, env=environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
        assert done.returncode == status, done.stdout
        eventually(lambda: not processes_in(tmp_path), 30, "all processes have ended")
        assert status == -signal.SIGKILL or not list(tmp_path.glob("conclave-*"))
        return done.stdout

    return run


def test_each_test_gets_an_empty_server_from_the_path_also_with_xdist(run_pytest, programs):
    assert "8 passed" in run_pytest("""
        @pytest.mark.parametrize("number", range(8))
        def test(conclave_client, number):
            with Client(timeout=30) as application:
                application.put(f"k/{number}", "")
            assert [kv.key for kv in conclave_client.get_prefix("k/", timeout=30)] == [f"k/{number}"]
        """, "-n2", CONCLAVE_BIN="", PATH=programs)


def test_a_restart_keeps_the_endpoint_and_the_data(run_pytest, programs, tmp_path):
    (tmp_path / "my server").symlink_to(programs / "conclave")
    run_pytest("""
        pytest_plugins = ["conclave_sdk.testing"]  # unnecessary, but allowed
        def test(conclave_server, conclave_client, monkeypatch, tmp_path):
            conclave_client.put("k", "v", timeout=30)
            with pytest.raises(RuntimeError, match="already started"):
                conclave_server.start()
            conclave_server.kill()
            conclave_server.kill()
            with pytest.raises(RuntimeError, match="not healthy within 0 s"):
                conclave_server.start(timeout=0)
            with pytest.raises(Error):
                conclave_client.get("k", timeout=0.1)
            monkeypatch.chdir(tmp_path)
            monkeypatch.setenv("CONCLAVE_CONFIG_FILE", "missing")
            starter = threading.Thread(target=conclave_server.start)
            starter.start()
            starter.join()
            assert conclave_client.get("k", timeout=30).text == "v"
        """, CONCLAVE_BIN="my server")


def test_the_variables_of_the_developer_are_hidden_and_then_restored(run_pytest, client):
    assert "2 passed" in run_pytest("""
        ORIGINAL = dict(os.environ)
        def test_hidden(conclave_server, conclave_client):
            assert os.environ["CONCLAVE_ENDPOINTS"] == conclave_server.endpoint
            with Client(timeout=30) as application, Client(key_prefix="app/", timeout=30) as prefixed:
                application.put("app/k", "v")
                assert prefixed.get("k").text == conclave_client.get("app/k", timeout=30).text == "v"
        def test_restored():
            assert {name for name in ORIGINAL if os.environ.get(name) != ORIGINAL[name]} <= {"PYTEST_CURRENT_TEST"}
        """, CONCLAVE_KEY_PREFIX="mine/", CONCLAVE_USER="me", CONCLAVE_PASSWORD_FILE="missing",
        CONCLAVE_CERT_FILE="missing", CONCLAVE_DATA_DIR="mine", ETCD_CONFIG_FILE="missing")
    assert client.get("app/k") is client.get("mine/app/k") is None


def test_a_client_from_the_import_fails_the_test_and_sends_nothing(run_pytest, client):
    output = run_pytest("""
        import asyncio, concurrent.futures, contextlib
        unused, used, awaited = Client(timeout=30), Client(timeout=30), AsyncClient(timeout=30)
        mutex, lock = unused.mutex("locks/a"), used.lock("locks/b")
        config = used.config("config/", parse=dict)
        pool = concurrent.futures.ThreadPoolExecutor(thread_name_prefix="conclave-worker")
        @pytest.mark.parametrize("use", [
            lambda: pool.submit(used.put, "k/thread", "").result(),
            lambda: unused.put("k/put", ""), mutex.acquire, lambda: lock.commit(Put("k/commit", "")),
            lambda: used.register("s", "::1", 1), lambda: used.queue("k/queue").get(timeout=0),
            lambda: asyncio.run(awaited.put("k/async", "")), lock.close, used.close, lambda: config.value])
        def test_catching_the_error_does_not_help(conclave_server, use):
            with contextlib.suppress(Error):
                use()
        @pytest.fixture
        def cleanup():
            yield
            used.put("k/cleanup", "")
        def test_with_an_earlier_fixture(cleanup, conclave_server):
            pass
        wrote = threading.Event()
        def lead(term):
            while not term.wait_lost(0.05):
                term.commit(Put("background", ""))
                wrote.set()
        used.candidate("e", "me", lead=lead)
        def test_that_leaves_them_alone(conclave_client):
            wrote.clear()
            assert wrote.wait(60)
            conclave_client.put("k/own", repr(used), timeout=30)
        def test_without_the_fixture():
            lock.commit_and_unlock(Put("k/intended", ""))
        """, status=pytest.ExitCode.TESTS_FAILED)
    assert "13 passed, 11 errors" in output and "test_app.py:5, before the test's own server started" in output, output
    assert [kv.key for kv in client.get_prefix("k/")] == ["k/intended"]


@pytest.mark.parametrize(("ending", "status"), [("raise KeyboardInterrupt", pytest.ExitCode.INTERRUPTED),
                                                ("os.kill(os.getpid(), signal.SIGKILL)", -signal.SIGKILL)])
def test_the_server_ends_with_pytest(run_pytest, ending, status):
    run_pytest(f"def test(conclave_client): {ending}", status=status)


@pytest.mark.parametrize(("program", "messages"), [
    ("", ["set CONCLAVE_BIN to the conclave program, or add its directory to PATH"]),
    (".", ["CONCLAVE_BIN is '.', which is not an executable file"]),
    ("broken", ["broken exited with status 3", "the disk is full"]),
])
def test_a_missing_or_broken_program_fails_only_the_tests_that_need_it(run_pytest, tmp_path, program, messages):
    (tmp_path / "broken").write_text("#!/bin/sh\necho the disk is full >&2\nexit 3\n")
    (tmp_path / "broken").chmod(0o755)
    output = run_pytest("def test_with(conclave_server): pass\ndef test_without(): pass", "--tb=short",
                        status=pytest.ExitCode.TESTS_FAILED, CONCLAVE_BIN=program, PATH=tmp_path)
    assert all(message in output for message in [*messages, "1 passed, 1 error"]), output
