"""Keys as results."""
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any

from ._calls import Rows


@dataclass(frozen=True)
class KeyValue:
    """A key, its value and its metadata. `version` counts the puts since its creation; `lease` is 0 without one."""

    key: str
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


class KeyValues(list[KeyValue]):
    """A list of keys in order, from one revision."""

    revision: int  #: a watch with `start_revision=revision + 1` sees exactly the later changes
    more: bool  #: whether the prefix has further keys


class _Fields:
    """Becomes a KeyValue once it is filled, which is twice as fast as the constructor of a frozen dataclass."""


def decode_keys(rows: Iterable[tuple[int, ...]], data: bytes) -> Iterator[KeyValue]:
    """Takes one row for each key that it yields."""
    for begin, middle, end, create_revision, mod_revision, version, lease in rows:
        kv: Any = _Fields()
        kv.key = data[begin:middle].decode("utf-8", "surrogateescape")
        kv.value = data[middle:end]
        kv.create_revision = create_revision
        kv.mod_revision = mod_revision
        kv.version = version
        kv.lease = lease
        kv.__class__ = KeyValue
        yield kv


def _unpack_keys(data: bytes, begin: int, middle: int, end: int) -> KeyValues:
    """Reads a packed list (see native/results.h), which needs no slice or method call for each key."""
    names = data[begin:middle].decode("utf-8", "surrogateescape").split("\0")
    fields = iter(struct.Struct(data[middle:end]).unpack_from(data, end))  # struct.unpack_from would cache the format
    keys = KeyValues()
    for key, value, create_revision, mod_revision, version, lease in zip(names, *[fields] * 5, strict=True):
        kv: Any = _Fields()
        kv.key = key
        kv.value = value
        kv.create_revision = create_revision
        kv.mod_revision = mod_revision
        kv.version = version
        kv.lease = lease
        kv.__class__ = KeyValue
        keys.append(kv)
    return keys


def key_values(rows: Rows, data: bytes) -> KeyValues:
    """Takes the rows of one conclave_kv_result."""
    begin, middle, end, revision, _, more, size = next(rows)
    keys = KeyValues(decode_keys(islice(rows, size), data)) if middle == end else _unpack_keys(data, begin, middle, end)
    keys.revision, keys.more = revision, bool(more)
    return keys
