"""What tools and people see of the package."""
import dataclasses
import importlib.metadata
import inspect
import pickle
from unittest.mock import AsyncMock, create_autospec

import conclave_sdk
from conclave_sdk import AsyncClient, Client, KeyValue


def public(kind):
    return {name: member for name, member in inspect.getmembers(kind)
            if not name.startswith("_") and (inspect.isfunction(member) or isinstance(member, property))}


def test_the_version_is_that_of_the_wheel():
    assert conclave_sdk.__version__ == importlib.metadata.version("conclave-sdk")


def test_every_public_member_has_a_docstring():
    kinds = [kind for name in conclave_sdk.__all__ if inspect.isclass(kind := getattr(conclave_sdk, name))]
    assert [(kind, name) for kind in kinds for name, member in public(kind).items() if not member.__doc__] == []


def test_each_asyncio_class_has_the_calls_of_its_blocking_class():
    def parameters(function):
        return list(inspect.signature(function).parameters.values())[1:] if inspect.isfunction(function) else None

    for name in (name for name in conclave_sdk.__all__ if name.startswith("Async")):
        twin = getattr(conclave_sdk, name)
        for call, member in public(getattr(conclave_sdk, name[5:])).items():
            expected = str(parameters(member)).replace("Leadership], object]", "AsyncLeadership], collections.abc.Awaitable[object]]")
            assert str(parameters(getattr(twin, call))) == expected, (name, call)
    assert parameters(AsyncClient.__init__) == parameters(Client.__init__)
    assert [isinstance(create_autospec(kind).get, AsyncMock) for kind in (Client, AsyncClient)] == [False, True]


def test_reprs_show_the_name_and_state_but_no_secret(client):
    client.put("p/password", "hunter2")
    mutex = client.mutex("a")
    with mutex as lock, Client("127.0.0.1:1", user="me", password="hunter2") as unused:
        shown = [unused, mutex, lock, client.config("p/", parse=dict), client.register("s", "::1", 1, id="one"),
                 client.discover("s"), client.observe("e"), client.watch("k"), client.queue("q")]
        assert list(map(repr, shown)) == [
            "<Client '127.0.0.1:1' unused>", "<Mutex 'a' held=1>", f"<Lock 'a' held token={lock.token}>",
            "<Config 'p/' release=0 staleness=0>", "<Registration 's' id='one' REGISTERED>",
            "<Discovery 's' instances=1 staleness=0>", "<LeaderView 'e' leader=None>", "<Watch 'k' open>",
            "<WorkQueue 'q'>"]
    assert repr(lock) == "<Lock 'a' closed>"


def test_results_are_ordinary_dataclasses(client):
    revision = client.put("k", "v")
    stored = client.get("k")
    assert {stored} == {KeyValue("k", b"v", revision, revision, 1, 0)}
    assert dataclasses.replace(stored, version=2).version == 2
    assert pickle.loads(pickle.dumps(client.get_prefix("k"))) == [stored]
    assert pickle.loads(b"cconclave_sdk.kv\nKeyValue\n.") is KeyValue  # as 0.3.0 names it
