"""A worker of stalled_test.py: Patroni's etcd3 client in the cycle of a primary, without PostgreSQL."""
import itertools
import os
import time

from patroni.dcs import get_dcs
from patroni.dcs.etcd3 import Etcd3
from patroni.version import __version__

ENDPOINTS = os.environ["ENDPOINTS"].split(",")


def cycle(dcs: Etcd3, number: int) -> None:
    cluster = dcs.get_cluster()
    assert cluster.leader.name == "primary", "the leader key is lost"
    assert dcs.update_leader(*([] if __version__.startswith("3.0.") else [cluster]), number), "update_leader failed"
    assert dcs.touch_member({"role": "primary", "xlog_location": number}), "touch_member failed"
    # Patroni adds its own writes to its cache, unless they bypass call_rpc() like this one.
    client = dcs._client
    key = "L3NlcnZpY2Uvb3JkZXJzL2NvbmZpZw=="  # /service/orders/config
    written = client.api_execute("/v3/kv/put", "POST", {"key": key, "value": "e30="})["header"]["revision"]
    deadline = time.monotonic() + 5
    while (client._kv_cache.get(key) or {}).get("mod_revision") != written:
        assert time.monotonic() < deadline, "the watch is silent"
        time.sleep(0.01)


def main() -> None:
    dcs = get_dcs({"scope": "orders", "name": "primary", "ttl": int(os.environ["TTL"]), "loop_wait": 1, "retry_timeout": 10,
                   "etcd3": {"hosts": ENDPOINTS}})
    dcs.get_cluster()
    dcs._client.set_base_uri(f"http://{ENDPOINTS[0]}")  # it begins with a random member
    assert dcs.attempt_to_acquire_leader()
    print(dcs.leader_path, flush=True)
    for number in itertools.count(1):
        try:
            cycle(dcs, number)
            print("ok", flush=True)
        except Exception as error:  # noqa: BLE001 (any failure counts)
            print(repr(error), flush=True)
        time.sleep(dcs.loop_wait)


main()
