"""Compares a normalized response with the recorded one."""
import json
from collections.abc import Callable, Iterator
from typing import Any

from corpus import Json


def sort_list(node: Any) -> Any:
    return sorted(node, key=lambda item: json.dumps(item, sort_keys=True)) if isinstance(node, list) else node


def mask_unless_empty(node: Any) -> Any:
    return node if node in ("", None, [], {}) else "<any>"


def replace_at(node: Any, path: str, replace: Callable[[Any], Any]) -> Any:
    """Replaces the value at a dotted path, in every item of the lists along that path."""
    if isinstance(node, list):
        return [replace_at(item, path, replace) for item in node]
    field, _, rest = path.partition(".")
    if not isinstance(node, dict) or field not in node:
        return node
    return {**node, field: replace_at(node[field], rest, replace) if rest else replace(node[field])}


def apply_step_options(step: Json, response: Any) -> Any:
    for path in step.get("loose", []):
        response = replace_at(response, path, mask_unless_empty)
    for path in step.get("unordered_lists", []):
        response = replace_at(response, path, sort_list)
    return response


def brief(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 160 else text[:157] + "..."


def differences(expected: Any, actual: Any, path: str = "") -> Iterator[str]:
    if isinstance(expected, dict) and isinstance(actual, dict):
        for key in expected | actual:
            child = f"{path}.{key}" if path else key
            if key not in actual:
                yield f"{child}: missing, expected {brief(expected[key])}"
            elif key not in expected:
                yield f"{child}: unexpected {brief(actual[key])}"
            else:
                yield from differences(expected[key], actual[key], child)
    elif isinstance(expected, list) and isinstance(actual, list):
        if len(expected) != len(actual):
            yield f"{path}: {len(actual)} items, expected {len(expected)}"
        for index, (expected_item, actual_item) in enumerate(zip(expected, actual)):
            yield from differences(expected_item, actual_item, f"{path}[{index}]")
    elif type(expected) is not type(actual) or expected != actual:
        yield f"{path}: got {brief(actual)}, expected {brief(expected)}"
