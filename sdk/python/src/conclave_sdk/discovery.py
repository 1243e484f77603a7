"""Service discovery."""
import asyncio
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from enum import IntEnum

from ._durations import seconds
from ._native import Data, File, Pointer, create, lib, options, owned, to_str
from ._operations import blocking
from ._relay import Relay, callback_of, notify
from ._resource import AsyncResource, Resource
from .connection import Connection
from .errors import Closed
from .registration import Health


class Balancer(IntEnum):
    """How Discovery.pick chooses an instance. Every strategy respects the weights."""

    ROUND_ROBIN = 0
    LEAST_PENDING = 1
    RANDOM = 2
    CONSISTENT_HASH = 3  #: needs a hash_key in each pick


@dataclass(frozen=True)
class Instance:
    """A registered instance of a service."""

    id: str
    address: str
    port: int
    host_port: str  #: for URLs: "10.0.0.7:8080" or "[fd00::7]:8080"
    version: str
    zone: str
    weight: int
    metadata: dict[str, str] = field(hash=False)
    tags: list[str] = field(hash=False)
    health: Health
    health_reason: str
    draining: bool
    usable: bool  #: not critical, not draining, with a weight above 0, and not on standby
    health_unknown: bool = False  #: it has expired but stays listed for a while, or no gateway runs its check
    standby: bool = False  #: not usable only because its health is unknown, while another instance is known to be usable


def _instance(c: Pointer) -> Instance:
    metadata = {to_str(c.metadata[i].key): to_str(c.metadata[i].value) for i in range(c.metadata_count)}
    return Instance(to_str(c.id), to_str(c.address), c.port, to_str(c.host_port), to_str(c.version), to_str(c.zone),
                    c.weight, metadata, [to_str(c.tags[i]) for i in range(c.tags_count)], Health(c.health),
                    to_str(c.reason), bool(c.draining), bool(c.usable), bool(c.health_unknown), bool(c.standby))


class Pick:
    """One call to an instance. Three failed calls in a row keep it out for 10 s, for at most half of the instances.

    An exception or a cancellation in the `with` block counts as a failure, unless the block has stated the outcome.
    """

    def __init__(self, discovery: Discovery, settings: Pointer) -> None:
        self._discovery, self._settings = discovery, settings
        self._pointer: Pointer = None
        self._failed: bool | None = None

    def succeeded(self) -> None:
        """Counts the call as a success, even if the block raises an exception later."""
        self._state(failed=False)

    def failed(self) -> None:
        """Counts the call as a failure, such as after an HTTP status 503."""
        self._state(failed=True)

    def __enter__(self) -> Instance:
        if self._pointer is not None:
            raise RuntimeError("this Pick is in use; call pick() for each `with` block")
        self._pointer = create("pick_result", lib.conclave_pick, self._discovery._use(), self._settings)
        return _instance(lib.conclave_pick_instance(self._pointer))

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if isinstance(error, Exception | asyncio.CancelledError) if self._failed is None else self._failed:
            lib.conclave_pick_failed(self._pointer)
        self._pointer = self._failed = None

    def __repr__(self) -> str:
        return f"<Pick {self._discovery._name!r}>"

    def _state(self, failed: bool) -> None:
        if self._pointer is None:
            raise RuntimeError("the outcome of a Pick can be stated only inside its `with` block")
        self._failed = failed


class Discovery(Resource):
    """The instances of one service, kept current in memory. No call blocks, and an outage keeps the last list."""

    def __init__(self, pointer: Pointer, client: Connection, service: str, relay: Relay | None = None) -> None:
        self._relay = relay
        super().__init__(pointer, client, service, keep=relay is not None)

    @property
    def instances(self) -> list[Instance]:
        """Includes those that are not usable."""
        snapshot = owned("instances", lib.conclave_discovery_snapshot(self._use()))
        return [_instance(lib.conclave_instances_at(snapshot, i)) for i in range(lib.conclave_instances_size(snapshot))]

    @property
    def staleness(self) -> float:
        """For how many seconds the view has been unable to follow the cluster."""
        return seconds(lib.conclave_discovery_staleness_ms(self._use()))

    def pick(self, *, hash_key: Data | None = None, exclude: Iterable[str] = ()) -> Pick:
        """Entering the result chooses a usable Instance, or raises Error with Code.UNAVAILABLE."""
        return Pick(self, options("pick", hash_key=hash_key, exclude=exclude))

    def _describe(self) -> str:
        return f"instances={len(self.instances)} staleness={self.staleness:g}"

    def _report(self, on_change: Callable[[list[Instance]], object]) -> None:
        with suppress(Closed):
            notify("on_change", on_change, self.instances)

    def _release(self) -> None:
        super()._release()
        if self._relay:
            self._relay.stop()


class AsyncDiscovery(AsyncResource[Discovery]):
    """A Discovery for `async with`."""

    @property
    def instances(self) -> list[Instance]:
        """Includes those that are not usable."""
        return self._inner.instances

    @property
    def staleness(self) -> float:
        """For how many seconds the view has been unable to follow the cluster."""
        return self._inner.staleness

    def pick(self, *, hash_key: Data | None = None, exclude: Iterable[str] = ()) -> Pick:
        """Like Discovery.pick. It never waits, so use a plain `with`."""
        return self._inner.pick(hash_key=hash_key, exclude=exclude)


@blocking
async def discover(client: Connection, service: str, *, balancer: Balancer = Balancer.ROUND_ROBIN,
                   zone: str | None = None, version: str | None = None, metadata: Mapping[str, str] | None = None,
                   tags: Iterable[str] = (), cache_file: File | None = None,
                   on_change: Callable[[list[Instance]], object] | None = None, wait: bool = True,
                   timeout: float | None = None) -> Discovery:
    """Returns once there is a list, from the cluster or from `cache_file`, or with wait=False at once.

    Picks prefer `zone`. Instances that do not match `version`, `metadata` and `tags` are left out. `on_change` gets the
    first list and each later one on its own thread, until the view or the client is closed. A slow one skips lists.
    """
    settings = options("discovery", service=service, balancer=balancer, zone=zone, filter_version=version,
                       filter_metadata=metadata, filter_tags=tags, cache_file=cache_file)
    if on_change is None:
        view = Discovery(create("discovery", lib.conclave_discovery_open, client._use(), settings), client, service)
    else:
        callback, relay = callback_of(on_change, "on_change", client._awaits), Relay()
        settings.on_change = lib.conclave_relay_instances
        view = Discovery(relay.create("discovery", lib.conclave_discovery_open, client._use(), settings), client,
                         service, relay)
        relay.start("discovery", relay.serve, lambda _: view._report(callback))
    if wait:
        await client._wait_ready(lib.conclave_discovery_wait_ready_start, view, timeout)
    return view
