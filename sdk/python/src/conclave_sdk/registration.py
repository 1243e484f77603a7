"""Service registration."""
from collections.abc import Callable, Iterable, Mapping
from enum import IntEnum

from ._calls import Call, Task, latch, milliseconds, run, ttl_of
from ._native import Pointer, c_array, create, invoke, lib, options, to_str
from ._relay import Relay, Response, check_callback, logger, type_and_place
from ._resource import Resource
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
    DISPLACED = 2  #: by a newer instance with the same ID; final
    DRAINING = 3
    GONE = 4


class Registration(Resource):
    """Keeps an instance registered until it or its client is closed, also through outages."""

    id: str  #: the ID of the instance, generated unless the caller chose one

    def __init__(self, pointer: Pointer, client: Connection, relay: Relay | None, grace_ms: int) -> None:
        self.id = to_str(lib.conclave_registration_id(pointer))
        self._relay, self._grace_ms = relay, grace_ms
        super().__init__(pointer, client, keep=True)

    @property
    def state(self) -> RegistrationState:
        """Whether the instance is currently registered."""
        return RegistrationState(lib.conclave_registration_state(self._use()))

    def set_weight(self, weight: int, *, timeout: float | None = None) -> None:
        """Changes the weight (0 to 65535), and waits until the cluster has stored it. Weight 0 is never picked."""
        run(lambda call: invoke(lib.conclave_registration_set_weight, self._use(), weight, call.timeout_ms), timeout)

    def set_metadata(self, metadata: Mapping[str, str], *, timeout: float | None = None) -> None:
        """Replaces all entries."""
        pairs, count = c_array(dict(metadata), "metadata")
        run(lambda call: invoke(lib.conclave_registration_set_metadata, self._use(), pairs, count, call.timeout_ms),
            timeout)

    def close(self) -> None:
        """Marks the instance as draining, waits for the grace period and removes it.

        Without a confirmation, it logs a warning; the record is then removed in the background, or expires.
        """
        if not self._is_open():
            return
        try:
            run(lambda _: invoke(lib.conclave_registration_drain, self._use(), self._grace_ms), None)
        except Error as error:
            logger.warning("draining %s: %s", self.id, error.message)
        finally:
            self._release()

    def _release(self) -> None:
        if self._relay:
            self._relay.stop()  # first, because the C SDK waits for a running check
        super()._release()


class _HealthCheck:
    """Handles the relay's requests. A check that hangs counts as critical, and is not started again until it ends."""

    def __init__(self, check: Callable[[], Health | bool], timeout: float, report_messages: bool) -> None:
        self._check, self._timeout = check, milliseconds(timeout) / 1000
        self._report_messages = report_messages
        self._done = latch()
        self._task: Task[Health | bool] | None = None

    def __call__(self, _: list[bytes]) -> Response:
        if overdue := self._task:
            task = overdue
        elif not (task := Task(lambda _: self._check(), None, None)).start(self._done.release):
            return Health.CRITICAL, "cannot start a thread for the health check"
        self._task = task
        if not self._done.acquire(timeout=0 if overdue else self._timeout):
            return Health.CRITICAL, f"the health check has not returned within {self._timeout:g} s"
        self._task = None
        try:
            result = task.result()
        except BaseException as error:  # noqa: BLE001 (reported in the record)
            return Health.CRITICAL, f"{type(error).__name__}: {error}" if self._report_messages else type_and_place(error)
        if isinstance(result, Health):
            return result, ""
        if result is True:
            return Health.PASSING, ""
        if self._report_messages or result is False or result is None:
            return Health.CRITICAL, f"the health check returned {result!r}"
        return Health.CRITICAL, f"the health check returned an object of type {type(result).__name__}"


def register(client: Connection, service: str, address: str, port: int, *, id: str | None = None,
             version: str | None = None, zone: str | None = None, weight: int = 100,
             metadata: Mapping[str, str] | None = None, tags: Iterable[str] = (), ttl: int = 10,
             check: Callable[[], Health | bool] | None = None, check_interval: float = 2, check_timeout: float = 10,
             report_messages: bool = False, grace: float = 1, wait: bool = True,
             timeout: float | None = None) -> Registration:
    """Returns once the instance is registered or, with wait=False, at once even if the cluster is down.

    The record outlives a crash by `ttl` seconds. `check` runs on its own thread and returns True or a Health; anything
    else, an exception or a timeout counts as critical. `grace` is how long closing the registration leaves it marked
    as draining. Closing the client skips that period.

    The record has the type and place of an exception from `check`, or the type of an unexpected result. With
    `report_messages`, it has the message or the result, so set that only if neither can quote a secret.
    """
    if check is not None:
        check_callback(check, "check")
    grace_ms = milliseconds(grace)

    def work(call: Call) -> Registration:
        settings = options("service", service=service, address=address, port=port, id=id, version=version, zone=zone,
                           weight=weight, metadata=metadata, tags=tags, ttl_s=ttl_of(ttl, "ttl"),
                           check_every_ms=milliseconds(check_interval))
        relay = None
        if check is not None:
            relay = Relay("health", _HealthCheck(check, check_timeout, report_messages))
            settings.check = lib.conclave_relay_check
            pointer = relay.create("registration", lib.conclave_register, client, settings)
        else:
            pointer = create("registration", lib.conclave_register, client._use(), settings)
        registration = Registration(pointer, client, relay, grace_ms)
        if wait:
            client._wait_ready(lib.conclave_registration_wait_ready, registration, call)
        return registration

    return client._run(work, timeout, Registration._release)
