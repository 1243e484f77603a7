"""A server with authentication enabled, and clients for both protocols. CONCLAVE_BIN names the server program."""
import json
import os
import unittest
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from accounts import FAST_HASHES, Json, add_user, enable_auth, log_in
from grpc_runner import METHODS
from grpc_target import GrpcTarget
from http_target import HttpTarget
from server import Server

PROGRAM = os.environ["CONCLAVE_BIN"]
PROTOCOLS = ("grpc", "json")
SECONDS = 30

# Outcomes of a call, as gRPC code and message.
Outcome = tuple[int, str]
OK = (0, "")
NO_USER = (3, "etcdserver: user name is empty")
BAD_LOGIN = (3, "etcdserver: authentication failed, invalid user ID or password")
DENIED = (7, "etcdserver: permission denied")
UNKNOWN_CLIENT = (9, "etcdserver: unknown client ID; the outcome of its unfinished writes is unknown. Register again")
BAD_TOKEN = (16, "etcdserver: invalid auth token")
CODE_NAMES = {NO_USER: "InvalidArgument", DENIED: "PermissionDenied", BAD_TOKEN: "Unauthenticated"}


def outcome_of(message: Json) -> Outcome:
    result = message.get("result", {})
    if result.get("canceled"):
        # A refused watch has etcd's text, which its Go client compares. A running watch has the plain message.
        form = "rpc error: code = {} desc = {}" if result.get("created") else "{1}"
        reasons = {form.format(name, refusal[1]): refusal for refusal, name in CODE_NAMES.items()}
        return reasons.get(result.get("cancel_reason", ""), (-1, str(result)))
    error = message.get("error", message)
    return error.get("code", 0), error.get("message", "")


class Call:
    def __init__(self, stream: Any) -> None:
        self.stream = stream

    def next(self) -> Json:
        line = self.stream.take(SECONDS)
        assert line is not None, f"{self.stream.path}: {'the call ended' if self.stream.ended else 'timed out'}"
        return json.loads(line)

    def close(self) -> None:
        self.stream.close()


class Client:
    """Takes the gateway's paths and messages on either protocol."""

    def __init__(self, server: Server, protocol: str, token: str = "") -> None:
        self.target = GrpcTarget(server.port, METHODS) if protocol == "grpc" else HttpTarget(server.port)
        self.headers = {"Authorization": token} if token else {}

    def open(self, path: str, *requests: Json) -> Call:
        body = "\n".join(json.dumps(request) for request in requests).encode()
        return Call(self.target.open("POST", path if path.startswith("/") else f"/v3/{path}", body, self.headers))

    def outcome(self, path: str, request: Json) -> Outcome:
        """For a streaming method, the outcome of its first response."""
        with closing(self.open(path, request)) as call:
            return outcome_of(call.next())


@contextmanager
def secured_server(*flags: str) -> Iterator[Server]:
    with Server(PROGRAM, [*FAST_HASHES, *flags]) as server:
        enable_auth(server)
        yield server


class SecuredTest(unittest.TestCase):
    """Gives each test a new server, on which accounts.call acts as root."""

    def setUp(self) -> None:
        self.server = self.enterContext(secured_server())

    def clients(self, user: str) -> list[Client]:
        return [Client(self.server, protocol, log_in(self.server, user)) for protocol in PROTOCOLS]

    def new_user(self, name: str, **permissions: Json) -> list[Client]:
        add_user(self.server, name, **permissions)
        return self.clients(name)

    def expect(self, clients: list[Client], path: str, request: Json, outcome: Outcome) -> None:
        self.assertEqual([client.outcome(path, request) for client in clients], [outcome] * len(clients),
                         f"{path} {request}")
