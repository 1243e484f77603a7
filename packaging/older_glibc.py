"""Removes the dependency on glibc 2.36 from libraries that need it only for the functions in arc4random.c."""
import re
import subprocess
from pathlib import Path

VERSION = "GLIBC_2.36"
FUNCTIONS = {"arc4random", "arc4random_buf"}
REPLACEMENT = "libconclave_arc4random.so"


def readelf(option: str, file: Path) -> str:
    return subprocess.check_output(["env", "LC_ALL=C", "readelf", "--wide", option, file], text=True)


def drop_version(library: Path) -> None:
    """The loader also checks versions that no symbol uses, and patchelf cannot remove them. This overwrites the
    Elf64_Vernaux entry's vna_hash and vna_name with those of another version that the library needs from libc."""
    needs = readelf("--version-info", library).partition("Version needs section")[2]
    (section,) = re.findall(r"Offset: (\w+)", needs)
    of_libc = needs.partition("File: libc.so.6")[2].partition("File:")[0]
    entries = {name: int(section, 16) + int(offset, 16) for offset, name in re.findall(r"(\w+): +Name: (\S+)", of_libc)}
    dropped = entries.pop(VERSION)
    kept = min(entries.values())
    content = bytearray(library.read_bytes())
    for field in (0, 8):
        content[dropped + field:dropped + field + 4] = content[kept + field:kept + field + 4]
    library.write_bytes(content)


def replace_arc4random(directory: Path, compiler: str) -> None:
    """Edits the libraries in `directory`, and adds the replacement if one of them needs it."""
    for library in sorted(directory.iterdir()):
        used = set(re.findall(rf"UND (\w+)@{re.escape(VERSION)}\b", readelf("--dyn-syms", library)))
        if not used or not used <= FUNCTIONS:
            continue
        if not (directory / REPLACEMENT).exists():
            subprocess.run([compiler, "-shared", "-fPIC", "-O2", "-s", "-o", directory / REPLACEMENT,
                            Path(__file__).with_name("arc4random.c")], check=True)
            subprocess.run(["patchelf", "--remove-rpath", directory / REPLACEMENT], check=True)  # some compilers add their own
        drop_version(library)
        for function in sorted(used):
            subprocess.run(["patchelf", "--clear-symbol-version", function, library], check=True)
        subprocess.run(["patchelf", "--add-needed", REPLACEMENT, library], check=True)
