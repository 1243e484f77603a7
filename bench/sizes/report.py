"""Collects the figures of one run, checks their bounds, and compares runs of different scale."""
import os
import time
from dataclasses import dataclass, field
from pathlib import Path

from workloads.servers import Member

STARTED = time.monotonic()
GROWTH_TOLERANCE = 1.5  # single runs on a shared disk vary by this much
SHORTEST_SECONDS = 1.0  # shorter times are mostly fixed delays and noise


def say(text: str) -> None:
    print(f"[{time.monotonic() - STARTED:6.1f} s] {text}", flush=True)


def cpu_seconds(member: Member) -> float:
    fields = Path(f"/proc/{member.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mb(member: Member) -> float:
    return member.proc_value("status", "VmHWM") * 1024 / 1e6


def reset_peak(member: Member) -> None:
    Path(f"/proc/{member.process.pid}/clear_refs").write_text("5")


def term(members: list[Member]) -> int:
    return max(int(member.call("maintenance/status")["raftTerm"]) for member in members)


@dataclass(frozen=True)
class Figure:
    value: float
    unit: str
    linear: bool  # must grow at most in proportion to the scale

    def __str__(self) -> str:
        return f"{self.value:,.{0 if self.value >= 100 or self.value == int(self.value) else 2}f} {self.unit}".rstrip()


@dataclass
class Report:
    scale: float
    figures: dict[str, Figure] = field(default_factory=dict)
    missed: list[str] = field(default_factory=list)

    def add(self, name: str, value: float, unit: str = "", limit: float | None = None, linear: bool = False) -> None:
        figure = self.figures[name] = Figure(value, unit, linear)
        say(f"{name}: {figure}")
        if limit is not None and value > limit:
            self.missed.append(f"scale {self.scale:g}: {name} is {figure}, over the limit of {limit:g}")


def compare(reports: list[Report]) -> list[str]:
    """Prints a Markdown table with the ratio of the largest scale to the smallest. Returns the missed bounds."""
    small, large = reports[0], reports[-1]
    missed = [text for report in reports for text in report.missed]
    print("\n| Figure | " + " | ".join(f"Scale {report.scale:g}" for report in reports) + " | Ratio |")
    print("|---" * (len(reports) + 2) + "|")
    for name, first in small.figures.items():
        last = large.figures.get(name)
        ratio = f"{last.value / first.value:.1f}" if last and first.value and large is not small else ""
        print(f"| {name} | " + " | ".join(str(report.figures.get(name, "")) for report in reports) + f" | {ratio} |")
        base = max(first.value, SHORTEST_SECONDS) if first.unit == "s" else first.value
        if last and first.linear and last.value > GROWTH_TOLERANCE * base * large.scale / small.scale:
            missed.append(f"{name} grows faster than the scale: from {first} to {last}")
    return missed
