"""Which thread, task or `with` statement holds which lock of a shared Mutex."""
import functools
import sys
import threading
import traceback
import weakref
from collections.abc import Callable
from contextlib import suppress
from types import FrameType, MethodType
from typing import Any, cast

from ._durations import max_hold_of, wait_limit
from ._hold import acquire
from .connection import Connection
from .errors import DeadlineExceeded, LockHeld
from .locks import Lock, MultiLock

_last_lookup = threading.local()


def _outside_exit_stack(frame: FrameType) -> FrameType:
    while frame.f_back and frame.f_globals.get("__name__") in ("contextlib", "inspect"):
        frame = frame.f_back
    return frame


class Statement:
    """One execution of a `with` statement, or one ExitStack.enter_context. It owns its lock.

    A thread does not identify a block, because a generator can leave it on another. And Ctrl-C can be raised before the
    first line of __exit__; dropping the statement then releases the lock.
    """

    def __init__(self, frame: FrameType) -> None:
        self.frame: FrameType | None = _outside_exit_stack(frame)
        self.owner: object = None
        self.lock: Lock | None = None

    def encloses_caller(self) -> bool:
        return any(frame is self.frame for frame, _ in traceback.walk_stack(sys._getframe(1)))

    @staticmethod
    def entering() -> Statement | None:
        """For __enter__. Returns None if the program has called that method itself."""
        reference = vars(_last_lookup).pop("statement", None)
        statement: Statement | None = reference and reference()
        return statement if statement and statement.frame is _outside_exit_stack(sys._getframe(2)) else None


def per_statement[F: Callable[..., Any]](method: F) -> F:
    """For __exit__, which Python looks up just before it calls __enter__. Each lookup binds a new Statement."""
    class Descriptor:
        def __get__(self, instance: object, kind: object = None) -> object:
            statement = Statement(sys._getframe(1))
            _last_lookup.statement = weakref.ref(statement)
            function = functools.partial(method, statement=statement)
            return function if instance is None else MethodType(function, instance)

    return cast(F, Descriptor())


def _has_finished(owner: Any) -> bool:
    return not owner.is_alive() if isinstance(owner, threading.Thread) else owner is None or bool(owner.done())


def _newest(owners: dict[Lock, object], owner: object) -> Lock | None:
    return max((lock for lock in owners if owners[lock] is owner), key=lambda lock: lock.token, default=None)


class _Acquired(dict[Lock, object]):
    """The locks from acquire() with their owners. Unlike a plain dict, it can have a weak reference."""


class Holders:
    """The locks of one Mutex. It has several if they are shared, or if one was lost. An owner is a thread or a task."""

    def __init__(self, client: Connection, name: object, recipe: str, arguments: tuple[object, ...],
                 timeout: float | None, max_hold: float | None, *, exclusive: bool = True, owned: bool = True) -> None:
        if not all(name if isinstance(name, tuple) else [name]):
            raise ValueError("the name of a lock is empty")
        self._take = functools.partial(acquire, client, MultiLock if isinstance(name, tuple) else Lock, name, recipe,
                                       arguments, max_hold_ms=max_hold_of(max_hold))
        self._client, self._name, self._timeout, self._exclusive = client, name, timeout, exclusive
        self._owned = owned  # whether a running owner's lock can be released only by that owner
        self._recipe = frozenset(name if isinstance(name, tuple) else [name]), recipe
        # Each access to these is one atomic step.
        self._statements: set[weakref.ref[Statement]] = set()
        self._shared: _Acquired | None = None  # all other locks

    @property
    def _acquired(self) -> _Acquired:
        """Shared by the client's objects for this lock, so that any of them can release what another has acquired."""
        if self._shared is None:
            with self._client._acquired_mutex:
                self._shared = self._client._acquired.setdefault(self._recipe, _Acquired())
        return self._shared

    def __repr__(self) -> str:
        return f"{self._name!r} held={sum(lock.held for lock in self._owners())}"

    async def take(self, owner: object, timeout: float | None = None) -> Lock:
        timeout = self._timeout if timeout is None else timeout
        if self._exclusive and wait_limit(timeout) is None and any(
                statement.owner is owner and lock._is_open() and statement.encloses_caller()
                for statement, lock in self._blocks()):
            raise RuntimeError(f"{self._name!r} is not reentrant, and an enclosing `with` block holds it")
        taken = await self._take(timeout)
        taken._managed = True
        return taken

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

    def entered(self, owner: object, statement: Statement | None, lock: Lock) -> Lock:
        if statement is None:
            self.acquired(owner, lock.__enter__())
        else:
            statement.owner, statement.lock = owner, lock.__enter__()
            self._statements.add(weakref.ref(statement, self._statements.discard))
        return lock

    def acquired(self, owner: object, lock: Lock | None) -> bool:
        if lock is None:
            return False
        for old, old_owner in self._acquired.copy().items():  # released through the Lock, with no release() to follow
            if old._ended and (old_owner is owner or _has_finished(old_owner)):
                self._acquired.pop(old, None)
        if lock._anchor:
            lock._anchor.needs = self._acquired
        self._acquired[lock] = owner  # last, so that Ctrl-C cannot leave a lock that the caller does not know of
        return True

    def current(self, owner: object) -> Lock:
        if not (lock := _newest(self._owners(), owner)):
            raise RuntimeError(f"this thread or task does not hold {self._name!r}")
        return lock

    def pop(self, owner: object, statement: Statement | None = None) -> Lock:
        if statement and (lock := statement.lock):
            statement.lock = statement.frame = None
            return lock
        while lock := self._next_to_release(owner):
            with suppress(KeyError):  # another thread has released it meanwhile
                del self._acquired[lock]
                return lock
        raise RuntimeError(f"this thread or task has made no successful acquire() of {self._name!r}" if self._owned else
                           f"no successful acquire() of {self._name!r} is left to release")

    def _next_to_release(self, owner: object) -> Lock | None:
        """The caller's own, or else the oldest, so that a release meant for a lost lock spares its successor."""
        owners = self._acquired.copy()
        return _newest(owners, owner) or min(
            (lock for lock in owners if not self._owned or _has_finished(owners[lock])),
            key=lambda lock: (lock._ended, not _has_finished(owners[lock]), lock.token), default=None)

    def _blocks(self) -> list[tuple[Statement, Lock]]:
        return [(statement, lock) for reference in self._statements.copy()
                if (statement := reference()) and (lock := statement.lock)]

    def _owners(self) -> dict[Lock, object]:
        return {lock: statement.owner for statement, lock in self._blocks()} | self._acquired
