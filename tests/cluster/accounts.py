"""Makes calls that must succeed on a test server, and creates users and roles."""
from typing import Any

from server import Server, b64, unb64

Json = dict[str, Any]
FAST_HASHES = ["--bcrypt-cost", "4"]


def password(user: str) -> str:
    return f"password-of-{user}"


def span(key: str, end: str = "") -> Json:
    return {"key": b64(key), "range_end": b64(end)}


def prefix(text: str) -> Json:
    return span(text, text[:-1] + chr(ord(text[-1]) + 1))


def call(server: Server, path: str, /, *, timeout: float = 30, **request: Any) -> Json:
    status, response = server.post(f"/v3/{path}", request, timeout=timeout)
    assert status == 200, f"{path}: {response}"
    return response


def values_below(server: Server, start: str) -> dict[str, str]:
    """The keys with this prefix and their values, in key order."""
    found = call(server, "kv/range", timeout=5, **prefix(start)).get("kvs", [])
    return {unb64(kv["key"]): unb64(kv.get("value", "")) for kv in found}


def add_user(server: Server, name: str, **permissions: Json) -> None:
    """Adds a user and a role of the same name, for example add_user(server, "app", read=prefix("app/"))."""
    call(server, "auth/role/add", name=name)
    for kind, keys in permissions.items():
        call(server, "auth/role/grant", name=name, perm={"permType": kind.upper(), **keys})
    call(server, "auth/user/add", name=name, password=password(name))
    call(server, "auth/user/grant", user=name, role=name)


def log_in(server: Server, user: str) -> str:
    return call(server, "auth/authenticate", name=user, password=password(user))["token"]


def act_as(user: str, *servers: Server) -> None:
    """Makes Server.post send this user's token."""
    for server in servers:
        server.headers["Authorization"] = log_in(server, user)


def enable_auth(*servers: Server) -> None:
    """Adds the user root and enables authentication. Server.post then acts as root."""
    add_user(servers[0], "root")
    call(servers[0], "auth/enable")
    act_as("root", *servers)
