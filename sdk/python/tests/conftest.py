"""Fixtures. CONCLAVE_PROGRAMS names the directory of conclave, conclavectl and the samples."""
import os
import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from conclave_sdk import AsyncClient, Client

from server import Server

Process = subprocess.Popen[str]


@pytest.fixture
def programs() -> Path:
    return Path(os.environ["CONCLAVE_PROGRAMS"])


@pytest.fixture
def server(programs: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    with Server(programs / "conclave") as running:
        monkeypatch.setenv("CONCLAVE_ENDPOINTS", f"http://127.0.0.1:{running.port}")
        yield running


@pytest.fixture
def client(server: Server) -> Iterator[Client]:
    with Client(timeout=30) as opened:
        yield opened


@pytest.fixture
def async_client(server: Server) -> Iterator[AsyncClient]:
    opened = AsyncClient(timeout=30)
    with opened.blocking:
        yield opened


@pytest.fixture
def other(server: Server) -> Iterator[Client]:
    with Client(timeout=30) as opened:
        yield opened


@pytest.fixture
def ctl(programs: Path) -> Callable[..., str]:
    """Runs conclavectl, checks its exit code and returns its output."""
    def run(*arguments: str, code: int = 0) -> str:
        done = subprocess.run([programs / "conclavectl", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=60, check=False)
        assert done.returncode == code, done.stdout
        return done.stdout

    return run


@pytest.fixture
def script(server: Server) -> Iterator[Callable[[str], Process]]:
    """Starts Python code in a new interpreter, which has a `client`."""
    started: list[Process] = []

    def start(code: str) -> Process:
        prelude = ("import os, signal, sys, threading, time\nfrom conclave_sdk import *\n"
                   "signal.signal(signal.SIGINT, signal.default_int_handler)\nclient = Client(timeout=600)\n")
        started.append(subprocess.Popen([sys.executable, "-u", "-c", prelude + textwrap.dedent(code)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        return started[-1]

    yield start
    for process in started:
        with process:
            process.kill()


@pytest.fixture
def run_python(server: Server, tmp_path: Path) -> Callable[[str], subprocess.CompletedProcess[str]]:
    """Runs code as main.py in tmp_path, without a prelude and with the default warning filters. It must succeed."""
    def run(code: str) -> subprocess.CompletedProcess[str]:
        (tmp_path / "main.py").write_text(textwrap.dedent(code))
        done = subprocess.run([sys.executable, "-u", "main.py"], cwd=tmp_path, capture_output=True, text=True,
                              env={**os.environ, "PYTHONWARNINGS": "", "PYTHONDEVMODE": ""}, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        return done

    return run
