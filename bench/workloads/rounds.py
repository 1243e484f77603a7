"""Repeats measurements in alternating rounds, and marks those that a hypervisor disturbed."""
import os
import statistics
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

Results = dict[str, tuple[float, str, float]]  # of one run: each row's value, unit and steal time
Table = dict[str, dict[str, Any]]  # each row's unit, and its rounds, steal times and median by server
NOISY_STEAL = 0.1


def cpu_ticks() -> tuple[int, int]:
    """Returns the CPU time that the hypervisor has withheld from this machine (steal time), and the total."""
    ticks = [int(field) for field in Path("/proc/stat").read_text().split()[1:9]]
    return ticks[-1], sum(ticks)


def steal_since(before: tuple[int, int]) -> float:
    stolen, total = (end - begin for begin, end in zip(before, cpu_ticks(), strict=True))
    return stolen / max(total, 1)


def alternate(units: dict[str, str], servers: Collection[str], rounds: int, run: Callable[[str], Results]) -> Table:
    """Alternates between the servers, so that background load affects all of them.

    `units` names the rows that exist even if every run fails. A server that lacks a round gets the median None.
    """
    def empty_row(unit: str) -> dict[str, Any]:
        return {"unit": unit, "rounds": {server: [] for server in servers}, "steal": {server: [] for server in servers}}

    table = {name: empty_row(unit) for name, unit in units.items()}
    for _ in range(rounds):
        for server in servers:
            os.sync()  # keeps the cost of freeing the previous server's files out of this run
            for name, (value, unit, steal) in run(server).items():
                table.setdefault(name, empty_row(unit))["rounds"][server].append(value)
                table[name]["steal"][server].append(round(steal, 3))
    for row in table.values():
        row["median"] = {server: statistics.median(values) if len(values) == rounds else None
                         for server, values in row["rounds"].items()}
    return table


def noise_warning(row: dict[str, Any]) -> str:
    steal = max((share for shares in row["steal"].values() for share in shares), default=0)
    return f"  noisy: up to {steal:.0%} steal time" if steal >= NOISY_STEAL else ""
