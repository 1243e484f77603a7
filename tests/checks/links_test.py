"""Checks that links.py reports each kind of problem, and nothing else."""
import subprocess
import sys
import tempfile
from pathlib import Path

DOCS = "docs"  # Keeps the check of the repository from finding the paths below.
FILES = {
    f"{DOCS}/README.md": "[a](a.md#the-x-flag) [a](a.md#the-x-flag-1) [b](adr) [c](https://example.com/c.md) `[d](code)`",
    f"{DOCS}/a.md": "# The `x` flag\n## The `x` flag\n```sh\n# comment\n[e](code)\n```\n[f](#comment) ![g](gone.png)",
    f"{DOCS}/adr/1.md": "[two\nlines](../a.md#gone)",
    f"{DOCS}/orphan.md": "[itself](orphan.md)",
    "sdk/README.md": f"[h](../{DOCS}/orphan.md)\n\n[i]: gone.md",
    "sdk/x.cc": f'// {DOCS}/gone.md, "The x flag" in {DOCS}/a.md, "Gone" in {DOCS}/a.md, https://example.com/{DOCS}/j.md',
    "build/README.md": "[k](gone.md)",
}

with tempfile.TemporaryDirectory() as root:
    for name, text in FILES.items():
        Path(root, name).parent.mkdir(parents=True, exist_ok=True)
        Path(root, name).write_text(text)
    done = subprocess.run([sys.executable, Path(__file__).with_name("links.py"), root],
                          capture_output=True, text=True, check=False)
assert done.returncode == 1, done
assert done.stderr.splitlines() == [
    f"{DOCS}/a.md: broken link #comment",
    f"{DOCS}/a.md: broken link gone.png",
    f"{DOCS}/adr/1.md: broken link ../a.md#gone",
    "sdk/README.md: broken link gone.md",
    f"sdk/x.cc: cannot find {DOCS}/gone.md",
    f'sdk/x.cc: cannot find "Gone" in {DOCS}/a.md',
    f"{DOCS}/orphan.md: not reachable from the index",
], done.stderr
