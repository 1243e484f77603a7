"""Reads and writes. Keys are returned as str; bytes that are not UTF-8 are escaped as in os.fsdecode."""
from collections.abc import AsyncIterator, Iterable, Iterator

from ._durations import milliseconds
from ._keys import KeyValue, KeyValues, decode_keys, key_values
from ._native import Data, c_str, encode, lib, options
from ._operations import blocking, run, run_async
from .connection import Connection
from .leases import AsyncLease, Lease
from .transactions import Compare, Delete, Get, Operation, Put, TxnResult, key_to_delete, lease_id, submit

# Programs and pickles also find the classes in this module.
__all__ = ["Compare", "Delete", "Get", "KeyValue", "KeyValues", "Operation", "Put", "TxnResult"]


@blocking
async def get(client: Connection, key: Data, *, revision: int = 0, timeout: float | None = None) -> KeyValue | None:
    """Returns None if the key does not exist."""
    settings = options("get", timeout_ms=milliseconds(timeout), revision=revision)
    rows, data = (await client._call(lib.conclave_get_start, c_str(key, "key"), settings)).rows()
    next(rows)
    return next(decode_keys(rows, data), None)


async def _read(client: Connection, revision: int, timeout: float | None, **fields: object) -> KeyValues:
    settings = options("range", timeout_ms=milliseconds(timeout), revision=revision, **fields)
    keys = key_values(*(await client._call(lib.conclave_range_start, settings)).borrowed_rows())
    if revision and revision > 0:
        keys.revision = revision
    return keys


@blocking
async def get_prefix(client: Connection, prefix: Data, *, limit: int = 0, revision: int = 0,
                     timeout: float | None = None) -> KeyValues:
    """Returns the keys in order, from one revision and in one response."""
    return await _read(client, revision, timeout, key=encode(prefix, "prefix"), prefix=True, limit=limit)


class _Pager:
    def __init__(self, client: Connection, prefix: Data, size: int, revision: int, timeout: float | None) -> None:
        if size < 1:
            raise ValueError("size must be positive")
        self._client, self._size, self._revision, self._timeout = client, size, revision, timeout
        self._prefix = encode(prefix, "prefix")
        self._last: str | None = None
        self.more = True

    async def next(self) -> KeyValues:
        if self._last is None:
            span: dict[str, object] = {"key": self._prefix, "prefix": True}
        else:
            stem = self._prefix.rstrip(b"\xff")
            span = {"key": self._last + "\0", "range_end": stem[:-1] + bytes([stem[-1] + 1 if stem else 0])}
        page = await _read(self._client, self._revision, self._timeout, limit=self._size, **span)
        self._revision, self._last, self.more = page.revision, page[-1].key if page else None, page.more
        return page


def pages(client: Connection, prefix: Data, *, size: int = 1000, revision: int = 0,
          timeout: float | None = None) -> Iterator[KeyValues]:
    """Yields the keys in lists of at most `size`, all from one revision. Without keys, it yields one empty list.

    `timeout` applies to each page. If the revision is compacted meanwhile, it raises Error with Code.OUT_OF_RANGE.
    """
    pager = _Pager(client, prefix, size, revision, timeout)
    while pager.more:
        yield run(pager.next)


async def pages_async(client: Connection, prefix: Data, size: int, revision: int,
                      timeout: float | None) -> AsyncIterator[KeyValues]:
    pager = _Pager(client, prefix, size, revision, timeout)
    while pager.more:
        yield await run_async(pager.next)


@blocking
async def put(client: Connection, key: Data, value: Data, *, ttl: int | None = None,
              lease: Lease | AsyncLease | int | None = None, timeout: float | None = None) -> int:
    """Returns the new revision. The key expires after `ttl` seconds, or with `lease`."""
    if ttl is not None:
        then = (Put(key, value, ttl, lease),)
        return (await submit(client, client, lib.conclave_commit_start, (), then, (), timeout)).revision
    settings = options("put", timeout_ms=milliseconds(timeout), lease=lease_id(lease))
    return (await client._call(lib.conclave_put_start, c_str(key, "key"), c_str(value, "value"), settings)).numbers()[0]


@blocking
async def delete(client: Connection, key: Data, *, prefix: bool = False, timeout: float | None = None) -> int:
    """Returns the number of deleted keys."""
    settings = options("delete", timeout_ms=milliseconds(timeout), prefix=prefix)
    return (await client._call(lib.conclave_delete_start, key_to_delete(key), settings)).numbers()[1]


@blocking
async def commit(client: Connection, *then: Operation, when: Iterable[Compare] = (),
                 otherwise: Iterable[Operation] = (), timeout: float | None = None) -> TxnResult:
    """Atomically runs `then` if all conditions hold, and `otherwise` if not."""
    return await submit(client, client, lib.conclave_commit_start, when, then, otherwise, timeout)
