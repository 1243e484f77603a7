"""The connection to a cluster."""
import atexit
import os
import threading
import weakref
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from enum import IntEnum
from pathlib import Path
from typing import Any, Self

from ._calls import Call, Wait, on_thread
from ._client_events import StateListener, flush_client_events, receive_client_events
from ._durations import Deadline, milliseconds, ttl_of
from ._native import File, Pointer, create, invoke, lib, options, owned, to_str
from ._operations import blocking, operation_of
from ._relay import callback_of, require_real_threads
from ._reports import Caller, logger
from ._resource import Resource
from ._session import Session
from .errors import Error

_EXIT_TIMEOUT = 2  # seconds that the interpreter's exit waits for each client
_CALLBACK_THREADS = 64  # the C SDK starts them only while callbacks are slow
_connections: weakref.WeakValueDictionary[int, Connection] = weakref.WeakValueDictionary()
_reopening: dict[int, threading.RLock] = {}  # by process


def _with_environment(**given: Any) -> dict[str, Any]:
    """The options for the C SDK, independent of later changes to the environment and the working directory."""
    call = Call()
    lib.conclave_read_environment(call.state)
    rows, data = call.check().rows()
    for begin, middle, end, *_ in rows:
        name, value = data[begin:middle].decode(), data[middle:end].decode(errors="surrogateescape")
        if value and not given[name] and not (name == "password_file" and given["password"]):
            if given[name] in ("", b""):
                variable = f"CONCLAVE_{'SDK_' if name in ('cert_file', 'key_file') else ''}{name.upper()}"
                Caller().warn(f'{name}="" has no effect: the client uses {value!r} from {variable}; unset that '
                              "variable, or pass None to accept it")
            given[name] = value
    for name, value in given.items():
        if name.endswith("_file") and value and isinstance(value, str | os.PathLike):
            given[name] = Path(value).absolute()
    given["user_name"], given["follow_members"] = given.pop("user"), bool(given["follow_members"])
    return given


class ConnectionState(IntEnum):
    """Whether a client can reach its cluster."""

    CONNECTING = 0  #: no member has responded lately, or none has a leader
    CONNECTED = 1
    CLOSED = 2
    DEGRADED = 3  #: calls succeed, but a member has failed and not recovered yet
    SERVING_FROM_CACHE = 4  #: no member responds, and a view or configuration comes from its cache file


