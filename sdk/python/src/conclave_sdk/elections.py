"""Leader election."""
from dataclasses import dataclass

from ._calls import Call, run, run_async
from ._hold import Acquisition, AsyncHold, Hold
from ._native import Data, c_str, create, invoke, lib, options, owned, to_str
from ._resource import Resource
from .connection import Connection


class Leadership(Hold):
    """One term as the leader. `token` is its fencing token, which increases with each term."""

    _KIND, _END = "leadership", "resign"

    def proclaim(self, value: Data, *, timeout: float | None = None) -> None:
        """Changes the value that observers see."""
        run(lambda call: self._proclaim(value, call), timeout)

    def resign(self) -> None:
        """The same as close."""
        self.close()

    def _proclaim(self, value: Data, call: Call) -> None:
        self._fenced(lambda: invoke(lib.conclave_leadership_proclaim, self._use(), c_str(value, "value"),
                                    call.timeout_ms))


class AsyncLeadership(AsyncHold[Leadership]):
    """A Leadership whose calls do not block the event loop."""

    async def proclaim(self, value: Data, *, timeout: float | None = None) -> None:
        """Changes the value that observers see."""
        await run_async(lambda call: self._hold._proclaim(value, call), timeout)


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


def _campaign(client: Connection, name: str, value: Data, call: Call) -> Leadership:
    return Leadership(create("leadership", lib.conclave_election_campaign, client._use_session(call),
                             c_str(name, "name"), c_str(value, "value"), call.timeout_ms, call.stop), client)


def campaign(client: Connection, name: str, value: Data, *, timeout: float | None = None) -> Leadership:
    """Waits until elected, by default without a limit. Observers see `value`."""
    return client._run(lambda call: _campaign(client, name, value, call), timeout, Leadership._release)


def campaign_async(client: Connection, name: str, value: Data, *,
                   timeout: float | None = None) -> Acquisition[AsyncLeadership]:
    """Like campaign, for `async with`. A cancelled task leaves the election."""
    async def acquire() -> AsyncLeadership:
        return AsyncLeadership(await client._run_async(lambda call: _campaign(client, name, value, call), timeout,
                                                       Leadership._release))

    return Acquisition(name, acquire)


def observe(client: Connection, name: str, *, timeout: float | None = None) -> LeaderView:
    """Returns once the view knows whether there is a leader."""
    def work(call: Call) -> LeaderView:
        settings = options("leader_view", election=name)
        view = LeaderView(create("leader_view", lib.conclave_leader_view_open, client._use(), settings), client)
        client._wait_ready(lib.conclave_leader_view_wait_ready, view, call)
        return view

    return client._run(work, timeout, LeaderView.close)
