"""Configuration that is reloaded when it changes."""
import signal
import traceback
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ._calls import Call, Wait, on_thread
from ._durations import milliseconds, seconds
from ._native import File, Pointer, ffi, lib, options, owned
from ._operations import blocking
from ._relay import Relay, Response, callback_of, notify
from ._reports import type_and_place
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Code, Error, Outcome

_CLOSE_TIMEOUT = 1  # seconds that closing waits for a running callback


@dataclass(frozen=True)
class Release:
    """The configuration release that a Config is using."""

    number: int  #: 0 if the values belong to no release, or without adoption
    canary: bool
    drift: bool  #: the keys were changed directly since that release


def _reason(error: BaseException, with_message: bool) -> str:
    """The C SDK reports this to the cluster. It leaves text in double quotes out of its log, and takes 255 bytes."""
    reason = f": {type_and_place(error)}"
    if not with_message:
        return reason
    return f'{reason}: "{error}'.encode(errors="replace")[:254].decode(errors="ignore") + '"'


def _signal_handlers() -> set[object]:
    """The code objects of the current handlers."""
    codes: set[object] = set()
    for handler in filter(callable, map(signal.getsignal, signal.valid_signals())):
        function: Any = getattr(handler, "func", handler)  # of a functools.partial
        codes.add(getattr(function, "__code__", None) or getattr(function.__call__, "__code__", None))
    return codes


@dataclass
class _Parser[T]:
    """Handles the relay's requests. The C SDK makes every set active that this accepts."""

    parse: Callable[[dict[str, str]], T]
    on_change: Callable[[T], object] | None
    on_rejected: Callable[[BaseException], object] | None
    report_messages: bool
    prefix: str
    decrypts: bool  # an exception's message may then quote a decrypted value
    value: T = field(init=False)
    failure: BaseException | None = None

    def __call__(self, request: Call) -> Response | None:
        if request.numbers()[0] == lib.CONCLAVE_RELAY_CHANGED:
            notify("on_change", self.on_change, self.value, self.decrypts)
            return None
        if request.numbers()[0] == lib.CONCLAVE_RELAY_REJECTED:
            self.rejected(request)
            return None
        if rejection := self.validate(request):
            self.notify_rejected(self.failure)
        return rejection

    def notify_rejected(self, error: BaseException | None) -> None:
        notify("on_rejected", self.on_rejected, error, self.decrypts)

    def rejected(self, request: Call) -> None:
        """Passes on a rejection that did not come from `parse`, such as that for a wrong key."""
        (_, (_, begin, end, code, *_)), data = request.rows()
        message = data[begin:end].decode(errors="replace")
        from_parse = message.startswith((f"{self.prefix}: ", f"{self.prefix}/: "))  # as _reason() begins
        if code != Code.INVALID_ARGUMENT or not from_parse:
            self.notify_rejected(Error(message, Code(code), Outcome.NOTHING_HAPPENED))

    def validate(self, request: Call) -> Response | None:
        (_, *rows), data = request.rows()
        values = {data[begin:middle].decode(errors="surrogateescape"):
                  data[middle:end].decode("utf-8-sig", "surrogateescape") for begin, middle, end, *_ in rows}
        try:
            self.value = self.parse(values)
        except BaseException as error:  # noqa: BLE001 (even sys.exit() only rejects the set)
            self.failure = error
            return 1, _reason(error, self.report_messages)
        return None


class _Opener[T]:
    """Opens a Config on the thread that will run its callbacks. Until then, the caller runs them.

    The caller may hold a lock that `parse` needs, such as that of the module that it is importing.
    """

    def __init__(self, client: Connection, parser: _Parser[T]) -> None:
        self._client, self._parser, self._relay = client, parser, Relay()
        self._stop = owned("stop", lib.conclave_stop_new())
        self._result: Pointer = None  # a handle or an Error
        self._missed: Call | None = None  # a change that was accepted before the thread took over

    async def open(self, prefix: str, settings: Pointer) -> Config[T]:
        settings.stop = self._stop
        try:
            self._relay.start("config", self._run, settings)
            while (request := await self._relay.receive()) and request.numbers()[0] != lib.CONCLAVE_RELAY_OPENED:
                self._relay.respond(self._handle(request))
            if isinstance(error := self._result, Error):
                chained = error.code == Code.INVALID_ARGUMENT and not self._parser.decrypts  # a traceback shows it
                raise self._client._explain(error) from (self._parser.failure if chained else None)
            opened = Config(self._result, self._client, prefix, self._relay, self._parser)
            self._result = None
            self._relay.respond(None)
            return opened
        except BaseException:
            lib.conclave_stop_request(self._stop)  # first, so that the C SDK reports no rejection
            self._relay.stop()
            raise

    def _handle(self, request: Call) -> Response | None:
        if request.numbers()[0] == lib.CONCLAVE_RELAY_CHANGED:
            self._missed = request
            return None
        if request.numbers()[0] == lib.CONCLAVE_RELAY_REJECTED:
            return self._parser(request)
        handlers = _signal_handlers()  # their exceptions interrupt the call, and reject nothing
        if (rejection := self._parser.validate(request)) and (failure := self._parser.failure) is not None:
            if isinstance(failure, KeyboardInterrupt) or any(
                    frame.f_code in handlers for frame, _ in traceback.walk_tb(failure.__traceback__)):
                raise failure
            self._parser.notify_rejected(failure)
        return rejection

    def _run(self, settings: Pointer) -> None:
        try:
            self._result = self._relay.create("config", lib.conclave_config_open, self._client._use(), settings)
        except Error as error:
            self._result = error.with_traceback(None)
        lib.conclave_relay_opened(self._relay.pointer)
        self._result = None  # if the caller has given up
        if self._missed and not lib.conclave_stop_requested(self._stop):
            self._parser(self._missed)
        self._relay.serve(self._parser)


