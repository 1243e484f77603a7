"""Lists the third-party symbols that static libraries share with an application, and fails if there are any.

    private_symbols.py ARCHIVE...

The linker keeps one definition of each global symbol. A symbol is safe if it names one of Conclave's namespaces, which
include its renamed copies of Boost, nlohmann/json, toml++ and utfcpp, or if it belongs to the libraries of the public interface.
"""
import re
import subprocess
import sys

OWN = re.compile(r"conclave")
# The first name in a mangled symbol, after the prefixes for vtables, thunks, guards, local statics and qualifiers.
INTERFACE = re.compile(r"_Z(T[VIS]|T[hv][n0-9_]+|GV)?[ZNKRPOF]*(S[tabsiod]|9__gnu_cxx|2tl|6__pstl)")
# Placement new and delete, type information of pointer and function types, and the compiler's helpers.
LANGUAGE = re.compile(r"_Z(nw|na|dl|da)|_ZT[IS](P|K?F)|DW\.ref\.|__clang_call_terminate$")
# A template of any library is shared code if one of its arguments is a type in the application's namespaces.
SHARED_NAMESPACE = re.compile(r"(?<!\w)(boost|nlohmann|toml|utf8)::")


def global_symbols(archives: list[str], *options: str) -> list[str]:
    listing = subprocess.check_output(["nm", "--defined-only", "--extern-only", "--no-sort", *options, *archives], text=True)
    return re.findall(r"^[0-9a-f]+ \w (.+)$", listing, re.MULTILINE)


def is_shared(mangled: str, readable: str) -> bool:
    if SHARED_NAMESPACE.search(readable):
        return True
    return not (OWN.search(mangled) or INTERFACE.match(mangled) or LANGUAGE.match(mangled))


def main(archives: list[str]) -> None:
    symbols = list(zip(global_symbols(archives), global_symbols(archives, "--demangle"), strict=True))
    assert any("conclave_boost" in mangled or "5boost" in mangled for mangled, _ in symbols), "the transport is missing"
    shared = sorted({readable for mangled, readable in symbols if is_shared(mangled, readable)})
    if shared:
        sys.exit("\n".join([*shared, f"{len(shared)} third-party symbols are not private"]))


if __name__ == "__main__":
    main(sys.argv[1:])
