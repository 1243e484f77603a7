"""The two entry points, which collect the calls of the other modules."""
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping

from . import candidates, configuration, discovery, elections, kv, leases, locks, mutexes, queues, registration, watches
from ._keys import KeyValues
from ._native import Data, File
from ._operations import awaitable, operation_of, run_async
from ._resource import AsyncResource, Opening, opening
from .configuration import AsyncConfig
from .connection import Connection, ConnectionState
from .mutexes import AsyncMutex, ReadWriteLock


class Client(Connection):
    """A thread-safe connection to one cluster. A forked child can use it only if the parent has not."""

    get = kv.get
    get_prefix = kv.get_prefix
    pages = kv.pages
    put = kv.put
    delete = kv.delete
    commit = kv.commit
    lease = leases.lease
    watch = watches.watch
    mutex = mutexes.mutex
    rwlock = mutexes.rwlock
    semaphore = mutexes.semaphore
    lock = locks.lock
    queue = queues.queue
    priority_queue = queues.priority_queue
    campaign = elections.campaign
    candidate = candidates.candidate
    observe = elections.observe
    register = registration.register
    discover = discovery.discover
    config = configuration.config


class AsyncClient(AsyncResource[Client]):
    """A Client for asyncio. It is not bound to an event loop, so it can be made on import.

    A call that opens an object can be awaited, or used with `async with`. If a callback other than `parse` and
    `on_state` is a coroutine function, it runs in the event loop of the call that received it.
    """

    def __init__(self, endpoints: str | Iterable[str] | None = None, *, key_prefix: str | None = None,
                 timeout: float = 5, session_ttl: int = 10, ca_file: File | None = None, cert_file: File | None = None,
                 key_file: File | None = None, server_name: str | None = None, user: str | None = None,
                 password: str | None = None, password_file: File | None = None, follow_members: bool = False,
                 on_state: Callable[[ConnectionState, str], object] | None = None) -> None:
        """The options are those of Client."""
        super().__init__(Client(endpoints, key_prefix=key_prefix, timeout=timeout, session_ttl=session_ttl,
                                ca_file=ca_file, cert_file=cert_file, key_file=key_file, server_name=server_name,
                                user=user, password=password, password_file=password_file,
                                follow_members=follow_members, on_state=on_state))
        self._inner._awaits = True

    @property
    def blocking(self) -> Client:
        """The same connection and session, for a program's threads. Closing either client closes both."""
        return self._inner

    @property
    def state(self) -> ConnectionState:
        """Like Client.state."""
        return self._inner.state

    def metrics(self) -> str:
        """Like Client.metrics."""
        return self._inner.metrics()

    get = awaitable(kv.get)
    get_prefix = awaitable(kv.get_prefix)
    put = awaitable(kv.put)
    delete = awaitable(kv.delete)
    commit = awaitable(kv.commit)
    lease = opening(leases.lease, leases.AsyncLease)
    watch = opening(watches.watch, watches.AsyncWatch)
    lock = opening(locks.lock, locks.AsyncLock)
    campaign = opening(elections.campaign, elections.AsyncLeadership)
    observe = opening(elections.observe, elections.AsyncLeaderView)
    register = opening(registration.register, registration.AsyncRegistration)
    discover = opening(discovery.discover, discovery.AsyncDiscovery)
    close = awaitable(Connection.close)

    def candidate(self, name: str, value: Data, *,
                  lead: Callable[[elections.AsyncLeadership], Awaitable[object]]) -> Opening[candidates.AsyncCandidate]:
        """Like Client.candidate. `lead` is a coroutine function, and runs in the caller's event loop."""
        return Opening(candidates.candidate_async(self._inner, name, value, lead))

    def config[T](self, prefix: str, *, parse: Callable[[dict[str, str]], T],
                  on_change: Callable[[T], object] | None = None,
                  on_rejected: Callable[[BaseException], object] | None = None, cache_file: File | None = None,
                  adoption: bool = True, id: str | None = None, labels: Mapping[str, str] | None = None,
                  allow_empty: bool = False, report_messages: bool = False, timeout: float | None = None,
                  inherits: Iterable[str] | None = None, identity_file: File | None = None) -> Opening[AsyncConfig[T]]:
        """Like Client.config."""
        async def opened() -> AsyncConfig[T]:  # `opening` would lose the type of the value
            return AsyncConfig(await run_async(
                operation_of(configuration.config), self._inner, prefix, parse=parse, on_change=on_change,
                on_rejected=on_rejected, cache_file=cache_file, adoption=adoption, id=id, labels=labels,
                allow_empty=allow_empty, report_messages=report_messages, timeout=timeout, inherits=inherits,
                identity_file=identity_file))

        return Opening(opened())

    def pages(self, prefix: Data, *, size: int = 1000, revision: int = 0,
              timeout: float | None = None) -> AsyncIterator[KeyValues]:
        """Like Client.pages, for `async for`."""
        return kv.pages_async(self._inner, prefix, size, revision, timeout)

    def mutex(self, name: str, *names: str, timeout: float | None = None,
              max_hold: float | None = None) -> AsyncMutex:
        """Like Client.mutex."""
        return AsyncMutex(self._inner.mutex(name, *names, timeout=timeout, max_hold=max_hold))

    def rwlock(self, name: str, *, timeout: float | None = None,
               max_hold: float | None = None) -> ReadWriteLock[AsyncMutex]:
        """Like Client.rwlock."""
        lock = self._inner.rwlock(name, timeout=timeout, max_hold=max_hold)
        return ReadWriteLock(AsyncMutex(lock.read), AsyncMutex(lock.write))

    def semaphore(self, name: str, limit: int, *, timeout: float | None = None,
                  max_hold: float | None = None) -> AsyncMutex:
        """Like Client.semaphore."""
        return AsyncMutex(self._inner.semaphore(name, limit, timeout=timeout, max_hold=max_hold))

    def queue(self, name: str) -> queues.AsyncWorkQueue:
        """Like Client.queue."""
        return queues.AsyncWorkQueue(self._inner.queue(name))

    def priority_queue(self, name: str) -> queues.AsyncPriorityQueue:
        """Like Client.priority_queue."""
        return queues.AsyncPriorityQueue(self._inner.priority_queue(name))
