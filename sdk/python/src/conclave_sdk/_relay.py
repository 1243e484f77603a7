"""Runs the C SDK's callbacks on Python threads. native/relay.h has the requests."""
import asyncio
import inspect
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ._calls import Call, Wait
from ._durations import FOREVER, milliseconds
from ._native import Pointer, c_str, create, lib, owned
from ._operations import run
from ._reports import logger, type_and_place
from .errors import Code, Error, Outcome

Response = tuple[int, str]  # a status and a reason


class BackgroundThread(threading.Thread):
    """A daemon thread of the SDK."""

    def __init__(self, name: str, work: Callable[..., None], *arguments: object) -> None:
        super().__init__(target=work, args=arguments, name=f"conclave-{name}", daemon=True)


def require_real_threads() -> None:
    for module, question, subject in (("gevent.monkey", "is_module_patched", "threading"),
                                      ("eventlet.patcher", "is_monkey_patched", "thread")):
        if (is_patched := getattr(sys.modules.get(module), question, None)) and is_patched(subject):
            raise Error("gevent and eventlet are not supported: the SDK needs real threads", Code.UNIMPLEMENTED,
                        Outcome.NEVER_WORKS)


def callback_of(function: Any, name: str, awaits: bool, timeout: float | None = None, *,
                secret: bool = False) -> Callable[..., Any]:
    """A function for a relay's thread. With `awaits`, the running loop awaits its result, for at most `timeout`."""
    if not callable(function):
        raise TypeError(f"{name} must be a function, not {type(function).__name__}")
    loop, loop_thread = None, threading.current_thread()
    with suppress(RuntimeError):  # a thread without a loop may use AsyncClient.blocking
        loop = asyncio.get_running_loop() if awaits else None
    if not loop and inspect.iscoroutinefunction(function):
        raise TypeError(f"{name} must be a plain function, because it runs on a thread without an event loop")

    def call(*arguments: object) -> Any:
        result = function(*arguments)
        if not loop or not inspect.isawaitable(result):
            return result
        future = asyncio.run_coroutine_threadsafe(asyncio.wait_for(result, timeout), loop)
        if threading.current_thread() is not loop_thread:
            while not future.done():
                if loop.is_closed():
                    raise RuntimeError(f"the event loop that runs {name} is closed")
                with suppress(TimeoutError):
                    future.exception(timeout=1)
            return future.result()
        future.add_done_callback(lambda done: notify(name, type(done).result, done, secret))  # waiting would deadlock
        return None

    return call


def notify(name: str, callback: Callable[..., object] | None, argument: object, secret: bool = False) -> None:
    """Logs the callback's exception. With `secret`, the log gets only its type and place."""
    try:
        if callback is not None:
            callback(argument)
    except BaseException as error:
        if not isinstance(error, Exception) and threading.current_thread() is threading.main_thread():
            raise  # such as Ctrl-C
        if secret:
            logger.error("%s raised %s", name, type_and_place(error))
        else:
            logger.exception("%s raised an exception", name)


class Relay:
    """The callbacks of one C handle. They wait for at most `timeout` seconds, without needing the GIL."""

    def __init__(self, timeout: float = FOREVER) -> None:
        require_real_threads()
        self.pointer = owned("relay", lib.conclave_relay_new(milliseconds(timeout)))

    def create(self, kind: str, function: Pointer, client: Pointer, settings: Pointer) -> Pointer:
        """Opens a C handle whose callbacks come here."""
        settings.user = self.pointer
        return create(kind, function, client, settings, needs=self.pointer)

    def start(self, name: str, work: Callable[..., None], *arguments: object) -> None:
        self.thread = BackgroundThread(name, work, *arguments)
        self.thread.start()

    def serve(self, handle: Callable[[Call], Response | None]) -> None:
        try:
            while request := run(self.receive):
                self.respond(handle(request))
        finally:
            self.stop()

    async def receive(self) -> Call | None:
        """Returns None once the relay is stopped."""
        request = Call()
        lib.conclave_relay_receive(self.pointer, request.state)
        await Wait(request)
        return request if request.state.table.size else None

    def respond(self, response: Response | None) -> None:
        status, reason = response or (0, "")
        lib.conclave_relay_respond(self.pointer, status, c_str(reason.encode(errors="replace"), "reason"))

    def stop(self) -> None:
        """Makes current and future callbacks return at once, and ends `serve`."""
        lib.conclave_relay_stop(self.pointer)
