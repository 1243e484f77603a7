"""Fails if a declared test belongs to no stage of `.ci/run full` and is not a long test: stages_test.py SOURCE_DIRECTORY.

The real scripts run in a temporary directory, where builds are only configured and tests are only listed.
"""
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

COMPILERS = "" if shutil.which("clang++-22") else "-DCMAKE_C_COMPILER=cc -DCMAKE_CXX_COMPILER=c++"  # .ci/run installs Clang
REPLACEMENTS = {
    "install-deps": "",
    "lint": "",
    "build": f'[ -e "$1.log" ] || cmake --preset "$1" {COMPILERS} >"$1.log"',
    # ctest does not list the tests of other CONFIGURATIONS, so the declarations come from its input.
    "run-tests": 'find "$1" -name CTestTestfile.cmake -exec cat {} + >>declarations\n'
                 'ctest --show-only=json-v1 --test-dir "$@" >"$(mktemp selection.XXXXXX)"',
}


def mirror(source, root):
    for entry in source.iterdir():
        if entry.name in (".ci", "scripts"):
            shutil.copytree(entry, root / entry.name)
        elif entry.name != "build":
            (root / entry.name).symlink_to(entry)
    for name, text in REPLACEMENTS.items():
        (root / "scripts" / name).unlink()
        (root / "scripts" / name).write_text(f"#!/bin/sh -e\n{text}\n")
        (root / "scripts" / name).chmod(0o755)


def selected(root, *command):
    """Returns the properties of the tests that a command would run, by test name."""
    subprocess.run(command, cwd=root, check=True)
    tests = {}
    for file in root.glob("selection.*"):
        for test in json.loads(file.read_text())["tests"]:
            properties = {item["name"]: item["value"] for item in test.get("properties", [])}
            if not properties.get("DISABLED"):
                tests[test["name"]] = properties
        file.unlink()
    return tests


def main():
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        mirror(Path(sys.argv[1]).resolve(), root)
        default = selected(root, "scripts/test")
        covered = selected(root, ".ci/run", "full") | selected(root, "scripts/test", "--all", "-L", "^long$")
        declared = set(re.findall(r'^ *add_test\("([^"]+)"', (root / "declarations").read_text(), re.MULTILINE))
    assert default and declared >= covered.keys(), "cannot read the declared tests"

    problems = [f"{name} belongs to no stage" for name in sorted(declared - covered.keys())]
    required = {fixture for properties in default.values() for fixture in properties.get("FIXTURES_REQUIRED", [])}
    problems += [f"{name} sets up a fixture that the default run does not use" for name, properties in default.items()
                 if "FIXTURES_SETUP" in properties and required.isdisjoint(properties["FIXTURES_SETUP"])]
    print(f"{len(declared)} tests are declared")
    return "\n".join(f"ERROR: {problem}" for problem in problems) or 0


if __name__ == "__main__":
    sys.exit(main())
