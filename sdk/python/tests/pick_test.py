"""The outcome of a call to a picked instance. Three failures in a row keep the instance out."""
import asyncio

import pytest


@pytest.fixture
def orders(client):
    for name in "ab":
        client.register("orders", "127.0.0.1", 8080, id=name, tags=["blue"], metadata={"rack": "7"})
    return client.discover("orders")


def in_rotation(orders):
    picked = set()
    for _ in range(4):
        with orders.pick() as instance:
            picked.add(instance.id)
    return picked


@pytest.mark.parametrize(("around", "inside"), [(0.01, None), (None, 0.01)], ids=["around the block", "in the block"])
def test_an_asyncio_timeout_is_a_failure(orders, around, inside):
    async def call():
        with orders.pick(exclude=["b"]):
            await asyncio.wait_for(asyncio.Event().wait(), inside)

    for _ in range(3):
        with pytest.raises(TimeoutError):
            asyncio.run(asyncio.wait_for(call(), around))
    assert in_rotation(orders) == {"b"}


def test_an_exception_after_a_stated_success_is_no_failure(orders):
    for _ in range(3):
        pick = orders.pick(exclude=["b"])
        with pytest.raises(KeyError), pick:
            pick.succeeded()
            raise KeyError("total")
    assert in_rotation(orders) == {"a", "b"}


def test_a_stated_failure_needs_no_exception(orders):
    for _ in range(3):
        pick = orders.pick(exclude=["b"])
        with pick:
            pick.failed()
    assert in_rotation(orders) == {"b"}


def test_a_stated_failure_and_its_exception_count_once(orders):
    for _ in range(2):
        pick = orders.pick(exclude=["b"])
        with pytest.raises(ConnectionError), pick:
            pick.failed()
            raise ConnectionError
    assert in_rotation(orders) == {"a", "b"}


def test_instances_are_hashable(orders, other):
    with orders.pick() as instance:
        assert len({instance, *orders.instances, *other.discover("orders").instances}) == 2
        assert (instance.tags, instance.metadata) == (["blue"], {"rack": "7"})


def test_an_instance_of_unknown_health_is_the_last_resort(client):
    def states(view):
        return [(i.usable, i.health_unknown, i.standby) for i in view.instances]

    client.put("/services/orders/a", '{"v": 1, "address": "127.0.0.1", "port": 1, "health_unknown": true}')
    assert states(client.discover("orders")) == [(True, True, False)]
    client.register("orders", "127.0.0.1", 8080, id="b")
    orders = client.discover("orders")
    assert states(orders) == [(False, True, True), (True, False, False)]
    assert in_rotation(orders) == {"b"}
    with orders.pick(exclude=["b"]) as instance:
        assert instance.id == "a"
