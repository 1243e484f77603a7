"""The exceptions that report failed calls. Invalid Python arguments raise TypeError or ValueError instead."""
import queue
from enum import IntEnum


class Code(IntEnum):
    """gRPC's status codes."""

    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    ALREADY_EXISTS = 6
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    ABORTED = 10
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14
    DATA_LOSS = 15
    UNAUTHENTICATED = 16


class Outcome(IntEnum):
    """Whether a failed call may be repeated."""

    NOTHING_HAPPENED = 0  #: retry after a pause
    MAY_HAVE_HAPPENED = 1  #: check the state first, unless the write is idempotent
    NEVER_WORKS = 2  #: an argument or permission is wrong


class Error(Exception):
    """A failed call."""

    message: str  #: the cause, without the code and the outcome
    code: Code  #: the kind of failure
    outcome: Outcome  #: whether the call may be repeated

    def __init__(self, message: str, code: Code, outcome: Outcome = Outcome.NOTHING_HAPPENED) -> None:
        super().__init__(message)
        self.message, self.code, self.outcome = message, code, outcome

    def __str__(self) -> str:
        return f"{self.message} [{self.code.name}, {self.outcome.name}]"

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.message!r}, Code.{self.code.name}, Outcome.{self.outcome.name})"

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.message, self.code, self.outcome)


class DeadlineExceeded(Error, TimeoutError):
    """The timeout has passed."""


class LockHeld(DeadlineExceeded):
    """With a timeout of 0: the cluster has responded that another caller holds or awaits the lock or leadership."""


class QueueEmpty(DeadlineExceeded, queue.Empty):
    """A queue had no item within the timeout."""


class LockLost(Error):
    """A lock, claim or leadership was lost, so another program may hold it."""


class Closed(Error):
    """The object or its client is closed, or was inherited through fork()."""


class WatchGap(Error):
    """A watch has missed events, because the history was compacted or replaced. It continues after the gap."""
