"""Service registration."""
from collections.abc import Awaitable, Callable, Iterable, Mapping
from enum import IntEnum

from ._durations import FOREVER, milliseconds, ttl_of
from ._native import Pointer, c_array, create, lib, options, to_str
from ._operations import awaitable, blocking
from ._relay import Relay, Response, callback_of
from ._reports import logger, type_and_place
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Error


class Health(IntEnum):
    """The result of a health check. Discovery does not pick a critical instance."""

    PASSING = 0
    WARNING = 1
    CRITICAL = 2


class RegistrationState(IntEnum):
    """The stage that a Registration is in."""

    REGISTERING = 0  #: not in the cluster, and still trying
    REGISTERED = 1
    DISPLACED = 2  #: by a newer instance with the same ID; it registers again once that one is gone
    DRAINING = 3
    GONE = 4


class Registration(Resource):
    """Keeps an instance registered until it or its client is closed, also through outages."""

    id: str  #: the ID of the instance, generated unless the caller chose one

    def __init__(self, pointer: Pointer, client: Connection, service: str, relay: Relay | None, grace_ms: int) -> None:
        self.id = to_str(lib.conclave_registration_id(pointer))
        self._relay, self._grace_ms = relay, grace_ms
        super().__init__(pointer, client, service, keep=True)

    @property
    def state(self) -> RegistrationState:
        """Whether the instance is currently registered."""
        return RegistrationState(lib.conclave_registration_state(self._use()))

    @blocking
    async def set_weight(self, weight: int, *, timeout: float | None = None) -> None:
        """Changes the weight (0 to 65535), and waits until the cluster has stored it. Weight 0 is never picked."""
        await self._call(lib.conclave_registration_set_weight_start, weight, milliseconds(timeout))

    @blocking
    async def set_metadata(self, metadata: Mapping[str, str], *, timeout: float | None = None) -> None:
        """Replaces all entries."""
        pairs, count = c_array(dict(metadata), "metadata")
        await self._call(lib.conclave_registration_set_metadata_start, pairs, count, milliseconds(timeout))

    def close(self) -> None:
        """Marks the instance as draining, waits for the grace period and removes it.

        Without a confirmation, it logs a warning; the record is then removed in the background, or expires.
        """
        super().close()

    def _describe(self) -> str:
        return f"id={self.id!r} {self.state.name}"

    async def _end(self, failing: bool) -> None:
        if not self._is_open():
            return
        try:
            await self._call(lib.conclave_registration_drain_start, self._grace_ms)
        except Error as error:
            logger.warning("draining %s: %s", self.id, error.message)
        finally:
            self._release()

    def _release(self) -> None:
        if self._relay:
            self._relay.stop()  # first, because the C SDK waits for a running check
        super()._release()


class AsyncRegistration(AsyncResource[Registration]):
    """A Registration whose calls, and whose grace period, do not block the event loop."""

    @property
    def id(self) -> str:
        """The ID of the instance."""
        return self._inner.id

    @property
    def state(self) -> RegistrationState:
        """Whether the instance is currently registered."""
        return self._inner.state

    set_weight = awaitable(Registration.set_weight)
    set_metadata = awaitable(Registration.set_metadata)


def _health(check: Callable[[], object], report_messages: bool) -> Response:
    try:
        result = check()
    except BaseException as error:  # noqa: BLE001 (reported in the record)
        return Health.CRITICAL, f"{type(error).__name__}: {error}" if report_messages else type_and_place(error)
    if isinstance(result, Health):
        return result, ""
    if result is True:
        return Health.PASSING, ""
    if report_messages or result is False or result is None:
        return Health.CRITICAL, f"the health check returned {result!r}"
    return Health.CRITICAL, f"the health check returned an object of type {type(result).__name__}"


@blocking
async def register(client: Connection, service: str, address: str, port: int, *, id: str | None = None,
                   version: str | None = None, zone: str | None = None, weight: int = 100,
                   metadata: Mapping[str, str] | None = None, tags: Iterable[str] = (), ttl: int = 10,
                   check: Callable[[], Health | bool | Awaitable[Health | bool]] | None = None,
                   check_interval: float = 2, check_timeout: float = 10, report_messages: bool = False,
                   grace: float = 1, wait: bool = True, timeout: float | None = None) -> Registration:
    """Returns once the instance is registered or, with wait=False, at once even if the cluster is down.

    The record outlives a crash by `ttl` seconds. `check` runs on its own thread and returns True or a Health; anything
    else, an exception or a timeout counts as critical. `grace` is how long closing the registration leaves it marked
    as draining. Closing the client skips that period.

    The record has the type and place of an exception from `check`, or the type of an unexpected result. With
    `report_messages`, it has the message or the result, so set that only if neither can quote a secret.
    """
    settings = options("service", service=service, address=address, port=port, id=id, version=version, zone=zone,
                       weight=weight, metadata=metadata, tags=tags, ttl_s=ttl_of(ttl, "ttl"),
                       check_every_ms=milliseconds(check_interval),
                       check_timeout_ms=milliseconds(FOREVER))  # the relay applies check_timeout
    grace_ms = milliseconds(grace)
    if check is None:
        registration = Registration(create("registration", lib.conclave_register, client._use(), settings), client,
                                    service, None, grace_ms)
    else:
        checker, relay = callback_of(check, "check", client._awaits, check_timeout), Relay(check_timeout)
        settings.check = lib.conclave_relay_check
        try:
            relay.start("health", relay.serve, lambda _: _health(checker, report_messages))
            registration = Registration(relay.create("registration", lib.conclave_register, client._use(), settings),
                                        client, service, relay, grace_ms)
        except BaseException:
            relay.stop()
            raise
    if wait:
        await client._wait_ready(lib.conclave_registration_wait_ready_start, registration, timeout)
    return registration
