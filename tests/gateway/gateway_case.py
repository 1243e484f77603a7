"""A test class with one member and one gateway."""
import json
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from cluster import Member, eventually
from ctl_harness import TIMEOUT, ClusterTest
from gateway_harness import Gateway, Response


def until(condition: Callable[[], Any]) -> None:
    eventually(condition, TIMEOUT, "the expected state")


def put_record(member: Member, service: str, name: str, **fields: object) -> None:
    member.put(f"/services/{service}/{name}", json.dumps({"v": 1, "address": "10.0.0.1", "port": 80, **fields}), timeout=TIMEOUT)


def ids(response: Response) -> list[str]:
    return [entry["Service"]["ID"] for entry in response.json]


def block(gateway: Gateway, path: str, **headers: str) -> Future[Response]:
    """Returns once the gateway holds a blocking query for the next change. `path` has a query string."""
    index, before = gateway.get(path, **headers).consul_index, gateway.metric("blocked_queries")
    future = ThreadPoolExecutor(1).submit(gateway.get, f"{path}&index={index}", **headers)
    until(lambda: gateway.metric("blocked_queries") > before)
    return future


class GatewayTest(ClusterTest):
    options: tuple[str, ...] = ()
    gateway: Gateway
    member: Member

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.member = next(iter(cls.cluster))
        cls.gateway = cls.enterClassContext(Gateway(cls.ctl, *cls.options))

    def refused(self, response: Response, status: int, text: str) -> None:
        self.assertEqual((response.status, text in response.text), (status, True), response.text)
