#!/usr/bin/env python3
"""Measures conclavectl gateway, and exits with status 1 if it misses a target. Needs consul, dig, dnsperf and wrk.

Rates: both servers hold 100 services of 10 instances and take turns; each figure is the median of the rounds. Consul is
one server with stale reads, measured with and without its agent cache, and the better rate counts.
Scale: 1,000 services of 100 instances, and 5,000 blocked queries. A change counts as visible when the last affected
query has received its whole response; the figure is the slowest round. TEST_SERVER and TEST_CTL override build/bin.
"""
import argparse
import json
import os
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from io import BufferedRWPair
from pathlib import Path
from typing import Any, NamedTuple

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / "tests" / name) for name in ("cluster", "ctl", "gateway")]
os.environ.setdefault("TEST_SERVER", "build/bin/conclave")
os.environ.setdefault("TEST_CTL", "build/bin/conclavectl")
from sizes.report import Report, compare, say
from workloads.generators import expect_at_least, run
from workloads.measurements import expect
from workloads.servers import Member, running_cluster

from cluster import eventually
from ctl_harness import SERVER, TIMEOUT, Ctl
from gateway_harness import Gateway
from ports import reserve_port
from server import b64, unb64

Registry = dict[str, list[str]]  # addresses by service
MIN_RATIO, MAX_DELAY_SECONDS, MAX_MEMORY_MB = 3, 1, 400
WRK_SCRIPT = """
local requests, turn = {}, 0
function init(paths) for i, path in ipairs(paths) do requests[i] = wrk.format("GET", path) end end
function request() turn = turn % #requests + 1; return requests[turn] end
function done(summary) print(string.format("mean size: %.0f", summary.bytes / summary.requests)) end
"""


class Target(NamedTuple):
    port: int
    dns_port: int
    parameters: str = "passing&stale"


def make_registry(services: int, size: int) -> Registry:
    return {f"s{service:04}": [socket.inet_ntoa((0x0a000001 + service * size + n).to_bytes(4)) for n in range(size)]
            for service in range(services)}


def record(service: str, address: str, version: str = "") -> dict[str, Any]:
    value = {"v": 1, "address": address, "port": 8080, "version": version, "tags": ["http"], "metadata": {"team": "a"}}
    return {"key": b64(f"/services/{service}/{address}"), "value": b64(json.dumps(value))}


def definition(service: str, address: str) -> dict[str, Any]:
    """What a registration through Consul's API stores beside the record."""
    instance = json.loads(unb64(record(service, address)["value"])) | {
        "id": address, "service": service, "start": "gateway", "started_ms": int(time.time() * 1000), "zone": "", "weight": 100,
        "Addr": f"{address}:8080", "Metadata": None, "health": {"level": "passing", "reason": ""}, "draining": False}
    check = {"id": f"service:{address}", "name": f"Service '{service}' check", "notes": "", "ttl_s": 30, "retention_s": 600}
    value = {"version": 1, "record": instance, "warning_weight": 100, "maintenance_reason": "", "registered_from": address,
             "rivals": [], "check": check}
    return {"key": b64(f"/gateway/v1/instances/{address}"), "value": b64(json.dumps(value, separators=(",", ":")))}


