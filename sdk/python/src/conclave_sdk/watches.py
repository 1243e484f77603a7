"""Watches as iterators."""
import threading
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from ._calls import Call, Wait
from ._durations import Deadline
from ._keys import KeyValue, decode_keys
from ._native import Data, Pointer, create, encode, lib, options
from ._operations import Steps, awaitable, blocking, operation_of, run_async
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Code, DeadlineExceeded, Error, WatchGap


@dataclass(frozen=True)
class Event:
    """A put or a deletion of one key, as a Watch yields it."""

    kv: KeyValue  #: of a deletion, only the key and mod_revision
    deleted: bool
    previous: KeyValue | None  #: with `prev_kv`
    synthetic: bool  #: found by `relist` after a gap


class _Fields:
    """Becomes an Event, as in _keys.py."""


def _events(call: Call, relist: bool) -> Iterator[Event | WatchGap]:
    rows, data = call.rows()
    keys = decode_keys(rows, data)
    for row in rows:
        _, begin, end, gap, deleted, synthetic, has_previous = row
        if not gap:
            event: Any = _Fields()
            event.kv = next(keys)
            event.deleted = deleted != 0
            event.previous = next(keys) if has_previous else None
            event.synthetic = synthetic != 0
            event.__class__ = Event
            yield event
        elif not relist:
            yield WatchGap(f"missed the events between revisions {row[4]} and {row[5]}: "
                           f"{data[begin:end].decode(errors='replace')}; read the keys again", Code.OUT_OF_RANGE)


class Watch(Resource):
    """Yields each change once and in order, to `for` or `async for`. Closing it or its client ends the loop."""

    def __init__(self, pointer: Pointer, client: Connection, key: Data, relist: bool) -> None:
        self._client, self._relist = client, relist
        self._mutex = threading.Lock()
        # All readers wait for the same call, so an interrupted reader loses nothing.
        self._reading = Call()
        self._fetched: deque[Event | WatchGap] = deque()
        super().__init__(pointer, client, key)

    @blocking
    async def next(self, timeout: float | None = None) -> Event:
        """Waits for the next event. The watch continues after DeadlineExceeded and WatchGap."""
        deadline = Deadline(timeout)
        while True:
            call = self._reading  # first, because another reader may fetch events meanwhile
            if event := self._take():
                return event
            lib.conclave_read_watch(call.state, self._use())
            if not await Wait(call, deadline.left):
                cause = "" if self._client._is_connected() else ": no member is responding"
                raise DeadlineExceeded(f"timed out waiting for watch events{cause}", Code.DEADLINE_EXCEEDED)
            with self._mutex:
                if self._reading is call:
                    self._fetched, self._reading = deque(_events(call, self._relist)), Call()
            self._check(call)

    def __iter__(self) -> Watch:
        self._use()
        return self

    def __next__(self) -> Event:
        try:
            return self._take() or self.next()
        except Error:
            if self._pointer is None:
                raise StopIteration from None
            raise

    def __aiter__(self) -> Watch:
        return iter(self)

    async def __anext__(self) -> Event:
        try:
            if event := self._take():
                return event
            return await run_async(operation_of(Watch.next), self)
        except Error:
            if self._pointer is None:
                raise StopAsyncIteration from None
            raise

    def _take(self) -> Event | None:
        self._use()
        try:
            item = self._fetched.popleft()
        except IndexError:
            return None
        if isinstance(item, WatchGap):
            raise item
        return item

    def _release(self) -> None:
        pointer = self._pointer
        super()._release()
        if pointer:
            lib.conclave_watch_close(pointer)  # wakes the reader


class AsyncWatch(AsyncResource[Watch]):
    """A Watch for `async for`. A cancelled reader loses no event."""

    next = awaitable(Watch.next)

    def __aiter__(self) -> AsyncWatch:
        self._inner._use()
        return self

    def __anext__(self) -> Steps[Event]:
        return self._inner.__anext__()


@blocking
async def watch(client: Connection, key: Data, *, prefix: bool = False, start_revision: int = 0, prev_kv: bool = False,
                relist: bool = False, timeout: float | None = None) -> Watch:
    """Returns once a member has accepted the watch, so it sees all later changes.

    With `relist`, a gap yields the differences as synthetic events instead of raising WatchGap.
    """
    settings = options("watch", key=encode(key, "key"), prefix=prefix, prev_kv=prev_kv, relist=relist,
                       **{"from": start_revision})
    opened = Watch(create("watch", lib.conclave_watch_open, client._use(), settings), client, key, relist)
    await client._wait_ready(lib.conclave_watch_wait_ready_start, opened, timeout)
    return opened