class Config[T](Resource):
    """Follows the keys below a prefix until it or its client is closed."""

    def __init__(self, pointer: Pointer, client: Connection, prefix: str, relay: Relay, parser: _Parser[T]) -> None:
        self._relay, self._parser = relay, parser
        self._freeing: Call | None = None
        super().__init__(pointer, client, prefix, keep=True)

    @property
    def value(self) -> T:
        """What `parse` returned for the newest set that it accepted."""
        self._use()
        return self._parser.value

    @property
    def release(self) -> Release:
        """The release that the current values belong to."""
        canary, drift = ffi.new("int *"), ffi.new("int *")
        number = lib.conclave_config_release(self._use(), canary, drift)
        return Release(number, bool(canary[0]), bool(drift[0]))

    @property
    def staleness(self) -> float:
        """For how many seconds it has been unable to follow the cluster."""
        return seconds(lib.conclave_config_staleness_ms(self._use()))

    def _describe(self) -> str:
        return f"release={self.release.number} staleness={self.staleness:g}"  # the value may hold secrets

    async def _end(self, failing: bool) -> None:
        if self._is_open():
            self._release()
            if self._freeing:
                await Wait(self._freeing, _CLOSE_TIMEOUT)

    def _release(self) -> None:
        # Freeing ends the adoption report, then waits for a running callback. Stopping the relay before that would
        # report an interrupted `parse` as a rejection, and so abort a canary.
        handles = [self._pointer]
        if handles[0] is None:
            return
        super()._release()
        self._parser.on_change = self._parser.on_rejected = None

        def free() -> None:
            handles.clear()
            self._relay.stop()

        self._freeing = on_thread(free)
        if not self._freeing:
            self._relay.stop()


class AsyncConfig[T](AsyncResource[Config[T]]):
    """A Config for `async with`."""

    @property
    def value(self) -> T:
        """What `parse` returned for the newest set that it accepted."""
        return self._inner.value

    @property
    def release(self) -> Release:
        """The release that the current values belong to."""
        return self._inner.release

    @property
    def staleness(self) -> float:
        """For how many seconds it has been unable to follow the cluster."""
        return self._inner.staleness


@blocking
async def config[T](client: Connection, prefix: str, *, parse: Callable[[dict[str, str]], T],
                    on_change: Callable[[T], object] | None = None,
                    on_rejected: Callable[[BaseException], object] | None = None,
                    cache_file: File | None = None, adoption: bool = True, id: str | None = None,
                    labels: Mapping[str, str] | None = None, allow_empty: bool = False, report_messages: bool = False,
                    timeout: float | None = None, inherits: Iterable[str] | None = None,
                    identity_file: File | None = None) -> Config[T]:
    """Returns once `parse` has accepted a set, from the cluster or from `cache_file`.

    `parse` gets all values below the prefix, by the rest of their keys. An exception rejects them, keeps the last good
    value and is passed to `on_rejected`. Callbacks run on the calling thread until this call returns, and then on
    the Config's own thread. If all keys are deleted or lost, the values stay unless `allow_empty` is set.

    With `adoption`, the program reports which release it runs or why it rejected one, and takes part in the canaries
    that select its `id` or `labels`. The report has an exception's type and place. `report_messages` adds its message,
    which the cluster then keeps in the release history, so set it only if no message can quote a secret.

    `inherits` names further prefixes. Later ones win, and `prefix` wins over all. Documents of the same name merge, and
    `parse` gets the merged text. With `identity_file`, each key NAME.age is decrypted and laid over NAME. `on_rejected`
    also gets an Error for a set that does not reach `parse`, for example because the identity is wrong or missing.
    With `identity_file`, an exception's message reaches only `on_rejected`, even if `report_messages` is set.
    """
    decrypts = bool(identity_file)

    def optional(callback: object, name: str) -> Callable[..., object] | None:
        return None if callback is None else callback_of(callback, name, client._awaits, secret=decrypts)

    parser = _Parser(callback_of(parse, "parse", awaits=False), optional(on_change, "on_change"),
                     optional(on_rejected, "on_rejected"), report_messages and not decrypts, prefix, decrypts)
    client._use()
    return await _Opener(client, parser).open(prefix, options(
        "config", prefix=prefix, cache_file=cache_file, adoption=adoption, instance_id=id, labels=labels,
        allow_empty=allow_empty, timeout_ms=milliseconds(timeout), validate=lib.conclave_relay_validate,
        on_change=lib.conclave_relay_changed, inherits=inherits, identity_file=identity_file,
        on_rejected=lib.conclave_relay_rejected))
