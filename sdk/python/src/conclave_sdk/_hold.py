"""What locks and leaderships have in common."""
import functools
import weakref
from _thread import allocate_lock
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any, ClassVar, Generic, ParamSpec, TypeVar

from ._calls import Call, run, run_async
from ._native import Pointer, invoke, lib, to_str
from ._relay import logger
from ._resource import Resource
from .errors import Closed, Code, Error, LockLost, Outcome
from .kv import Compare, Operation, TxnResult, submit, transaction

P = ParamSpec("P")
T = TypeVar("T")
H = TypeVar("H", bound="Hold")
A = TypeVar("A", bound="AsyncHold[Any]")


class Hold(Resource):
    """Serves one `with` block. Leaving the block releases it, and raises LockLost if it was lost before."""

    token: int  #: the fencing token
    key: str  #: the key that represents it in the cluster
    _KIND: ClassVar[str]  # as in conclave_<kind>_commit
    _END: ClassVar[str]  # the verb of the function that releases it

    def __init__(self, pointer: Pointer, client: Resource) -> None:
        self.token = self._function("token")(pointer)
        self.key = to_str(self._function("key")(pointer))
        self._ended = False  # by the program itself
        self._entry = allocate_lock()  # taken by the first `with`, and never released
        self._dropped = weakref.finalize(self, logger.warning, "%s was released because the program no longer refers "
                                         "to it; use a `with` block", self.key)
        self._dropped.atexit = False
        super().__init__(pointer, client)

    @property
    def held(self) -> bool:
        """False once it is lost or released. Reads the clock, so it is accurate even directly after a pause."""
        pointer = self._pointer
        return pointer is not None and self._is_open() and bool(self._function("held")(pointer))

    def commit(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
               timeout: float | None = None) -> TxnResult:
        """Like Client.commit, but applied exactly once and only while this is held. Raises LockLost otherwise.

        If no member responds in time, raises Error with the outcome MAY_HAVE_HAPPENED.
        """
        txn = transaction(when, then, otherwise)
        return run(lambda call: self._commit(txn, call), timeout)

    def close(self) -> None:
        """Releases it, and raises LockLost if it was lost before. In an outage, it continues in the background."""
        self.__exit__(None)

    def __enter__(self: H) -> H:  # noqa: PYI019 (typing.Self needs Python 3.11)
        if self._entry.acquire(blocking=False) and not self._ended:
            return super().__enter__()
        kind, state = (Error, "in use by a `with` block") if self._is_open() else (Closed, "released")
        raise kind(f"cannot enter {self.key}: this {type(self).__name__} is already {state}; acquire a new one from "
                   "the client for each `with` block, and do not nest blocks of the same name",
                   Code.FAILED_PRECONDITION, Outcome.NEVER_WORKS)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            run(lambda call: self._end(call, failing=kind is not None), None)
        finally:
            self._release()  # also if interrupted before the call has started

    def _function(self, verb: str) -> Any:
        return getattr(lib, f"conclave_{self._KIND}_{verb}")

    def _fenced(self, action: Callable[[], T]) -> T:
        try:
            return action()
        except Error as error:
            if error.code == Code.ABORTED:
                raise LockLost(error.message, error.code, error.outcome) from None
            raise

    def _commit(self, txn: Pointer, call: Call, verb: str = "commit") -> TxnResult:
        return self._fenced(lambda: submit(self._function(verb), self._use(), txn, call))

    def _end(self, call: Call, failing: bool = False) -> None:
        """`failing`: another exception is propagating, and must not be replaced."""
        if self._ended:
            return
        self._ended = True
        try:
            if not self._is_open():
                raise LockLost(f"{self.key} is not held: its client was closed, or belongs to the parent process",
                               Code.ABORTED)
            self._fenced(lambda: invoke(self._function(self._END), self._use(), call.timeout_ms))
        except Error as error:
            if isinstance(error, LockLost) and not failing:
                raise
            logger.warning("releasing %s: %s", self.key, error.message)
        finally:
            self._release()

    def _release(self) -> None:
        self._dropped.detach()
        super()._release()


class AsyncHold(Generic[H]):
    """A Hold for `async with`."""

    token: int  #: the fencing token
    key: str  #: the key that represents it in the cluster

    def __init__(self, hold: H) -> None:
        self._hold = hold
        self.token, self.key = hold.token, hold.key

    @property
    def held(self) -> bool:
        """False once it is lost or released."""
        return self._hold.held

    async def commit(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
                     timeout: float | None = None) -> TxnResult:
        """Like Client.commit, but applied exactly once and only while this is held. Raises LockLost otherwise.

        If no member responds in time, raises Error with the outcome MAY_HAVE_HAPPENED.
        """
        txn = transaction(when, then, otherwise)
        return await run_async(lambda call: self._hold._commit(txn, call), timeout)

    async def __aenter__(self: A) -> A:  # noqa: PYI019 (typing.Self needs Python 3.11)
        self._hold.__enter__()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await run_async(lambda call: self._hold._end(call, failing=kind is not None), None)


class Acquisition(Generic[A]):
    """Acquires a hold for one `async with` block or, as a decorator, for each call of a coroutine function."""

    def __init__(self, name: str, acquire: Callable[[], Awaitable[A]]) -> None:
        self._name, self._acquire = name, acquire
        self._entry = allocate_lock()  # taken by the first `async with`, and never released

    async def __aenter__(self) -> A:
        if not self._entry.acquire(blocking=False):
            raise Error(f"cannot enter {self._name} again; call lock_async or campaign_async for each `async with` "
                        "block, and do not nest blocks of the same name", Code.FAILED_PRECONDITION, Outcome.NEVER_WORKS)
        self._held = await self._acquire()
        return await self._held.__aenter__()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await self._held.__aexit__(kind)

    def __call__(self, function: Callable[P, Awaitable[T]]) -> Callable[P, Coroutine[Any, Any, T]]:
        @functools.wraps(function)
        async def holding(*args: P.args, **kwargs: P.kwargs) -> T:
            async with Acquisition(self._name, self._acquire):
                return await function(*args, **kwargs)

        return holding
