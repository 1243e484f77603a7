"""Leases, which delete their keys when they end."""
from contextlib import suppress

from ._calls import STOP_TIMEOUT, Call, Wait, despite_cancellation
from ._durations import milliseconds, ttl_of
from ._native import Pointer, lib, options
from ._operations import awaitable, blocking
from ._reports import logger
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Closed, Code, Error


class Lease(Resource):
    """Pass it to `put` as `lease`. Closing it revokes it. Once it has expired, calls raise Error with Code.NOT_FOUND."""

    id: int  #: as in KeyValue.lease
    ttl: int  #: as granted; the cluster has a minimum

    def __init__(self, client: Connection, id: int, ttl: int, session: Pointer = None) -> None:
        self.id, self.ttl, self._client, self._session = id, ttl, client, session
        super().__init__(client._use(), client, f"{id:x}", keep=session is not None)

    @blocking
    async def refresh(self, *, timeout: float | None = None) -> None:
        """Restarts the TTL."""
        await self._call(lib.conclave_lease_keep_alive_start, self.id, milliseconds(timeout))

    @blocking
    async def remaining(self, *, timeout: float | None = None) -> int:
        """Returns the whole seconds until it expires."""
        return (await self._call(lib.conclave_lease_time_to_live_start, self.id, milliseconds(timeout))).numbers()[1]

    @blocking
    async def revoke(self, *, timeout: float | None = None) -> None:
        """Deletes its keys now. Unlike close, it raises if the cluster does not confirm that."""
        await self._revoke(timeout)

    async def _revoke(self, timeout: float | None) -> None:
        self._use()
        try:
            await Wait(call := self._client._start_revocation(self.id, timeout))
            self._check(call)
        except Error as error:
            if error.code != Code.NOT_FOUND:
                raise
        self._release()

    async def _end(self, failing: bool) -> None:
        if not self._is_open():
            return
        try:
            await self._revoke(None)
        except Error as error:
            logger.warning("revoking lease %x: %s", self.id, error.message)
        finally:
            self._release()

    def _describe(self) -> str:
        return f"ttl={self.ttl}"

    def _release(self) -> None:
        self._session = None
        super()._release()


class AsyncLease(AsyncResource[Lease]):
    """A Lease whose calls do not block the event loop."""

    id: int  #: as in KeyValue.lease
    ttl: int  #: as granted; the cluster has a minimum

    def __init__(self, inner: Lease) -> None:
        super().__init__(inner)
        self.id, self.ttl = inner.id, inner.ttl

    refresh = awaitable(Lease.refresh)
    remaining = awaitable(Lease.remaining)
    revoke = awaitable(Lease.revoke)


async def _grant(client: Connection, ttl: int, timeout_ms: int) -> Lease:
    call = Call().start(lib.conclave_lease_grant_start, client._use(), ttl, timeout_ms)
    try:
        await Wait(call)
    except GeneratorExit:  # it can no longer wait
        raise
    except BaseException:  # the C SDK revokes the lease only if the stop precedes the result
        lib.conclave_stop_request(call.state.stop)
        if await despite_cancellation(call, STOP_TIMEOUT) and not call.failed:
            with suppress(Closed):
                client._start_revocation(call.numbers()[0])
        raise
    return Lease(client, *client._check(call).numbers()[:2])


@blocking
async def lease(client: Connection, ttl: int, *, keep_alive: bool = False, timeout: float | None = None) -> Lease:
    """Returns a lease that expires after `ttl` seconds without a refresh, whether or not the client is still open.

    With `keep_alive`, the SDK refreshes it until it or the client is closed, and then revokes it.
    """
    ttl, timeout_ms = ttl_of(ttl, "ttl"), milliseconds(timeout)
    if not keep_alive:
        return await _grant(client, ttl, timeout_ms)
    settings = options("session", timeout_ms=timeout_ms, ttl_s=ttl)
    session = (await client._call(lib.conclave_session_open_start, settings)).handle()
    return Lease(client, lib.conclave_session_lease(session), lib.conclave_session_ttl_s(session), session)
