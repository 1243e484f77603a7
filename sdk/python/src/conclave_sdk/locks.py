"""Distributed locks. They exclude those of the C and C++ SDKs, of conclavectl and of etcd's Go client."""
from collections.abc import Iterable

from ._calls import Call, run, run_async
from ._hold import Acquisition, AsyncHold, Hold
from ._native import Pointer, c_str, create, lib
from .connection import Connection
from .errors import Code, DeadlineExceeded, Error, Outcome
from .kv import Compare, Operation, TxnResult, transaction


class Lock(Hold):
    """A held lock. `token` is its fencing token, which increases with each holder of the name."""

    _KIND, _END = "lock", "unlock"

    def commit_and_unlock(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
                          timeout: float | None = None) -> TxnResult:
        """Commits and releases the lock in one transaction, even if the conditions are false."""
        txn = transaction(when, then, otherwise)
        return run(lambda call: self._commit_and_unlock(txn, call), timeout)

    def unlock(self) -> None:
        """The same as close."""
        self.close()

    def _commit_and_unlock(self, txn: Pointer, call: Call) -> TxnResult:
        try:
            result = self._commit(txn, call, "commit_and_unlock")
        except Error as error:
            if error.outcome == Outcome.MAY_HAVE_HAPPENED:
                self._forget()
            raise
        self._forget()
        return result

    def _forget(self) -> None:
        self._ended = True
        self._release()


class AsyncLock(AsyncHold[Lock]):
    """A Lock whose calls do not block the event loop."""

    async def commit_and_unlock(self, *then: Operation, when: Iterable[Compare] = (),
                                otherwise: Iterable[Operation] = (), timeout: float | None = None) -> TxnResult:
        """Commits and releases the lock in one transaction, even if the conditions are false."""
        txn = transaction(when, then, otherwise)
        return await run_async(lambda call: self._hold._commit_and_unlock(txn, call), timeout)


def _acquire(client: Connection, name: str, call: Call, wait: bool) -> Lock:
    function = lib.conclave_mutex_lock if wait else lib.conclave_mutex_try_lock
    session = client._use_session(call, wait)
    pointer = create("lock", function, session, c_str(name, "name"), call.timeout_ms, call.stop)
    if not pointer:
        raise DeadlineExceeded(f"{name} is held or awaited by another caller", Code.DEADLINE_EXCEEDED)
    return Lock(pointer, client)


def lock(client: Connection, name: str, *, timeout: float | None = None) -> Lock:
    """Waits for the lock, by default without a limit, in arrival order. It is not reentrant.

    The result is the held lock, not a reusable mutex: call this again for each `with` block. With a timeout of 0, it
    takes the lock only if it is free.
    """
    return client._run(lambda call: _acquire(client, name, call, timeout != 0), timeout or None, Lock._release)


def lock_async(client: Connection, name: str, *, timeout: float | None = None) -> Acquisition[AsyncLock]:
    """Like lock, for `async with`. A cancelled task leaves the queue."""
    async def acquire() -> AsyncLock:
        return AsyncLock(await client._run_async(lambda call: _acquire(client, name, call, timeout != 0),
                                                 timeout or None, Lock._release))

    return Acquisition(name, acquire)
