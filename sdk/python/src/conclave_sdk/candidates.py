"""A candidate that campaigns again after each term."""
import asyncio
import inspect
import random
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import CancelledError
from contextlib import suppress
from contextvars import ContextVar

from ._calls import Call, Wait
from ._durations import Deadline
from ._hold import acquire
from ._native import Data, c_str, lib
from ._operations import run
from ._relay import BackgroundThread, callback_of
from ._reports import logger
from ._resource import AsyncResource, Resource
from .connection import Connection
from .elections import AsyncLeadership, Leadership
from .errors import Error, LockLost

_SHORT_ROUND = 1  # seconds; a round that ends earlier is followed by a growing pause
_PAUSE_MIN, _PAUSE_MAX = 0.05, 2
_SESSION_TIMEOUT = 5  # the wait for a session cannot be stopped, so a closed candidate's thread ends only after it
_inside: ContextVar[Candidate | None] = ContextVar("inside", default=None)  # the task of a coroutine `lead` inherits it


class Candidate(Resource):
    """Takes part in an election until it or its client is closed, also through outages."""

    def __init__(self, client: Connection, name: str, value: Data, lead: Callable[[Leadership], object],
                 loop: asyncio.AbstractEventLoop | None = None) -> None:
        if not name:
            raise ValueError("the name of an election is empty")
        self._client, self._lead, self._arguments = client, lead, (c_str(name, "name"), c_str(value, "value"))
        self._loop, self._closing = loop, Call()
        # The thread sets each of these before it checks that the candidate is open, so _release misses neither.
        self._campaign: Call | None = None
        self._term: tuple[Leadership, Call] | None = None  # the call completes after the resignation
        super().__init__(client._use(), client, name, keep=True)
        try:
            BackgroundThread("lead", self._work).start()
        except BaseException:
            self._release()
            raise

    @property
    def leading(self) -> bool:
        """Whether it is the leader now. Reads the clock, like Leadership.held."""
        term = self._term
        return term is not None and term[0].held

    def close(self) -> None:
        """Leaves the election. A leader's `wait_lost` returns True, and it resigns once `lead` has returned.

        Waits for that at most for the client's timeout, and then logs a warning.
        """
        super().close()

    def _describe(self) -> str:
        return "leading" if self.leading else "waiting"

    def _work(self) -> None:
        _inside.set(self)
        pause, logged = _PAUSE_MIN, ""
        while self._is_open():
            began = time.monotonic()
            try:
                self._round()
                logged = ""
            except Error as error:
                if self._is_open() and error.message != logged:
                    logger.warning("election %s: %s", self._name, logged := error.message)
            finally:
                self._campaign = None  # owns the leadership
            pause = _PAUSE_MIN if time.monotonic() - began >= _SHORT_ROUND else min(2 * pause, _PAUSE_MAX)
            Wait(self._closing, random.SystemRandom().uniform(0, pause)).block()

    def _round(self) -> None:
        run(self._client._session.use, self._client, Deadline(_SESSION_TIMEOUT))
        self._campaign, resigned = Call(), Call()
        if not self._may_lead():
            return
        term = run(acquire, self._client, Leadership, self._name, "election_{}campaign", self._arguments, None,
                   self._campaign)
        try:
            with suppress(LockLost), term:  # the C SDK logs a loss
                self._term = term, resigned
                if self._may_lead():
                    self._serve(term)
        finally:
            self._term = None
            resigned.notify()

    def _may_lead(self) -> bool:
        if self._is_open() and self._loop and self._loop.is_closed():
            logger.warning("election %s: the candidate is closed, because its event loop has ended", self._name)
            self._release()
        return self._is_open()

    def _serve(self, term: Leadership) -> None:
        try:
            self._lead(term)
        except BaseException as error:  # noqa: BLE001 (logged, unless it only reports the end of the term)
            if not isinstance(error, CancelledError) and (term.held or not isinstance(error, Error)):
                logger.exception("election %s: lead raised an exception", self._name)

    async def _end(self, failing: bool) -> None:
        if not self._is_open():
            return
        self._release()
        term = self._term
        if term and _inside.get() is not self and not await Wait(term[1], self._client._timeout):
            logger.warning("election %s: the candidate is closed, but has not resigned yet; it does so once lead returns",
                           self._name)

    def _release(self) -> None:
        super()._release()
        self._closing.notify()
        if campaign := self._campaign:
            lib.conclave_stop_request(campaign.state.stop)
        if term := self._term:
            term[0]._ask_to_yield()


class AsyncCandidate(AsyncResource[Candidate]):
    """A Candidate for `async with`."""

    @property
    def leading(self) -> bool:
        """Whether it is the leader now."""
        return self._inner.leading


def candidate(client: Connection, name: str, value: Data, *, lead: Callable[[Leadership], object]) -> Candidate:
    """Campaigns in the background, and returns at once even if the cluster is down. Observers see `value`.

    `lead` gets each term on the candidate's own thread, and must return soon after the term is no longer held. When it
    returns or raises, the candidate resigns and campaigns again. An exception is logged.
    """
    return Candidate(client, name, value, callback_of(lead, "lead", awaits=False))


async def candidate_async(client: Connection, name: str, value: Data,
                          lead: Callable[[AsyncLeadership], Awaitable[object]]) -> AsyncCandidate:
    if not inspect.iscoroutinefunction(lead):
        raise TypeError("lead must be a coroutine function; for a plain one, use AsyncClient.blocking")
    in_loop = callback_of(lead, "lead", awaits=True)
    return AsyncCandidate(Candidate(client, name, value, lambda term: in_loop(AsyncLeadership(term)),
                                    asyncio.get_running_loop()))
