"""Transactions."""
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from ._durations import Deadline, milliseconds, ttl_of
from ._keys import KeyValue, key_values
from ._native import Data, Pointer, c_str, ffi, invoke, lib, owned
from ._resource import Resource
from .connection import Connection
from .errors import Error, Outcome
from .leases import AsyncLease, Lease


@dataclass(frozen=True)
class Compare:
    """A condition of a transaction, such as Compare("stock", "mod_revision", "==", 7)."""

    key: Data
    target: Literal["value", "version", "create_revision", "mod_revision", "lease"]
    relation: Literal["==", "!=", "<", ">"]
    operand: Data | int

    @staticmethod
    def missing(key: Data) -> Compare:
        """A condition that holds if the key does not exist."""
        return Compare(key, "create_revision", "==", 0)


@dataclass(frozen=True)
class Put:
    """An operation of a transaction that stores a value."""

    key: Data
    value: Data
    ttl: int | None = None  #: the key expires after that many seconds
    lease: Lease | AsyncLease | int | None = None  #: the key is deleted when this lease ends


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


Operation = Put | Delete | Get  # isinstance() would reject a `type` alias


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


def key_to_delete(key: Data) -> Pointer:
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


def lease_id(lease: Lease | AsyncLease | int | None) -> int:
    if lease is None or isinstance(lease, int):
        return lease or 0
    if not isinstance(lease, Lease | AsyncLease):
        raise TypeError(f"lease must be a Lease or its ID, not {type(lease).__name__}")
    return lease.id


def _add_operation(txn: Pointer, branch: int, operation: Operation, leases: dict[int, int]) -> None:
    if isinstance(operation, Put):
        lease = lease_id(operation.lease)
        if operation.ttl is not None:
            if lease:
                raise ValueError("ttl and lease cannot both be set")
            lease = leases.setdefault(ttl_of(operation.ttl, "ttl"), 0)
        lib.conclave_txn_put(txn, branch, c_str(operation.key, "key"), c_str(operation.value, "value"), lease)
    elif isinstance(operation, Delete):
        lib.conclave_txn_delete(txn, branch, key_to_delete(operation.key), operation.prefix)
    elif isinstance(operation, Get):
        lib.conclave_txn_get(txn, branch, c_str(operation.key, "key"), operation.prefix)
    else:
        raise TypeError(f"expected a Put, Delete or Get, not {type(operation).__name__}")


def _build(when: Iterable[Compare], then: Iterable[Operation], otherwise: Iterable[Operation],
           leases: dict[int, int]) -> Pointer:
    """`leases` has a lease for each TTL. Missing ones are added as 0."""
    txn = owned("txn", lib.conclave_txn_new())
    for condition in when:
        _add_condition(txn, condition)
    for branch, operations in ((lib.CONCLAVE_THEN, then), (lib.CONCLAVE_OTHERWISE, otherwise)):
        for operation in operations:
            _add_operation(txn, branch, operation, leases)
    return txn


async def _grant(client: Connection, ttl: int, deadline: Deadline) -> int:
    try:
        return (await client._call(lib.conclave_lease_grant_start, ttl, milliseconds(deadline.left))).numbers()[0]
    except Error as error:
        if error.outcome == Outcome.MAY_HAVE_HAPPENED:
            error.outcome = Outcome.NOTHING_HAPPENED  # an empty lease expires
        raise


def _revoke_unused(client: Connection, leases: dict[int, int], applied: Iterable[Operation]) -> None:
    """In the background. A loop of failing attempts would otherwise leave a lease for each."""
    used, pointer = {operation.ttl for operation in applied if isinstance(operation, Put)}, client._pointer
    for ttl, lease in leases.items():
        if lease and ttl not in used and pointer:
            invoke(lib.conclave_lease_revoke_start, pointer, lease, -1, ffi.NULL, lib.conclave_store_status, ffi.NULL)


async def submit(client: Connection, target: Resource, function: Pointer, when: Iterable[Compare],
                 then: tuple[Operation, ...], otherwise: Iterable[Operation], timeout: float | None) -> TxnResult:
    """Calls conclave_commit_start, or one of its fenced variants, on `target`."""
    when, otherwise = tuple(when), tuple(otherwise)
    leases: dict[int, int] = {}
    txn = _build(when, then, otherwise, leases)
    try:
        if leases:
            deadline = client._deadline(timeout)
            for ttl in leases:
                leases[ttl] = await _grant(client, ttl, deadline)
            txn, timeout = _build(when, then, otherwise, leases), deadline.left
        rows, data = (await target._call(function, txn, milliseconds(timeout))).rows()
    except Error as error:
        if error.outcome != Outcome.MAY_HAVE_HAPPENED:
            _revoke_unused(client, leases, ())
        raise
    _, _, _, revision, succeeded, size, _ = next(rows)
    _revoke_unused(client, leases, then if succeeded else otherwise)
    return TxnResult(bool(succeeded), revision, [list(key_values(rows, data)) for _ in range(size)])
