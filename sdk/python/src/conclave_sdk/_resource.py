"""The lifetime of the objects that own a C handle, and of their asyncio forms."""
import weakref
from collections.abc import Callable
from types import GenericAlias
from typing import Any, Concatenate, NoReturn, Self

from ._calls import Call, Wait
from ._native import Pointer, error_of, process_id
from ._operations import Pending, described_as, operation_of, run, run_async
from .errors import Closed, Code, Error, Outcome

# Objects that work in the background stay open even if the program drops its references to them.
_kept: set[Resource] = set()


class Resource:
    """A context manager that owns a C handle. Closing it closes its children."""

    _pointer: Pointer = None
    _name: object = None  # for repr()
    _barred: Callable[[], None] | None = None  # set on a client by testing.py; raises if it must not be used

    def __init__(self, pointer: Pointer, parent: Resource | None, name: object, *, keep: bool = False) -> None:
        self._pid, self._parent, self._name = process_id[0], parent, name
        self._pointer = pointer
        if keep:
            self._keep()
        if parent is None:
            self._children: set[weakref.ref[Resource]] = set()  # Ctrl-C can interrupt the code of a WeakSet
        else:
            parent._children.add(weakref.ref(self, parent._children.discard))
            if parent._pointer is None:  # another thread has closed it meanwhile
                self._release()
                raise parent._closed()

    def close(self) -> None:
        """Does nothing if the object is closed already, or was inherited through fork()."""
        self.__exit__(None)

    def __enter__(self) -> Self:
        self._use()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._check_not_barred()
        try:
            run(self._end, kind is not None)
        finally:
            if self._is_open():  # interrupted before the operation began
                self._release()

    def __repr__(self) -> str:
        try:
            state = self._describe() if self._is_open() else "closed"
        except Closed:
            state = "closed"
        return f"<{type(self).__name__} {self._name!r} {state}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError(f"{type(self).__name__} cannot be copied or pickled; open a Client in each process")

    def _describe(self) -> str:
        return "open"

    def _keep(self) -> None:
        _kept.add(self)

    def _is_open(self) -> bool:
        return self._pointer is not None and self._pid == process_id[0]

    def _use(self) -> Pointer:
        """The handle, which stays allocated for as long as the caller refers to it."""
        self._check_not_barred()
        pointer = self._pointer
        if pointer is None or self._pid != process_id[0]:
            raise self._closed()
        return pointer

    def _check_not_barred(self) -> None:
        if barred := (self if self._parent is None else self._parent)._barred:
            barred()

    async def _call(self, function: Any, *arguments: Any) -> Call:
        """Runs a function of conclave_c/nonblocking.h on the handle."""
        call = Call().start(function, self._use(), *arguments)
        await Wait(call)
        return self._check(call)

    def _check(self, call: Call) -> Call:
        if call.state.error.code:
            raise self._explain(error_of(call.state.error))
        return call

    def _explain(self, error: Error) -> Error:
        """The exception for a failed call."""
        return self._closed(error.outcome) if self._pointer is None else error

    def _closed(self, outcome: Outcome = Outcome.NOTHING_HAPPENED) -> Closed:
        problem = "is closed" if self._pid == process_id[0] else "was used before fork(); open a Client in each process"
        return Closed(f"the {type(self).__name__} {problem}", Code.FAILED_PRECONDITION, outcome)

    async def _end(self, failing: bool) -> None:
        """Closes the object. `failing`: another exception is propagating, and must not be replaced."""
        if self._is_open():
            self._release()

    def _release(self) -> None:
        """Ends the object without waiting for the cluster."""
        self._pointer = None
        _kept.discard(self)
        for reference in list(self._children) if self._parent is None else ():
            if child := reference():
                child._release()


class AsyncResource[R: Resource]:
    """The asyncio form of a Resource."""

    def __init__(self, inner: R) -> None:
        self._inner = inner

    async def close(self) -> None:
        """Ends it, as leaving its `async with` block does."""
        await self.__aexit__(None)

    async def __aenter__(self) -> Self:
        self._inner.__enter__()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._inner._check_not_barred()
        await run_async(self._inner._end, kind is not None)

    def __repr__(self) -> str:
        return f"<Async{repr(self._inner)[1:]}"


class Opening[A: AsyncResource[Any]](Pending[A]):
    """A coroutine that opens an object. `await` returns the object, and `async with` also closes it."""

    async def __aenter__(self) -> A:
        self._opened = await self
        return await self._opened.__aenter__()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await self._opened.__aexit__(kind)


def opening[**P, R: Resource, A: AsyncResource[Any]](
        original: Callable[Concatenate[Any, P], R], kind: Callable[[R], A]) -> Callable[Concatenate[Any, P], Opening[A]]:
    """Like `awaitable`, for a method that returns a Resource."""
    async def opened(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> A:
        return kind(await run_async(operation_of(original), self._inner, *args, **kwargs))

    def method(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Opening[A]:
        return Opening(opened(self, *args, **kwargs))

    opened.__qualname__ = f"AsyncClient.{original.__name__}"  # for "coroutine ... was never awaited"
    return described_as(original, method, GenericAlias(Opening, kind))
