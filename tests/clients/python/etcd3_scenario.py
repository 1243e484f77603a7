"""PyPI's etcd3, as its users use it (../settings.py starts it). It knows one member: not the one that may be killed."""

import io
import os
import queue
import threading
import time

import etcd3

SECONDS = 20


def again(call, *arguments):
    """While a leader is elected a call may fail."""
    end = time.monotonic() + SECONDS
    while True:
        try:
            return call(*arguments)
        except etcd3.exceptions.Etcd3Exception:
            assert time.monotonic() < end, "%s(%s) fails for %d s" % (call.__name__, arguments, SECONDS)
            time.sleep(0.05)


def keys(client):
    for name, value in ("a", "3"), ("b", "2"), ("c", "1"):
        client.put("py/" + name, value)
    value, about = client.get("py/a")
    assert (value, about.version, about.key) == (b"3", 1, b"py/a")
    assert client.get("py/none") == (None, None)
    assert [value for value, _ in client.get_prefix("py/", sort_order="ascend", sort_target="value")] == [b"1", b"2", b"3"]
    assert [about.key for _, about in client.get_range("py/b", "py/d")] == [b"py/b", b"py/c"]
    assert client.put("py/a", "4", prev_kv=True).prev_kv.value == b"3"
    assert client.put_if_not_exists("py/d", "0") and not client.put_if_not_exists("py/d", "1")
    assert client.replace("py/d", "0", "5") and not client.replace("py/d", "0", "6")
    of = client.transactions
    done, answers = client.transaction(compare=[of.value("py/a") == "4", of.version("py/none") == 0],
                                       success=[of.put("py/e", "x"), of.get("py/e")], failure=[of.delete("py/a")])
    assert done and answers[1][0][0] == b"x"
    assert client.delete("py/e") and not client.delete("py/e")
    assert client.delete_prefix("py/").deleted == 4


def upkeep(client):
    status = client.status()
    assert status.leader.id in [member.id for member in client.members] and status.db_size > 0
    assert client.hash() and not list(client.list_alarms())
    client.defragment()
    revision = client.put("py/a", "1").header.revision
    client.compact(revision)
    copy = io.BytesIO()
    client.snapshot(copy)
    assert len(copy.getvalue()) % 512 == 32, "a snapshot ends with a checksum of 32 bytes"


def main():
    host, port = os.environ["ENDPOINTS"].split(",")[-1].split(":")
    client = etcd3.client(host=host, port=int(port), timeout=5)
    keys(client)
    upkeep(client)

    events, cancel = client.watch_prefix("py/watched/")
    seen = queue.Queue()
    threading.Thread(target=lambda: [seen.put(event) for event in events], daemon=True).start()
    client.put("py/watched/a", "before")
    event = seen.get(timeout=SECONDS)
    assert isinstance(event, etcd3.events.PutEvent) and (event.key, event.value) == (b"py/watched/a", b"before")
    lease = client.lease(ttl=30)
    client.put("py/leased", "here", lease=lease)
    assert lease.keys == [b"py/leased"] and 0 < lease.remaining_ttl <= lease.granted_ttl == 30
    lock = client.lock("py", ttl=30)
    assert lock.acquire() and lock.is_acquired()
    assert not client.lock("py", ttl=30).acquire(timeout=0.2)

    print("ready", flush=True)
    input()
    again(client.put, "py/probe", "x")

    client.put("py/watched/a", "after")
    event = seen.get(timeout=SECONDS)
    assert event.value == b"after"
    client.delete("py/watched/a")
    assert isinstance(seen.get(timeout=SECONDS), etcd3.events.DeleteEvent)
    cancel()
    assert lock.is_acquired()
    assert lock.refresh()[0].TTL == 30
    assert lock.release()
    with client.lock("py", ttl=30) as other:
        assert other.is_acquired()
    assert client.get("py/leased")[0] == b"here"
    lease.revoke()
    assert client.get("py/leased")[0] is None


if __name__ == "__main__":
    main()
