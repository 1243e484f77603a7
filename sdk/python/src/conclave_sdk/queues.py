"""Queues, shared with the C and C++ SDKs and with etcd's Go client."""
import asyncio
from typing import ClassVar

from ._calls import STOP_TIMEOUT, Call, Wait, despite_cancellation
from ._durations import max_hold_of, milliseconds, wait_limit
from ._hold import acquire
from ._native import Data, c_str, lib
from ._operations import awaitable, blocking, run, run_async
from ._reports import logger
from ._resource import opening
from .claims import AsyncClaim, Claim
from .connection import Connection
from .errors import Code, DeadlineExceeded, Error, LockHeld, Outcome, QueueEmpty


class _Pop:
    """One call of `get`, which can be undone until its item has reached the caller."""

    def __init__(self, queue: WorkQueue, timeout: float | None) -> None:
        self._queue, self._client, self._call = queue, queue._client, Call()
        self._waits, self._timeout_ms = timeout != 0, milliseconds(wait_limit(timeout) or None)
        self._may_have_item = False

    async def take(self) -> bytes:
        function = lib.conclave_queue_pop_start if self._waits else lib.conclave_queue_try_pop_start
        arguments = self._client._use(), self._queue._c_name, self._timeout_ms
        self._may_have_item = True
        await Wait(self._call.start(function, *arguments))
        if self._call.state.table.size:
            return self._call.rows()[1]
        self._may_have_item = False
        try:
            self._client._check(self._call)
        except DeadlineExceeded as error:
            if not (self._waits and error.outcome == Outcome.NOTHING_HAPPENED and self._client._is_connected()):
                raise
        raise QueueEmpty(f"{self._queue._name} has no item", Code.DEADLINE_EXCEEDED)

    async def undo(self) -> None:
        state = self._call.state
        lib.conclave_stop_request(state.stop)
        try:
            if not self._may_have_item or not await despite_cancellation(self._call, STOP_TIMEOUT):
                return
            if state.error.outcome == Outcome.MAY_HAVE_HAPPENED:
                self._call.check()
            if state.table.size:
                push = Call().start(lib.conclave_queue_push_start, self._client._use(), self._queue._c_name,
                                    state.bytes, -1)
                await despite_cancellation(push, None)
                push.check()
        except BaseException as error:
            logger.error("%s: an interrupted get() may have lost an item: %r", self._queue._name, error)
            if not isinstance(error, Error):
                raise


class _Queue:
    _KIND: ClassVar[str]  # as in conclave_<kind>_claim

    def __init__(self, client: Connection, name: str) -> None:
        self._client, self._name, self._c_name = client, name, c_str(name, "name")

    @blocking
    async def claim(self, *, timeout: float | None = None, max_hold: float | None = None) -> Claim:
        """Returns the first unclaimed item. Waits without a limit by default, and raises QueueEmpty after `timeout`.

        The item stays in the queue until the Claim is completed, so another worker gets it after a crash, or once the
        claim has lasted `max_hold` seconds.
        """
        try:
            return await acquire(self._client, Claim, self._name, f"{self._KIND}_{{}}claim", (self._c_name,), timeout,
                                 max_hold_ms=max_hold_of(max_hold))
        except DeadlineExceeded as error:
            if not isinstance(error, LockHeld) and (timeout == 0 or not self._client._is_connected()):
                raise
        raise QueueEmpty(f"{self._name} has no unclaimed item", Code.DEADLINE_EXCEEDED)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._name!r}>"


class WorkQueue(_Queue):
    """First in, first out. Each item goes to one consumer at a time."""

    _KIND = "queue"

    @blocking
    async def put(self, value: Data, *, timeout: float | None = None) -> None:
        """Adds an item exactly once."""
        await self._client._call(lib.conclave_queue_push_start, self._c_name, c_str(value, "value"),
                                 milliseconds(timeout))

    def get(self, *, timeout: float | None = None) -> bytes:
        """Removes and returns the first unclaimed item, which is lost if the program crashes. Waits as `claim` does.

        If it is cancelled or interrupted after it has taken an item, it puts the item back at the end of the queue.
        """
        pop = _Pop(self, timeout)
        try:
            return run(pop.take)
        except BaseException:
            run(pop.undo)
            raise


class PriorityQueue(_Queue):
    """The lowest priority number first, and first in, first out within one."""

    _KIND = "priority_queue"

    @blocking
    async def put(self, value: Data, priority: int, *, timeout: float | None = None) -> None:
        """Adds an item exactly once. `priority` is 0 to 65535."""
        if not isinstance(priority, int) or not 0 <= priority < 2**16:
            raise ValueError("priority must be an integer from 0 to 65535")
        await self._client._call(lib.conclave_priority_queue_push_start, self._c_name, c_str(value, "value"), priority,
                                 milliseconds(timeout))


class AsyncWorkQueue:
    """A WorkQueue whose calls do not block the event loop."""

    def __init__(self, inner: WorkQueue) -> None:
        self._inner = inner

    put = awaitable(WorkQueue.put)
    claim = opening(WorkQueue.claim, AsyncClaim)

    async def get(self, *, timeout: float | None = None) -> bytes:
        """Like WorkQueue.get."""
        pop = _Pop(self._inner, timeout)
        try:
            return await run_async(pop.take)
        except asyncio.CancelledError:
            await run_async(pop.undo)
            raise
        except BaseException:  # such as the end of a task whose loop was closed
            run(pop.undo)
            raise

    def __repr__(self) -> str:
        return f"<AsyncWorkQueue {self._inner._name!r}>"


class AsyncPriorityQueue:
    """A PriorityQueue whose calls do not block the event loop."""

    def __init__(self, inner: PriorityQueue) -> None:
        self._inner = inner

    put = awaitable(PriorityQueue.put)
    claim = opening(PriorityQueue.claim, AsyncClaim)

    def __repr__(self) -> str:
        return f"<AsyncPriorityQueue {self._inner._name!r}>"


def priority_queue(client: Connection, name: str) -> PriorityQueue:
    """Returns the priority queue of that name, without sending a request."""
    return PriorityQueue(client, name)


def queue(client: Connection, name: str) -> WorkQueue:
    """Returns the queue of that name, without sending a request."""
    return WorkQueue(client, name)
