"""Replaces the parts of a response that vary between correct servers with placeholders."""
import base64
import re
from typing import Any

from corpus import Json
from scope import Scope, hex_id

BYTES_FIELDS = {"key", "value", "range_end", "keys"}
REVISION_FIELDS = {"revision", "create_revision", "mod_revision", "compact_revision", "rev", "hash_revision"}
SIZE_FIELDS = {"dbSize", "dbSizeInUse", "dbSizeQuota", "raftIndex", "raftAppliedIndex", "remaining_bytes"}
TERM_FIELDS = {"raft_term", "raftTerm"}
MEMBER_FIELDS = {"member_id", "leader", "memberID"}
NUMBER_FIELDS = REVISION_FIELDS | SIZE_FIELDS | TERM_FIELDS | MEMBER_FIELDS | {"cluster_id", "ID", "lease"}
VERSION_FIELDS = {"version", "storageVersion", "etcdserver", "etcdcluster", "storage"}
USUAL_HEADER = {"cluster_id": "<cluster>", "member_id": "<member>", "raft_term": "<term>"}


def decode_canonical(text: str) -> bytes | None:
    """Decodes padded standard base64. Returns None for any other encoding."""
    try:
        raw = base64.b64decode(text, validate=True)
    except ValueError:
        return None
    return raw if base64.b64encode(raw).decode() == text else None


def abbreviate_header(header: Json) -> Json | str:
    others = dict(header)
    revision = others.pop("revision", "no revision")
    return f"<header {revision}>" if others == USUAL_HEADER and isinstance(revision, str) else header


class Normalizer:
    """`identity` holds the first cluster ID and member ID that the server reported. `path` is the request's."""

    def __init__(self, scope: Scope, identity: dict[str, str], path: str) -> None:
        self.scope, self.identity, self.path = scope, identity, path

    def walk(self, node: Any, field: str = "", parent: str = "", siblings: Json | None = None) -> Any:
        if isinstance(node, dict):
            normalized = {key: self.walk(value, key, field, node) for key, value in node.items()}
            return abbreviate_header(normalized) if field == "header" else normalized
        if isinstance(node, list):
            return [self.walk(value, field, parent, siblings) for value in node]
        if isinstance(node, str):
            return self.string(node, field, parent, siblings or {})
        return "<uint32>" if field == "hash" and type(node) is int and 0 <= node < 2**32 else node

    def string(self, text: str, field: str, parent: str, siblings: Json) -> str:
        if field in NUMBER_FIELDS:
            return self.positive_number(text, field) if re.fullmatch(r"[1-9]\d*", text) else text
        if field in VERSION_FIELDS and re.fullmatch(r"\d+\.\d+\.\d+([-+].*)?", text):
            return "<version>"
        if field == "TTL" and "grantedTTL" in siblings:
            granted = str(siblings["grantedTTL"])
            return "<ttl>" if text.isdigit() and granted.isdigit() and 0 < int(text) <= int(granted) else text
        if field == "token":
            return "<token>" if text else text
        if field == "blob":
            return "<blob>" if decode_canonical(text) else text
        if field in ("peerURLs", "clientURLs"):
            return "<url>" if "127.0.0.1:" in text else text
        if field in BYTES_FIELDS or (parent, field) == ("leader", "name"):
            return self.binary(text)
        if field in ("message", "cancel_reason"):
            return text.replace("\N{NO-BREAK SPACE}", " ")
        if "member" in self.identity:
            text = text.replace(self.identity["member"], "<member>")
        return text.replace(self.scope.get("P"), "${P}")

    def positive_number(self, number: str, field: str) -> str:
        if field in TERM_FIELDS:
            return "<term>"
        if field in SIZE_FIELDS:
            return "<int>"
        if field in REVISION_FIELDS:
            delta = int(number) - int(self.scope.get("R"))
            return f"${{R{delta:+d}}}" if delta else "${R}"
        if field == "cluster_id":
            return "<cluster>" if self.identity.setdefault("cluster", number) == number else "<other cluster>"
        if field in MEMBER_FIELDS or (field == "ID" and "/cluster/" in self.path):
            is_self = self.identity.setdefault("member", number) == number
            return "<member>" if is_self else self.name_id(number, "member")
        chosen_by_case = number in self.scope.sent_ids and number not in self.scope.id_names
        return number if chosen_by_case else self.name_id(number, "lease")

    def name_id(self, number: str, kind: str) -> str:
        """Names server-chosen IDs in order of appearance: lease1, lease2 and so on."""
        names = self.scope.id_names
        if number not in names:
            names[number] = f"{kind}{1 + sum(name.startswith(kind) for name in names.values())}"
            self.scope.variables[names[number]] = number
        return f"${{{names[number]}}}"

    def binary(self, encoded: str) -> str:
        """Converts a bytes field to the request notation."""
        raw = decode_canonical(encoded)
        if raw is None:
            return encoded
        try:
            text = raw.decode()
        except UnicodeDecodeError:
            return f"hex:{raw.hex()}"
        if len(text) > 64 and len(set(text)) == 1:
            return f"fill:{len(text)}:{text[0]}"
        text = text.replace(self.scope.get("P"), "${P}").replace(self.scope.get("PEND"), "${PEND}")
        for number, name in self.scope.id_names.items():  # lock and election keys end with their lease ID
            suffix = f"/{hex_id(number)}"
            if text.endswith(suffix):
                text = f"{text.removesuffix(suffix)}/${{hex({name})}}"
        return f"b64:{text}"
