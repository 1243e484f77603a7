"""Reusable objects that acquire a Lock for each thread or task that enters them."""
import asyncio
import functools
import inspect
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from types import FrameType
from typing import Any, Generic, ParamSpec, TypeVar

from ._durations import wait_limit
from ._hold import acquire
from ._native import c_array, c_str
from ._operations import Pending, Steps, run, run_async
from .connection import Connection
from .errors import DeadlineExceeded, LockHeld
from .locks import AsyncLock, Lock, MultiLock

P = ParamSpec("P")
T = TypeVar("T")
M = TypeVar("M", "Mutex", "AsyncMutex")

_WRAPPERS = {"__enter__", "__aenter__", "enter_context", "enter_async_context"}


@dataclass(eq=False)
class _Entry:
    lock: Lock
    owner: Any  # a thread or a task
    block: FrameType | None  # of the `with` statement, which a generator may leave on another thread or task


class _Holders:
    """The locks that were acquired through one Mutex. It has several if they are shared, or if one was lost."""

    def __init__(self, client: Connection, name: object, recipe: str, arguments: tuple[object, ...],
                 timeout: float | None, *, exclusive: bool = True) -> None:
        self._take = functools.partial(acquire, client, MultiLock if isinstance(name, tuple) else Lock, name, recipe,
                                       arguments)
        self._client, self._name, self._timeout, self._exclusive = client, name, timeout, exclusive
        self._entries: dict[_Entry, None] = {}  # an ordered set; each access is one atomic step

    def __repr__(self) -> str:
        return f"{self._name!r} held={sum(entry.lock.held for entry in list(self._entries))}"

    async def take(self, owner: object, timeout: float | None = None) -> Lock:
        timeout = self._timeout if timeout is None else timeout
        for entry in list(self._entries) if self._exclusive and wait_limit(timeout) is None else ():
            if (entry.owner is owner and not entry.lock._ended
                    and entry.block in dict(traceback.walk_stack(sys._getframe()))):
                raise RuntimeError(f"{self._name!r} is not reentrant, and an enclosing `with` block holds it")
        return await self._take(timeout)

    async def attempt(self, owner: object, blocking: bool, timeout: float | None) -> Lock | None:
        if not blocking and wait_limit(timeout) is not None:
            raise ValueError("a call with blocking=False cannot have a timeout")
        timeout = 0 if not blocking else self._timeout if timeout is None else timeout
        try:
            return await self.take(owner, timeout)
        except DeadlineExceeded as error:
            if isinstance(error, LockHeld) or (timeout != 0 and self._client._is_connected()):
                return None
            raise

    # The next two end with storing the lock, so that Ctrl-C cannot leave one that the caller does not know of.
    def entered(self, owner: object, block: FrameType, lock: Lock) -> Lock:
        self._entries[_Entry(lock.__enter__(), owner, block)] = None
        return lock

    def acquired(self, owner: object, lock: Lock | None) -> bool:
        for entry in list(self._entries):  # that were released through their Lock, with no release() to follow
            if not entry.block and entry.lock._ended and (entry.owner is owner or _has_finished(entry.owner)):
                self._entries.pop(entry, None)
        if lock is not None:
            self._entries[_Entry(lock, owner, None)] = None
        return lock is not None

    def current(self, owner: object) -> Lock:
        if not (own := [entry for entry in list(self._entries) if entry.owner is owner]):
            raise RuntimeError(f"this thread or task does not hold {self._name!r}")
        return own[-1].lock

    def pop_entered(self, owner: object, block: FrameType) -> Lock:
        blocks = [entry for entry in list(self._entries) if entry.block]
        if not (matches := [entry for entry in blocks if entry.block is block]):
            # ExitStack and other wrappers enter and leave in different frames.
            blocks = [entry for entry in blocks if entry.block and entry.block.f_code.co_name in _WRAPPERS] or blocks
            matches = [entry for entry in blocks if entry.owner is owner] or blocks[:1]
        return self._pop(matches, "no `with` block has entered it")

    def pop_acquired(self, owner: object) -> Lock:
        return self._pop([entry for entry in list(self._entries) if entry.owner is owner and not entry.block],
                         "this thread or task has made no successful acquire()")

    def _pop(self, matches: list[_Entry], problem: str) -> Lock:
        if not matches:
            raise RuntimeError(f"cannot release {self._name!r}: {problem}")
        del self._entries[matches[-1]]
        return matches[-1].lock


def _has_finished(owner: Any) -> bool:
    return not owner.is_alive() if isinstance(owner, threading.Thread) else owner is None or bool(owner.done())


