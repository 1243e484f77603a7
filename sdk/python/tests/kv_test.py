"""Keys, transactions, options and errors."""
import logging
import pickle

import pytest
from conclave_sdk import Client, Code, Compare, DeadlineExceeded, Delete, Error, Get, Outcome, Put

from certificates import Authority
from cluster import eventually
from server import Server


def test_keys_and_values_keep_their_bytes(client):
    first = client.put("a/größe", "grün")
    client.put(b"a/\xff\0", b"\0\xfe")
    client.put("a/empty", "")
    client.put("b", "outside")
    stored = client.get("a/größe")
    assert (stored.text, stored.create_revision, stored.mod_revision, stored.version) == ("grün", first, first, 1)
    listed = client.get_prefix("a/")
    assert [kv.value for kv in listed] == [b"", "grün".encode(), b"\0\xfe"]
    assert client.get(listed[2].key) == listed[2]
    assert client.get_prefix("a/", limit=1) == listed[:1]
    assert client.delete("a/", prefix=True) == 3
    assert client.get("a/größe") is None
    assert client.get("a/größe", revision=first) == stored
    assert client.get("b").text == "outside"


@pytest.mark.parametrize("odd", [b"", b"\xc3", b"\xff", "ö".encode(), b"\0"])
def test_a_long_list_has_the_same_keys_as_single_reads(client, odd):
    names = [b"a/%02d" % n + odd for n in range(40)]
    for n, name in enumerate(names):
        client.put(name, b"\0\xfe" * n, ttl=600 if n == 7 else None)
    revision = client.put(names[3], "again")
    expected = [client.get(name) for name in names]
    listed = client.get_prefix("a/")
    assert (listed, listed.revision, listed.more) == (expected, revision, False)
    assert [vars(kv) for kv in listed] == [vars(kv) for kv in expected]
    assert pickle.loads(pickle.dumps(listed[7])) == expected[7]
    first = client.get_prefix("a/", limit=20)
    assert first == expected[:20] and first.more
    both = Get("a/", prefix=True)
    assert client.commit(both, Get(names[0]), both).results == [expected, expected[:1], expected]


def test_a_key_with_a_ttl_expires(client):
    revision = client.put("k", "v", ttl=1)
    assert client.get("k", revision=revision).lease != 0
    eventually(lambda: client.get("k") is None, 30, "the key expires")


def test_a_transaction_runs_one_branch(client):
    def claim(worker):
        return client.commit(Put("job", worker), when=[Compare.missing("job")], otherwise=[Get("job")])

    won, lost = claim("one"), claim("two")
    assert won and won.results == [[]]
    assert not lost and lost.results[0][0].text == "one"
    assert not client.commit(Delete("job"), when=[Compare("job", "mod_revision", ">", won.revision)])
    assert not client.commit(Delete("job"), when=[Compare("job", "value", "!=", "one")])
    assert client.commit(Delete("job"), when=[Compare("job", "value", "==", "one"), Compare("job", "version", "<", 2)])
    assert client.get("job") is None


