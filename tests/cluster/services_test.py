#!/usr/bin/env python3
"""What clients of etcd's services count on beyond single answers: places in the queue of a lock, snapshots that bring a
cluster back, reads that outlast their leader.

services_test.py PROGRAM [CASE...]
"""
import base64, hashlib, json, os, select, shutil, signal, subprocess, sys, threading, time

from cluster import Cluster, eventually
from server import Server, b64, unb64

SECONDS = 20  # upper limit of waits on a machine that is busy


def wait_for(what, check, seconds=SECONDS):
    return eventually(check, seconds, what, tolerated=())


def call(server, path, body):
    status, answer = server.post(path, body, timeout=SECONDS)
    assert status == 200, (path, answer)
    return answer


def keys(server, prefix):
    end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
    found = call(server, "/v3/kv/range", {"key": b64(prefix), "range_end": b64(end), "keys_only": True})
    return [unb64(kv["key"]) for kv in found.get("kvs", [])]


def lease(server, ttl=60):
    return call(server, "/v3/lease/grant", {"TTL": ttl})["ID"]


def begin(server, path, body):
    """A call whose answer is not waited for."""
    connection = server.connect(timeout=60)
    connection.request("POST", path, json.dumps(body))
    return connection


def answer(connection):
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def test_lock_is_handed_on_in_order_past_those_who_left(program):
    with Server(program) as server:
        held = call(server, "/v3/lock/lock", {"name": b64("m"), "lease": lease(server)})["key"]
        waiting = []
        for count in range(2, 8):
            waiting.append(begin(server, "/v3/lock/lock", {"name": b64("m"), "lease": lease(server)}))
            wait_for("its place", lambda: len(keys(server, "m/")) == count)
        for gone in (waiting.pop(0), waiting.pop(2), waiting.pop()):
            gone.close()
        wait_for("their keys are gone", lambda: len(keys(server, "m/")) == 4)
        for connection in waiting:
            assert not select.select([connection.sock], [], [], 0)[0], "another one still holds it"
            call(server, "/v3/lock/unlock", {"key": held})
            status, locked = answer(connection)
            assert status == 200, locked
            held = locked["key"]
            assert unb64(held) in keys(server, "m/")
        call(server, "/v3/lock/unlock", {"key": held})
        assert keys(server, "m/") == []
        # Without a lease of its own the one that the server made for it goes, too.
        held = call(server, "/v3/lock/lock", {"name": b64("n"), "lease": lease(server)})["key"]
        leases = len(call(server, "/v3/lease/leases", {})["leases"])
        unnamed = begin(server, "/v3/lock/lock", {"name": b64("n")})
        wait_for("its place", lambda: len(keys(server, "n/")) == 2)
        unnamed.close()
        wait_for("its lease is gone", lambda: len(call(server, "/v3/lease/leases", {})["leases"]) == leases)
        assert len(keys(server, "n/")) == 1


def test_lock_whose_lease_ended_while_it_waited_is_not_given(program):
    with Server(program) as server:
        held = call(server, "/v3/lock/lock", {"name": b64("m"), "lease": lease(server)})["key"]
        lost = lease(server)
        waiting = begin(server, "/v3/lock/lock", {"name": b64("m"), "lease": lost})
        campaigns = [lease(server), lease(server)]
        won = call(server, "/v3/election/campaign", {"name": b64("e"), "lease": campaigns[0], "value": b64("1")})["leader"]
        candidate = begin(server, "/v3/election/campaign", {"name": b64("e"), "lease": campaigns[1], "value": b64("2")})
        wait_for("their places", lambda: len(keys(server, "m/")) == 2 and len(keys(server, "e/")) == 2)
        call(server, "/v3/lease/revoke", {"ID": lost})
        call(server, "/v3/lease/revoke", {"ID": campaigns[1]})
        call(server, "/v3/lock/unlock", {"key": held})
        call(server, "/v3/election/resign", {"leader": won})
        assert answer(waiting) == (500, {"code": 2, "message": "mutex: session is expired"})
        assert answer(candidate) == (500, {"code": 2, "message": "election: not leader"})


def test_waiting_calls_do_not_hold_up_the_end_and_keep_their_places(program):
    with Server(program) as server:
        mine = lease(server)
        held = call(server, "/v3/lock/lock", {"name": b64("m"), "lease": lease(server)})["key"]
        waiting = begin(server, "/v3/lock/lock", {"name": b64("m"), "lease": mine})
        wait_for("its place", lambda: len(keys(server, "m/")) == 2)
        before = keys(server, "m/")
        began = time.monotonic()
        assert server.kill(signal.SIGTERM) == 0
        assert time.monotonic() - began < 10
        assert answer(waiting)[0] == 503
        server.start()
        assert keys(server, "m/") == before
        again = begin(server, "/v3/lock/lock", {"name": b64("m"), "lease": mine})
        call(server, "/v3/lock/unlock", {"key": held})
        assert answer(again)[0] == 200


