"""Layers and secrets, with both clients."""
import asyncio
import queue
import threading
import traceback
from contextlib import ExitStack

import pytest
from conclave_sdk import AsyncClient, Code, Error

from cluster import eventually
from encryption.age_keys import AgeKey, reveals

SECRET = "marked-s3cret-7f2a"


@pytest.fixture
def key(tmp_path):
    return AgeKey(tmp_path / "app.key")


@pytest.fixture(params=["blocking", "asyncio"])
def open_config(request, client):
    """Calls `config` of a Client, or of an AsyncClient whose loop runs on another thread."""
    if request.param == "blocking":
        yield client.config
        return

    def call(function, *arguments, **options):
        async def awaited():
            return await function(*arguments, **options)

        return asyncio.run_coroutine_threadsafe(awaited(), loop).result(60)

    def awaitable(callback):
        async def run(argument):
            callback(argument)

        return run

    def config(prefix, **options):
        callbacks = {name: awaitable(value) for name, value in options.items() if name.startswith("on_")}
        return call(async_client.config, prefix, **options | callbacks)

    loop, async_client = asyncio.new_event_loop(), AsyncClient(timeout=30)
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    with ExitStack() as stack:
        stack.callback(loop.close)
        stack.callback(thread.join)
        stack.callback(loop.call_soon_threadsafe, loop.stop)
        stack.callback(call, async_client.close)
        yield config


def refuse_bad(values):
    if "bad" in values:
        raise ValueError(f"{values} or {values['token'].encode().hex()}")
    return values


def test_documents_merge_and_a_secret_is_laid_over_them(client, open_config, key):
    changes = queue.Queue()
    client.put("common/app.yaml", "db: {host: a, pool: 1}\nzones: [1, 2]")
    client.put("common/app.toml", "[db]\nhost = 'a'")
    client.put("eu/app.yaml", "db: {host: b}\nzones: [3]")
    client.put("app/app.yaml", "db: {pool: 2, password: none}")
    client.put("app/app.toml", "db.pool = 2")
    client.put("app/app.yaml.age", key.encrypt(f"db: {{password: {SECRET}}}"))
    config = open_config("app", parse=dict, inherits=iter(["common", "eu/"]), identity_file=key.path, on_change=changes.put)
    assert config.value.keys() == {"app.yaml", "app.toml"}
    assert config.value["app.yaml"] == f"db:\n  host: b\n  pool: 2\n  password: {SECRET}\nzones:\n  - 3\n"
    assert config.value["app.toml"].strip() == '[db]\nhost = "a"\npool = 2'
    client.put("eu/app.yaml", "{}")
    assert "host: a" in changes.get(timeout=30)["app.yaml"]


@pytest.mark.parametrize("inherits", ["common/", b"common/", ""])
def test_one_string_is_not_a_list_of_layers(open_config, inherits):
    with pytest.raises(TypeError, match="inherits must be a collection of strings"):
        open_config("app/", parse=dict, inherits=inherits)


@pytest.mark.parametrize("prefix", ["app/", "app€"])
def test_each_rejection_is_reported_once(client, open_config, key, tmp_path, prefix):
    events, own = queue.Queue(), prefix.removesuffix("/") + "/"
    client.put("common/app.yaml", "a: 1")
    client.put(own + "token.age", key.encrypt(SECRET))
    config = open_config(prefix, parse=refuse_bad, inherits=["common/"], identity_file=key.path, on_change=events.put,
                         on_rejected=events.put)

    def rejection_of(name, value, repaired):
        """The next event after the rejection must be the repair."""
        before = config.value
        client.put(own + name, value)
        rejection = events.get(timeout=30)
        assert config.value == before
        client.put(own + name, repaired)
        assert isinstance(events.get(timeout=30), dict)
        return rejection

    wrong_key = rejection_of("token.age", AgeKey(tmp_path / "other.key").encrypt("x"), key.encrypt("next"))
    assert wrong_key.code == Code.PERMISSION_DENIED and f"{own}token.age: cannot decrypt it" in str(wrong_key)
    malformed = rejection_of("app.yaml", "a: [", "a: 2")
    assert malformed.code == Code.INVALID_ARGUMENT and f"{own}app.yaml: line" in str(malformed)
    client.put("common/bad", "")
    assert isinstance(events.get(timeout=30), ValueError)
    client.put(own + "app.yaml", "a: [")
    assert isinstance(events.get(timeout=30), Error) and events.empty()


def test_a_wrong_key_fails_the_start(client, open_config, key, tmp_path):
    rejections = []
    client.put("app/token.age", AgeKey(tmp_path / "other.key").encrypt(SECRET))
    with pytest.raises(Error, match="app/token.age: cannot decrypt it"):
        open_config("app/", parse=dict, identity_file=key.path, on_rejected=rejections.append, timeout=2)
    assert [error.code for error in rejections] == [Code.PERMISSION_DENIED]
    with pytest.raises(Error, match="no identity is given"):
        open_config("app/", parse=dict, timeout=2)
    with pytest.raises(Error, match="identity_file"):
        open_config("app/", parse=dict, identity_file=tmp_path / "missing.key")


@pytest.mark.parametrize("report_messages", [False, True])
def test_no_log_report_or_traceback_has_the_plain_text(client, open_config, ctl, key, caplog, tmp_path, report_messages):
    def reraise(argument):
        raise argument if isinstance(argument, Exception) else RuntimeError(argument)

    ctl("config", "publish", "common/", "--set", "size=1")
    ctl("config", "publish", "app/", "--set", f"token={SECRET}", "--encrypt-to", key.recipient)
    options = {"parse": refuse_bad, "inherits": ["common/"], "identity_file": key.path, "on_change": reraise,
               "on_rejected": reraise, "report_messages": report_messages}
    open_config("app/", cache_file=tmp_path / "cache", **options)
    with client.watch("/config-releases/", prefix=True) as watch:
        seen = ctl("config", "publish", "common/", "--set", "size=2", "--wait")
        for layer in ("common/", "app/"):
            refused = ctl("config", "publish", layer, "--set", "bad=1", "--wait", "--canary", "100", code=1)
            assert "ValueError in config_layers_test.py, line " in refused
            seen += refused + ctl("config", "history", layer)
        client.put("app/bad", "1")
        with pytest.raises(Error, match="ValueError in config_layers_test.py") as failed:
            open_config("app/", timeout=2, **options)
        client.put("/config-releases/end", "")
        while (event := watch.next(timeout=30)).kv.key != "/config-releases/end":
            seen += event.kv.text
    eventually(lambda: caplog.text.count("on_rejected raised ValueError") == 4, 30, "all rejections are logged")
    assert "on_change raised RuntimeError" in caplog.text
    for text in (seen, caplog.text, "".join(traceback.format_exception(failed.value)), (tmp_path / "cache").read_bytes()):
        assert not reveals(text, SECRET) and not reveals(text, SECRET.encode().hex())
