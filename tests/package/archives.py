"""Writes and unpacks release archives for tests."""
import os
import platform
import re
import subprocess
from pathlib import Path

from manual import ROOT

NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
IS_RELEASE_HOST = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"
(STATED_GLIBC,) = re.findall(r"glibc (\d+\.\d+)", (ROOT / "docs/operate/install.md").read_text())
ARCHIVE_GLIBC = STATED_GLIBC if IS_RELEASE_HOST else platform.libc_ver()[1]


def release(*arguments: str | Path) -> list[Path]:
    """Runs scripts/release, and returns the files that it reports. Overrides the glibc only on a newer distribution."""
    glibc = [] if IS_RELEASE_HOST else ["--glibc", ARCHIVE_GLIBC]
    output = subprocess.check_output([ROOT / "scripts/release", *glibc, *arguments], text=True)
    return [Path(line) for line in output.splitlines() if line.endswith((".tar.gz", "SHA256SUMS"))]


def unpack(archive: Path, destination: Path) -> Path:
    """Unpacks the archive's one directory under another name."""
    destination.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-xf", archive, "-C", destination.parent], check=True)
    os.rename(destination.parent / archive.name.removesuffix(".tar.gz"), destination)
    return destination


def write_script(path: Path, command: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    path.chmod(0o755)
    return path


def loaded_libraries(file: Path, *directories: Path) -> set[Path]:
    """Resolves all symbols of a program or library, and returns the files that it loads.

    The given directories replace ld.so.conf and LD_LIBRARY_PATH. A build machine can also have its compiler's libraries
    in the default directories, so the caller must check their paths.
    """
    (loader,) = re.findall(r"^\s*(/\S+) \(", subprocess.check_output(["ldd", "/bin/sh"], text=True), re.MULTILINE)
    done = subprocess.run([loader, "--inhibit-cache", "--library-path", ":".join(map(str, directories)), file],
                          env={"LD_TRACE_LOADED_OBJECTS": "1", "LD_WARN": "1", "LD_BIND_NOW": "1"},
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0 and not done.stderr and "not found" not in done.stdout, done
    return {Path(os.path.normpath(path)) for path in re.findall(r"=> (.+) \(0x", done.stdout)}


def library_path(file: Path) -> str:
    """The RPATH or RUNPATH."""
    return subprocess.check_output(["patchelf", "--print-rpath", file], text=True).strip()


def check_gcc_notice(text: str) -> None:
    assert re.search(r"^Package: libstd(c\+\+|cxx)\S* \(source: gcc(-\d+)?=(1[6-9]|[2-9]\d)", text, re.MULTILINE)
    assert "GCC RUNTIME LIBRARY EXCEPTION" in text
    assert Path("/usr/share/common-licenses/GPL-3").read_text().strip() in text


def check_notices(top: Path, sysroot: Path = Path("/")) -> None:
    """Each bundled library has its package's copyright file, and each licence that is cited has its text."""
    text = (top / "THIRD-PARTY-NOTICES").read_text()
    query = ["dpkg-query", f"--admindir={sysroot}/var/lib/dpkg"]
    libraries = sorted(file for file in (top / "lib/conclave").iterdir()
                       if file.name not in ("libconclave_arc4random.so", "libgcc_s.so.1", "libstdc++.so.6"))
    assert libraries
    owned = subprocess.check_output([*query, "--search", *(f"*-linux-gnu/{file.name}" for file in libraries)], text=True)
    bundled = {line.split(":")[0] for line in owned.splitlines() if not re.match(r"diversion |\S+-cross:", line)}
    compiled_in = {"libdtl-dev", "libexpected-dev", "libtomlplusplus-dev", "libutfcpp-dev", "nlohmann-json3-dev"}
    for package in bundled | compiled_in:
        assert (sysroot / f"usr/share/doc/{package}/copyright").read_text().strip() in text, package
        source = subprocess.check_output([*query, "-Wf", "${source:Package}=${source:Version}\n", package], text=True)
        assert f"Package: {package} (source: {source.split()[0]})" in text, package
    check_gcc_notice(text)
    assert re.search(r"^Package: libboost[\d.]+-dev ", text, re.MULTILINE)
    assert re.search(r"^preact [\d.]+ \(MIT\)\n\n.*MIT License", text, re.MULTILINE)
    citations = " ".join(re.findall(r"common-licenses/(\S+)", text))
    assert "LGPL-2.1" in citations
    for licence in (sysroot / "usr/share/common-licenses").iterdir():
        if re.search(rf"\b{re.escape(licence.name)}(?![.-]?\w)", citations):
            assert licence.read_text().strip() in text, licence
    for name in ("LICENSE", "NOTICE"):
        assert (top / name).read_text() == (ROOT / name).read_text()
