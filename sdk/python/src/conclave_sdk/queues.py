"""First-in, first-out queues, shared with the C and C++ SDKs and with etcd's Go client."""
import asyncio
from contextlib import suppress

from ._calls import Call, Wait
from ._durations import milliseconds, wait_limit
from ._native import Data, c_str, lib
from ._operations import awaitable, blocking
from ._reports import logger
from .connection import Connection
from .errors import Code, DeadlineExceeded, Error, Outcome, QueueEmpty


async def _despite_cancellation(call: Call) -> Call:
    while not call.done:
        with suppress(asyncio.CancelledError):  # the caller raises the first one
            await Wait(call)
    return call.check()


class WorkQueue:
    """Each item goes to one consumer, and leaves the queue then: a consumer that crashes loses its current item."""

    def __init__(self, client: Connection, name: str) -> None:
        self._client, self._name, self._c_name = client, name, c_str(name, "name")

    @blocking
    async def put(self, value: Data, *, timeout: float | None = None) -> None:
        """Adds an item exactly once."""
        await self._client._call(lib.conclave_queue_push_start, self._c_name, c_str(value, "value"),
                                 milliseconds(timeout))

    @blocking
    async def get(self, *, timeout: float | None = None) -> bytes:
        """Removes and returns the first item. Waits without a limit by default, and raises QueueEmpty after `timeout`.

        If it is cancelled or interrupted after it has taken an item, it puts the item back at the end of the queue.
        """
        function = lib.conclave_queue_try_pop_start if timeout == 0 else lib.conclave_queue_pop_start
        call = Call().start(function, self._client._use(), self._c_name, milliseconds(wait_limit(timeout) or None))
        try:
            await Wait(call)
        except GeneratorExit:
            raise
        except BaseException:
            await self._undo(call)
            raise
        try:
            self._client._check(call)
        except DeadlineExceeded as error:
            if timeout == 0 or error.outcome != Outcome.NOTHING_HAPPENED or not self._client._is_connected():
                raise
        if not call.state.table.size:
            raise QueueEmpty(f"{self._name} has no item", Code.DEADLINE_EXCEEDED)
        return call.rows()[1]

    def __repr__(self) -> str:
        return f"<WorkQueue {self._name!r}>"

    async def _undo(self, pop: Call) -> None:
        lib.conclave_stop_request(pop.state.stop)
        try:
            if (await _despite_cancellation(pop)).state.table.size:
                await _despite_cancellation(Call().start(lib.conclave_queue_push_start, self._client._use(),
                                                         self._c_name, pop.state.bytes, -1))
        except Error as error:
            if pop.state.table.size or error.outcome == Outcome.MAY_HAVE_HAPPENED:
                logger.error("%s: an interrupted get() may have lost an item: %s", self._name, error)


class AsyncWorkQueue:
    """A WorkQueue whose calls do not block the event loop."""

    def __init__(self, inner: WorkQueue) -> None:
        self._inner = inner

    put = awaitable(WorkQueue.put)
    get = awaitable(WorkQueue.get)

    def __repr__(self) -> str:
        return f"<AsyncWorkQueue {self._inner._name!r}>"


def queue(client: Connection, name: str) -> WorkQueue:
    """Returns the queue of that name, without sending a request."""
    return WorkQueue(client, name)
