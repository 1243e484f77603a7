"""Fails if a test file is in no build target or ctest command: registered_test.py BUILD_DIRECTORY."""
import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
build = Path(sys.argv[1])
commands = json.loads((build / "compile_commands.json").read_text())
known = subprocess.check_output(["find", *(build / tree for tree in ("tests", "sdk", "bench")),
                                 "-name", "CTestTestfile.cmake", "-exec", "cat", "{}", "+"], text=True)
for source in (Path(command["file"]) for command in commands):
    known += source.read_text() if source.parent.name == "Unity" else f"{source}\n"

files = [str(path.relative_to(ROOT)) for tree in ("base", "server", "sdk", "tests")
         for path in (ROOT / tree).rglob("*_test.*") if path.suffix in (".cc", ".py", ".sh")]
assert files, "no test files found"
# These depend on the SDK transport or on an optional toolchain.
CONDITIONAL = re.compile("sdk/cpp/src/http/beast/|tests/clients/")
missing = [file for file in files if file not in known and not CONDITIONAL.match(file)]
assert not missing, f"never run: {missing}"
