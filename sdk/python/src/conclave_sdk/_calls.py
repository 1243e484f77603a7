"""Native calls, and how threads and event loops wait for them. native/call.h has the other half."""
import asyncio
import functools
import os
import struct
import threading
import weakref
from _thread import get_ident, start_new_thread  # the originals, even after a later monkey patch
from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from typing import Any

from ._durations import FOREVER, Deadline, milliseconds
from ._native import Pointer, error_of, ffi, invoke, keeping, lib, owned, process_id, to_bytes
from .errors import Code, Error

type Rows = Iterator[tuple[int, ...]]  # see native/rows.h

STOP_TIMEOUT = 3  # seconds; a stopped call ends within 2 s, unless the interruption kept it from starting
_ROW = struct.Struct("=7q")
_SIGNAL_CHECK = 0.2  # seconds; a signal that arrives on another thread does not wake the main thread
_MAILBOX_BATCH = 256


@functools.cache
def _callback_for(function: Any) -> Any:
    """The function of native/results.h that has the type of this function's `done`."""
    callbacks = (getattr(lib, name) for name in dir(lib) if name.startswith("conclave_store_"))
    return next(callback for callback in callbacks if ffi.typeof(callback) is ffi.typeof(function).args[-3])


class Call:
    """A result that any number of threads and tasks can wait for. Dropping it cancels the call, and frees the result."""

    __slots__ = ("state",)

    def __init__(self) -> None:
        self.state = ffi.gc(lib.conclave_call_new(), lib.conclave_call_free)

    def start(self, function: Any, *arguments: Any) -> Call:
        """Calls a function of conclave_c/nonblocking.h. The last argument is its timeout or its options."""
        if isinstance(arguments[-1], int):
            arguments += (self.state.stop,)
        else:
            arguments[-1].stop = self.state.stop
        invoke(function, *arguments, _callback_for(function), self.state.user)
        return self

    def notify(self) -> None:
        """Completes a call that only signals an event."""
        lib.conclave_call_notify(self.state.user)

    @property
    def done(self) -> bool:
        return bool(lib.conclave_call_wait(self.state, 0))

    @property
    def failed(self) -> bool:
        return self.done and bool(self.state.error.code)

    def check(self) -> Call:
        if self.state.error.code:
            raise error_of(self.state.error)
        return self

    def handle(self) -> Pointer:
        """The result's handle, which may be NULL. It is freed with the last reference to it and to the call."""
        return keeping(self.state.handle, self.state)

    def rows(self) -> tuple[Rows, bytes]:
        return _ROW.iter_unpack(to_bytes(self.state.table)), to_bytes(self.state.bytes)

    def borrowed_rows(self) -> tuple[Rows, bytes]:
        """The same without copying the bytes, which are a buffer whose slices are `bytes`."""
        data = self.state.bytes
        return _ROW.iter_unpack(to_bytes(self.state.table)), ffi.buffer(keeping(data.data, self.state), data.size)

    def numbers(self) -> tuple[int, ...]:
        """Those of the first row."""
        return _ROW.unpack_from(to_bytes(self.state.table))[3:]


def on_thread(work: Callable[[], object]) -> Call | None:
    """For closing a client or a Config, which block in C. Returns None if no thread can be started."""
    call = Call()

    def run() -> None:
        try:
            work()
        finally:
            call.notify()

    try:
        start_new_thread(run, ())  # KeyboardInterrupt can corrupt a threading.Thread
    except RuntimeError:  # the process is out of threads, or Python is exiting
        return None
    return call


class Wait:
    """What an operation awaits (see _operations.py). The result is whether the call is complete."""

    __slots__ = ("_interruption", "call", "timeout")

    def __init__(self, call: Call, timeout: float | None = None) -> None:
        self.call, self.timeout = call, timeout
        self._interruption: BaseException | None = None

    def __await__(self) -> Generator[Wait, None, bool]:
        try:
            yield self
            if self._interruption is not None:
                raise self._interruption
            return self.timeout is None or self.call.done
        finally:
            del self.call, self._interruption  # a traceback may keep this object

    def block(self) -> None:
        """Waits on this thread, without the GIL."""
        try:
            deadline = Deadline(self.timeout)
            step = _SIGNAL_CHECK if get_ident() == threading.main_thread().ident else FOREVER
            while (left := deadline.left) != 0:
                if lib.conclave_call_wait(self.call.state, milliseconds(min(left or step, step))):
                    return
        except BaseException as error:  # noqa: BLE001 (__await__ raises it)
            self._interruption = error

    async def suspend(self, mailbox: Mailbox) -> None:
        """Waits in the running event loop. The tasks that wait for one call continue in the order of arrival."""
        loop = mailbox.loop
        future, call_id = loop.create_future(), self.call.state.id
        timer = None if self.timeout is None else loop.call_later(milliseconds(self.timeout) / 1000, _wake, future)
        waiters = mailbox.waiters.setdefault(call_id, {})
        waiters[future] = None
        try:
            lib.conclave_mailbox_subscribe(mailbox.pointer, self.call.state)
            await future
        except asyncio.CancelledError as error:
            self._interruption = error
        finally:
            del waiters[future]
            if not waiters:
                del mailbox.waiters[call_id]
            if timer:
                timer.cancel()


async def despite_cancellation(call: Call, timeout: float | None) -> bool:
    deadline = Deadline(timeout)
    while not call.done and deadline.left != 0:
        with suppress(asyncio.CancelledError):  # the caller raises the first one
            await Wait(call, deadline.left)
    return call.done


def _wake(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


class Mailbox:
    """Wakes the tasks of one event loop, which keeps it until the loop is closed."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        if not (pointer := lib.conclave_mailbox_new()):
            raise Error(f"cannot create a descriptor for the event loop: {os.strerror(ffi.errno)}",
                        Code.RESOURCE_EXHAUSTED)
        self.pointer = owned("mailbox", pointer)
        self.waiters: dict[int, dict[asyncio.Future[None], None]] = {}  # ordered sets, by the ID of the call
        self.loop = loop
        self._ids = ffi.new("uint64_t[]", _MAILBOX_BATCH)
        loop.add_reader(lib.conclave_mailbox_descriptor(pointer), self._deliver)
        _mailboxes[process_id[0], id(loop)] = self

    @staticmethod
    def of_running_loop() -> Mailbox:
        loop = asyncio.get_running_loop()
        return _mailboxes.get((process_id[0], id(loop))) or Mailbox(loop)

    def _deliver(self) -> None:
        try:
            self._wake_all(lib.conclave_mailbox_take(self.pointer, self._ids, _MAILBOX_BATCH))
        except BaseException:  # from a signal handler; the loop may run again
            self._wake_all(_MAILBOX_BATCH)  # older IDs also belong to complete calls
            raise

    def _wake_all(self, count: int) -> None:
        for call_id in ffi.unpack(self._ids, count):
            for future in self.waiters.get(call_id, ()):
                _wake(future)


_mailboxes: weakref.WeakValueDictionary[tuple[int, int], Mailbox] = weakref.WeakValueDictionary()
