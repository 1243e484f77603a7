"""Registration and discovery."""
import gc
import math
import queue
import re
import threading

import pytest
from conclave_sdk import Client, Code, DeadlineExceeded, Error, Health, RegistrationState

from cluster import eventually


def test_a_registration_has_the_defaults_and_drains_on_exit(client, other):
    with other.watch("/services/", prefix=True) as records, other.discover("orders") as orders:
        with client.register("orders", "::1", 8080, tags=["blue"], metadata={"a": "ä"}) as registration:
            assert registration.state == RegistrationState.REGISTERED
            (instance,) = eventually(lambda: orders.instances, 30, "the instance")
            assert (instance.id, instance.host_port, instance.weight, instance.usable) == (
                registration.id, "[::1]:8080", 100, True)
            assert (instance.tags, instance.metadata, orders.staleness) == (["blue"], {"a": "ä"}, 0)
            registration.set_weight(7)
            registration.set_metadata({"b": "2"})
            eventually(lambda: [(i.weight, i.metadata) for i in orders.instances] == [(7, {"b": "2"})], 30, "changes")
        assert other.get_prefix("/services/") == []
        history = []
        while not (event := next(records)).deleted:
            history.append('"draining":true' in event.kv.text)
        assert (history[0], history[-1]) == (False, True)


def test_a_registration_lasts_without_a_reference_until_its_client_closes(client, other):
    client.register("orders", "127.0.0.1", 8080)
    gc.collect()
    client.put("round", "trip")
    assert [i.usable for i in other.discover("orders").instances] == [True]
    client.close()
    assert other.get_prefix("/services/") == []


def test_the_health_check_sets_the_level(client):
    state, unblocked = {"result": True}, threading.Event()

    def check():
        unblocked.wait()
        return state["result"]

    unblocked.set()
    client.register("orders", "127.0.0.1", 8080, check=check, check_interval=0.01, check_timeout=0.5,
                    report_messages=True)
    orders = client.discover("orders")

    def reaches(health, reason):
        eventually(lambda: [(i.health, i.health_reason) for i in orders.instances] == [(health, reason)], 30, reason)

    reaches(Health.PASSING, "")
    state.clear()
    reaches(Health.CRITICAL, "KeyError: 'result'")
    state["result"] = Health.WARNING
    reaches(Health.WARNING, "")
    state["result"] = "ok"
    reaches(Health.CRITICAL, "the health check returned 'ok'")
    state["result"] = True
    reaches(Health.PASSING, "")
    unblocked.clear()
    reaches(Health.CRITICAL, "the health check has not returned within 0.5 s")
    unblocked.set()
    reaches(Health.PASSING, "")


@pytest.mark.parametrize(("check", "reason"), [
    (lambda: int("hunter2"), r"ValueError in service_test\.py, line \d+"),
    (lambda: "postgres://app:hunter2@db", "the health check returned an object of type str"),
    (lambda: False, "the health check returned False"),
])
def test_a_failed_health_check_publishes_no_message_or_value(client, check, reason):
    client.register("orders", "127.0.0.1", 8080, check=check)
    (instance,) = client.discover("orders").instances
    assert instance.health == Health.CRITICAL and re.fullmatch(reason, instance.health_reason)


def test_picks_avoid_an_instance_that_keeps_failing(client):
    for name in "ab":
        client.register("orders", "127.0.0.1", 8080, id=name, version="2")
    client.register("orders", "127.0.0.1", 8080, id="filtered", version="1")
    orders = client.discover("orders", version="2")

    def picked():
        with orders.pick() as instance:
            return instance.id

    assert {picked() for _ in range(4)} == {"a", "b"}
    for _ in range(3):
        with pytest.raises(ConnectionError), orders.pick(exclude=["b"]):
            raise ConnectionError
    assert {picked() for _ in range(4)} == {"b"}
    with pytest.raises(Error) as none, client.discover("missing").pick():
        pass
    assert none.value.code == Code.UNAVAILABLE


def test_starting_during_an_outage(client, server, tmp_path):
    cache = tmp_path / "orders.json"
    with client.discover("orders", cache_file=cache), client.register("orders", "127.0.0.1", 1, id="cached"):
        saved = eventually(lambda: "cached" in (text := cache.read_text()) and text, 30, "the cache file")
    cache.write_text(saved)
    server.kill()
    with Client(timeout=0.5) as late:
        assert [i.id for i in late.discover("orders", cache_file=cache, timeout=30).instances] == ["cached"]
        with pytest.raises(DeadlineExceeded) as kept:  # its traceback must not keep the registration alive
            late.register("orders", "127.0.0.1", 2, id="failed")
        patient = late.register("orders", "127.0.0.1", 3, id="patient", wait=False)
        orders = late.discover("orders", wait=False)
        assert (patient.state, orders.staleness) == (RegistrationState.REGISTERING, math.inf)
        server.start()
        eventually(lambda: [i.id for i in orders.instances] == ["patient"], 60, "only the waiting registration")
        assert "not registered yet" in kept.value.message


def test_a_callback_gets_each_list_without_a_reference_to_the_view(client, other, caplog):
    lists = queue.Queue()

    def changed(instances):
        lists.put([instance.id for instance in instances])
        raise KeyError

    client.discover("orders", on_change=changed)
    gc.collect()
    assert lists.get(timeout=30) == []
    other.register("orders", "127.0.0.1", 1, id="one")
    assert lists.get(timeout=30) == ["one"] and "on_change raised" in caplog.text
    client.close()
    eventually(lambda: "conclave-discovery" not in [t.name for t in threading.enumerate()], 30, "its thread ends")
