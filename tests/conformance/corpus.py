"""Reads and writes the case files, one per topic."""
import json
from pathlib import Path
from typing import Any

Json = dict[str, Any]
LINE_WIDTH = 110


class CaseError(Exception):
    """A case is invalid or cannot continue."""


def load_topic(directory: Path, topic: str) -> list[Json]:
    path = directory / f"{topic}.json"
    try:
        cases = json.loads(path.read_text(encoding="utf-8")).get("cases")
    except (OSError, ValueError) as error:
        raise CaseError(f"cannot read topic {topic}: {error}") from error
    if not cases:
        raise CaseError(f"{path} has no cases")
    for case in cases:
        if not case.get("steps"):
            raise CaseError(f"case {topic}/{case['name']} has no steps")
    return cases


def save_topic(directory: Path, topic: str, cases: list[Json]) -> None:
    (directory / f"{topic}.json").write_text(pretty({"topic": topic, "cases": cases}) + "\n", encoding="utf-8")


def pretty(node: Any, indent: int = 0) -> str:
    """Formats JSON, keeping short values on one line."""
    flat = json.dumps(node, ensure_ascii=False)
    if not isinstance(node, (dict, list)) or not node or len(flat) + indent <= LINE_WIDTH:
        return flat
    if isinstance(node, dict):
        items = [f"{pretty(key)}: {pretty(value, indent + 2)}" for key, value in node.items()]
    else:
        items = [pretty(value, indent + 2) for value in node]
    margin = " " * indent
    body = ",\n".join(f"{margin}  {item}" for item in items)
    return f"{flat[0]}\n{body}\n{margin}{flat[-1]}"
