#!/usr/bin/env python3
"""Prints the licence notices of the packages that own the given files: Debian's, and those of conda-forge's GCC.

Name every library that you bundle, and a header of every library that you compile in. A file that no package owns, a
package without a copyright file, and a reference to a missing licence text are errors.
"""
import argparse
import json
import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import NamedTuple

# One name, or a list such as {MPL-1.1,GPL-2}.
COMMON_LICENSES = re.compile(r"/usr/share/common-licenses/\{?([\w.,+-]*\w)")
HEADING = """\
Third-party notices

This distribution of Conclave contains code from the packages below. Each entry names the source that it was built from.
`apt-get source NAME=VERSION` downloads a Debian package's, and Debian keeps all versions at https://snapshot.debian.org/.
Shared libraries are separate files, which you may replace with compatible builds of your own.

A notice covers its whole source package, including parts that are not in this distribution. The texts that the notices
cite from /usr/share/common-licenses are at the end.
"""
GCC_LICENSE = "GPL-3.0-only WITH GCC-exception-3.1"
GCC_NOTICE = """\
GCC's runtime libraries and headers, Copyright (C) Free Software Foundation, Inc., as built by conda-forge.
Their source is at https://gcc.gnu.org/pub/gcc/releases/gcc-{version}/, and the build recipe with its patches at
https://github.com/conda-forge/ctng-compilers-feedstock. They are licensed under /usr/share/common-licenses/GPL-3 with
this exception:

{exception}"""


class NoticeError(Exception):
    pass


class Package(NamedTuple):
    name: str
    source: str
    source_version: str
    root: Path
    conda_prefix: Path | None = None


def without_usr(path: str) -> str:
    """dpkg may know a file below /usr/lib by its name below /lib."""
    return path.removeprefix("/usr")


def owners(root: Path) -> dict[str, Package]:
    listing = subprocess.run(
        ["dpkg-query", f"--admindir={root}/var/lib/dpkg", "--show", "--showformat",
         r"\n\n${Package} ${source:Package} ${source:Version}\n${db-fsys:Files}"],
        check=True, stdout=subprocess.PIPE, text=True, errors="surrogateescape").stdout
    found = {}
    for header, *files in (entry.strip().splitlines() for entry in listing.split("\n\n") if entry.strip()):
        name, source, version = [*header.split(), "", ""][:3]
        found.update(dict.fromkeys((without_usr(file.strip()) for file in files), Package(name, source, version, root)))
    return found


@cache
def gcc_owners(prefix: Path) -> dict[Path, Package]:
    """The files of GCC's packages, if the directory is a conda environment."""
    found = {}
    for file in prefix.glob("conda-meta/*.json"):
        record = json.loads(file.read_text())
        if record.get("license") == GCC_LICENSE:
            package = Package(f"{record['name']}-{record['build']}", "gcc", record["version"], Path("/"), prefix)
            found.update(dict.fromkeys((prefix / name for name in record["files"]), package))
    return found


def packages_of(files: Iterable[Path], sysroot: Path | None) -> set[Package]:
    databases = {root: owners(root) for root in (sysroot, Path("/")) if root}
    packages = set()
    for file in files:
        path = Path(os.path.realpath(file))
        root = next(root for root in databases if path.is_relative_to(root))
        package = databases[root].get(without_usr(f"/{path.relative_to(root)}"))
        package = package or next(filter(None, (gcc_owners(prefix).get(path) for prefix in path.parents)), None)
        if not package or not path.is_file():
            raise NoticeError(f"{file} belongs to neither a Debian package nor conda-forge's GCC, so its licence is unknown")
        packages.add(package)
    return packages


def warn_of_updates(packages: Iterable[Package]) -> None:
    """System updates never reach a bundled library, so it should be current when it is released."""
    plan = subprocess.run(["apt-get", "--simulate", "dist-upgrade"], check=False, stdout=subprocess.PIPE, text=True)
    pending = set(re.findall(r"^Inst (\S+)", plan.stdout, re.MULTILINE))
    if names := sorted(package.name for package in packages if package.root == Path("/") and package.name in pending):
        print(f"WARNING: these packages have pending updates; install them before a release: {' '.join(names)}",
              file=sys.stderr)


def read(path: Path, purpose: str) -> str:
    try:
        text = path.read_text(errors="replace").strip()
    except OSError as error:
        raise NoticeError(f"cannot read {purpose}: {error}") from error
    if not text:
        raise NoticeError(f"cannot use {purpose}: {path} is empty")
    return text


def notice(package: Package) -> str:
    purpose = f"the notice of {package.name}"
    if not package.conda_prefix:
        return read(package.root / "usr/share/doc" / package.name / "copyright", purpose)
    exception = read(package.conda_prefix / "share/licenses/libstdc++/RUNTIME.LIBRARY.EXCEPTION", purpose)
    return GCC_NOTICE.format(version=package.source_version, exception=exception)


def notices(files: Iterable[Path], sysroot: Path | None = None, appendices: Iterable[Path] = ()) -> str:
    by_text = defaultdict(list)
    included = packages_of(files, sysroot.resolve() if sysroot else None)
    warn_of_updates(included)
    for package in sorted(included):
        by_text[notice(package)].append(package)
    sections, licenses = [HEADING], {}
    for text, packages in by_text.items():
        titles = (f"Package: {each.name} (source: {each.source}={each.source_version})\n" for each in packages)
        sections.append(f"{''.join(titles)}\n{text}\n")
        for name in (name for names in COMMON_LICENSES.findall(text) for name in names.split(",")):
            licenses[name] = read(packages[0].root / "usr/share/common-licenses" / name,
                                  f"a licence that {packages[0].name} cites")
    sections += (read(path, "an appendix") + "\n" for path in appendices)
    sections += (f"Licence text: /usr/share/common-licenses/{name}\n\n{licenses[name]}\n" for name in sorted(licenses))
    return f"\n{'=' * 80}\n".join(sections)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", metavar="FILE", nargs="+", type=Path, help="an installed library or header")
    parser.add_argument("--sysroot", type=Path, help="look up the files below this directory in its own dpkg database")
    parser.add_argument("--append", metavar="TEXT_FILE", action="append", default=[], type=Path,
                        help="notices of code that does not come from a Debian package")
    options = parser.parse_args()
    try:
        sys.stdout.buffer.write(notices(options.files, options.sysroot, options.append).encode())
    except NoticeError as error:
        sys.exit(f"notices.py: {error}")


if __name__ == "__main__":
    main()
