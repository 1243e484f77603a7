"""The log lines and connection states of all clients of the process."""
import itertools
import logging
import os
import threading
import traceback
from collections.abc import Callable
from queue import SimpleQueue

from ._calls import Call
from ._durations import Deadline
from ._native import Pointer, ffi, lib
from ._relay import BackgroundThread, Relay, notify
from ._reports import logger

_relays: dict[int, Relay] = {}  # by process
_listeners: dict[int, StateListener] = {}
_numbers = itertools.count(1)


class StateListener:
    """Passes the states of one client to its callback, on a thread that ends after the state CONCLAVE_CLOSED."""

    def __init__(self, callback: Callable[[tuple[int, str]], object]) -> None:
        self._number = next(_numbers)
        self.user: Pointer = ffi.cast("void *", self._number)  # for conclave_relay_state
        self.changes: SimpleQueue[tuple[int, str]] = SimpleQueue()
        BackgroundThread("state", self._serve, callback).start()
        _listeners[self._number] = self

    def close(self) -> None:
        if _listeners.pop(self._number, None):
            self.changes.put((lib.CONCLAVE_CLOSED, "the client is closed"))

    def _serve(self, callback: Callable[[tuple[int, str]], object]) -> None:
        while True:
            change = self.changes.get()
            notify("on_state", callback, change)
            if change[0] == lib.CONCLAVE_CLOSED:
                return


def _dispatch(request: Call) -> None:
    rows, data = request.rows()
    for _, begin, end, code, client, *_ in rows:
        text = data[begin:end].decode(errors="replace")
        if listener := _listeners.get(client):
            listener.changes.put((code, text))
        elif not client:
            try:
                logger.log((logging.INFO, logging.WARNING, logging.ERROR)[code], "%s", text)
            except Exception:  # noqa: BLE001 (a failing handler must not end all logging)
                traceback.print_exc()


def receive_client_events() -> None:
    """Starts the relay of this process, unless it is running."""
    pid = os.getpid()
    if pid not in _relays:
        relay = Relay()
        ffi.gc(relay.pointer, None)
        relay.start("log", relay.serve, _dispatch)
        if _relays.setdefault(pid, relay) is not relay:
            relay.stop()
    lib.conclave_relay_serve_clients(_relays[pid].pointer)


def flush_client_events() -> None:
    """Gives the remaining lines and states a moment to arrive, and drops all later ones."""
    deadline = Deadline(1)
    for thread in threading.enumerate():
        if isinstance(thread, BackgroundThread) and thread.name == "conclave-state":
            thread.join(deadline.left)
    if relay := _relays.get(os.getpid()):
        relay.stop()
        relay.thread.join(1)