class Connection(Resource):
    """The base class of Client."""

    _awaits = False  # whether it belongs to an AsyncClient, whose callbacks may be coroutine functions
    _end_listener: Callable[[], object] | None = None

    def __init__(self, endpoints: str | Iterable[str] | None = None, *, key_prefix: str | None = None,
                 timeout: float = 5, session_ttl: int = 10, ca_file: File | None = None, cert_file: File | None = None,
                 key_file: File | None = None, server_name: str | None = None, user: str | None = None,
                 password: str | None = None, password_file: File | None = None, follow_members: bool = False,
                 on_state: Callable[[ConnectionState, str], object] | None = None) -> None:
        """Returns at once, even if the cluster is down. Environment variables supply the omitted options.

        `timeout` is the default of all calls except those that wait for a lock, an election, an item or an event. The
        locks of a crashed process are released after `session_ttl` seconds.

        `on_state` gets each new `state` and its reason, on a thread of its own, and CLOSED last. It may miss a short
        change. With it, the client connects at once, or in a forked child with its first use, and must be closed.
        """
        if timeout <= 0:
            raise ValueError("timeout must be positive")
        if endpoints is not None and not isinstance(endpoints, str):
            endpoints = ",".join(endpoints)
        if endpoints == "":
            raise ValueError("endpoints is empty; omit it to use CONCLAVE_ENDPOINTS")
        self._timeout, self._session_ttl = timeout, ttl_of(session_ttl, "session_ttl")
        self._made_at = str(Caller())
        self._on_state = None if on_state is None else callback_of(on_state, "on_state", awaits=False)
        self._session = Session(self._session_ttl)
        self._acquired: weakref.WeakValueDictionary[object, Any] = weakref.WeakValueDictionary()  # see Holders
        self._acquired_mutex = threading.RLock()
        self._revocations: deque[Call] = deque()  # of leases; dropping one would cancel it
        given = _with_environment(endpoints=endpoints, key_prefix=key_prefix, ca_file=ca_file, cert_file=cert_file,
                                  key_file=key_file, server_name=server_name, user=user, password=password,
                                  password_file=password_file, follow_members=follow_members)
        # Kept until the first use, for a forked child.
        self._saved: Pointer = options("client", call_timeout_ms=milliseconds(timeout), inline_done=True,
                                       callback_threads=_CALLBACK_THREADS, log=lib.conclave_relay_log, **given)
        super().__init__(self._open(), None, given["endpoints"])
        _connections[id(self)] = self

    @property
    def state(self) -> ConnectionState:
        """The state of the connection, from memory. Reading it makes an unused client connect in the background."""
        if self._saved is not None:
            self._use()
        if (pointer := self._pointer) is not None and self._is_open():
            return ConnectionState(lib.conclave_client_state(pointer))
        return ConnectionState.CLOSED

    def metrics(self) -> str:
        """Returns the metrics of the client and its objects in Prometheus' text format, from memory.

        A closed client has none. `conclave_sdk.prometheus.Collector` adds them to those of prometheus_client.
        """
        if (pointer := self._pointer) is None or not self._is_open():
            return ""
        metrics = owned("metrics", lib.conclave_client_metrics(pointer))
        return to_str(lib.conclave_metrics_text(metrics))

    @blocking
    async def close(self, timeout: float | None = None) -> None:
        """Closes everything that was made from the client, and waits until the cluster has released it.

        Without a confirmation, it logs a warning; the locks and registrations then expire.
        """
        self._check_not_barred()
        handles = [self._pointer, self._session]  # first, because another thread may be closing it too
        deadline, self._saved = self._deadline(timeout), None
        if not self._is_open():
            return
        self._release()
        self._session = Session(self._session_ttl)

        def finish() -> None:
            for call in self._revocations.copy():  # closing would cancel them
                Wait(call, deadline.left).block()
            try:
                invoke(lib.conclave_client_close, handles[0], milliseconds(deadline.left))
            except Error as error:
                logger.warning("%s", error.message)
            handles.clear()  # freeing can block too

        if closing := on_thread(finish):
            await Wait(closing)
        else:
            finish()

    def __enter__(self) -> Self:
        return super().__enter__() if self._saved is None else self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.close()

    async def _end(self, failing: bool) -> None:
        await operation_of(Connection.close)(self)

    def _open(self) -> Pointer:
        require_real_threads()
        receive_client_events()
        if (on_state := self._on_state) is None:
            return create("client", lib.conclave_client_open, self._saved)
        listener = StateListener(lambda change: on_state(ConnectionState(change[0]), change[1]))
        self._end_listener = weakref.finalize(self, listener.close)
        self._saved.on_state, self._saved.user = lib.conclave_relay_state, listener.user
        try:
            return create("client", lib.conclave_client_open, self._saved)
        except BaseException:
            listener.close()
            raise

    def _release(self) -> None:
        super()._release()
        if self._end_listener:
            self._end_listener()

    def _use(self) -> Pointer:
        self._check_not_barred()
        if self._saved is not None:
            with _reopening.setdefault(os.getpid(), threading.RLock()):
                if self._saved is not None and self._pid != os.getpid():
                    self._pointer, self._pid = self._open(), os.getpid()
                self._saved = None
        return Resource._use(self)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._name!r} unused>" if self._saved is not None else super().__repr__()

    def _describe(self) -> str:
        return "connected" if self._is_connected() else "connecting"

    def _is_connected(self) -> bool:
        return self.state in (ConnectionState.CONNECTED, ConnectionState.DEGRADED)

    def _deadline(self, timeout: float | None) -> Deadline:
        return Deadline(self._timeout if timeout is None else timeout)

    def _start_revocation(self, lease: int, timeout: float | None = None) -> Call:
        """The call continues until its timeout even if the caller drops it, and close waits for it."""
        for _ in range(2):  # more than this call adds, so that complete calls do not accumulate
            with suppress(IndexError):
                if not (old := self._revocations.popleft()).done:
                    self._revocations.append(old)
        call = Call().start(lib.conclave_lease_revoke_start, self._use(), lease, milliseconds(timeout))
        self._revocations.append(call)
        return call

    async def _wait_ready(self, function: Pointer, child: Resource, timeout: float | None) -> None:
        """Calls a _wait_ready_start function, which has no default timeout, and closes the child if that fails."""
        try:
            await child._call(function, milliseconds(self._deadline(timeout).left))
        except BaseException:
            child._release()
            raise


@atexit.register
def _close_all() -> None:
    for reference in _connections.valuerefs():
        if connection := reference():
            connection.close(_EXIT_TIMEOUT)
    flush_client_events()
