"""Converts between seconds and the durations of the C SDK."""
import math
import time

FOREVER = 1e9  # seconds


def milliseconds(seconds: float | None) -> int:
    """In the C SDK, -1 selects the default."""
    if seconds is None:
        return -1
    if math.isnan(seconds):
        raise ValueError("a duration must not be NaN")
    return math.ceil(min(max(seconds, 0), FOREVER) * 1000)


def ttl_of(seconds: float, name: str) -> int:
    if not isinstance(seconds, int | float) or seconds < 1 or seconds % 1:
        raise ValueError(f"{name} must be a positive, whole number of seconds")
    return int(seconds)


def max_hold_of(seconds: float | None) -> int | None:
    if seconds is not None and seconds <= 0:
        raise ValueError("max_hold must be positive")
    return None if seconds is None else milliseconds(seconds)


def seconds(staleness_ms: int) -> float:
    """In the C SDK, INT64_MAX means infinity."""
    return math.inf if staleness_ms == 2**63 - 1 else staleness_ms / 1000


def wait_limit(timeout: float | None) -> float | None:
    """For a call that waits without a limit by default. As in `threading`, -1 means the same."""
    return None if timeout == -1 else timeout


class Deadline:
    """A timeout that the steps of one operation share."""

    def __init__(self, timeout: float | None) -> None:
        self._end = None if timeout is None else time.monotonic() + milliseconds(timeout) / 1000

    @property
    def left(self) -> float | None:
        return None if self._end is None else max(self._end - time.monotonic(), 0)
