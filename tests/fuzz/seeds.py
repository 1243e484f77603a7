"""Runs a fuzzer on a temporary corpus of well-formed inputs: seeds.py SECONDS FUZZER [OPTION...].

SECONDS counts processor time, so that a busy machine tests as many inputs as an idle one.
Each fuzzer's source says how it uses its input. docs/internals has the binary formats.
"""
import contextlib
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path
from struct import pack

HANG_SECONDS = 100  # of further processor time, after which the kernel kills the fuzzer
PUT = b'{"key":"YQ==","value":"Yg==","lease":"7","prevKv":true}'


def post(path: bytes, headers: bytes, body: bytes) -> bytes:
    return b"POST %s HTTP/1.1\r\nHost: h\r\n%s\r\n\r\n%s" % (path, headers, body)


def dns_query(name: bytes, kind: int, edns: bool) -> bytes:
    question = b"".join(bytes([len(label)]) + label for label in name.split(b".")) + pack(">x2H", kind, 1)
    opt = pack(">x2HI3H8s", 41, 1232, 0, 12, 10, 8, b"a cookie") if edns else b""
    return pack(">6H", 7, 0x100, 1, 0, 0, edns) + question + opt


def raft_message(kind: int, *entries: bytes) -> bytes:
    header = pack("<4B9QI", 1, kind, 0, 0, 1, 2, 3, 10, 2, 9, 0, 0, 0, len(entries))
    return header + b"".join(pack("<QBI", 3, 0, len(entry)) + entry for entry in entries)


def wal_record(kind: int, payload: bytes) -> bytes:
    return pack("<II", kind, len(payload)) + payload


ROW = pack("<4Q2I", 2 << 20, 2, 1, 0, 1, 1) + b"kv"
LEASE = pack("<3Q", 7, 60, 30)
MANIFEST = pack("<7Q2I", 1, 10, 2, 5, 0, 0, 0, 0, 0)
WAL_ENTRY = wal_record(6, pack("<3QB", 11, 2, 2, 0) + b"data")

