"""Reusable objects that acquire a Lock for each thread or task that enters them."""
import asyncio
import functools
import inspect
import threading
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass

from ._holders import Holders, Statement, per_statement
from ._native import c_array, c_str
from ._operations import Pending, Steps, run, run_async
from .connection import Connection
from .locks import AsyncLock, Lock

_RUNS_LATER = ("a Mutex cannot decorate a coroutine or generator function, which runs after the call has returned; use "
               "AsyncClient.mutex, or a `with` block inside it")


class Mutex:
    """A lock, one side of a ReadWriteLock, or a semaphore. Threads may share it, and wait in their arrival order.

    `with mutex as lock` acquires a Lock and releases it at the end, which raises LockLost if it was lost before. As a
    decorator, it does that for each call. It is not reentrant.
    """

    def __init__(self, holders: Holders) -> None:
        self._holders = holders

    @property
    def current(self) -> Lock:
        """The Lock that this thread has acquired. Raises RuntimeError if there is none.

        In a generator that may continue on another thread, use the result of its `with` statement instead.
        """
        return self._holders.current(threading.current_thread())

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """As in `threading`, returns whether it was acquired. An unreachable cluster raises Error instead.

        `timeout` replaces that of this object; -1 means no limit. It stays held until the client closes, or until
        release() on any of the client's objects for this lock.
        """
        owner = threading.current_thread()
        return self._holders.acquired(owner, run(self._holders.attempt, owner, blocking, timeout))

    def release(self) -> None:
        """Ends this thread's acquire(), or else that of a thread that has ended, or any thread's for a semaphore.

        Raises RuntimeError if there is none, and LockLost if the lock was lost.
        """
        self._holders.pop(threading.current_thread()).close()

    def __enter__(self) -> Lock:
        owner = threading.current_thread()
        return self._holders.entered(owner, Statement.entering(), run(self._holders.take, owner))

    @per_statement
    def __exit__(self, kind: type[BaseException] | None, *_: object, statement: Statement | None = None) -> None:
        self._holders.pop(threading.current_thread(), statement).__exit__(kind)

    def __call__[**P, T](self, function: Callable[P, T]) -> Callable[P, T]:
        body = inspect.unwrap(function)
        if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(body) or inspect.isasyncgenfunction(body):
            raise TypeError(_RUNS_LATER)

        @functools.wraps(function)
        def holding(*args: P.args, **kwargs: P.kwargs) -> T:
            with self:
                result = function(*args, **kwargs)
            if isinstance(result, Coroutine):  # behind another decorator
                result.close()
                raise TypeError(_RUNS_LATER)
            return result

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

    def release(self) -> Awaitable[None]:
        """Like Mutex.release, for the calling task. It continues even if the result is cancelled or not awaited."""
        return asyncio.shield(AsyncLock(self._holders.pop(asyncio.current_task())).close())

    async def __aenter__(self) -> AsyncLock:
        owner = asyncio.current_task()
        return AsyncLock(self._holders.entered(owner, Statement.entering(), await run_async(self._holders.take, owner)))

    @per_statement
    async def __aexit__(self, kind: type[BaseException] | None, *_: object, statement: Statement | None = None) -> None:
        await AsyncLock(self._holders.pop(asyncio.current_task(), statement)).__aexit__(kind)

    def __call__[**P, T](self, function: Callable[P, Awaitable[T]]) -> Callable[P, Steps[T]]:
        if not any(map(inspect.iscoroutinefunction, (function, inspect.unwrap(function)))):
            raise TypeError("an AsyncMutex can only decorate a coroutine function")

        @functools.wraps(function)
        async def holding(*args: P.args, **kwargs: P.kwargs) -> T:
            async with self:
                return await function(*args, **kwargs)

        return holding

    def __repr__(self) -> str:
        return f"<AsyncMutex {self._holders!r}>"


@dataclass(frozen=True)
class ReadWriteLock[M: (Mutex, AsyncMutex)]:
    """A lock for many readers or one writer, in arrival order. A reader cannot upgrade to a writer."""

    read: M  #: shared with other readers
    write: M  #: exclusive


def mutex(client: Connection, name: str, *names: str, timeout: float | None = None,
          max_hold: float | None = None) -> Mutex:
    """Returns a reusable lock, without sending a request. Several names are taken together, and cannot deadlock.

    Entering it raises DeadlineExceeded after `timeout`. With 0, it raises LockHeld unless the lock is free. A Lock that
    has been held for `max_hold` seconds is lost and released, so that a holder that hangs cannot block the others.
    """
    if not names:
        return Mutex(Holders(client, name, "mutex_{}lock", (c_str(name, "name"),), timeout, max_hold))
    names = (name, *names)
    return Mutex(Holders(client, names, "multi_mutex_{}lock", c_array(names, "names"), timeout, max_hold))


def rwlock(client: Connection, name: str, *, timeout: float | None = None,
           max_hold: float | None = None) -> ReadWriteLock[Mutex]:
    """Like mutex, for many readers or one writer."""
    settings = (c_str(name, "name"),), timeout, max_hold
    return ReadWriteLock(Mutex(Holders(client, name, "shared_mutex_{}lock_shared", *settings, exclusive=False)),
                         Mutex(Holders(client, name, "shared_mutex_{}lock", *settings)))


def semaphore(client: Connection, name: str, limit: int, *, timeout: float | None = None,
              max_hold: float | None = None) -> Mutex:
    """Like mutex, for up to `limit` holders. All programs must give the same limit. Its tokens are not for fencing.

    Any thread or task may release a permit from acquire().
    """
    if not isinstance(limit, int) or not 0 < limit < 2**31:
        raise ValueError("limit must be a positive integer")
    return Mutex(Holders(client, name, "semaphore_{}acquire", (c_str(name, "name"), limit), timeout, max_hold,
                         exclusive=False, owned=False))
