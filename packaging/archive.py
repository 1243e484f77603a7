#!/usr/bin/env python3
"""Writes the relocatable archive of a finished build: both programs, every library that they need except glibc's,
and the licence notices. scripts/release runs it.
"""
import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

from notices import NoticeError, notices
from older_glibc import replace_arc4random

ROOT = Path(__file__).resolve().parents[1]
PROGRAMS = ("conclave", "conclavectl")
GLIBC = "2.34"  # as stated in docs/operate/install.md
SYSTEM_LIBRARY = re.compile(r"(ld-linux-[\w-]+|lib(anl|c|dl|m|mvec|pthread|resolv|rt|util))\.so\.\d")
COMPILER_LIBRARIES = ("libgcc_s.so.1", "libstdc++.so.6")  # Debian's are too old
# The ELF machine and the library directory.
ARCHITECTURES = {"amd64": ("X86-64", "x86_64-linux-gnu"), "arm64": ("AArch64", "aarch64-linux-gnu")}
# A directory of its own, so that unpacking the archive into /usr/local replaces no library of other programs.
LIBRARIES = "lib/conclave"
README = """\
Conclave {version} for Linux on {architecture}

bin/conclave is the server and bin/conclavectl the client; both explain themselves with --help.
They need glibc {glibc} or later and a mounted /proc.
Move this directory as a whole, and put bin/ or symbolic links to the programs on PATH.

System updates do not reach the libraries in lib/conclave, such as OpenSSL.
THIRD-PARTY-NOTICES has their versions. Libraries that call arc4random are edited to import it from
libconclave_arc4random.so instead of glibc; their code is unchanged.
"""


class ArchiveError(Exception):
    pass


