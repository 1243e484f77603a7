"""An item of a queue that a worker is processing."""
import asyncio
from collections.abc import Iterable
from typing import Any

from ._hold import AsyncHold, Hold
from ._native import Pointer, lib, to_bytes
from ._operations import Steps, blocking, operation_of, run_async
from .transactions import Compare, Operation, TxnResult


class Claim(Hold):
    """Hides its item from other consumers. The end of its `with` block completes it, and an exception releases it.

    An item whose claim is released, dropped or lost returns to its place in the queue. `token` increases with each claim
    of the item, and `key` is the item's.
    """

    value: bytes  #: the item
    attempts: int  #: how often the item was claimed before, however those claims ended
    _KIND, _END = "claim", "release"
    _completes = True  # at the end of its block

    @property
    def text(self) -> str:
        """The item, decoded as UTF-8."""
        return self.value.decode()

    @blocking
    async def complete(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
                       timeout: float | None = None) -> TxnResult:
        """Removes the item and commits in one transaction, even if the conditions are false.

        Raises LockLost if the claim no longer holds. If it raises anything, the end of the block releases the claim.
        """
        self._completes = False
        try:
            return await self._commit_and_end("complete_start", when, then, otherwise, timeout)
        except asyncio.CancelledError:
            self._forget()  # the C SDK releases it, unless the request is applied
            raise

    def close(self) -> None:
        """Returns the item to its place, unless it is completed. Raises LockLost if the claim was lost before."""
        self._completes = False
        super().close()

    def release(self) -> None:
        """The same as close."""
        self.close()

    def __del__(self) -> None:
        if self._is_open():
            self._release()

    def _identify(self, pointer: Pointer, name: Any) -> None:
        super()._identify(pointer, name)
        self.value, self.attempts = to_bytes(lib.conclave_claim_value(pointer)), lib.conclave_claim_attempts(pointer)

    async def _end(self, failing: bool) -> None:
        if failing or not self._completes or not self._is_open():
            await super()._end(failing)
            return
        try:
            await self._commit_and_end("complete_start", (), (), (), None)
        finally:
            self._forget()


class AsyncClaim(AsyncHold[Claim]):
    """A Claim whose calls do not block the event loop."""

    value: bytes  #: the item
    attempts: int  #: how often the item was claimed before

    def __init__(self, inner: Claim) -> None:
        super().__init__(inner)
        self.value, self.attempts = inner.value, inner.attempts

    @property
    def text(self) -> str:
        """The item, decoded as UTF-8."""
        return self._inner.text

    def complete(self, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
                 timeout: float | None = None) -> Steps[TxnResult]:
        """Like Claim.complete."""
        self._inner._completes = False  # also if the coroutine never starts
        return run_async(operation_of(Claim.complete), self._inner, *then, when=when, otherwise=otherwise, timeout=timeout)

    async def close(self) -> None:
        """Like Claim.close."""
        self._inner._completes = False
        await super().close()

    async def release(self) -> None:
        """The same as close."""
        await self.close()
