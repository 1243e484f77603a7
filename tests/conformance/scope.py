"""Expands the variables and the request notation of a case."""
import re
import secrets
from typing import Any

from corpus import CaseError
from server import b64

URL_SAFE = str.maketrans("+/", "-_")


def hex_id(decimal: str) -> str:
    return f"{int(decimal) % 2**64:x}"


class Scope:
    """The variables of one run of a case."""

    def __init__(self, revision: str) -> None:
        nonce = secrets.token_hex(4)
        self.variables = {"P": f"p{nonce}/", "PEND": f"p{nonce}0", "R": revision}
        self.id_names: dict[str, str] = {}  # lease or member ID -> variable
        self.sent_ids: set[str] = set()

    def get(self, name: str) -> str:
        if name not in self.variables:
            raise CaseError(f"variable {name} is not set")
        return self.variables[name]

    def evaluate(self, expression: str) -> str:
        """Evaluates NAME, NAME+1, NAME-1, hex(NAME) or key:TEXT."""
        if expression.startswith("key:"):
            return b64(self.get("P") + expression.removeprefix("key:"))
        if match := re.fullmatch(r"hex\((\w+)\)", expression):
            return hex_id(self.get(match[1]))
        if match := re.fullmatch(r"(\w+)\s*([+-])\s*(\d+)", expression):
            return str(int(self.get(match[1])) + int(match[2] + match[3]))
        return self.get(expression)

    def substitute(self, text: str) -> str:
        return re.sub(r"\$\{([^{}]+)\}", lambda match: self.evaluate(match[1]), text)

    def expand(self, node: Any) -> Any:
        if isinstance(node, dict):
            return {key: self.expand(value) for key, value in node.items()}
        if isinstance(node, list):
            return self.expand_list(node)
        return self.expand_string(node) if isinstance(node, str) else node

    def expand_list(self, items: list[Any]) -> list[Any]:
        expanded = []
        for item in items:
            if isinstance(item, dict) and set(item) == {"repeat", "item"}:
                for index in range(item["repeat"]):
                    self.variables["I"] = f"{index:04d}"
                    expanded.append(self.expand(item["item"]))
            else:
                expanded.append(self.expand(item))
        return expanded

    def expand_string(self, text: str) -> str | int:
        kind, _, rest = text.partition(":")
        if kind in ("b64", "b64url", "b64raw", "b64urlraw"):
            encoded = b64(self.substitute(rest))
            if "url" in kind:
                encoded = encoded.translate(URL_SAFE)
            return encoded.rstrip("=") if "raw" in kind else encoded
        if kind == "hex":
            return b64(bytes.fromhex(rest))
        if kind == "num":
            return int(self.substitute(rest))
        if kind == "fill":
            count, _, character = rest.partition(":")
            return b64(character * int(count))
        return self.substitute(text)

    def capture(self, name: str, path: str, response: Any) -> None:
        """Sets a variable to the value at a dotted path in the response."""
        node, parts = response, path.split(".")
        try:
            for part in parts:
                node = node[int(part)] if isinstance(node, list) else node[part]
        except (LookupError, TypeError, ValueError) as error:
            raise CaseError(f"cannot capture {name}: no {path} in {response!s:.300}") from error
        self.variables[name] = str(node)
        if parts[-1] in ("ID", "lease"):
            self.id_names.setdefault(str(node), name)
