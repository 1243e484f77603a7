"""Makes a blocking method and an asyncio method from one operation.

An operation is a coroutine function that awaits only Wait objects and other operations. `run` blocks at each Wait, and
`run_async` suspends its task. Ctrl-C and cancellation are raised inside the operation.
"""
import functools
import inspect
import traceback
from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
from typing import Any, Concatenate, NoReturn

from ._calls import Mailbox, Wait

type Steps[T] = Coroutine[Any, Any, T]


class Delivered:
    """A result that needs to know whether the program has received it, or its operation was interrupted."""

    _delivered = False


def _mark(result: list[Any], delivered: bool) -> None:
    if result and isinstance(result[0], Delivered):
        result[0]._delivered = delivered


def _waits[T](operation: Callable[..., Steps[T]], args: Any, kwargs: Any, result: list[T]) -> Generator[Wait]:
    result.append((yield from operation(*args, **kwargs).__await__()))


def _abandon[T](waits: Generator[Wait], result: list[T], error: BaseException) -> None:
    """Drops all references to an operation's calls and handles, which would keep locks and records alive."""
    waits.close()
    _mark(result, delivered=False)
    result.clear()
    for frame, _ in traceback.walk_tb(error.__traceback__):
        if frame.f_globals.get("__name__", "").startswith("conclave_sdk."):
            with suppress(RuntimeError):  # it is still running
                frame.clear()


def run[**P, T](operation: Callable[P, Steps[T]], /, *args: P.args, **kwargs: P.kwargs) -> T:
    result: list[T] = []
    waits = _waits(operation, args, kwargs, result)
    try:
        for _ in map(Wait.block, waits):  # this frame cannot be cleared, so it keeps no Wait
            pass
        _mark(result, delivered=True)
        return result.pop()
    except BaseException as error:
        _abandon(waits, result, error)
        raise


async def run_async[**P, T](operation: Callable[P, Steps[T]], /, *args: P.args, **kwargs: P.kwargs) -> T:
    result: list[T] = []
    waits = _waits(operation, args, kwargs, result)
    mailbox = Mailbox.of_running_loop()  # can fail, so before anything is sent
    try:
        for wait in waits:
            await wait.suspend(mailbox)
        _mark(result, delivered=True)
        return result.pop()
    except BaseException as error:
        _abandon(waits, result, error)
        raise


class Pending[T](Coroutine[Any, Any, T]):
    """A coroutine without a truth value, so that `if mutex.acquire():` without `await` cannot pass for success."""

    def __init__(self, coroutine: Steps[T]) -> None:
        self._coroutine = coroutine

    def send(self, value: Any, /) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, T]:
        return self._result().__await__()

    def __bool__(self) -> NoReturn:
        raise TypeError("this call has no result until it is awaited")

    async def _result(self) -> T:
        return await self._coroutine  # unlike its __await__(), this refuses a second waiter


def described_as[F: Callable[..., Any]](original: Callable[..., Any], method: F, returns: object = None) -> F:
    """Like functools.wraps, but tools cannot unwrap the method and mistake it for the other kind of function."""
    signature = inspect.signature(original)
    del functools.update_wrapper(method, original).__wrapped__
    (first, *others), returns = signature.parameters.values(), returns or signature.return_annotation
    vars(method)["__signature__"] = inspect.Signature([inspect.Parameter("self", first.kind), *others],
                                                      return_annotation=returns)
    method.__annotations__ = {**original.__annotations__, "return": returns}
    return method


def blocking[**P, T](operation: Callable[P, Steps[T]]) -> Callable[P, T]:
    def method(*args: P.args, **kwargs: P.kwargs) -> T:
        return run(operation, *args, **kwargs)

    vars(method)["operation"] = operation
    return described_as(operation, method)


def operation_of[**P, T](method: Callable[P, T]) -> Callable[P, Steps[T]]:
    """The inverse of `blocking`."""
    operation: Callable[P, Steps[T]] = vars(method)["operation"]
    return operation


def awaitable[**P, T](original: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], Steps[T]]:
    """The asyncio form of a `blocking` method, for a class that has the blocking object in `_inner`."""
    operation = operation_of(original)

    async def method(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await run_async(operation, self._inner, *args, **kwargs)

    return described_as(original, method)
