#!/usr/bin/env python3
"""guide_test.py PAGE COMPILER...: compiles the C++ examples of PAGE (docs/use/sdk.md) and its subpages (docs/use/sdk/*.md).

All examples form one translation unit, so the SDK headers are parsed once. The first is a complete program and is
compiled unchanged. Each later one gets its own namespace and may rely on that program's includes. Diagnostics refer to
the lines of the pages.
"""

import re
import subprocess
import sys
from pathlib import Path

EXAMPLE = re.compile(r"^```cpp\n(.*?)^```$", re.MULTILINE | re.DOTALL)
ANY_CPP_FENCE = re.compile(r"(```|~~~) *(cpp|c\+\+|cxx|cc)", re.IGNORECASE)
INCLUDE = re.compile(r"^#include .*", re.MULTILINE)
EXAMPLES_MIN = 20


def examples(page):
    text = page.read_text(encoding="utf-8")
    matches = list(EXAMPLE.finditer(text))
    if len(matches) != len(ANY_CPP_FENCE.findall(text)):
        sys.exit(f"{page}: every C++ example must be an unindented ```cpp block")
    for match in matches:
        line = text.count("\n", 0, match.start(1)) + 1
        yield f'#line {line} "{page}"\n{match[1]}'


def main(overview, *compiler):
    pages = [Path(overview), *sorted(Path(overview).with_suffix("").rglob("*.md"))]
    found = [example for page in pages for example in examples(page)]
    if len(found) < EXAMPLES_MIN:
        sys.exit(f"{overview} and its subpages have {len(found)} C++ examples; expected at least {EXAMPLES_MIN}")
    unit = [found[0]]
    for number, example in enumerate(found[1:]):
        unit += [*INCLUDE.findall(example), f"namespace example_{number} {{", INCLUDE.sub("", example), "}\n"]
    done = subprocess.run([*compiler, "-fsyntax-only", "-x", "c++", "-"], input="\n".join(unit).encode(), check=False)
    if done.returncode == 0:
        print(f"{len(found)} examples compile")
    return done.returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
