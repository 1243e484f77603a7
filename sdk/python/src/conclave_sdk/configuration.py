"""Configuration that is reloaded when it changes."""
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Generic, TypeVar

from ._calls import Call, Task, latch, seconds
from ._native import File, Pointer, ffi, lib, options
from ._relay import Relay, Response, check_callback, logger, type_and_place
from ._resource import Resource
from .connection import Connection
from .errors import Code, Error

T = TypeVar("T")
U = TypeVar("U")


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


def _notify(name: str, callback: Callable[[U], object] | None, argument: U) -> None:
    try:
        if callback is not None:
            callback(argument)
    except BaseException:  # noqa: BLE001 (logged)
        logger.exception("%s raised an exception", name)


@dataclass
class _Parser(Generic[T]):
    """Handles the relay's requests. The C SDK makes every set active that this accepts."""

    parse: Callable[[dict[str, str]], T]
    on_change: Callable[[T], object] | None
    on_rejected: Callable[[BaseException], object] | None
    report_messages: bool
    value: T = field(init=False)
    failure: BaseException | None = None

    def __call__(self, request: list[bytes]) -> Response:
        if not request:
            _notify("on_change", self.on_change, self.value)
            return 0, ""
        values = {name.decode(errors="surrogateescape"): value.decode("utf-8-sig", "surrogateescape")
                  for name, value in zip(request[1::2], request[2::2], strict=True)}
        try:
            self.value = self.parse(values)
            return 0, ""
        except BaseException as error:  # noqa: BLE001 (even sys.exit() only rejects the set)
            self.failure = error
        _notify("on_rejected", self.on_rejected, self.failure)
        return 1, _reason(self.failure, self.report_messages)


class Config(Resource, Generic[T]):
    """Follows the keys below a prefix until it or its client is closed."""

    def __init__(self, pointer: Pointer, client: Connection, relay: Relay, parser: _Parser[T]) -> None:
        self._relay, self._parser = relay, parser
        super().__init__(pointer, client, keep=True)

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

    def _release(self) -> None:
        # Freeing ends the adoption report, then waits for a running callback. Stopping the relay before that would
        # report an interrupted `parse` as a rejection, and so abort a canary.
        freed = latch()
        if Task(lambda _: Resource._release(self), None, None).start(freed.release):
            freed.acquire(timeout=1)
        self._relay.stop()
        super()._release()


def config(client: Connection, prefix: str, *, parse: Callable[[dict[str, str]], T],
           on_change: Callable[[T], object] | None = None, on_rejected: Callable[[BaseException], object] | None = None,
           cache_file: File | None = None, adoption: bool = True, id: str | None = None,
           labels: Mapping[str, str] | None = None, allow_empty: bool = False, report_messages: bool = False,
           timeout: float | None = None) -> Config[T]:
    """Returns once `parse` has accepted a set, from the cluster or from `cache_file`.

    `parse` gets all values below the prefix, by the rest of their keys. An exception rejects them, keeps the last good
    value and is passed to `on_rejected`. The callbacks run on one separate thread. If the cluster comes back empty, the
    values stay unless `allow_empty` is set.

    With `adoption`, the program reports which release it runs or why it rejected one, and takes part in the canaries
    that select its `id` or `labels`. The report has an exception's type and place. `report_messages` adds its message,
    which the cluster then keeps in the release history, so set it only if no message can quote a secret.
    """
    check_callback(parse, "parse")
    for name, callback in (("on_change", on_change), ("on_rejected", on_rejected)):
        if callback is not None:
            check_callback(callback, name)
    if isinstance(prefix, str) and prefix[-1:].isalnum():
        prefix += "/"  # as publishers do, so that config/orders excludes config/orders-eu

    def work(call: Call) -> Config[T]:
        settings = options("config", prefix=prefix, cache_file=cache_file, adoption=adoption, instance_id=id,
                           labels=labels, allow_empty=allow_empty, timeout_ms=call.timeout_ms, stop=call.stop,
                           validate=lib.conclave_relay_validate, on_change=lib.conclave_relay_changed)
        parser = _Parser(parse, on_change, on_rejected, report_messages)
        relay = Relay("config", parser)
        try:
            return Config(relay.create("config", lib.conclave_config_open, client, settings), client, relay, parser)
        except Error as error:
            raise error from parser.failure if error.code == Code.INVALID_ARGUMENT else None

    return client._run(work, timeout, Config.close)
