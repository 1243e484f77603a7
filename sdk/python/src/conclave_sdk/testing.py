"""pytest fixtures that give each test its own server. pytest finds them once the package is installed."""
import functools
import http.client
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import pytest

from . import Client
from ._relay import BackgroundThread
from .connection import Connection, _connections
from .errors import Code, Error, Outcome

__all__ = ["Server", "conclave_client", "conclave_server"]

_SETTINGS = ("CONCLAVE_", "ETCD_")


class Server:
    """A cluster of one member on loopback, from the `conclave_server` fixture."""

    endpoint: str  #: the URL for clients, which a restart does not change

    def __init__(self, program: str, directory: Path, port: int, peer_port: int) -> None:
        self.endpoint, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{peer_port}"
        self._port, self._log, self._processes = port, directory / "log", ExitStack()
        self._process: subprocess.Popen[bytes] | None = None
        self._command = [program, "--name=test", f"--data-dir={directory / 'data'}", f"--initial-cluster=test={peer}",
                         f"--listen-client-urls={self.endpoint}", f"--advertise-client-urls={self.endpoint}",
                         f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]

    def start(self, timeout: float = 60) -> None:
        """Starts a killed server with its data, and waits until it is healthy. Raises RuntimeError if that fails."""
        if self._process:
            raise RuntimeError(f"the server at {self.endpoint} is already started; call kill() first")
        process = self._process = self._spawn(self._command)
        # If pytest crashes, this shell reads the end of its input and kills the server.
        self._spawn(["/bin/sh", "-c", f"read -r line; kill -KILL {process.pid}"])
        deadline = time.monotonic() + timeout
        while (status := process.poll()) is None and time.monotonic() < deadline:
            with (suppress(OSError, http.client.HTTPException),
                  closing(http.client.HTTPConnection("127.0.0.1", self._port, timeout=1)) as connection):
                connection.request("GET", "/health")
                with connection.getresponse() as response:
                    if response.status == 200:
                        return
            time.sleep(0.01)
        self.kill()
        problem = f"was not healthy within {timeout:g} s" if status is None else f"exited with status {status}"
        raise RuntimeError(f"{self._command[0]} {problem}:\n{self._log.read_text(errors='replace')[-2000:]}")

    def kill(self) -> None:
        """Crashes the server, if it is running. Connections are refused until the next `start`."""
        self._processes.close()
        self._process = None

    def __repr__(self) -> str:
        return f"<Server {self.endpoint} {'started' if self._process else 'killed'}>"

    def _spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        """Uses a new session, so that clients can still close after Ctrl-C."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith(_SETTINGS)}
        with self._log.open("ab") as log:
            process = self._processes.enter_context(subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=environment, start_new_session=True))
        self._processes.callback(process.kill)
        return process


def _find_program() -> str:
    named = os.environ.get("CONCLAVE_BIN")
    if program := shutil.which(os.path.abspath(named) if named else "conclave"):
        return os.path.abspath(program)
    problem = (f"CONCLAVE_BIN is {named!r}, which is not an executable file" if named else
               "set CONCLAVE_BIN to the conclave program, or add its directory to PATH")
    pytest.fail(f"cannot find the Conclave server: {problem}", pytrace=False)


@contextmanager
def _reserved_port() -> Iterator[int]:
    """Binds a port without listening. Linux then assigns it to no other socket, but the server can listen on it."""
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        yield reservation.getsockname()[1]


@contextmanager
def _earlier_clients_barred() -> Iterator[None]:
    """Using them or their objects raises Error, and the test fails at its end, because the application may have caught that."""
    problems: set[str] = set()

    def refuse(client: Connection) -> None:
        if isinstance(threading.current_thread(), BackgroundThread):  # its background work is not the test's doing
            return
        problem = (f"the test used the client of {client._name} that was made at {client._made_at}, before the test's "
                   "own server started; make the client when the application starts, not on import")
        problems.add(problem)
        raise Error(problem, Code.FAILED_PRECONDITION, Outcome.NEVER_WORKS)

    with pytest.MonkeyPatch.context() as patch:
        for reference in _connections.valuerefs():
            if (client := reference()) and client._pointer is not None:
                patch.setattr(client, "_barred", functools.partial(refuse, client))
        yield
    if problems:
        pytest.fail("\n".join(sorted(problems)), pytrace=False)


@pytest.fixture
def conclave_server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    """An empty server for one test. The program is CONCLAVE_BIN, or else `conclave` in PATH.

    During the test, CONCLAVE_ENDPOINTS names this server, so `Client()` connects to it, also in child processes. All
    other `CONCLAVE_*` and `ETCD_*` variables except CONCLAVE_BIN are unset.

    A client that was made earlier belongs to another cluster. Using it or its objects fails the test.
    """
    program = _find_program()
    for name in list(os.environ):
        if name.startswith(_SETTINGS) and name != "CONCLAVE_BIN":
            monkeypatch.delenv(name)
    with (_earlier_clients_barred(), tempfile.TemporaryDirectory(prefix="conclave-") as directory,
          _reserved_port() as port, _reserved_port() as peer_port):
        server = Server(program, Path(directory), port, peer_port)
        monkeypatch.setenv("CONCLAVE_ENDPOINTS", server.endpoint)
        try:
            server.start()
            yield server
        finally:
            server.kill()


@pytest.fixture(autouse=True)
def _conclave_server_first(request: pytest.FixtureRequest) -> None:
    """Otherwise the test's other fixtures could use another cluster before the server starts, or after it has ended."""
    if "conclave_server" in request.fixturenames:
        request.getfixturevalue("conclave_server")


@pytest.fixture
def conclave_client(conclave_server: Server) -> Iterator[Client]:
    """A Client of `conclave_server`, which is closed after the test."""
    with Client(conclave_server.endpoint) as client:
        yield client