@pytest.mark.parametrize(("misuse", "kind", "message"), [
    (lambda c: c.put("k", 1), TypeError, "value must be str or bytes, not int"),
    (lambda c: c.get(None), TypeError, "key must be str or bytes"),
    (lambda c: c.get_prefix(None), TypeError, "prefix must be str or bytes"),
    (lambda c: c.watch(None, prefix=True), TypeError, "key must be str or bytes"),
    (lambda c: c.get("k", revision="1"), TypeError, "revision"),
    (lambda c: c.get("k", revision=2**70), ValueError, "revision is out of range"),
    (lambda c: c.get("k", timeout=float("nan")), ValueError, "NaN"),
    (lambda c: c.delete("", prefix=True), ValueError, "every key"),
    (lambda c: c.commit(Delete("", prefix=True)), ValueError, "every key"),
    (lambda c: c.commit([Put("k", "v")]), TypeError, "expected a Put"),
    (lambda c: c.commit(Delete("k"), when=[True]), TypeError, "expected a Compare"),
    (lambda c: c.commit(Delete("k"), when=[Compare("k", "value", "=", "v")]), ValueError, "cannot compare"),
    (lambda c: c.commit(Delete("k"), when=[Compare("k", "version", "==", "1")]), ValueError, "cannot compare"),
    (lambda c: c.register("s", "127.0.0.1", "80"), TypeError, "port"),
    (lambda c: c.register("s", "127.0.0.1", 80, tags="blue"), TypeError, "not one string"),
    (lambda c: c.register("s", "127.0.0.1", 80, tags={"a": "b"}), TypeError, "tags"),
    (lambda c: c.register("s", "127.0.0.1", 80, metadata=["a"]), TypeError, "metadata"),
    (lambda c: c.register("s", "127.0.0.1", 80, metadata={"a": 1}), TypeError, r"metadata\['a'\]"),
    (lambda c: c.register("s", "0.0.0.0", 80), Error, "address"),
    (lambda c: c.config("p/", parse=None), TypeError, "parse"),
    (lambda c: c.put("k", "v", ttl=1.5), ValueError, "ttl must be a positive, whole"),
    (lambda c: c.put("k", "v", ttl=1, lease=7), ValueError, "ttl and lease"),
    (lambda c: c.commit(Put("k", "v", lease="7")), TypeError, "lease must be"),
    (lambda c: c.mutex(["a", "b"]), TypeError, "name must be"),
    (lambda c: c.mutex("a", ""), ValueError, "is empty"),
    (lambda c: c.semaphore("s", 0), ValueError, "limit"),
    (lambda c: next(c.pages("k", size=0)), ValueError, "size"),
    (lambda c: Client(session_ttl=0), ValueError, "session_ttl"),
    (lambda c: Client([]), ValueError, "endpoints is empty"),
    (lambda c: Client("ftp://host"), Error, "ftp"),
    (lambda c: pickle.dumps(c), TypeError, "in each process"),
])
def test_bad_arguments_are_named_and_change_nothing(client, misuse, kind, message):
    revision = client.put("k", "v")
    with pytest.raises(kind, match=message):
        misuse(client)
    assert client.commit(Get("k")).revision == revision


def test_errors_carry_code_and_outcome(client, server):
    with pytest.raises(Error) as future:
        client.get("k", revision=99)
    assert (future.value.code, future.value.outcome) == (Code.OUT_OF_RANGE, Outcome.NEVER_WORKS)
    with pytest.raises(TimeoutError) as late:
        client.put("k", "v", timeout=-0.001)  # -1 ms would select the C SDK's default
    copy = pickle.loads(pickle.dumps(late.value))
    assert (type(copy), copy.code, copy.outcome) == (DeadlineExceeded, Code.DEADLINE_EXCEEDED, Outcome.NOTHING_HAPPENED)


def test_arguments_take_precedence_over_the_environment(client, server, monkeypatch):
    monkeypatch.setenv("CONCLAVE_ENDPOINTS", "not an endpoint")
    monkeypatch.setenv("CONCLAVE_KEY_PREFIX", "team/")
    with Client([f"127.0.0.1:{server.port}"]) as scoped:
        scoped.put("k", "v")
    assert client.get("team/k").text == "v"


def test_mutual_tls_and_passwords(programs, tmp_path, ctl):
    authority, secure = Authority(tmp_path), Server(programs / "conclave")
    secure.use_tls(authority)
    with secure:
        url, (cert, key) = f"https://127.0.0.1:{secure.port}", authority.anonymous
        flags = "--endpoints", url, "--cacert", authority.cert, "--cert", cert, "--key", key
        for command in (["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
            ctl(*flags, *command)
        tls = {"ca_file": tmp_path / "ca.crt", "cert_file": cert, "key_file": key}
        with Client(url, user="root", password="secret", **tls) as root:
            assert root.get("k", revision=root.put("k", "v")).text == "v"
        with Client(url, user="root", password="wrong", **tls) as intruder, pytest.raises(Error, match="password"):
            intruder.get("k")


def test_logs_go_to_logging_as_text(client, caplog, capfd):
    client.config("100%s/", parse=dict)
    record = eventually(lambda: next((r for r in caplog.records if '"100%s/"' in r.getMessage()), None), 30, "a line")
    assert (record.name, record.levelno) == ("conclave_sdk", logging.WARNING)
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize("key_prefix", [None, "team/"])
@pytest.mark.parametrize("prefix", [b"a/", b"a\xff", b"\xff", b""])
def test_pages_come_from_one_revision(other, key_prefix, prefix):
    with Client(key_prefix=key_prefix, timeout=30) as client:
        assert list(client.pages(prefix)) == [[]]
        other.put("z", "")
        revision = client.commit(Put("b", ""), *(Put(prefix + bytes([n]), "") for n in (1, 2, 128, 254, 255))).revision
        expected, seen = client.get_prefix(prefix), []
        for page in client.pages(prefix, size=2):
            assert len(page) <= 2 and page.revision == revision == expected.revision
            seen += page
            assert page.more == (seen != expected)
            page.clear()
            client.delete(expected[-1].key)
        assert seen == expected and len(seen) >= 5
