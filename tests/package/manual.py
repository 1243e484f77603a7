"""Reads procedures from the manual, so that tests run the commands that operators run."""
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
Done = subprocess.CompletedProcess[str]


def commands_in(page: str, heading: str) -> list[str]:
    """The lines of the shell blocks between this heading and the next."""
    section = (ROOT / "docs" / page).read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    script = "".join(re.findall(r"```sh\n(.*?) *```", section, re.DOTALL))
    assert script, f"{page}: no commands under {heading}"
    return [" ".join(line.split()) for line in script.replace("\\\n", "").splitlines()]


def when_healthy(command: Callable[[], Done]) -> Done:
    """Waits as the manual says: a cluster refuses membership changes until its members have been connected for 5 s."""
    deadline = time.monotonic() + 20
    while "unhealthy cluster" in (done := command()).stderr and time.monotonic() < deadline:
        time.sleep(0.5)
    return done
