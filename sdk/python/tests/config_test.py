import queue
import sys
import threading

import pytest
from conclave_sdk import Client, Closed, Code, Error, Release

from cluster import eventually


def workers(values):
    return int(values["workers"])


def test_a_rejected_change_keeps_the_last_good_value_and_logs_no_value(client, caplog):
    changes, rejections = queue.Queue(), queue.Queue()
    client.put("app/workers", "\ufeff4\r\n")
    config = client.config("app/", parse=workers, on_change=changes.put, on_rejected=rejections.put)
    client.put("app/workers", 'password: hunter2 "' + "ü" * 200)  # int() quotes only a part of it
    eventually(lambda: "app/: ValueError in config_test.py" in caplog.text, 30, "the rejection")
    assert "hunter2" in str(rejections.get(timeout=30))
    assert config.value == 4 and "hunter2" not in caplog.text
    client.put("app/workers", "8")
    assert changes.get(timeout=30) == 8 == config.value and changes.empty()


def test_without_a_valid_set_it_raises_from_the_exception(client):
    with pytest.raises(Error, match="KeyError") as failed:
        client.config("app/", parse=workers, timeout=2)
    assert failed.value.code == Code.INVALID_ARGUMENT and isinstance(failed.value.__cause__, KeyError)


@pytest.mark.parametrize("adoption", [True, False])
def test_a_prefix_without_a_slash_excludes_its_neighbours(client, adoption):
    client.put("app/workers", "1")
    client.put("app-eu/workers", "2")
    assert client.config("app", parse=dict, adoption=adoption).value == {"workers": "1"}


def test_deleting_all_keys_keeps_the_values(client):
    client.put("app/workers", "4")
    rejections, changes = queue.Queue(), queue.Queue()
    config = client.config("app/", parse=dict, on_rejected=rejections.put)
    client.config("app/", parse=dict, on_change=changes.put, allow_empty=True)
    client.delete("app/workers")
    assert rejections.get(timeout=30).code == Code.FAILED_PRECONDITION
    assert (config.value, changes.get(timeout=30)) == ({"workers": "4"}, {})


def test_large_and_binary_values(client):
    values = {f"k{i}": bytes([i, 255]) * 300_000 for i in range(3)}
    for name, value in values.items():
        client.put("app/" + name, value)
    loaded = client.config("app/", parse=dict).value
    assert {name: text.encode(errors="surrogateescape") for name, text in loaded.items()} == values


def test_canaries_are_taken_by_label_and_aborted_with_the_reason(client, ctl):
    def publish(value, *flags, code=0):
        return ctl("config", "publish", "app/", "--set", f"workers={value}", "--wait", *flags, code=code)

    client.put("app/workers", "1")
    north, south = (client.config("app/", parse=workers, labels={"zone": zone}) for zone in ("north", "south"))
    publish(2)
    assert "ValueError in config_test.py" in publish("many", "--canary-label", "zone=north", code=1)
    publish(3, "--canary-label", "zone=north")
    assert (north.value, north.release, south.value) == (3, Release(3, canary=True, drift=False), 2)
    ctl("config", "abort", "app/")
    eventually(lambda: north.value == 2, 30, "the live release")


@pytest.mark.parametrize("options", [{}, {"report_messages": True}])
def test_the_message_of_an_exception_reaches_the_cluster_only_on_request(client, ctl, caplog, options):
    def parse(values):
        if values["workers"] == "many":
            raise ValueError("input_value={'password': 'hunter2'}")

    ctl("config", "publish", "app/", "--set", "workers=1")
    rejections = queue.Queue()
    client.config("app/", parse=parse, on_rejected=rejections.put, **options)
    with client.watch("/config-releases/", prefix=True) as watch:
        ctl("config", "publish", "app/", "--set", "workers=many", "--wait", "--canary", "100", code=1)
        client.put("/config-releases/end", "")
        written = ""
        while (event := watch.next(timeout=30)).kv.key != "/config-releases/end":
            written += event.kv.text
    for text in (written, ctl("config", "history", "app/")):
        assert "ValueError in config_test.py, line " in text
        assert ("hunter2" in text) == bool(options)
    assert "hunter2" in str(rejections.get(timeout=30)) and "hunter2" not in caplog.text


def test_the_cache_file_serves_a_start_during_an_outage(client, server, tmp_path):
    client.put("app/workers", "4")
    client.config("app/", parse=workers, cache_file=tmp_path / "app.json")
    client.close()
    server.kill()
    with Client(timeout=1) as late:
        assert late.config("app/", parse=workers, cache_file=tmp_path / "app.json").value == 4


def test_callbacks_may_fail_use_the_client_and_close_it(client, other, caplog):
    closed = threading.Event()

    def changed(value):
        client.put("seen", str(value))
        if value == 2:
            sys.exit(1)
        client.close()
        closed.set()

    other.put("app/workers", "1")
    config = client.config("app/", parse=workers, on_change=changed)
    other.put("app/workers", "2")
    eventually(lambda: "on_change raised" in caplog.text, 30, "the exception is logged")
    other.put("app/workers", "3")
    assert closed.wait(30) and other.get("seen").text == "3"
    with pytest.raises(Closed):
        _ = config.value


def test_closing_during_parse_reports_no_rejection(client, other):
    parsing, finish = threading.Event(), threading.Event()

    def slow(values):
        if values:
            parsing.set()
            finish.wait()

    with other.watch("/config-releases/", prefix=True) as reports:
        with client.config("app/", parse=slow):
            other.put("app/k", "v")
            assert parsing.wait(30)
        finish.set()
        while not (event := reports.next(timeout=30)).deleted:
            assert "rejected" not in event.kv.text


def test_a_coroutine_function_is_refused(client):
    async def changed(value):
        pass

    with pytest.raises(TypeError, match="on_change must be a plain function"):
        client.config("app/", parse=dict, on_change=changed)
