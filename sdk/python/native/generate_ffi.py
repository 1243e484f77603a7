"""Writes the cffi module that declares the C SDK and its callbacks, from their headers: generate_ffi.py OUTPUT VERSION."""
import re
import sys
from pathlib import Path

import cffi

HERE = Path(__file__).resolve().parent
INCLUDE = HERE.parents[1] / "c/include"


def declarations(header: Path, seen: set[Path]) -> str:
    """The header after its includes, without the preprocessor lines that cffi cannot parse."""
    if header in seen:
        return ""
    seen.add(header)
    text = header.read_text(encoding="utf-8").replace("\\\n", "")
    included = [declarations((INCLUDE if "/" in name else HERE) / name, seen)
                for name in re.findall(r'^#include "(.+)"', text, re.MULTILINE)]
    text = re.sub(r"^#ifdef __cplusplus\n.*?^#endif", "", text, flags=re.MULTILINE | re.DOTALL)
    text = re.sub(r"^#(?!define \w+ \d+$).*", "", text, flags=re.MULTILINE)
    return "".join(included) + text.replace("CONCLAVE_API", "")


def main(output: str, version: str) -> None:
    seen: set[Path] = set()
    ffi = cffi.FFI()
    for header in (INCLUDE / "conclave_c/conclave.h", HERE / "relay.h", HERE / "results.h"):
        ffi.cdef(declarations(header, seen))
    ffi.set_source("conclave_sdk._ffi", None)  # type: ignore[arg-type]  # None selects the ABI mode
    ffi.emit_python_code(output)
    with Path(output).open("a", encoding="utf-8") as module:
        module.write(f"version = {version!r}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
