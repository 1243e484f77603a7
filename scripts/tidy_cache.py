"""Remembers which files passed clang-tidy, in ~/.cache/conclave/tidy, which all checkouts share.

An entry is an empty file. Its name is a hash of everything that the result depends on: clang-tidy, its configuration, these
scripts, the compiler flags, and the text of the file and of all headers that it includes.
"""
import contextlib
import functools
import hashlib
import json
import os
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

CLANG_TIDY = "clang-tidy-22"
UNUSED_SECONDS_MAX = 30 * 24 * 3600


@functools.cache
def digest(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


def included_files(scanner: Path, flags: dict[Path, list[str]]) -> dict[Path, list[str]]:
    """Lists each file and its headers. A file that cannot be preprocessed is left out, so clang-tidy reports the error."""
    commands = [{"directory": str(Path.cwd()), "file": str(file),
                 "arguments": [str(scanner.with_name("clang")), "-xc++" if "-std=c++" in str(words) else "-xnone",
                               "-D__clang_analyzer__", *words, "-c", str(file)]} for file, words in flags.items()]
    with tempfile.NamedTemporaryFile("w") as database:
        print(json.dumps(commands), file=database, flush=True)
        rules = subprocess.run([scanner, f"--compilation-database={database.name}"], capture_output=True, text=True,
                               check=False).stdout.replace("\\\n", "").splitlines()
    return {Path(names[1]): names[1:] for rule in rules if (names := shlex.split(rule) if "\\" in rule else rule.split())}


class TidyCache:
    def __init__(self, flags: dict[Path, list[str]], reported: set[Path], options: list[str]) -> None:
        """`flags` has the files to check; findings count only in the `reported` files. `options` are clang-tidy's."""
        directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "conclave/tidy"
        directory.mkdir(parents=True, exist_ok=True)
        for entry in directory.glob("*.passed"):
            with contextlib.suppress(FileNotFoundError):  # another checkout removed it first
                if entry.stat().st_mtime < time.time() - UNUSED_SECONDS_MAX:
                    entry.unlink()

        @functools.cache
        def describe(name: str) -> str:
            file = Path(name).resolve()
            settings = [digest(path) for parent in file.parents if (path := parent / ".clang-tidy").exists()]
            return f"{file} {digest(file)} {settings} {file in reported}"

        program = Path(shutil.which(CLANG_TIDY) or CLANG_TIDY).resolve()
        tools = [digest(file) for file in (program, *sorted(Path(__file__).parent.glob("tidy*.py")))]
        self.started = time.time()
        self.inputs = included_files(program.with_name("clang-scan-deps"), flags)
        self.entries: dict[Path, Path] = {}
        for file, names in self.inputs.items():
            key = "\n".join([*tools, *options, *flags[file], *map(describe, names)]).replace(str(Path.cwd()), ".")
            self.entries[file] = directory / f"{hashlib.sha256(key.encode()).hexdigest()}.passed"

    def has_passed(self, file: Path) -> bool:
        if passed := file in self.entries and self.entries[file].exists():
            self.entries[file].touch()
        return passed

    def add(self, file: Path) -> None:
        # If an input was edited during the run, clang-tidy may have read other text than was hashed.
        if file in self.entries and all(os.path.getmtime(name) < self.started for name in self.inputs[file]):
            self.entries[file].touch()