def run(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@cache
def elf(file: Path) -> str:
    return run("env", "LC_ALL=C", "readelf", "--wide", "--file-header", "--dynamic", "--version-info", file)


def needed_libraries(programs: list[Path], directories: list[Path]) -> dict[str, Path]:
    """The direct and indirect dependencies by SONAME, except the compiler's. ldd cannot list those of another architecture."""
    found: dict[str, Path] = {}
    pending = list(programs)
    while pending:
        file = pending.pop()
        headers = elf(file)
        if file not in programs and set(re.findall(r"\(R(?:UN)?PATH\).*\[(.*)\]", headers)) - {"$ORIGIN"}:
            raise ArchiveError(f"{file} has its own library path, so it could load libraries from outside the archive")
        for name in re.findall(r"\(NEEDED\).*\[(.+)\]", headers):
            if name in found or name in COMPILER_LIBRARIES or SYSTEM_LIBRARY.fullmatch(name):
                continue
            candidates = [directory / name for directory in directories if (directory / name).is_file()]
            if not candidates:
                raise ArchiveError(f"cannot find {name}, which {file} needs, in {' or '.join(map(str, directories))}")
            found[name] = candidates[0]
            pending.append(candidates[0])
    return found


def version_numbers(version: str) -> list[int]:
    return [int(number) for number in version.split(".")]


def check_glibc(files: list[Path], stated: str) -> None:
    needs = []
    for file in files:
        for name in re.findall(r"Name: GLIBC_(\S+)", elf(file).partition("Version needs section")[2]):
            version = "2.36" if name == "ABI_DT_RELR" else name
            if not re.fullmatch(r"[\d.]+", version):
                raise ArchiveError(f"cannot tell which glibc has GLIBC_{name}, which {file} needs")
            needs.append((version_numbers(version), version, file))
    numbers, version, file = max(needs)
    if numbers > version_numbers(stated):
        raise ArchiveError(f"{file.name} needs glibc {version}, but the archive would state {stated}; "
                           f"build on Debian 12, or pass --glibc {version}")


def compiled_in(build: Path, inputs: list[str], sysroot: Path) -> set[Path]:
    """The headers and static libraries from outside the project that went into the programs."""
    # Without -n, Ninja would open its logs for writing.
    listing = run("ninja", "-n", "-C", build, "-t", "deps", *(name for name in inputs if name.endswith((".o", "ch"))))
    names = {*re.findall(r"^    (.+)", listing, re.MULTILINE), *(name for name in inputs if name.endswith(".a"))}
    source = Path(cmake_cache(build)["CMAKE_HOME_DIRECTORY"]).resolve()
    files = {file for file in ((build / name).resolve() for name in names)
             if file.is_relative_to(sysroot / "usr") or not (file.is_relative_to(source) or file.is_relative_to(build))}
    if not files:
        raise ArchiveError(f"{build} has no record of the headers that were compiled; build it again")
    return files


def cmake_cache(build: Path) -> dict[str, str]:
    return dict(re.findall(r"^(\w+):\w+=(.*)", (build / "CMakeCache.txt").read_text(), re.MULTILINE))


def write_archive(build: Path, server: Path | None, architecture: str, glibc: str, output: Path) -> None:
    settings = cmake_cache(build)
    version, sysroot = settings["CMAKE_PROJECT_VERSION"], Path(settings.get("CMAKE_SYSROOT") or "/").resolve()
    machine, triplet = ARCHITECTURES[architecture]
    programs = [server or build / "bin/conclave", build / "bin/conclavectl"]
    for program in programs:
        if not re.search(f"Machine:.*{machine}", elf(program)):
            raise ArchiveError(f"{program} is not built for {architecture}")
    inputs = run("ninja", "-n", "-C", build, "-t", "inputs", *PROGRAMS).splitlines()
    if "conclavectl/console/web/installed" not in inputs:
        raise ArchiveError(f"{build} is built without the console; configure it with -DCONCLAVE_CONSOLE=ON")
    libraries = needed_libraries(programs, [sysroot / prefix / triplet for prefix in ("usr/lib", "lib")])
    runtime = [Path(run(settings["CMAKE_CXX_COMPILER"], f"-print-file-name={name}").strip()) for name in COMPILER_LIBRARIES]

    with tempfile.TemporaryDirectory() as work:
        top = Path(work, f"conclave-{version}-linux-{architecture}")
        (top / LIBRARIES).mkdir(parents=True)
        for name, library in libraries.items():
            shutil.copyfile(library, top / LIBRARIES / name)
        for library in runtime:
            run(settings["CMAKE_STRIP"], "-o", top / LIBRARIES / library.name, library)
            run("patchelf", "--remove-rpath", top / LIBRARIES / library.name)
        replace_arc4random(top / LIBRARIES, settings["CMAKE_C_COMPILER"])
        check_glibc([*programs, *(top / LIBRARIES).iterdir()], glibc)
        (top / "bin").mkdir()
        for name, program in zip(PROGRAMS, programs, strict=True):
            copy = top / "bin" / name
            run(settings["CMAKE_STRIP"], "-o", copy, program)
            # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies.
            # Unlike a wrapper that sets LD_LIBRARY_PATH, it does not affect child processes.
            run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", copy)
        for name in ("LICENSE", "NOTICE"):
            shutil.copyfile(ROOT / name, top / name)
        (top / "README").write_text(README.format(version=version, architecture=architecture, glibc=glibc))
        (top / "THIRD-PARTY-NOTICES").write_bytes(notices(
            [*libraries.values(), *runtime, *compiled_in(build, inputs, sysroot)], sysroot,
            [build / "conclavectl/console/web/dist/licenses.txt"]).encode())
        run("tar", "--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mode=u=rwX,go=rX",
            "--file", output / f"{top.name}.tar.gz", "--directory", work, top.name)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--glibc", default=GLIBC, help="the oldest glibc to work with (default: %(default)s)")
    parser.add_argument("--server", type=Path, help="replaces the build's server; must be built from the same sources")
    parser.add_argument("architecture", choices=ARCHITECTURES)
    parser.add_argument("build", type=Path)
    parser.add_argument("output", type=Path, help="an existing directory")
    options = parser.parse_args()
    if not re.fullmatch(r"\d+\.\d+", options.glibc):
        parser.error(f"--glibc: expected a version such as {GLIBC}, not {options.glibc!r}")
    try:
        write_archive(options.build.resolve(), options.server, options.architecture, options.glibc,
                      options.output.resolve())
    except (ArchiveError, NoticeError, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"cannot write the {options.architecture} archive: {error}")


if __name__ == "__main__":
    main()
