"""Leader election."""
from dataclasses import dataclass

from ._durations import milliseconds
from ._hold import AsyncHold, Hold, acquire
from ._native import Data, c_str, create, lib, options, owned, to_str
from ._operations import awaitable, blocking
from ._resource import AsyncResource, Resource
from .connection import Connection


class Leadership(Hold):
    """One term as the leader. `token` is its fencing token, which increases with each term."""

    _KIND, _END = "leadership", "resign"

    @blocking
    async def proclaim(self, value: Data, *, timeout: float | None = None) -> None:
        """Changes the value that observers see."""
        await self._call(lib.conclave_leadership_proclaim_start, c_str(value, "value"), milliseconds(timeout))

    def resign(self) -> None:
        """The same as close."""
        self.close()


class AsyncLeadership(AsyncHold[Leadership]):
    """A Leadership whose calls do not block the event loop."""

    proclaim = awaitable(Leadership.proclaim)

    async def resign(self) -> None:
        """The same as close."""
        await self.close()


@dataclass(frozen=True)
class Leader:
    """The leader of an election: the value that it proclaimed, and the fencing token of its term."""

    value: str
    token: int


class LeaderView(Resource):
    """Follows an election in memory."""

    @property
    def leader(self) -> Leader | None:
        """The last known leader, or None if there is none. Never blocks."""
        leader = owned("leader", lib.conclave_leader_view_leader(self._use()))
        return Leader(to_str(lib.conclave_leader_value(leader)), lib.conclave_leader_token(leader)) if leader else None

    def _describe(self) -> str:
        return f"leader={self.leader}"


class AsyncLeaderView(AsyncResource[LeaderView]):
    """A LeaderView for `async with`."""

    @property
    def leader(self) -> Leader | None:
        """The last known leader, or None if there is none."""
        return self._inner.leader


@blocking
async def campaign(client: Connection, name: str, value: Data, *, timeout: float | None = None) -> Leadership:
    """Waits until elected, without a limit if `timeout` is None or -1. Observers see `value`.

    With a timeout of 0, it raises LockHeld if there is a leader or another candidate.
    """
    arguments = c_str(name, "name"), c_str(value, "value")
    return await acquire(client, Leadership, name, "election_{}campaign", arguments, timeout)


@blocking
async def observe(client: Connection, name: str, *, timeout: float | None = None) -> LeaderView:
    """Returns once the view knows whether there is a leader."""
    settings = options("leader_view", election=name)
    view = LeaderView(create("leader_view", lib.conclave_leader_view_open, client._use(), settings), client, name)
    await client._wait_ready(lib.conclave_leader_view_wait_ready_start, view, timeout)
    return view
