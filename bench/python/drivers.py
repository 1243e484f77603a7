"""The benchmark's operations, written for each client. Every operation checks its result.

A driver imports its library itself, so that a process loads only the client that it measures.
"""
import json
import socket
from base64 import b64encode

HOST = "127.0.0.1"
VALUE = b"v" * 256
LISTED = [(b"list/%04d" % n, VALUE) for n in range(1000)]
LISTED_AS_TEXT = [(key.decode(), value) for key, value in LISTED]  # the SDK decodes keys
KEY = LISTED[0][0]
WATCHED = b"watched"
REVISIONS = range(2, 10_002)  # of WATCHED, on a new server
LOCK_TTL = 3600  # the peers leave a lease behind for each lock, which must not expire during another client's round


class AsyncSdk:
    def __init__(self, port: int, names: list[str]) -> None:
        from conclave_sdk import AsyncClient
        self.client = AsyncClient(f"http://{HOST}:{port}")
        self.locks = {name: self.client.mutex(name) for name in names}
        self.close = self.client.close

    async def get(self, _: str) -> None:
        found = await self.client.get(KEY)
        assert found and found.value == VALUE

    async def put(self, name: str) -> None:
        await self.client.put(name, VALUE)

    async def lock(self, name: str) -> None:
        async with self.locks[name]:
            pass

    async def list(self, _: str) -> None:
        assert [(kv.key, kv.value) for kv in await self.client.get_prefix(b"list/")] == LISTED_AS_TEXT

    async def watch(self, _: str) -> None:
        async with self.client.watch(WATCHED, start_revision=REVISIONS[0]) as watch:
            events = aiter(watch)
            for revision in REVISIONS:
                kv = (await anext(events)).kv
                assert kv.key and kv.value == VALUE and kv.mod_revision == revision


class Sdk:
    def __init__(self, port: int, names: list[str]) -> None:
        from conclave_sdk import Client
        self.client = Client(f"http://{HOST}:{port}")
        self.locks = {name: self.client.mutex(name) for name in names}
        self.close = self.client.close

    def get(self, _: str) -> None:
        found = self.client.get(KEY)
        assert found and found.value == VALUE

    def put(self, name: str) -> None:
        self.client.put(name, VALUE)

    def lock(self, name: str) -> None:
        with self.locks[name]:
            pass

    def list(self, _: str) -> None:
        assert [(kv.key, kv.value) for kv in self.client.get_prefix(b"list/")] == LISTED_AS_TEXT

    def watch(self, _: str) -> None:
        with self.client.watch(WATCHED, start_revision=REVISIONS[0]) as watch:
            events = iter(watch)
            for revision in REVISIONS:
                kv = next(events).kv
                assert kv.key and kv.value == VALUE and kv.mod_revision == revision


class Aetcd:
    def __init__(self, port: int, names: list[str]) -> None:
        import aetcd  # type: ignore[import]
        self.client = aetcd.Client(HOST, port, options={"grpc.enable_http_proxy": 0})
        self.locks = {name: self.client.lock(name.encode(), LOCK_TTL) for name in names}
        self.close = self.client.close

    async def get(self, _: str) -> None:
        assert (await self.client.get(KEY)).value == VALUE

    async def put(self, name: str) -> None:
        await self.client.put(name.encode(), VALUE)

    async def lock(self, name: str) -> None:
        async with self.locks[name]:
            pass

    async def list(self, _: str) -> None:
        assert [(kv.key, kv.value) for kv in await self.client.get_prefix(b"list/")] == LISTED

    async def watch(self, _: str) -> None:
        watch = await self.client.watch(WATCHED, start_revision=REVISIONS[0])
        events = aiter(watch)
        for revision in REVISIONS:
            kv = (await anext(events)).kv
            assert kv.key and kv.value == VALUE and kv.mod_revision == revision
        await watch.cancel()


class Etcd3gw:
    """Each thread has its own client, because a shared one keeps only 10 connections open."""

    def __init__(self, port: int, names: list[str]) -> None:
        import etcd3gw  # type: ignore[import]
        self.clients = {name: etcd3gw.client(HOST, port, api_path="/v3/") for name in names}
        self.locks = {name: client.lock(name, LOCK_TTL) for name, client in self.clients.items()}
        for client in self.clients.values():
            client.session.trust_env = False  # saves a search for proxy settings in every request

    def close(self) -> None:
        for client in self.clients.values():
            client.session.close()

    def get(self, name: str) -> None:
        assert self.clients[name].get(KEY) == [VALUE]

    def put(self, name: str) -> None:
        self.clients[name].put(name, VALUE)

    def lock(self, name: str) -> None:
        with self.locks[name]:
            pass

    def list(self, name: str) -> None:
        assert [(kv["key"], value) for value, kv in self.clients[name].get_prefix("list/")] == LISTED

    def watch(self, name: str) -> None:
        events, cancel = self.clients[name].watch(WATCHED, start_revision=REVISIONS[0])
        for revision in REVISIONS:
            kv = next(events)["kv"]
            assert kv["key"] and kv["value"] == VALUE and int(kv["mod_revision"]) == revision
        cancel()


class Floor:
    """Sends prebuilt requests on one blocking socket, and does not decode the responses."""

    def __init__(self, port: int, names: list[str]) -> None:
        def request(method: str, **fields: bytes) -> bytes:
            body = json.dumps({field: b64encode(value).decode() for field, value in fields.items()})
            return f"POST /v3/kv/{method} HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

        [name] = map(str.encode, names)
        self.read, self.write = request("range", key=KEY), request("put", key=name, value=VALUE)
        self.delete = request("deleterange", key=name)
        self.encoded_value = b64encode(VALUE)
        self.socket = socket.create_connection((HOST, port))
        self.close = self.socket.close

    def call(self, request: bytes) -> bytes:
        self.socket.sendall(request)
        response = self.socket.recv(4096)  # the server sends a small response in one segment
        assert response.startswith(b"HTTP/1.1 200") and response.endswith(b"}"), response
        return response

    def get(self, _: str) -> None:
        assert self.encoded_value in self.call(self.read)

    def put(self, _: str) -> None:
        self.call(self.write)

    def lock(self, _: str) -> None:
        self.call(self.write)
        self.call(self.delete)


DRIVERS: dict[str, type] = {"AsyncClient": AsyncSdk, "Client": Sdk, "aetcd": Aetcd, "etcd3gw": Etcd3gw, "floor": Floor}
