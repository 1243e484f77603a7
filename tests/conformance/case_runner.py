"""Runs the steps of one case."""
import json
import re
import signal
import time
from contextlib import suppress
from http.client import HTTPException
from typing import Any

from case_server import CaseServer
from comparison import apply_step_options, differences, sort_list
from corpus import CaseError, Json
from http_target import HttpTarget, Stream, content_type
from normalizer import Normalizer
from scope import Scope

READ_SECONDS = 8
RESTART_SIGNALS = {"kill": signal.SIGKILL, "term": signal.SIGTERM}


def parse_body(text: str) -> tuple[str, Any]:
    """Returns ("json", value), ("lines", values) or ("text", text)."""
    with suppress(ValueError):
        return "json", json.loads(text)
    lines = [line for line in text.split("\n") if line.strip()]
    if len(lines) > 1:
        with suppress(ValueError):
            return "lines", [json.loads(line) for line in lines]
    return "text", text


def events_of(messages: list[Json]) -> list[Json]:
    return [event for message in messages for event in (message.get("result") or {}).get("events", [])]


def collect(stream: Stream, step: Json) -> list[Json]:
    messages: list[Json] = []
    count, events = step.get("count"), step.get("events")
    deadline = time.monotonic() + step.get("timeout", READ_SECONDS)
    while (count is None or len(messages) < count) and (events is None or len(events_of(messages)) < events):
        line = stream.take(deadline - time.monotonic())
        if line is None:
            break
        messages.append(json.loads(line))
    if "quiet" in step:
        line = stream.take(step["quiet"])
        while line is not None:
            messages.append(json.loads(line))
            line = stream.take(0.1)
    return messages


class CaseRunner:
    def __init__(self, server: CaseServer) -> None:
        self.server = server
        self.target = self.connect()
        self.streams: dict[str, Stream] = {}
        status, _, text = self.target.request("POST", "/v3/kv/range", b'{"key":"AA=="}', {})
        if status != 200:
            raise CaseError(f"cannot read the revision: HTTP {status} {text:.200}")
        self.scope = Scope(json.loads(text)["header"]["revision"])

    def connect(self) -> HttpTarget:
        return HttpTarget(self.server.port)

    def run(self, steps: list[Json], record: bool) -> list[str]:
        """Returns the report of the first failed step, or an empty list if all steps pass."""
        try:
            for number, step in enumerate(steps, 1):
                if problems := self.check(step, record):
                    self.remove_leases()
                    return [f"step {number} {step.get('request') or step.get('read') or ''}", *problems]
            return []
        finally:
            for stream in self.streams.values():
                stream.close()

    def check(self, step: Json, record: bool) -> list[str]:
        try:
            observed = self.perform(step)
        except (CaseError, OSError, HTTPException, ValueError) as error:
            return [f"{type(error).__name__}: {error}"]
        if observed is None:
            return []
        if record:
            step["expect"] = observed
        return list(differences(step.get("expect", {}), observed))

    def perform(self, step: Json) -> Json | None:
        """Returns the normalized response, or None for a step without one."""
        if "sleep" in step:
            time.sleep(step["sleep"])
        elif "restart" in step:
            self.server.kill(RESTART_SIGNALS[step["restart"]])
            self.server.start()
            self.target = self.connect()  # a gRPC channel would be in reconnect backoff
        elif "open" in step:
            self.streams[step["open"]] = self.target.open(*self.build_request(step))
        elif "close" in step:
            self.streams.pop(step["close"]).close()
        elif "read" in step:
            return self.read(step)
        else:
            return self.exchange(step)
        return None

    def build_body(self, step: Json) -> bytes | None:
        if "raw" in step:
            body = self.scope.substitute(step["raw"])
        elif "bodies" in step:
            body = "\n".join(json.dumps(self.scope.expand(message)) for message in step["bodies"])
        elif "body" in step:
            body = json.dumps(self.scope.expand(step["body"]))
        else:
            return None
        self.scope.sent_ids.update(re.findall(r'"(?:ID|lease|memberID)"\s*:\s*"?(-?\d+)', body))
        return body.encode()

    def build_request(self, step: Json) -> tuple[str, str, bytes | None, dict[str, str]]:
        method, path = self.scope.substitute(step["request"]).split(" ", 1)
        headers = {name: self.scope.substitute(value) for name, value in step.get("headers", {}).items()}
        return method, path, self.build_body(step), {"Content-Type": "application/json", **headers}

    def exchange(self, step: Json) -> Json:
        method, path, body, headers = self.build_request(step)
        status, response, text = self.target.request(method, path, body, headers)
        observed: Json = {"status": status, "type": content_type(response)}
        if "check_headers" in step:
            observed["headers"] = {name: response.getheader(name) for name in step["check_headers"]}
        kind, value = parse_body(text)
        if "contains" in step:
            observed["contains"] = {pattern: any(re.search(pattern, line) for line in text.split("\n"))
                                    for pattern in step["contains"]}
        elif kind == "text":
            text = text.replace(self.scope.get("P"), "${P}")
            observed["text"] = sorted(text.split("\n")) if step.get("sort_lines") else text
        else:
            self.capture(step, value if kind == "json" else value[0])
            observed[kind] = apply_step_options(step, self.normalize(path, value))
        return observed

    def read(self, step: Json) -> Json:
        stream = self.streams[step["read"]]
        messages = collect(stream, step)
        if messages:
            self.capture(step, messages[0])
        observed: Json = {"status": stream.head[0], "type": stream.head[1]} if stream.head else {}
        if "events" in step:  # servers may group events into messages differently
            return {**observed, "events": self.normalize(stream.path, events_of(messages))}
        messages = self.normalize(stream.path, messages)
        if "keep_last" in step:
            messages = messages[-step["keep_last"]:]
        observed["messages"] = apply_step_options(step, sort_list(messages) if step.get("unordered") else messages)
        if "count" not in step:
            observed["ended"] = stream.ended
        return observed

    def normalize(self, path: str, response: Any) -> Any:
        return Normalizer(self.scope, self.server.identity, path).walk(response)

    def capture(self, step: Json, response: Any) -> None:
        for name, path in step.get("capture", {}).items():
            self.scope.capture(name, path, response)

    def remove_leases(self) -> None:
        """A lease left by a failed case would change the revision during a later case when it expires."""
        with suppress(OSError, HTTPException, ValueError):
            for lease in self.scope.sent_ids.union(self.scope.id_names):
                self.server.post("/v3/lease/revoke", {"ID": lease})
