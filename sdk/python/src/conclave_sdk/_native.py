"""Loads the native library, and converts arguments and errors."""
import functools
import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ._ffi import ffi as ffi  # noqa: PLC0414 (mypy requires this form for a re-export)
from .errors import Code, DeadlineExceeded, Error, Outcome

lib = ffi.dlopen(str(Path(__file__).with_name("libconclave_python.so")))
process_id = lib.conclave_process_id()  # process_id[0] is os.getpid(), without a system call

type Pointer = Any
Data = str | bytes
File = str | os.PathLike[str]


def encode(value: Data, name: str) -> bytes:
    if isinstance(value, str):
        return value.encode("utf-8", "surrogateescape")
    if not isinstance(value, bytes):
        raise TypeError(f"{name} must be str or bytes, not {type(value).__name__}")
    return value


def c_str(value: Data, name: str) -> tuple[Pointer, int]:
    """An initializer for a conclave_str. The bytes live as long as the tuple."""
    data = encode(value, name)
    return ffi.from_buffer(data), len(data)


def c_array(items: Iterable[str] | Mapping[str, str], name: str) -> tuple[Pointer, int]:
    """An array of conclave_pair for a mapping, and of conclave_str otherwise, with its length."""
    if isinstance(items, str | bytes):
        raise TypeError(f"{name} must be a collection of strings, not one string")
    elements: list[object]
    if isinstance(items, Mapping):
        kind = "pair"
        elements = [(c_str(key, f"a key of {name}"), c_str(value, f"{name}[{key!r}]")) for key, value in items.items()]
    else:
        kind = "str"
        elements = [c_str(item, f"an item of {name}") for item in items]
    return keeping(ffi.new(f"conclave_{kind}[]", elements), elements), len(elements)


def keeping(pointer: Pointer, referents: object) -> Pointer:
    """A copy of the pointer that keeps the referents alive."""
    return ffi.gc(pointer, [referents].append)  # a destructor in Python could swallow a KeyboardInterrupt


def to_bytes(value: Pointer) -> bytes:
    data: bytes = ffi.unpack(value.data, value.size) if value.size else b""
    return data


def to_str(value: Pointer) -> str:
    return to_bytes(value).decode(errors="surrogateescape")


@functools.cache
def _layout(kind: str) -> tuple[Any, Pointer, set[str], set[str]]:
    """The pointer type, the defaults, the string fields and the array fields of a conclave_<kind>_options."""
    defaults = ffi.new(f"conclave_{kind}_options *")
    getattr(lib, f"conclave_{kind}_options_init")(defaults, ffi.sizeof(defaults[0]))
    fields = dict(ffi.typeof(defaults[0]).fields)
    return (ffi.typeof(defaults), defaults[0], {name for name in fields if fields[name].type.kind == "struct"},
            {name for name in fields if f"{name}_count" in fields})


def options(kind: str, **fields: Any) -> Pointer:
    """A conclave_<kind>_options. A field that is omitted or None has the C SDK's default."""
    pointer_type, defaults, strings, arrays = _layout(kind)
    struct, referents = ffi.new(pointer_type, defaults), []
    for name, value in fields.items():
        if value is None:
            continue
        if name in strings:
            value = c_str(os.fspath(value) if hasattr(value, "__fspath__") else value, name)
            referents.append(value)
        elif name in arrays:
            value, count = c_array(value, name)
            setattr(struct, f"{name}_count", count)
            referents.append(value)
        try:
            setattr(struct, name, value)
        except TypeError:
            raise TypeError(f"{name} cannot be of type {type(fields[name]).__name__}") from None
        except OverflowError:
            raise ValueError(f"{name} is out of range") from None
    return keeping(struct, referents) if referents else struct


def error_of(error: Pointer) -> Error:
    kind = DeadlineExceeded if error.code == Code.DEADLINE_EXCEEDED else Error
    return kind(ffi.string(error.message).decode(errors="replace"), Code(error.code), Outcome(error.outcome))


def invoke(function: Any, *arguments: Any) -> None:
    """Calls a function whose last parameter is a conclave_error, without the GIL."""
    error = ffi.new("conclave_error *")
    if function(*arguments, error):
        raise error_of(error)


def create(kind: str, function: Any, *arguments: Any, needs: object = None) -> Pointer:
    """Like invoke, for a function that returns a conclave_<kind>."""
    result = ffi.new(f"conclave_{kind} **")
    invoke(function, *arguments, result)
    return owned(kind, result[0], needs)


def owned(kind: str, pointer: Pointer, needs: object = None) -> Pointer:
    """Frees the handle with its last reference, so never while a call is using it. `needs` lives until then."""
    free = getattr(lib, f"conclave_{'pick' if kind == 'pick_result' else kind}_free")
    return ffi.gc(keeping(pointer, needs) if needs else pointer, free)
