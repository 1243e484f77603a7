"""Mistakes that Python reports by default, at the caller's line."""
import re
import warnings

import pytest
from conclave_sdk import Client


def warned_lines(errors):
    """The source lines that Python printed below the RuntimeWarnings about app.py."""
    return re.findall(r"app\.py:\d+: RuntimeWarning: .*\n +(.*)", errors)


@pytest.mark.parametrize("mistake", [
    "client.campaign('jobs/a', 'me')",
    "if client.lock('jobs/a', timeout=0): pass",
    "kept = client.lock('jobs/a')",
    "other = sdk.AsyncClient(timeout=30); await other.lock('jobs/a')",
    "other = sdk.AsyncClient(timeout=30); await other.campaign('jobs/a', 'me')",
])
def test_a_dropped_hold_warns_at_the_line_that_acquired_it(run_python, tmp_path, mistake):
    # Not in __main__, for which Python shows more warnings. Without the collector, a reference cycle fails the test.
    (tmp_path / "app.py").write_text(f"""
import conclave_sdk as sdk
async def main():
    client = sdk.Client(timeout=30)
    {mistake}
    kept = None
""")
    errors = run_python("import app, asyncio, gc; gc.disable(); asyncio.run(app.main())").stderr
    assert warned_lines(errors) == [mistake], errors
    assert re.search("RuntimeWarning: .* stays held .* `with` block", errors)


def test_holds_that_end_in_another_way_cause_no_warning(run_python):
    done = run_python("""
        from conclave_sdk import Client, Put
        with Client(timeout=30) as client:
            with client.lock("a"), client.campaign("e", "me"):
                pass
            client.lock("a").unlock()
            client.lock("a").commit_and_unlock(Put("k", "v"))
            client.campaign("e", "me").resign()
            until_close = client.lock("a")
        del until_close
        until_exit = Client().lock("a")
        """)
    assert "Warning" not in done.stderr


@pytest.mark.parametrize("kind", ["Client", "AsyncClient"])
@pytest.mark.parametrize(("option", "variable"), [("key_prefix", "CONCLAVE_KEY_PREFIX"), ("user", "CONCLAVE_USER"),
                                                  ("password_file", "CONCLAVE_PASSWORD_FILE")])
def test_an_empty_option_warns_if_its_variable_is_set(run_python, tmp_path, monkeypatch, kind, option, variable):
    (tmp_path / "password").write_text("secret")
    monkeypatch.setenv("CONCLAVE_KEY_PREFIX", "team/")
    monkeypatch.setenv("CONCLAVE_USER", "alice")
    monkeypatch.setenv("CONCLAVE_PASSWORD_FILE", "password")
    mistake = f"client = {kind}({option}='')"
    (tmp_path / "app.py").write_text(f"from conclave_sdk import {kind}\n{mistake}\n")
    errors = run_python("import app").stderr
    assert warned_lines(errors) == [mistake], errors
    assert variable in errors


def test_an_empty_prefix_keeps_the_prefix_of_the_environment(other, monkeypatch):
    monkeypatch.setenv("CONCLAVE_KEY_PREFIX", "team/")
    with pytest.warns(RuntimeWarning, match="key_prefix"):
        client = Client(key_prefix="", timeout=30)
    with client, client.lock("a"):
        assert (len(other.get_prefix("team/a/")), len(other.get_prefix("a/"))) == (1, 0)


def test_an_empty_option_is_silent_if_its_variable_is_empty_or_unset(server, monkeypatch):
    monkeypatch.setenv("CONCLAVE_KEY_PREFIX", "")
    monkeypatch.delenv("CONCLAVE_USER", raising=False)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        Client(key_prefix="", user="").close()


def test_a_lock_that_cleanup_code_drops_warns(client):
    try:
        raise SystemExit
    except SystemExit:
        with pytest.warns(RuntimeWarning, match="no longer refers"):
            client.lock("a")
