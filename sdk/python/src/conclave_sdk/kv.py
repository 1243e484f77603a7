"""Keys and transactions. Keys are returned as str; bytes that are not UTF-8 are escaped as in os.fsdecode."""
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal, TypeAlias

from ._calls import Call, ttl_of
from ._native import Data, Pointer, c_str, create, encode, ffi, lib, options, owned, to_bytes, to_str
from ._resource import Resource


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


@dataclass(frozen=True)
class Compare:
    """A condition of a transaction, such as Compare("stock", "mod_revision", "==", 7)."""

    key: Data
    target: Literal["value", "version", "create_revision", "mod_revision", "lease"]
    relation: Literal["==", "!=", "<", ">"]
    operand: Data | int

    @staticmethod
    def missing(key: Data) -> "Compare":
        """A condition that holds if the key does not exist."""
        return Compare(key, "create_revision", "==", 0)


@dataclass(frozen=True)
class Put:
    """An operation of a transaction that stores a value."""

    key: Data
    value: Data


@dataclass(frozen=True)
class Delete:
    """An operation of a transaction that deletes a key or, with `prefix`, all keys that start with it."""

    key: Data
    prefix: bool = False


@dataclass(frozen=True)
class Get:
    """An operation of a transaction that reads a key or, with `prefix`, all keys that start with it."""

    key: Data
    prefix: bool = False


Operation: TypeAlias = Put | Delete | Get


@dataclass(frozen=True)
class TxnResult:
    """True if all conditions held. `results` has a list for each operation that ran; only a Get fills it."""

    succeeded: bool
    revision: int
    results: list[list[KeyValue]]

    def __bool__(self) -> bool:
        return self.succeeded


_RELATIONS = {"==": lib.CONCLAVE_EQUAL, "!=": lib.CONCLAVE_NOT_EQUAL, "<": lib.CONCLAVE_LESS, ">": lib.CONCLAVE_GREATER}
_TARGETS = {"version": lib.CONCLAVE_COMPARE_VERSION, "create_revision": lib.CONCLAVE_COMPARE_CREATE,
            "mod_revision": lib.CONCLAVE_COMPARE_MOD, "lease": lib.CONCLAVE_COMPARE_LEASE}


def key_value(kv: Pointer) -> KeyValue:
    return KeyValue(to_str(kv.key), to_bytes(kv.value), kv.create_revision, kv.mod_revision, kv.version, kv.lease)


def _key_values(result: Pointer) -> list[KeyValue]:
    return [key_value(lib.conclave_kv_result_at(result, i)) for i in range(lib.conclave_kv_result_size(result))]


def _key_to_delete(key: Data) -> Pointer:
    if key in ("", b""):
        raise ValueError("the key to delete is empty; as a prefix, it would delete every key")
    return c_str(key, "key")


def _add_condition(txn: Pointer, condition: Compare) -> None:
    if not isinstance(condition, Compare):
        raise TypeError(f"expected a Compare, not {type(condition).__name__}")
    key, relation = c_str(condition.key, "key"), _RELATIONS.get(condition.relation)
    if relation is not None and condition.target == "value" and not isinstance(condition.operand, int):
        lib.conclave_txn_when_value(txn, key, relation, c_str(condition.operand, "operand"))
    elif relation is not None and condition.target in _TARGETS and isinstance(condition.operand, int):
        lib.conclave_txn_when(txn, _TARGETS[condition.target], key, relation, condition.operand)
    else:
        raise ValueError(f"cannot compare {condition.target} {condition.relation} {type(condition.operand).__name__}")


def _add_operation(txn: Pointer, branch: int, operation: Operation) -> None:
    if isinstance(operation, Put):
        lib.conclave_txn_put(txn, branch, c_str(operation.key, "key"), c_str(operation.value, "value"), 0)
    elif isinstance(operation, Delete):
        lib.conclave_txn_delete(txn, branch, _key_to_delete(operation.key), operation.prefix)
    elif isinstance(operation, Get):
        lib.conclave_txn_get(txn, branch, c_str(operation.key, "key"), operation.prefix)
    else:
        raise TypeError(f"expected a Put, Delete or Get, not {type(operation).__name__}")


def transaction(when: Iterable[Compare], then: Iterable[Operation], otherwise: Iterable[Operation]) -> Pointer:
    txn = owned("txn", lib.conclave_txn_new())
    for condition in when:
        _add_condition(txn, condition)
    for branch, operations in ((lib.CONCLAVE_THEN, then), (lib.CONCLAVE_OTHERWISE, otherwise)):
        for operation in operations:
            _add_operation(txn, branch, operation)
    return txn


def submit(function: Pointer, handle: Pointer, txn: Pointer, call: Call) -> TxnResult:
    """Calls conclave_commit or one of its fenced variants."""
    result = create("txn_result", function, handle, txn, call.timeout_ms, call.stop)
    count = lib.conclave_txn_result_size(result)
    return TxnResult(bool(lib.conclave_txn_result_succeeded(result)), lib.conclave_txn_result_revision(result),
                     [_key_values(lib.conclave_txn_result_at(result, i)) for i in range(count)])


def _read(client: Resource, timeout: float | None, **fields: object) -> list[KeyValue]:
    return _key_values(client._run(lambda call: create(
        "kv_result", lib.conclave_range, client._use(),
        options("range", timeout_ms=call.timeout_ms, stop=call.stop, **fields)), timeout))


def get(client: Resource, key: Data, *, revision: int = 0, timeout: float | None = None) -> KeyValue | None:
    """Returns None if the key does not exist."""
    return next(iter(_read(client, timeout, key=encode(key, "key"), revision=revision)), None)


def get_prefix(client: Resource, prefix: Data, *, limit: int = 0, revision: int = 0,
               timeout: float | None = None) -> list[KeyValue]:
    """Returns the keys in order, from one revision."""
    return _read(client, timeout, key=encode(prefix, "prefix"), prefix=True, limit=limit, revision=revision)


def put(client: Resource, key: Data, value: Data, *, ttl: int | None = None, timeout: float | None = None) -> int:
    """Returns the new revision. With `ttl`, the key expires after that many seconds."""
    def work(call: Call) -> Pointer:
        arguments = client._use(), c_str(key, "key"), c_str(value, "value")
        settings = options("put", timeout_ms=call.timeout_ms, stop=call.stop)
        if ttl is None:
            return create("kv_result", lib.conclave_put, *arguments, settings)
        return create("kv_result", lib.conclave_put_with_ttl, *arguments, ttl_of(ttl, "ttl"), settings, ffi.NULL)

    return int(lib.conclave_kv_result_revision(client._run(work, timeout)))


def delete(client: Resource, key: Data, *, prefix: bool = False, timeout: float | None = None) -> int:
    """Returns the number of deleted keys."""
    return int(lib.conclave_kv_result_count(client._run(lambda call: create(
        "kv_result", lib.conclave_delete, client._use(), _key_to_delete(key),
        options("delete", timeout_ms=call.timeout_ms, stop=call.stop, prefix=prefix)), timeout)))


def commit(client: Resource, *then: Operation, when: Iterable[Compare] = (), otherwise: Iterable[Operation] = (),
           timeout: float | None = None) -> TxnResult:
    """Atomically runs `then` if all conditions hold, and `otherwise` if not."""
    txn = transaction(when, then, otherwise)
    return client._run(lambda call: submit(lib.conclave_commit, client._use(), txn, call), timeout)
