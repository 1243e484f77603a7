"""Clients that are made before fork(), as under gunicorn --preload."""
import http.client
import os
import subprocess
import sys
from contextlib import closing

import pytest

from certificates import Authority
from cluster import eventually
from ports import reserve_port
from server import Server, b64

WSGI = """
import os
from conclave_sdk import Client, Put
client = Client(timeout=30)
def app(environ, start_response):
    with client.lock("a") as lock:
        lock.commit(Put(f"workers/{os.getpid()}", ""))
    start_response("200 OK", [])
    return []
"""
ASGI = """
import os
from conclave_sdk import AsyncClient, Put
client = AsyncClient(timeout=30)
mutex = client.mutex("a")
async def app(scope, receive, send):
    assert scope["type"] == "http"
    async with mutex as lock:
        await lock.commit(Put(f"workers/{os.getpid()}", ""))
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body"})
"""


@pytest.mark.parametrize(("worker", "code"), [("sync", WSGI), ("uvicorn_worker.UvicornWorker", ASGI)],
                         ids=["WSGI", "ASGI"])
def test_each_gunicorn_worker_opens_the_preloaded_client(client, tmp_path, worker, code):
    def both_workers_have_written():
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
            connection.request("GET", "/")
            with connection.getresponse() as response:
                if response.status != 200:
                    pytest.fail(f"a worker responded with status {response.status}")
        return len(client.get_prefix("workers/")) == 2

    (tmp_path / "app.py").write_text(code)
    port = reserve_port()
    with subprocess.Popen([sys.executable, "-m", "gunicorn", "--preload", "--no-control-socket", "-w", "2", "-k",
                           worker, "-b", f"127.0.0.1:{port}", "app:app"], cwd=tmp_path) as gunicorn:
        try:
            eventually(both_workers_have_written, 60, "both workers have written")
        finally:
            gunicorn.terminate()
    assert gunicorn.returncode == 0


@pytest.mark.parametrize("source", ["arguments", "environment"])
def test_the_child_uses_the_options_from_when_the_client_was_made(run_python, programs, tmp_path, source):
    authority, secure = Authority(tmp_path), Server(programs / "conclave")
    secure.use_tls(authority)
    ca, cert, key = (os.path.relpath(path, tmp_path) for path in (authority.cert, *authority.anonymous))
    options = {"endpoints": f"https://127.0.0.1:{secure.port}", "key_prefix": "team/", "ca_file": ca,
               "cert_file": cert, "key_file": key}
    variables = dict(zip(["CONCLAVE_ENDPOINTS", "CONCLAVE_KEY_PREFIX", "CONCLAVE_CA_FILE", "CONCLAVE_SDK_CERT_FILE",
                          "CONCLAVE_SDK_KEY_FILE"], options.values(), strict=True))
    with secure:
        done = run_python(f"""
            import os, sys
            from conclave_sdk import Client
            wrong_cluster = os.environ["CONCLAVE_ENDPOINTS"]
            os.environ.update({variables if source == "environment" else {}})
            client = Client(timeout=30, **{options if source == "arguments" else {}})
            os.environ.update(CONCLAVE_ENDPOINTS=wrong_cluster, CONCLAVE_KEY_PREFIX="wrong/", CONCLAVE_CA_FILE="wrong")
            os.mkdir("elsewhere")
            os.chdir("elsewhere")
            if os.fork() == 0:
                client.put("k", "from the child")
                sys.exit()
            assert os.wait()[1] == 0
            print(client.get("k").text)
            """)
        assert done.stdout == "from the child\n"
        assert secure.post("/v3/kv/range", {"key": b64("team/k")})[1]["count"] == "1"


def test_the_child_ignores_variables_that_were_set_later(run_python, client):
    run_python("""
        import os, sys
        from conclave_sdk import Client
        client = Client(iter([os.environ["CONCLAVE_ENDPOINTS"]]), timeout=30)
        os.environ.update(CONCLAVE_KEY_PREFIX="wrong/", CONCLAVE_USER="wrong", CONCLAVE_PASSWORD_FILE="wrong",
                          CONCLAVE_FOLLOW_MEMBERS="wrong")
        if os.fork() == 0:
            client.put("k", "v")
            sys.exit()
        assert os.wait()[1] == 0
        """)
    assert client.get("k").text == "v"


def test_threads_of_a_grandchild_share_one_session_that_ends_with_it(run_python, client):
    done = run_python("""
        import os, sys, threading
        from concurrent.futures import ThreadPoolExecutor
        from conclave_sdk import Client
        client, together = Client(timeout=30, session_ttl=600), threading.Barrier(8)
        for _ in range(2):  # as a daemon does
            if os.fork():
                sys.exit(os.wait()[1] != 0)
        with ThreadPoolExecutor(8) as pool:
            locks = list(pool.map(lambda _: client.lock(f"locks/{together.wait()}"), range(8)))
        leases = [kv.lease for kv in client.get_prefix("locks/")]
        print(len(leases), len(set(leases)))
        """)
    assert done.stdout == "8 1\n"
    eventually(lambda: not client.get_prefix("locks/"), 30, "the locks are released")


@pytest.mark.parametrize("use", ["get('k')", "lock('a')", "discover('s', wait=False)", "close()"])
def test_a_client_that_was_used_or_closed_raises_in_the_child(run_python, use):
    done = run_python(f"""
        import os, sys
        from conclave_sdk import Client, Closed
        client = Client(timeout=30)
        result = client.{use}
        if os.fork():
            sys.exit(os.wait()[1] != 0)
        try:
            client.get("k")
        except Closed:
            print("refused")
        """)
    assert done.stdout == "refused\n"