class Mutex:
    """A lock, one side of a ReadWriteLock, or a semaphore. Threads may share it, and wait in arrival order.

    `with mutex as lock` acquires a Lock and releases it at the end, which raises LockLost if it was lost before. As a
    decorator, it does that for each call. It is not reentrant.
    """

    def __init__(self, holders: _Holders) -> None:
        self._holders = holders

    @property
    def current(self) -> Lock:
        """The Lock that this thread has acquired. Raises RuntimeError if there is none."""
        return self._holders.current(threading.current_thread())

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """As in `threading`, returns whether it was acquired. An unreachable cluster raises Error instead.

        `timeout` replaces that of this object; -1 means no limit.
        """
        owner = threading.current_thread()
        return self._holders.acquired(owner, run(self._holders.attempt, owner, blocking, timeout))

    def release(self) -> None:
        """Ends this thread's acquire(). Raises RuntimeError if there was none, and LockLost if the lock was lost."""
        self._holders.pop_acquired(threading.current_thread()).close()

    def __enter__(self) -> Lock:
        owner = threading.current_thread()
        return self._holders.entered(owner, sys._getframe(1), run(self._holders.take, owner))

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._holders.pop_entered(threading.current_thread(), sys._getframe(1)).__exit__(kind)

    def __call__(self, function: Callable[P, T]) -> Callable[P, T]:
        if any(test(function) for test in (inspect.iscoroutinefunction, inspect.isgeneratorfunction,
                                           inspect.isasyncgenfunction)):
            raise TypeError("a Mutex cannot decorate a coroutine or generator function, which runs after the call has "
                            "returned; use AsyncClient.mutex, or a `with` block inside it")

        @functools.wraps(function)
        def holding(*args: P.args, **kwargs: P.kwargs) -> T:
            with self:
                return function(*args, **kwargs)

        return holding

    def __repr__(self) -> str:
        return f"<Mutex {self._holders!r}>"


class AsyncMutex:
    """A Mutex that tasks share, for `async with` and for decorating coroutine functions."""

    def __init__(self, mutex: Mutex) -> None:
        self._holders = mutex._holders

    @property
    def current(self) -> AsyncLock:
        """The lock that this task has acquired. Raises RuntimeError if there is none."""
        return AsyncLock(self._holders.current(asyncio.current_task()))

    # These two are plain functions, so that they see the calling task even if asyncio.wait_for runs them in another.
    def acquire(self, blocking: bool = True, timeout: float | None = None) -> Steps[bool]:
        """Like Mutex.acquire, for the calling task."""
        async def acquire(owner: object) -> bool:
            return self._holders.acquired(owner, await run_async(self._holders.attempt, owner, blocking, timeout))

        return Pending(acquire(asyncio.current_task()))

    def release(self) -> Steps[None]:
        """Like Mutex.release, for the calling task. Unlike that of asyncio.Lock, it must be awaited."""
        return AsyncLock(self._holders.pop_acquired(asyncio.current_task())).close()

    async def __aenter__(self) -> AsyncLock:
        owner = asyncio.current_task()
        return AsyncLock(self._holders.entered(owner, sys._getframe(1), await run_async(self._holders.take, owner)))

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await AsyncLock(self._holders.pop_entered(asyncio.current_task(), sys._getframe(1))).__aexit__(kind)

    def __call__(self, function: Callable[P, Awaitable[T]]) -> Callable[P, Steps[T]]:
        @functools.wraps(function)
        async def holding(*args: P.args, **kwargs: P.kwargs) -> T:
            async with self:
                return await function(*args, **kwargs)

        return holding

    def __repr__(self) -> str:
        return f"<AsyncMutex {self._holders!r}>"


@dataclass(frozen=True)
class ReadWriteLock(Generic[M]):
    """A lock for many readers or one writer, in arrival order. A reader cannot upgrade to a writer."""

    read: M  #: shared with other readers
    write: M  #: exclusive


def mutex(client: Connection, name: str, *names: str, timeout: float | None = None) -> Mutex:
    """Returns a reusable lock, without sending a request. Several names are taken together, and cannot deadlock.

    Entering it raises DeadlineExceeded after `timeout`. With 0, it raises LockHeld unless the lock is free.
    """
    if not names:
        return Mutex(_Holders(client, name, "mutex_{}lock", (c_str(name, "name"),), timeout))
    names = (name, *names)
    return Mutex(_Holders(client, names, "multi_mutex_{}lock", c_array(names, "names"), timeout))


def rwlock(client: Connection, name: str, *, timeout: float | None = None) -> ReadWriteLock[Mutex]:
    """Like mutex, for many readers or one writer."""
    arguments = (c_str(name, "name"),)
    return ReadWriteLock(Mutex(_Holders(client, name, "shared_mutex_{}lock_shared", arguments, timeout, exclusive=False)),
                         Mutex(_Holders(client, name, "shared_mutex_{}lock", arguments, timeout)))


def semaphore(client: Connection, name: str, limit: int, *, timeout: float | None = None) -> Mutex:
    """Like mutex, for up to `limit` holders. All programs must give the same limit. Its tokens are not for fencing."""
    if not isinstance(limit, int) or not 0 < limit < 2**31:
        raise ValueError("limit must be a positive integer")
    return Mutex(_Holders(client, name, "semaphore_{}acquire", (c_str(name, "name"), limit), timeout, exclusive=False))
