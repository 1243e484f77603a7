"""Keys as results."""
from dataclasses import dataclass
from itertools import islice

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


def key_value(row: tuple[int, ...], data: bytes) -> KeyValue:
    kv = object.__new__(KeyValue)  # the constructor of a frozen dataclass would double the time
    fields = kv.__dict__
    fields["key"], fields["value"] = data[row[0]:row[1]].decode("utf-8", "surrogateescape"), data[row[1]:row[2]]
    _, _, _, fields["create_revision"], fields["mod_revision"], fields["version"], fields["lease"] = row
    return kv


def key_values(rows: Rows, data: bytes) -> KeyValues:
    """Takes the rows of one conclave_kv_result."""
    _, _, _, revision, _, more, size = next(rows)
    keys = KeyValues([key_value(row, data) for row in islice(rows, size)])
    keys.revision, keys.more = revision, bool(more)
    return keys