SEEDS: dict[str, list[bytes]] = {
    # A key record and a lease record, as the first record of each bucket in turn.
    "etcd_snapshot_fuzz": [bytes([bucket]) + record for bucket in range(8)
                           for record in (b"\x0a\x01k\x10\x02\x18\x02\x20\x01\x2a\x01v", b"\x08\x07\x10\x3c")],
    "gateway_dns_fuzz": [
        dns_query(name + b"conclave", kind, edns)
        for name in (b"", b"web.service.", b"V1.2.web.service.", b"a.b.service.", b"_a.b._tcp.service.", b"0a000001.addr.",
                     b"_web._tcp.addr.")
        for kind in (1, 6, 28, 33) for edns in (False, True)  # A, SOA, AAAA, SRV
    ],
    "http1_fuzz": [
        b"\0GET /health?serializable=true HTTP/1.1\r\nHost: h\r\n\r\nHEAD /health HTTP/1.0\r\n\r\n",
        b"\x10" + post(b"/v3/kv/put", b"Expect: 100-continue\r\nContent-Length: %d" % len(PUT), PUT),
        b"\0" + post(b"/v3/lease/keepalive", b"Transfer-Encoding: chunked", b'8\r\n{"ID":1}\r\n' * 2 + b"0\r\n\r\n"),
    ],
    "http2_fuzz": [
        bytes.fromhex("00 0000 0280"),  # a unary call
        bytes.fromhex("09 0100 0200 0480 0200 0001 0281 0300"),  # a stream that is reset, beside a unary call
    ],
    "json_fuzz": [
        b'{"compare":[{"key":"YQ==","target":"MOD","mod_revision":3}],"success":[{"request_put":%s}],'
        b'"failure":[{"requestTxn":{}}]}' % PUT,
        b'{"create_request":{"key":"YQ","range_end":null,"filters":["NOPUT",1],"start_revision":1e2}}',
        rb'{"members":[{"ID":"18446744073709551615","name":"\u00e9\ud83d\ude00\n","peerURLs":["http://a:1"]}]}',
    ],
    # The fuzzer corrects the magic, length and checksum of a hello and of its response.
    "peer_frame_fuzz": [
        b"\x07\x01" + pack("<4x2H8x", 2, 1) + pack("<2B6x3QH", 0, 3, 1, 2, 3, 11) + b"http://a:1\n" + pack("<Q", 4),
        b"\x07\x01" + pack("<4x2H8x", 2, 1) + pack("<3Q", 0, 1, 3),
    ],
    "raft_wire_fuzz": [raft_message(1), raft_message(3, b"", b"entry"), raft_message(12)],
    "sdk_document_fuzzer": [
        b'{"db": {"hosts": ["a", "b"], "port": 5432, "ratio": 0.5, "tls": true, "name": null}}',
        b"base: &base {port: 80}\nweb:\n  <<: *base\n  hosts:\n    - 'a'\n  text: |\n    two\n    lines\n",
        b'title = "t"\n[db]\nsince = 2026-01-02T03:04:05Z\nports = [1, 0x2]\n[[pool]]\nsize = 1.5\n',
        b"\xef\xbb\xbf# comment\r\ndb.host : a\\\r\n  b\r\nname=\\u00e9\r\n",
        b"export HOST='a b'\nPORT=80 # comment\nTEXT=\"a\\nb\"\n",
        b"1h30m",
        b"1.5 GiB",
    ],
    "sdk_record_fuzz": [
        b'{"v":1,"address":"10.0.0.1","port":80,"weight":2,"zone":"a","version":"1.2","metadata":{"k":"v"}}',
        b'{"Op":0,"Addr":"[::1]:80","Metadata":{"k":1}}',
        b"host:80",
    ],
    "sdk_response_fuzz": [
        (b'{"header":{"cluster_id":"1","member_id":"2","revision":"7","raft_term":"3"},"more":true,"count":"1","kvs":'
         b'[{"key":"YQ==","create_revision":"2","mod_revision":5,"version":"3","value":"\\/wA=","lease":"-9"}]}'),
        (b'{"header":{"revision":"9"},"identity":{"client":"SUQ=","sequence":"5"},"incomplete":true,"response_txn":'
         b'{"succeeded":true,"responses":[{"response_put":{"prev_kv":{"key":"YQ=="}}},{"response_txn":{"header":{}}}]}}'),
        b'{"responses":[{"response_range":{"kvs":[{}]}},{"response_delete_range":{"deleted":"1","prev_kvs":[{}]}}]}',
        b'{"header":{},"response_lease_grant":{"ID":"1","TTL":"10"},"future":[null,1.5,false]}',
        b'{"header":{},"error":{"code":14,"message":"etcdserver: no leader"}}',
    ],
    # Choices, which the fuzzer consumes from the end.
    "sdk_schema_fuzzer": [
        bytes([3, 1, 1, 3, 1, 25, 3, 1, 0, 0, 9] + [3, 1, 25, 0, 3])[::-1],  # {"properties":{"a":{"type":"integer"}}}, {"a":0}
        bytes([3, 2, 9, 0, 1, 6, 3, 1, 12, 0, 3] + [2, 2, 0, 4, 0, 4])[::-1],  # {"uniqueItems":true,"items":{"minimum":0}}, [-1,-1]
    ],
    "snapshot_reader_fuzz": [ROW, LEASE, MANIFEST, b"\x0c" + ROW, b"\x08" + LEASE, b"\x02" + MANIFEST],
    "wal_record_fuzz": [
        wal_record(1, pack("<3Q", 2, 1, 10)) + wal_record(2, pack("<Q3IB", 10, 1, 2, 3, 1)) + WAL_ENTRY,
        wal_record(3, pack("<2Q", 10, 2) + b"state") + WAL_ENTRY,
        wal_record(3, pack("<2Q", 20, 2)) + WAL_ENTRY,  # an entry that the snapshot covers
    ],
}


def processor_seconds(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def main() -> int:
    seconds, command = int(sys.argv[1]), sys.argv[2:]
    resource.setrlimit(resource.RLIMIT_CPU, (seconds + HANG_SECONDS,) * 2)
    with tempfile.TemporaryDirectory() as corpus, tempfile.NamedTemporaryFile(buffering=0) as stop:
        for number, seed in enumerate(SEEDS[Path(command[0]).name]):
            Path(corpus, str(number)).write_bytes(seed)
        with subprocess.Popen([*command, f"-stop_file={stop.name}", corpus]) as fuzzer:
            while fuzzer.returncode is None:
                if processor_seconds(fuzzer.pid) >= seconds:
                    stop.write(b"stop")  # unlike a signal, this lets the fuzzer check for leaks when it exits
                with contextlib.suppress(subprocess.TimeoutExpired):
                    fuzzer.wait(0.5)
            return fuzzer.returncode


if __name__ == "__main__":
    sys.exit(main())
