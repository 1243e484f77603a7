#!/usr/bin/env python3
"""refused_test.py COMPILER FLAGS...: refused.cc has an error at each line marked `refused`, and at no other."""
import os, re, subprocess, sys

source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "refused.cc")
with open(source) as f:
    marked = {number for number, line in enumerate(f, 1) if line.rstrip().endswith("// refused")}
assert marked, f"{source} has no line marked `refused`"
many = ["-ferror-limit=0"] if "clang" in sys.argv[1] else ["-fmax-errors=0"]
run = subprocess.run([*sys.argv[1:], "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-Wno-narrowing", *many,
                      "-fsyntax-only", source],
                     capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"})
# An error inside a template is told with the line that asked for it.
told = re.compile(re.escape(source) + r":(\d+):\d+: .*(?:error:|required from here|requested here)")
found = {int(line) for line in told.findall(run.stderr)}
if found != marked:
    sys.exit(f"accepted: lines {sorted(marked - found)}; refused, but not marked: {sorted(found - marked)}\n{run.stderr}")
print(f"{len(marked)} mistakes refused")
