import pytest
from conclave_sdk import Code, Compare, Error, LockLost, Put

from cluster import eventually


def test_a_lease_deletes_its_keys_at_the_end_of_its_block(client):
    with client.lease(600) as lease:
        client.put("a", "", lease=lease)
        client.commit(Put("b", "", lease=lease.id))
        assert [kv.lease for kv in client.get_prefix("")] == [lease.id] * 2
        lease.refresh()
        assert 500 < lease.remaining() <= lease.ttl == 600
    assert client.get_prefix("") == []


def test_only_a_lease_with_keep_alive_follows_its_client(client, other):
    client.put("alive", "", lease=client.lease(4, keep_alive=True))
    client.put("long", "", lease=client.lease(600))
    short = client.lease(5)
    client.put("short", "", lease=short)
    eventually(lambda: client.get("short") is None, 30, "the plain lease expires")
    with pytest.raises(Error) as expired:
        short.refresh()
    assert expired.value.code == Code.NOT_FOUND and client.get("alive")
    short.revoke()
    client.close()
    assert [kv.key for kv in other.get_prefix("")] == ["long"]


def test_puts_with_a_ttl_keep_only_the_leases_that_they_use(client, ctl):
    def claim():
        return client.commit(Put("a", "", ttl=600), Put("b", "", ttl=600), Put("c", "", ttl=700),
                             when=iter([Compare.missing("a")]))

    assert claim() and not claim()
    with pytest.raises(LockLost), client.lock("lock") as lock:
        client.delete(lock.key)
        lock.commit(Put("d", "", ttl=600))
    a, b, c = (client.get(key).lease for key in "abc")
    assert a == b != c and "TTL(700s)" in ctl("lease", "timetolive", f"{c:x}")
    eventually(lambda: "found 3 leases" in ctl("lease", "list"), 30, "those two and the session")
