"""Service discovery."""
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from enum import IntEnum

from ._calls import Call, seconds
from ._native import Data, File, Pointer, create, ffi, lib, options, owned, to_str
from ._resource import Resource
from .connection import Connection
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
    metadata: dict[str, str]
    tags: list[str]
    health: Health
    health_reason: str
    draining: bool
    usable: bool  #: not critical, not draining, and with a weight above 0


def _instance(c: Pointer) -> Instance:
    metadata = {to_str(c.metadata[i].key): to_str(c.metadata[i].value) for i in range(c.metadata_count)}
    return Instance(to_str(c.id), to_str(c.address), c.port, to_str(c.host_port), to_str(c.version), to_str(c.zone),
                    c.weight, metadata, [to_str(c.tags[i]) for i in range(c.tags_count)], Health(c.health),
                    to_str(c.reason), bool(c.draining), bool(c.usable))


class Discovery(Resource):
    """The instances of one service, kept current in memory. No call blocks, and an outage keeps the last list."""

    @property
    def instances(self) -> list[Instance]:
        """Includes those that are not usable."""
        snapshot = owned("instances", lib.conclave_discovery_snapshot(self._use()))
        return [_instance(lib.conclave_instances_at(snapshot, i)) for i in range(lib.conclave_instances_size(snapshot))]

    @property
    def staleness(self) -> float:
        """For how many seconds the view has been unable to follow the cluster."""
        return seconds(lib.conclave_discovery_staleness_ms(self._use()))

    @contextmanager
    def pick(self, *, hash_key: Data | None = None, exclude: Iterable[str] = ()) -> Iterator[Instance]:
        """Chooses a usable instance for a `with` block, or raises Error with Code.UNAVAILABLE.

        An exception in the block counts as a failed call. Three in a row keep the instance out for 10 s.
        """
        settings = options("pick", hash_key=hash_key, exclude=exclude)
        pick = create("pick_result", lib.conclave_pick, self._use(), settings)
        try:
            yield _instance(lib.conclave_pick_instance(pick))
        except Exception:
            lib.conclave_pick_failed(pick)
            raise
        finally:
            ffi.release(pick)


def discover(client: Connection, service: str, *, balancer: Balancer = Balancer.ROUND_ROBIN, zone: str | None = None,
             version: str | None = None, metadata: Mapping[str, str] | None = None, tags: Iterable[str] = (),
             cache_file: File | None = None, wait: bool = True, timeout: float | None = None) -> Discovery:
    """Returns once there is a list, from the cluster or from `cache_file`, or with wait=False at once.

    Picks prefer `zone`. Instances that do not match `version`, `metadata` and `tags` are left out.
    """
    def work(call: Call) -> Discovery:
        discovery = Discovery(create("discovery", lib.conclave_discovery_open, client._use(), options(
            "discovery", service=service, balancer=balancer, zone=zone, filter_version=version,
            filter_metadata=metadata, filter_tags=tags, cache_file=cache_file)), client)
        if wait:
            client._wait_ready(lib.conclave_discovery_wait_ready, discovery, call)
        return discovery

    return client._run(work, timeout, Discovery.close)
