"""Computes a container's command line and variables as the kubelet does."""
import base64
import re
from collections.abc import Mapping

from accounts import Json

ENTRYPOINT = ["conclave"]


def resolve(container: Json, metadata: Json, config_maps: Mapping[str, Json],
            secrets: Mapping[str, Json] | None = None) -> tuple[list[str], dict[str, str]]:
    variables: dict[str, str] = {}

    def expand(text: str) -> str:
        return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables[found[1]] if found[1] else "$", text)

    for variable in container["env"]:
        match variable:
            case {"value": value}:
                variables[variable["name"]] = expand(value)
            case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
                variables[variable["name"]] = metadata[path.removeprefix("metadata.")]
            case {"valueFrom": {"configMapKeyRef": {"name": name, "key": key, "optional": True}}}:
                if key in config_maps.get(name, {}):
                    variables[variable["name"]] = config_maps[name][key]
            case {"valueFrom": {"secretKeyRef": {"name": name, "key": key, "optional": optional}}} if secrets:
                if key in secrets[name]["data"] or not optional:
                    variables[variable["name"]] = base64.b64decode(secrets[name]["data"][key]).decode()
            case _:
                raise AssertionError(f"unsupported variable: {variable}")
    return [expand(word) for word in container.get("command", ENTRYPOINT) + container.get("args", [])], variables