def http(port: int, path: str, put: object = None) -> bytes:
    with closing(HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        connection.request("PUT" if put else "GET", path, json.dumps(put) if put else None)
        response = connection.getresponse()
        expect(f"status of {path}", response.status, 200)
        return response.read()


@contextmanager
def running_gateway(registry: Registry, defined: bool = False) -> Iterator[tuple[Member, Gateway]]:
    with running_cluster(SERVER + " {flags}", 1) as (member,):
        puts = [{"request_put": make(service, address)} for make in ((record, definition) if defined else (record,))
                for service in registry for address in registry[service]]
        for first in range(0, len(puts), 128):
            member.call("kv/txn", success=puts[first:first + 128])
        with Gateway(Ctl([member])) as gateway:
            expect("instances", gateway.metric("instances"), sum(map(len, registry.values())))
            yield member, gateway


@contextmanager
def running_consul(program: str, registry: Registry, cached: bool) -> Iterator[Target]:
    ports = {name: reserve_port() for name in ("http", "dns", "server", "serf_lan")}
    settings = {"ports": ports | {"serf_wan": -1, "grpc": -1}, "bind_addr": "127.0.0.1", "domain": "conclave",
                "log_level": "err", "disable_update_check": True, "performance": {"raft_multiplier": 1},
                "dns_config": {"allow_stale": True, "use_cache": cached, "enable_additional_node_meta_txt": False}}
    with ExitStack() as stack:
        file = Path(stack.enter_context(tempfile.TemporaryDirectory()), "consul.json")
        file.write_text(json.dumps(settings))
        # Not -dev, which slows Consul down by indenting its JSON.
        command = [program, "agent", "-server", "-bootstrap", f"-data-dir={file.parent}", f"-config-file={file}"]
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        stack.callback(process.kill)
        eventually(lambda: json.loads(http(ports["http"], "/v1/status/leader")), TIMEOUT, "Consul's leader")
        for service, addresses in registry.items():
            for address in addresses:
                http(ports["http"], "/v1/catalog/register", {
                    "Node": address.replace(".", "-"), "Address": address,
                    "Service": {"ID": address, "Service": service, "Port": 8080, "Tags": ["http"], "Meta": {"team": "a"}},
                    "Check": {"Name": "ttl", "ServiceID": address, "Status": "passing"}})
        yield Target(ports["http"], ports["dns"], "passing&cached" if cached else "passing&stale")


def dns_rate(target: Target, registry: Registry, kind: str, seconds: int) -> float:
    """Verifies each name's addresses first. Under load, each response must succeed, and their mean size must match."""
    with tempfile.NamedTemporaryFile("w") as queries:
        queries.writelines(f"{service}.service.conclave {kind}\n" for service in registry)
        queries.flush()
        sizes = []
        for service, addresses in registry.items():
            output = subprocess.check_output(["dig", "-r", "@127.0.0.1", "-p", str(target.dns_port), "+bufsize=4096",
                                              f"{service}.service.conclave", kind], text=True)
            rows = [line.split() for line in output.splitlines() if line]
            expect(f"{kind} records of {service}", sum(row[3:4] == [kind] for row in rows), len(addresses))
            expect(f"addresses of {service}", {row[4] for row in rows if row[3:4] == ["A"]}, set(addresses))
            sizes.append(int(rows[-1][-1]))
        size, rate = run(["dnsperf", "-s", "127.0.0.1", "-p", str(target.dns_port), "-d", queries.name, "-e", "-q64",
                          f"-l{seconds}"], r"(?s)NOERROR \d+ \(100.00%\)\n.*response (\d+).*per second:\s+([\d.]+)",
                         r"Queries lost:\s+[1-9]")
    expect_at_least("mean response size", size, min(sizes))
    return rate


def health_rate(target: Target, registry: Registry, seconds: int) -> float:
    paths = [f"/v1/health/service/{service}?{target.parameters}" for service in registry]
    bodies = [http(target.port, path) for path in paths]
    for body, addresses in zip(bodies, registry.values(), strict=True):
        expect("addresses", sorted(entry["Node"]["Address"] for entry in json.loads(body)), sorted(addresses))
        expect("lines of JSON", len(body.splitlines()), 1)
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write(WRK_SCRIPT)
        script.flush()
        rate, size = run(["wrk", "-t1", "-c64", f"-d{seconds}s", "-s", script.name, f"http://127.0.0.1:{target.port}",
                          "--", *paths], r"(?s)Requests/sec:\s+([\d.]+).*mean size: (\d+)", "Non-2xx|Socket errors")
    expect_at_least("mean response size", size, min(map(len, bodies)))
    return rate


def compare_rates(args: argparse.Namespace) -> list[str]:
    """Prints a Markdown table, and returns the missed targets."""
    registry, missed = make_registry(100, 10), []
    print("| Queries per second | Gateway | Consul | Consul, cached | Ratio |\n|---|---|---|---|---|")
    with (running_gateway(registry) as (_, gateway), running_consul(args.consul, registry, cached=False) as plain,
          running_consul(args.consul, registry, cached=True) as cached):
        for kind in ("A", "SRV", "health"):
            rates = defaultdict(list)
            for target in [Target(gateway.port, gateway.dns_port), plain, cached] * args.rounds:
                rates[target].append(health_rate(target, registry, args.seconds) if kind == "health"
                                     else dns_rate(target, registry, kind, args.seconds))
            own, *others = map(statistics.median, rates.values())
            ratio = own / max(others)
            print(f"| {kind} | {own:,.0f} | {others[0]:,.0f} | {others[1]:,.0f} | {ratio:.1f} |", flush=True)
            if ratio < MIN_RATIO:
                missed.append(f"{kind} queries reach {ratio:.2f} times Consul's rate, under the target of {MIN_RATIO}")
    return missed


def read_body(stream: BufferedRWPair) -> bytes:
    """http.client would take longer to parse 5,000 responses than the gateway takes to send them."""
    headers = b""
    while line := stream.readline().strip():
        headers += line.lower() + b"\n"
    expect("status line", headers[:12], b"http/1.1 200")
    return stream.read(int(headers.split(b"content-length:")[1].split()[0]))


def change_delays(member: Member, gateway: Gateway, registry: Registry, watched: list[str], rounds: int) -> Iterator[float]:
    """Blocks one query per entry of `watched`, and changes the first of those services in each round."""
    def block(queries: list[tuple[str, BufferedRWPair]]) -> None:
        indexes = {name: gateway.get(f"/v1/health/service/{name}").consul_index for name in dict(queries)}
        for name, stream in queries:
            stream.write(f"GET /v1/health/service/{name}?index={indexes[name]} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            stream.flush()
        eventually(lambda: gateway.metric("blocked_queries") == len(watched), TIMEOUT, "all queries are blocked")

    with ExitStack() as stack:
        changed, queries = watched[0], []
        for name in watched:
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", gateway.port), TIMEOUT))
            queries.append((name, stack.enter_context(connection.makefile("rwb"))))
        for number in range(rounds):
            block(queries)
            queries = [query for query in queries if query[0] == changed]
            version, start = f"change-{number}", time.monotonic()
            member.call("kv/put", **record(changed, registry[changed][0], version))
            for _, stream in queries:
                expect("the response has the change", version.encode() in (body := read_body(stream)), True)
            yield time.monotonic() - start
            expect("instances in the response", len(json.loads(body)), len(registry[changed]))


def measure_scale(scale: float, rounds: int) -> Report:
    report, registry = Report(scale), make_registry(round(1000 * scale), 100)
    say(f"scale {scale:g}")
    spread = list(registry) * 5
    for name, watched, defined in (("spread over the services", spread, False),
                                   ("all on the changed service", spread[:1] * len(spread), False),
                                   ("spread, with Consul registrations", spread, True)):
        with running_gateway(registry, defined) as (member, gateway):
            delay = max(change_delays(member, gateway, registry, watched, rounds))
            peak_kb = int(Path(f"/proc/{gateway.process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
        report.add(f"Change visible, queries {name}", delay * 1000, "ms", limit=MAX_DELAY_SECONDS * 1000)
        report.add(f"Peak memory, queries {name}", peak_kb * 1024 / 1e6, "MB", limit=MAX_MEMORY_MB, linear=True)
    return report


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--consul", default="consul", metavar="PROGRAM")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--seconds", type=int, default=4, help="length of one rate measurement; default: 4")
    parser.add_argument("--only", choices=("rates", "scale"))
    args = parser.parse_args()
    if min(args.rounds, args.seconds) < 1:
        parser.error("--rounds and --seconds must be positive")
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    missed = [] if args.only == "scale" else compare_rates(args)
    if args.only != "rates":
        missed += compare([measure_scale(scale, args.rounds) for scale in (0.1, 1)])
    for text in missed:
        print(f"FAILED: {text}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
