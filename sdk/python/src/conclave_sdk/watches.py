"""Watches as iterators."""
import threading
from collections import deque
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass

from ._calls import Call
from ._native import Data, Pointer, create, encode, lib, options, to_str
from ._resource import Resource
from .connection import Connection
from .errors import Code, Error, WatchGap
from .kv import KeyValue, key_value


@dataclass(frozen=True)
class Event:
    """A put or a deletion of one key, as a Watch yields it."""

    kv: KeyValue  #: of a deletion, only the key and mod_revision
    deleted: bool
    previous: KeyValue | None  #: with `prev_kv`
    synthetic: bool  #: found by `relist` after a gap


class Watch(Resource):
    """Yields each change once and in order, to `for` or `async for`. Closing it or its client ends the loop."""

    def __init__(self, pointer: Pointer, client: Connection, relist: bool) -> None:
        self._relist = relist
        self._reader = threading.Lock()
        # The rest of one revision. The fetching thread fills it, so an interrupted reader loses nothing.
        self._fetched: deque[Event | WatchGap] = deque()
        super().__init__(pointer, client)

    def next(self, timeout: float | None = None) -> Event:
        """Waits for the next event. The watch continues after DeadlineExceeded and WatchGap."""
        while not (event := self._take()):
            self._run(self._fetch, timeout)
        return event

    def __iter__(self) -> "Watch":
        self._use()
        return self

    def __next__(self) -> Event:
        try:
            return self.next()
        except Error:
            if self._pointer is None:
                raise StopIteration from None
            raise

    def __aiter__(self) -> "Watch":
        return iter(self)

    async def __anext__(self) -> Event:
        try:
            while not (event := self._take()):
                await self._run_async(self._fetch, None)
        except Error:
            if self._pointer is None:
                raise StopAsyncIteration from None
            raise
        return event

    def _take(self) -> Event | None:
        self._use()
        try:
            item = self._fetched.popleft()
        except IndexError:
            return None
        if isinstance(item, WatchGap):
            raise item
        return item

    def _fetch(self, call: Call) -> None:
        with call.holding(self._reader, "an event"):
            if self._fetched:
                return
            batch = create("watch_batch", lib.conclave_watch_next, self._use(), call.timeout_ms, call.stop)
            if (gap := lib.conclave_watch_batch_gap(batch)) and not self._relist:
                self._fetched.append(WatchGap(f"missed the events between revisions {gap.after} and {gap.resume}: "
                                              f"{to_str(gap.reason)}; read the keys again", Code.OUT_OF_RANGE))
            for i in range(lib.conclave_watch_batch_size(batch)):
                event = lib.conclave_watch_batch_at(batch, i)
                previous = key_value(event.previous) if event.previous else None
                self._fetched.append(Event(key_value(event.kv), event.type == lib.CONCLAVE_EVENT_DELETE, previous,
                                           bool(event.synthetic)))

    def _release(self) -> None:
        pointer = self._pointer
        super()._release()
        if pointer:
            lib.conclave_watch_close(pointer)  # wakes the reader


def _opener(client: Connection, key: Data, prefix: bool, start: int, prev_kv: bool,
            relist: bool) -> Callable[[Call], Watch]:
    def work(call: Call) -> Watch:
        settings = options("watch", key=encode(key, "key"), prefix=prefix, prev_kv=prev_kv, relist=relist,
                           **{"from": start})
        opened = Watch(create("watch", lib.conclave_watch_open, client._use(), settings), client, relist)
        client._wait_ready(lib.conclave_watch_wait_ready, opened, call)
        return opened

    return work


def watch(client: Connection, key: Data, *, prefix: bool = False, start_revision: int = 0, prev_kv: bool = False,
          relist: bool = False, timeout: float | None = None) -> Watch:
    """Returns once a member has accepted the watch, so it sees all later changes.

    With `relist`, a gap yields the differences as synthetic events instead of raising WatchGap.
    """
    return client._run(_opener(client, key, prefix, start_revision, prev_kv, relist), timeout, Watch.close)


@asynccontextmanager
async def watch_async(client: Connection, key: Data, *, prefix: bool = False, start_revision: int = 0,
                      prev_kv: bool = False, relist: bool = False,
                      timeout: float | None = None) -> AsyncIterator[Watch]:
    """Like watch, for `async with`."""
    work = _opener(client, key, prefix, start_revision, prev_kv, relist)
    with await client._run_async(work, timeout, Watch.close) as opened:
        yield opened
