"""Runs the C SDK's callbacks on Python threads. native/relay.h explains why, and has the protocol."""
import inspect
import logging
import os
import socket
import struct
import threading
import traceback
from collections.abc import Callable
from pathlib import Path

from ._calls import require_real_threads
from ._native import Pointer, create, ffi, lib
from ._resource import Resource

logger = logging.getLogger("conclave_sdk")

_LENGTH = struct.Struct("=Q")
Response = tuple[int, str]  # a status and a reason


def check_callback(callback: object, name: str) -> None:
    if not callable(callback):
        raise TypeError(f"{name} must be a function, not {type(callback).__name__}")
    if inspect.iscoroutinefunction(callback):
        raise TypeError(f"{name} must be a plain function, because it runs on a thread without an event loop")


def type_and_place(error: BaseException) -> str:
    """Describes an exception from a callback, and the callback's line, without the message, which may quote secrets."""
    for frame, line in traceback.walk_tb(error.__traceback__):
        if not frame.f_globals.get("__name__", "").startswith("conclave_sdk."):
            return f"{type(error).__name__} in {Path(frame.f_code.co_filename).name}, line {line}"
    return type(error).__name__


class Relay:
    """A daemon thread that passes each request to `handle`."""

    def __init__(self, name: str, handle: Callable[[list[bytes]], Response | None]) -> None:
        require_real_threads()
        self._pid = os.getpid()
        self._ours, self._theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        for end in (self._ours, self._theirs):
            end.setblocking(True)  # whatever socket.setdefaulttimeout() says
        self.user = ffi.cast("void *", self._theirs.fileno())
        self.thread = threading.Thread(target=self._serve, args=(handle,), name=f"conclave-{name}", daemon=True)
        self.thread.start()

    def create(self, kind: str, function: Pointer, client: Resource, settings: Pointer) -> Pointer:
        """Opens a C handle whose callbacks come here, and which keeps the sockets open until it is freed."""
        settings.user = self.user
        try:
            return create(kind, function, client._use(), settings, needs=self)
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Makes current and future callbacks return at once. The thread ends after the requests already sent."""
        if self._pid == os.getpid():  # a forked child shares the socket with its parent
            self._theirs.shutdown(socket.SHUT_RDWR)

    def __del__(self) -> None:
        for name in ("_ours", "_theirs"):
            if end := getattr(self, name, None):
                end.close()

    def _receive(self) -> list[bytes] | None:
        data = bytearray()
        while not data or len(data) < _LENGTH.size + _LENGTH.unpack_from(data)[0]:
            if not (packet := self._ours.recv(lib.CONCLAVE_RELAY_PACKET)):
                return None
            data += packet
        strings, end = [], _LENGTH.size
        while end < len(data):
            begin = end + _LENGTH.size
            end = begin + _LENGTH.unpack_from(data, end)[0]
            strings.append(bytes(data[begin:end]))
        return strings

    def _serve(self, handle: Callable[[list[bytes]], Response | None]) -> None:
        try:
            while (request := self._receive()) is not None:
                if response := handle(request):
                    packet = bytes([response[0]]) + response[1].encode(errors="replace")
                    self._ours.send(packet[:lib.CONCLAVE_RELAY_PACKET], socket.MSG_NOSIGNAL)
        except ConnectionError:  # stopped during `handle`
            pass
        finally:
            self.stop()


def _log(request: list[bytes]) -> None:
    level = (logging.INFO, logging.WARNING, logging.ERROR)[int(request[0])]
    try:
        logger.log(level, "%s", request[1].decode(errors="replace"))
    except Exception:  # noqa: BLE001 (a failing handler must not end all logging)
        traceback.print_exc()


_log_relays: dict[int, Relay] = {}


def log_relay() -> Relay:
    """One per process, and never closed, because a client may still log shortly after it has been freed."""
    pid = os.getpid()
    if pid not in _log_relays:
        relay = Relay("log", _log)
        if _log_relays.setdefault(pid, relay) is not relay:
            relay.stop()
    return _log_relays[pid]


def flush_log() -> None:
    """Delivers the remaining lines, and drops all later ones."""
    if relay := _log_relays.get(os.getpid()):
        relay.stop()
        relay.thread.join(1)
