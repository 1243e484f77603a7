"""Held locks. They exclude those of the C and C++ SDKs, of conclavectl and of etcd's Go client."""
from collections.abc import Iterable
from typing import Any

from ._durations import max_hold_of
from ._hold import AsyncHold, Hold, acquire
from ._native import Pointer, c_str, lib
from ._operations import awaitable, blocking
from .connection import Connection
from .transactions import Compare, Operation, TxnResult


class Lock(Hold):
    """A held lock. `token` is its fencing token, which increases with each holder of the name.

    For a Mutex of several names, `token` belongs to the first name, and `key` only lists the names.
    """

    tokens: dict[str, int]  #: the fencing token of each name
    _KIND, _END = "lock", "unlock"

    @blocking
    async def commit_and_unlock(self, *then: Operation, when: Iterable[Compare] = (),
                                otherwise: Iterable[Operation] = (), timeout: float | None = None) -> TxnResult:
        """Commits and releases the lock in one transaction, even if the conditions are false."""
        return await self._commit_and_end("commit_and_unlock_start", when, then, otherwise, timeout)

    def unlock(self) -> None:
        """The same as close."""
        self.close()

    def _identify(self, pointer: Pointer, name: Any) -> None:
        super()._identify(pointer, name)
        self.tokens = {name: self.token}


class MultiLock(Lock):
    """The Lock of several names."""

    _KIND = "multi_lock"

    def _identify(self, pointer: Pointer, name: Any) -> None:
        self.tokens = {each: lib.conclave_multi_lock_token(pointer, c_str(each, "name")) for each in name}
        self.token, self.key = self.tokens[name[0]], ", ".join(map(str, name))


class AsyncLock(AsyncHold[Lock]):
    """A Lock whose calls do not block the event loop."""

    @property
    def tokens(self) -> dict[str, int]:
        """The fencing token of each name."""
        return self._inner.tokens

    commit_and_unlock = awaitable(Lock.commit_and_unlock)

    async def unlock(self) -> None:
        """The same as close."""
        await self.close()


@blocking
async def lock(client: Connection, name: str, *, timeout: float | None = None, max_hold: float | None = None) -> Lock:
    """Waits for the lock, without a limit if `timeout` is None or -1. It is not reentrant.

    One client's callers get it in arrival order, and take turns with those of other clients.

    The result is the held lock, and serves one `with` block; `mutex` returns a reusable object. With a timeout of 0,
    it raises LockHeld unless the lock is free. After `max_hold` seconds, it is lost and released.
    """
    return await acquire(client, Lock, name, "mutex_{}lock", (c_str(name, "name"),), timeout,
                         max_hold_ms=max_hold_of(max_hold))
