"""Runs clang-tidy on the files named on standard input: tidy.py BUILD_DIRECTORY [--unused-using].

clang-tidy spends most of its time in library headers, so files are checked in batches. A batch is the concatenated text of
similar files, which keeps checks working that only look at the main file. A batch that fails, because of a finding or
because its files define the same local name, is split. Only failures of single files are reported.
Files that passed before with the same inputs are not checked again (tidy_cache.py).

In a batch, a use in one file hides an unused using-declaration in another. --unused-using runs only that check, file by file.
"""
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tidy_cache import CLANG_TIDY, TidyCache

BATCH_FILES = 24
# These compile only after a header that the application chooses, so they are checked through the files that include them.
DEPENDENT_HEADERS = {"asio.h", "asio_cancellation.h", "asio_executors.h", "asio_library.h", "asio_pending_calls.h"}
USING_CHECK = "--checks=-*,misc-unused-using-decls"
USING_DECLARATION = re.compile(r"\busing\s+(?!namespace\b)[\w:<>, ]+(operator[^;]+)?;")


def read_flags(build: Path) -> dict[Path, list[str]]:
    """Returns each source's language standard, macros and include directories, as one word per flag."""
    return {Path(entry["file"]): [word for word in shlex.split(entry["command"].replace("-isystem ", "-isystem"))
                                  if word.startswith(("-std=", "-D", "-I", "-isystem"))]
            for entry in json.loads((build / "compile_commands.json").read_text())}


class Tidy:
    def __init__(self, build: Path, files: list[Path], options: list[str]) -> None:
        self.build, self.files, self.options, self.flags = build, files, options, read_flags(build)
        self.hosts = {file: self.nearest_source(file) if file.suffix == ".h" else file for file in files}
        # A header with a source file of the same name is checked through that file.
        units = [file for file in files if file.name not in DEPENDENT_HEADERS
                 and (file.suffix != ".h" or {file.with_suffix(".cc"), file.with_suffix(".c")}.isdisjoint(files))]
        self.cache = TidyCache({file: self.flags[self.hosts[file]] for file in units if self.hosts[file] in self.flags},
                               set(files), options)
        self.unchecked = [file for file in units if not self.cache.has_passed(file)]

    def nearest_source(self, header: Path) -> Path:
        return max(self.flags, key=lambda source: (len(os.path.commonpath([source, header])), source.suffix == ".cc"))

    def batches(self) -> list[list[Path]]:
        groups: dict[object, list[Path]] = {}
        for file in self.unchecked:
            host = self.hosts[file]
            is_test = any("GTEST" in flag for flag in self.flags.get(host, []))
            standard = [flag for flag in self.flags.get(host, []) if flag.startswith("-std=")]
            kind = file.relative_to(Path.cwd()).parts[0], *standard, is_test
            groups.setdefault(kind if host in self.flags else file, []).append(file)
        batches = []
        for group in groups.values():
            count = -(-len(group) // BATCH_FILES)
            batches += [group[len(group) * i // count:len(group) * (i + 1) // count] for i in range(count)]
        return sorted(batches, key=len, reverse=True)

    def run(self, file: Path, *options: str) -> str:
        """Returns the findings, or an empty string."""
        reported = json.dumps([{"name": os.path.relpath(name)} for name in (*self.files, file)])
        done = subprocess.run([CLANG_TIDY, "--quiet", "--warnings-as-errors=*", "--header-filter=.*", *self.options,
                               f"--line-filter={reported}", file, *options], capture_output=True, text=True, check=False)
        return f"{done.stdout}{done.stderr}{file}: clang-tidy failed\n" if done.returncode else ""

    def run_together(self, files: list[Path]) -> str:
        flags = [flag for file in files for flag in (*self.flags[self.hosts[file]], f"-iquote{file.parent}")]
        with tempfile.NamedTemporaryFile("w", dir=self.build, suffix=self.hosts[files[0]].suffix) as batch:
            for file in files:
                print(f'#include "{file}"' if file.suffix == ".h" else file.read_text(), file=batch, flush=True)
            return self.run(Path(batch.name), "--", *dict.fromkeys(flags))

    def check(self, files: list[Path]) -> str:
        findings = self.run(files[0], f"-p={self.build}") if len(files) == 1 else self.run_together(files)
        if not findings:
            for file in files:
                self.cache.add(file)
        elif len(files) > 1:
            cause = next((line for line in findings.splitlines() if "error: " in line), "").partition("error: ")[2]
            print(f"tidy: splitting a batch of {len(files)} files: {cause}", flush=True)
            return self.check(files[:len(files) // 2]) + self.check(files[len(files) // 2:])
        return findings


def main() -> int:
    build, files = Path(sys.argv[1]).resolve(), [Path(line).resolve() for line in sys.stdin.read().splitlines()]
    if sys.argv[2:] == ["--unused-using"]:
        tidy = Tidy(build, files, [USING_CHECK])
        batches = [[file] for file in tidy.unchecked if USING_DECLARATION.search(file.read_text())]
    else:
        tidy = Tidy(build, files, [])
        batches = tidy.batches()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        findings = "".join(pool.map(tidy.check, batches))
    print(findings, end="")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
