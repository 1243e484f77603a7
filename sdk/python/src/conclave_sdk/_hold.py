"""What locks, claims and leaderships have in common."""
from _thread import allocate_lock
from collections.abc import Iterable
from typing import Any, ClassVar, Self

from ._calls import Call, Wait
from ._durations import Deadline, milliseconds, wait_limit
from ._native import Pointer, create, lib, to_str
from ._operations import Delivered, awaitable, blocking
from ._reports import Caller, logger
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Closed, Code, Error, LockHeld, LockLost, Outcome
from .transactions import Compare, Operation, TxnResult, submit


class _Anchor(Resource):
    """Keeps a hold's handle until it is released or its client closes, even if the program drops the Hold."""

    needs: object = None  # is kept as long

    def _release(self) -> None:
        self.needs = None
        super()._release()


class Hold(Resource, Delivered):
    """Serves one `with` block. Leaving the block releases it, and raises LockLost if it was lost before."""

    token: int  #: the fencing token
    key: str  #: the key that represents it in the cluster
    _KIND: ClassVar[str]  # as in conclave_<kind>_commit
    _END: ClassVar[str]  # the verb of the function that releases it
    _anchor: _Anchor | None = None
    _managed = False  # a `with` block or a Mutex refers to it for as long as it is in use
    _yielding = False  # see _ask_to_yield

    def __init__(self, pointer: Pointer, client: Connection, name: Any) -> None:
        self._identify(pointer, name)
        self._client, self._caller = client, Caller()
        self._ended = False  # by the program itself
        self._entry = allocate_lock()  # taken by the first `with`, and never released
        self._over: list[Call] = []  # the first one wakes wait_lost
        super().__init__(pointer, client, name)
        self._anchor = _Anchor(pointer, client, name)
        self._anchor._keep()

    @property
    def held(self) -> bool:
        """False once it is lost or released. Reads the clock, so it detects an expiry even directly after a pause."""
        pointer = self._pointer
        return pointer is not None and self._is_open() and not self._yielding and bool(self._function("held")(pointer))

    @blocking
    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Returns True as soon as it is no longer held, for any reason, and False if it is still held after `timeout`."""
        if not self._over and (pointer := self._pointer) and self._is_open():
            self._over.append(over := Call())
            if self._over[0] is over:
                self._function("on_lost")(pointer, lib.conclave_call_notify, over.state.user)
        pointer = None  # would delay a release
        return not self.held or await Wait(self._over[0], wait_limit(timeout)) or not self.held

    @blocking
    async def commit(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
                     timeout: float | None = None) -> TxnResult:
        """Like Client.commit, but applied exactly once and only while this is held. Raises LockLost otherwise.

        If no member responds in time, raises Error with the outcome MAY_HAVE_HAPPENED.
        """
        return await submit(self._client, self, self._function("commit_start"), when, then, otherwise, timeout)

    def close(self) -> None:
        """Releases it, and raises LockLost if it was lost before. In an outage, it continues in the background."""
        self.__exit__(None)

    def __enter__(self) -> Self:
        self._managed = Caller().module != "contextlib"  # ExitStack.pop_all() drops a block that goes on
        if self._entry.acquire(blocking=False) and not self._ended:
            return super().__enter__()
        kind, state = (Error, "in use by a `with` block") if self._is_open() else (Closed, "released")
        raise kind(f"cannot enter {self.key}: this {type(self).__name__} is already {state}; acquire a new one from "
                   "the client for each `with` block, and do not nest blocks of the same name",
                   Code.FAILED_PRECONDITION, Outcome.NEVER_WORKS)

    def __del__(self) -> None:
        if not self._is_open() or not self._client._is_open():
            return
        entered, held = self._entry.locked(), self.held
        if self._managed or self._ended or not self._delivered or not held:
            self._release()
            if not entered or self._ended or not held:
                return
        fate = "was released" if self._managed else "stays held until its client closes"
        self._caller.warn(f"the {type(self).__name__} acquired here {fate}, because the program no longer refers to it; "
                          "use a `with` block")

    def _identify(self, pointer: Pointer, name: Any) -> None:
        self.token, self.key = self._function("token")(pointer), to_str(self._function("key")(pointer))

    def _ask_to_yield(self) -> None:
        """Makes `held` and `wait_lost` report the end, while the key stays until the holder has stopped its work."""
        self._yielding = True
        for over in self._over:
            over.notify()

    def _describe(self) -> str:
        return f"{'held' if self.held else 'lost'} token={self.token}"

    def _function(self, verb: str) -> Any:
        return getattr(lib, f"conclave_{self._KIND}_{verb}")

    def _explain(self, error: Error) -> Error:
        return LockLost(error.message, error.code, error.outcome) if error.code == Code.ABORTED else error

    async def _commit_and_end(self, verb: str, when: Iterable[Compare], then: tuple[Operation, ...],
                              otherwise: Iterable[Operation], timeout: float | None) -> TxnResult:
        try:
            result = await submit(self._client, self, self._function(verb), when, then, otherwise, timeout)
        except Error as error:
            if error.outcome == Outcome.MAY_HAVE_HAPPENED:
                self._forget()
            raise
        self._forget()
        return result

    def _forget(self) -> None:
        self._ended = True
        self._release()

    async def _end(self, failing: bool) -> None:
        if self._ended:
            return
        self._ended = True
        try:
            if not self._is_open():
                raise LockLost(f"{self.key} is not held: its client was closed, or belongs to the parent process",
                               Code.ABORTED)
            await self._call(self._function(f"{self._END}_start"), -1)
        except Error as error:
            if isinstance(error, LockLost) and not failing:
                raise
            logger.warning("releasing %s: %s", self.key, error.message)
        finally:
            self._release()

    def _release(self) -> None:
        if self._anchor:
            self._anchor._release()
        super()._release()
        self._ask_to_yield()


async def acquire[H: Hold](client: Connection, kind: type[H], name: object, recipe: str, arguments: tuple[object, ...],
                           timeout: float | None, call: Call | None = None, *, max_hold_ms: int | None = None) -> H:
    """`recipe` is the name of the C function, with {} where its variant that does not wait has `try_`.

    Another thread can end the wait through the stop token of `call`, which must be unused.
    """
    waits = timeout != 0
    deadline = Deadline(wait_limit(timeout)) if waits else client._deadline(None)
    function = getattr(lib, f"conclave_{recipe.format('' if waits else 'try_')}_start")
    session = await client._session.use(client, deadline)
    if max_hold_ms is not None:
        session = create("session", lib.conclave_session_with_max_hold, session, max_hold_ms)
    call = (call or Call()).start(function, session, *arguments, milliseconds(deadline.left))
    await Wait(call)
    if not client._check(call).state.handle:
        raise LockHeld(f"{name} is held or awaited by another caller", Code.DEADLINE_EXCEEDED)
    return kind(call.handle(), client, name)


class AsyncHold[H: Hold](AsyncResource[H]):
    """A Hold for `async with`."""

    token: int  #: the fencing token
    key: str  #: the key that represents it in the cluster

    def __init__(self, inner: H) -> None:
        super().__init__(inner)
        self.token, self.key = inner.token, inner.key

    @property
    def held(self) -> bool:
        """False once it is lost or released."""
        return self._inner.held

    wait_lost = awaitable(Hold.wait_lost)
    commit = awaitable(Hold.commit)
