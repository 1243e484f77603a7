"""Logs, warnings and descriptions of exceptions."""
import logging
import sys
import traceback
import warnings
from pathlib import Path

logger = logging.getLogger("conclave_sdk")


class Caller:
    """The line of the program that is calling the SDK."""

    def __init__(self) -> None:
        frame = sys._getframe(1)
        while frame.f_back and frame.f_globals.get("__name__", "").startswith(("conclave_sdk.", "asyncio.")):
            frame = frame.f_back
        self._file, self._line, self._globals = frame.f_code.co_filename, frame.f_lineno, frame.f_globals

    def __str__(self) -> str:
        return f"{self._file}:{self._line}"

    @property
    def module(self) -> str:
        """The name of the calling module."""
        return str(self._globals.get("__name__", ""))

    def warn(self, message: str) -> None:
        """By default, Python shows each message once for each line."""
        warnings.warn_explicit(message, RuntimeWarning, self._file, self._line, self.module,
                               self._globals.setdefault("__warningregistry__", {}))


def type_and_place(error: BaseException) -> str:
    """Describes an exception from a callback, and the callback's line, without the message, which may quote secrets."""
    for frame, line in traceback.walk_tb(error.__traceback__):
        if not frame.f_globals.get("__name__", "").startswith(("conclave_sdk.", "asyncio.", "concurrent.futures.")):
            return f"{type(error).__name__} in {Path(frame.f_code.co_filename).name}, line {line}"
    return type(error).__name__