def test_observers_see_each_leader(program):
    with Server(program) as server:
        stream = begin(server, "/v3/election/observe", {"name": b64("e")})
        leaders = [call(server, "/v3/election/campaign", {"name": b64("e"), "lease": lease(server), "value": b64("a")})["leader"]]
        lines = stream.getresponse()
        seen = lambda: unb64(json.loads(lines.readline())["result"]["kv"]["value"])
        assert seen() == "a", "the first one, who came later than the observer"
        candidate = begin(server, "/v3/election/campaign", {"name": b64("e"), "lease": lease(server), "value": b64("b")})
        call(server, "/v3/election/proclaim", {"leader": leaders[0], "value": b64("a2")})
        assert seen() == "a2"
        call(server, "/v3/election/resign", {"leader": leaders[0]})
        assert seen() == "b"
        leader = answer(candidate)[1]["leader"]
        call(server, "/v3/election/resign", {"leader": leader})
        call(server, "/v3/election/campaign", {"name": b64("e"), "lease": lease(server), "value": b64("c")})
        assert seen() == "c", "after a while without one"
        stream.close()


def test_one_stream_renews_thousands_of_leases(program):
    with Server(program) as server:
        def grant(numbers):
            own = server.connect(timeout=SECONDS)
            for number in numbers:
                server.post("/v3/lease/grant", {"ID": number, "TTL": 60}, connection=own)
            own.close()

        threads = [threading.Thread(target=grant, args=(range(first, 3001, 30),)) for first in range(1, 31)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        connection = server.connect(timeout=SECONDS)
        assert len(call(server, "/v3/lease/leases", {})["leases"]) == 3000
        body = "".join(json.dumps({"ID": number}) for _ in range(3) for number in range(1, 3001))
        connection.request("POST", "/v3/lease/keepalive", body)
        kept = [json.loads(line)["result"] for line in connection.getresponse()]
        assert [int(result["ID"]) for result in kept] == 3 * list(range(1, 3001)), "each is answered, in order"
        assert all(result["TTL"] == "60" for result in kept)
        connection.close()


def save(server, path):
    """As etcdctl does: the blobs, one after another."""
    connection = server.connect(timeout=60)
    connection.request("POST", "/v3/maintenance/snapshot", "{}", server.headers)
    response, remaining = connection.getresponse(), None
    with open(path, "wb") as file:
        while line := response.readline():
            result = json.loads(line)["result"]
            blob = base64.b64decode(result.get("blob", ""))
            left = int(result.get("remaining_bytes", 0))
            assert remaining is None or left == max(remaining - len(blob), 0), (remaining, len(blob), left)
            remaining = left
            file.write(blob)
    connection.close()


def restore(server, path, *flags):
    shutil.rmtree(os.path.join(server.folder, "data"), ignore_errors=True)
    command = server.command()
    return subprocess.run([command[0], "snapshot", "restore", path, *command[1:], *flags], capture_output=True, text=True)


def snapshot_status(server, path, *flags):
    return subprocess.run([server.program, "snapshot", "status", path, *flags], capture_output=True, text=True)


def test_snapshot_brings_a_cluster_back(program):
    with Server(program) as server:
        for i in range(300):
            call(server, "/v3/kv/put", {"key": b64(f"k{i % 100:03}"), "value": b64(f"{i}" + "x" * 5000)})
        call(server, "/v3/kv/deleterange", {"key": b64("k007")})
        mine = lease(server, 600)
        call(server, "/v3/kv/put", {"key": b64("leased"), "value": b64("v"), "lease": mine})
        everything = {"key": b64("\0"), "range_end": b64("\0")}
        before = call(server, "/v3/kv/range", everything)
        path = os.path.join(server.folder, "saved.db")
        save(server, path)
        call(server, "/v3/kv/put", {"key": b64("later"), "value": b64("v")})
        server.kill(signal.SIGTERM)
        with open(path, "rb") as file:
            content = file.read()
        assert len(content) % 512 == 32 and hashlib.sha256(content[:-32]).digest() == content[-32:]

        told = json.loads(snapshot_status(server, path, "-w", "json").stdout)
        assert told["totalKey"] == len(before["kvs"]) and str(told["revision"]) == before["header"]["revision"], told
        assert 0 <= len(content) - 32 - told["totalSize"] < 512, told
        assert snapshot_status(server, path).stdout.startswith(f"{told['hash']:x}, {told['revision']}, 100, ")

        assert "not empty" in subprocess.run([server.command()[0], "snapshot", "restore", path, *server.command()[1:]],
                                             capture_output=True, text=True).stderr
        done = restore(server, path)
        assert done.returncode == 0, done.stderr
        server.start()
        after = call(server, "/v3/kv/range", everything)
        assert after["kvs"] == before["kvs"] and int(after["header"]["revision"]) > int(before["header"]["revision"]) + 1
        old = {"key": b64("k001"), "revision": str(int(before["header"]["revision"]) - 150)}
        assert unb64(call(server, "/v3/kv/range", old)["kvs"][0]["value"]).startswith("101"), "its history, too"
        left = call(server, "/v3/lease/timetolive", {"ID": mine, "keys": True})
        assert int(left["TTL"]) > 500 and left["keys"] == [b64("leased")]
        server.kill()
        server.start()  # once more from its own log
        server.kill(signal.SIGTERM)

        done = restore(server, path, "--bump-revision", "1000000", "--mark-compacted")
        assert done.returncode == 0, done.stderr
        server.start()
        after = call(server, "/v3/kv/range", everything)
        bumped = int(before["header"]["revision"]) + 1000000
        assert after["kvs"] == before["kvs"] and int(after["header"]["revision"]) == bumped
        assert "compacted" in server.post("/v3/kv/range", {**everything, "revision": bumped - 1})[1]["message"]
        call(server, "/v3/kv/put", {"key": b64("k001"), "value": b64("new")})
        after = call(server, "/v3/kv/range", {"key": b64("k001")})["kvs"][0]
        assert (int(after["mod_revision"]), after["version"]) == (bumped + 1, "4")
        server.kill(signal.SIGTERM)

        with open(path, "r+b") as file:
            file.seek(len(content) // 2)
            file.write(bytes([content[len(content) // 2] ^ 1]))
        done = snapshot_status(server, path)
        assert done.returncode == 1 and "SHA-256" in done.stderr and not done.stdout, done
        for flags, message in (((), "SHA-256"), (("--skip-hash-check",), "checksum"), (("--bump-revision=1",), "--mark-compacted")):
            done = restore(server, path, *flags)
            assert done.returncode == 1 and message in done.stderr, (flags, done.stderr)
            assert not os.path.exists(os.path.join(server.folder, "data")), "nothing a server would start with"


def test_initial_cluster_counts_at_the_first_start_only(program):
    with Server(program) as server:
        call(server, "/v3/kv/put", {"key": b64("k"), "value": b64("v")})
        server.kill(signal.SIGTERM)
        server.flags = ["--initial-cluster", "rubbish"]
        server.start()
        assert keys(server, "k") == ["k"]
        server.await_log("ignored because the data directory is already initialized: --initial-cluster: illegal value")
        server.kill(signal.SIGTERM)
        shutil.rmtree(os.path.join(server.folder, "data"))
        server.start(wait=False)
        assert server.process.wait(SECONDS) == 1 and "conclave: --initial-cluster: illegal value" in server.log()


def test_defragment_gives_space_back(program):
    with Server(program) as server:
        for i in range(40):
            call(server, "/v3/kv/put", {"key": b64(f"k{i}"), "value": b64("x" * 100_000)})
        revision = call(server, "/v3/kv/deleterange", {"key": b64("k"), "range_end": b64("l")})["header"]["revision"]
        call(server, "/v3/kv/compaction", {"revision": revision, "physical": True})
        assert call(server, "/v3/maintenance/defragment", {}) == {}
        status = call(server, "/v3/maintenance/status", {})
        assert int(status["dbSize"]) < 1_000_000, status
        assert status["dbSize"] == status["dbSizeInUse"], status


def test_reads_and_renewals_outlast_their_leader(program):
    with Cluster(program) as cluster:
        leader = cluster.leader()
        others = [member for member in cluster if member is not leader]
        call(others[0], "/v3/kv/put", {"key": b64("k"), "value": b64("v")})
        mine = lease(others[0])
        leader.kill()
        answers = {}

        def ask(name, member, path, body):
            answers[name] = member.post(path, body, timeout=SECONDS)

        threads = [threading.Thread(target=ask, args=(f"{number} {path}", member, path, body))
                   for number, member in enumerate(others)
                   for path, body in (("/v3/kv/range", {"key": b64("k")}), ("/v3/lease/keepalive", {"ID": mine}),
                                      ("/v3/lease/timetolive", {"ID": mine}))]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for name, (status, answered) in answers.items():
            assert status == 200, (name, answered)
            assert "TTL" in answered.get("result", answered) or answered.get("count") == "1", (name, answered)


def main():
    program, *wanted = sys.argv[1:]
    for word in wanted:
        assert any(name.startswith("test_") and word in name for name in globals()), f"no test matches {word!r}"
    for name, test in list(globals().items()):
        if name.startswith("test_") and (not wanted or any(word in name for word in wanted)):
            began = time.monotonic()
            test(program)
            print(f"{name[5:]}: {time.monotonic() - began:.1f} s", flush=True)


if __name__ == "__main__":
    main()
