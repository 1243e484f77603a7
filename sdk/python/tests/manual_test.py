"""Runs the manual's examples."""
import re
from pathlib import Path

PAGE = Path(__file__).resolve().parents[3] / "docs/use/sdk-python.md"


def test_the_examples_run_in_order(script):
    examples = re.findall(r"```python\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    output, errors = script("".join(examples)).communicate(timeout=120)
    assert re.fullmatch(r"batch 10 with fencing token \d+\nno report is being written\none of at most three exports.*\n"
                        r"Leader\(value='host-1', token=\d+\)\nclaimed\njobs/1 b'me' False\n\['workers/1'\]\n"
                        r"deleted: True\nb'welcome'\ncalling 127.0.0.1:8081\n7\n", output), errors
