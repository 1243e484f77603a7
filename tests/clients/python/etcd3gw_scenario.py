"""PyPI's etcd3gw while members come and go (../settings.py starts it; ../../etcd3gw has each of its calls). It knows one
member: not the one that may be killed."""

import os
import queue
import threading
import time
import unittest

import etcd3gw

SECONDS = 20


def again(call, *arguments):
    """While a leader is elected a call may fail."""
    end = time.monotonic() + SECONDS
    while True:
        try:
            return call(*arguments)
        except etcd3gw.exceptions.Etcd3Exception:
            assert time.monotonic() < end, "%s(%s) fails for %d s" % (call.__name__, arguments, SECONDS)
            time.sleep(0.05)


def connect():
    host, port = os.environ["ENDPOINTS"].split(",")[-1].split(":")
    if "TLS_CA" not in os.environ:
        return etcd3gw.client(host=host, port=int(port), timeout=5)
    client = etcd3gw.client(host=host, port=int(port), timeout=5, protocol="https", ca_cert=os.environ["TLS_CA"],
                            cert_cert=os.environ["TLS_CERT"], cert_key=os.environ["TLS_KEY"])
    client.session.trust_env = False  # REQUESTS_CA_BUNDLE would override ca_cert
    if "AUTH_USER" in os.environ:  # etcd3gw has no login call
        login = {"name": os.environ["AUTH_USER"], "password": os.environ["AUTH_PASSWORD"]}
        client.session.headers["Authorization"] = client.post(client.get_url("/auth/authenticate"), json=login)["token"]
    return client


def main():
    client = connect()
    assert len(client.members()) == os.environ["ENDPOINTS"].count(",") + 1
    events, cancel = client.watch_prefix("gw/watched/")
    seen = queue.Queue()
    threading.Thread(target=lambda: [seen.put(event) for event in events], daemon=True).start()
    client.put("gw/watched/a", "before")
    assert seen.get(timeout=SECONDS)["kv"]["value"] == b"before"
    lease = client.lease(ttl=30)
    client.put("gw/leased", "here", lease=lease)
    lock = client.lock("gw", ttl=30)
    assert lock.acquire() and not client.lock("gw", ttl=30).acquire()

    print("ready", flush=True)
    input()
    again(client.put, "gw/probe", "x")

    client.put("gw/watched/a", "after")
    assert seen.get(timeout=SECONDS)["kv"]["value"] == b"after"
    cancel()
    assert lock.is_acquired() and lock.refresh() == 30 and lock.release()
    assert client.get("gw/leased") == [b"here"]
    assert 0 < lease.ttl() <= 30
    lease.revoke()
    assert client.get("gw/leased") == []
    if "TLS_CA" in os.environ:
        with unittest.TestCase().assertRaises(etcd3gw.exceptions.Etcd3Exception) as refused:
            client.get("private")
        assert "permission denied" in refused.exception.detail_text


if __name__ == "__main__":
    main()
