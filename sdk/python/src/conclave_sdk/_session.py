"""The session that the locks of one client share."""
import threading

from ._calls import Call, Wait
from ._durations import FOREVER, Deadline, milliseconds
from ._native import Pointer, error_of, lib, options
from ._resource import Resource
from .errors import Code, DeadlineExceeded


class Session:
    """Opens on first use, and replaces a lost lease itself.

    All callers wait for one native call, so they are idle during an outage, and none depends on another's progress.
    """

    def __init__(self, ttl: int) -> None:
        self._ttl = ttl
        self._mutex = threading.RLock()  # a signal handler may take a lock too
        self._attempt: tuple[Call, bool] | None = None  # and whether it has a timeout
        self._pointer: Pointer = None
        self._waiters: set[Deadline] = set()  # which later callers must not overtake
        self._cause = ""

    async def use(self, client: Resource, deadline: Deadline) -> Pointer:
        client._use()
        if self._pointer is None or self._waiters:
            try:
                self._waiters.add(deadline)
                await self._open(client, deadline)
            finally:
                self._waiters.discard(deadline)
        return self._pointer

    async def _open(self, client: Resource, deadline: Deadline) -> None:
        call = None
        while True:
            with self._mutex:
                attempt, mine = self._attempt, False
                if attempt is None or attempt[0] is call or (attempt[0].failed and not attempt[1]):
                    # A lone caller's timeout goes to the C SDK, whose error names the cause.
                    timeout = deadline.left if len(self._waiters) == 1 else None
                    attempt = self._attempt = self._start(client, timeout), timeout is not None
                    mine = True
            call, limited = attempt
            if not await Wait(call, None if mine and limited else deadline.left):
                raise DeadlineExceeded(f"timed out waiting for a session{self._cause}", Code.DEADLINE_EXCEEDED)
            if not call.failed:
                self._pointer = call.handle()
                return
            error = error_of(call.state.error)
            self._cause = f": {error.message}"
            if mine or not limited:
                raise client._explain(error)

    def _start(self, client: Resource, timeout: float | None) -> Call:
        return Call().start(lib.conclave_session_open_start, client._use(), options(
            "session", timeout_ms=milliseconds(FOREVER if timeout is None else timeout), ttl_s=self._ttl, reopen=True))
