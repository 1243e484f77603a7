"""100,000 registered instances with a 10 s TTL and 1,000 watchers, through a leader kill."""
import argparse
import asyncio
import json
import resource
import time
from collections.abc import Callable, Coroutine
from contextlib import closing, suppress
from typing import Any

from workloads.measurements import expect
from workloads.servers import Member, leader, running_cluster

from server import b64, unb64

from .gateway import LOST, Gateway
from .report import Report, cpu_seconds, peak_mb, say, term

SERVICES = 1_000  # each has one watcher
PER_SERVICE = 100
TTL = 10
RENEW_SECONDS = TTL / 3
ATTEMPT_SECONDS = 2
STEADY_SECONDS = 10
AGREE_SECONDS_MAX = TTL


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--per-lease", type=int, default=1, choices=(1, 10, 100),
                        help="instances that share a lease; default: 1")


def key_of(service: int, instance: int) -> str:
    return f"/services/s{service}/{instance}"


def put_of(service: int, instance: int, lease: str) -> dict[str, Any]:
    record = {"v": 1, "service": f"s{service}", "id": str(instance), "address": "10.0.0.7", "port": 8080}
    return {"requestPut": {"key": b64(key_of(service, instance)), "value": b64(json.dumps(record)), "lease": lease}}


class Service:
    """The instances of one service, which renew their leases on one stream, and the view of its watcher."""

    def __init__(self, number: int, ports: list[int]) -> None:
        self.number, self.ports = number, ports
        self.leases: list[str] = []
        self.expected = {key_of(number, instance) for instance in range(PER_SERVICE)}
        self.view: set[str] = set()
        self.watching = False
        self.expired: set[str] = set()  # keys whose deletion the watcher saw, although they were expected
        self.renewals = 0
        self.refused = 0  # keepalives that found no lease
        self.longest_gap = 0.0  # between two acknowledged renewals

    async def register(self, per_lease: int) -> None:
        with closing(Gateway(self.ports, self.number)) as gateway:
            for _ in range(PER_SERVICE // per_lease):
                self.leases.append((await gateway.call("lease/grant", TTL=TTL))["ID"])
            await gateway.call("kv/txn", success=[put_of(self.number, instance, self.leases[instance // per_lease])
                                                  for instance in range(PER_SERVICE)])

    async def renew(self) -> None:
        body = "".join(f'{{"ID":"{lease}"}}' for lease in self.leases).encode()

        async def attempt() -> bytes:
            responses = await gateway.exchange("lease/keepalive", body)
            if responses.count(b'"result"') != len(self.leases):
                raise ConnectionError("the keepalive stream ended early")
            return responses

        with closing(Gateway(self.ports, self.number)) as gateway:
            acknowledged = time.monotonic()
            while True:
                begin = time.monotonic()
                renewed = (await gateway.retry(attempt, ATTEMPT_SECONDS)).count(b'"TTL":"%d"' % TTL)
                self.renewals += renewed
                self.refused += len(self.leases) - renewed
                self.longest_gap = max(self.longest_gap, time.monotonic() - acknowledged)
                acknowledged = time.monotonic()
                await asyncio.sleep(begin + RENEW_SECONDS - acknowledged)

    async def watch(self) -> None:
        span = {"key": b64(f"/services/s{self.number}/"), "range_end": b64(f"/services/s{self.number}0")}
        with closing(Gateway(self.ports, self.number)) as gateway:
            listed = await gateway.call("kv/range", 10, **span)
            self.view = {unb64(kv["key"]) for kv in listed.get("kvs", [])}
            revision = int(listed["header"]["revision"])
            while True:
                request = {**span, "start_revision": revision + 1}
                with suppress(*LOST):
                    async for message in gateway.stream("watch", create_request=request):
                        self.watching = "result" in message
                        for event in message.get("result", {}).get("events", []):
                            revision = int(event["kv"]["mod_revision"])
                            self.apply(unb64(event["kv"]["key"]), event.get("type") == "DELETE")
                self.watching = False
                await gateway.move_on()

    def apply(self, key: str, deleted: bool) -> None:
        if not deleted:
            self.view.add(key)
            return
        self.view.discard(key)
        if key in self.expected:
            self.expired.add(key)

    def replace_instance(self) -> list[dict[str, Any]]:
        self.expected ^= {key_of(self.number, 0), key_of(self.number, PER_SERVICE)}
        return [{"requestDeleteRange": {"key": b64(key_of(self.number, 0))}},
                put_of(self.number, PER_SERVICE, self.leases[0])]

    def agrees(self) -> bool:
        return self.watching and self.view == self.expected - self.expired


class Fleet:
    def __init__(self, members: list[Member], report: Report) -> None:
        self.members, self.report = members, report
        self.ports = [member.port for member in members]
        self.services = [Service(number, self.ports) for number in range(max(1, round(SERVICES * report.scale)))]
        self.tasks: list[asyncio.Task[None]] = []

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        self.tasks.append(asyncio.create_task(work))

    async def wait(self, what: str, is_done: Callable[[], bool], seconds: float = 60) -> None:
        deadline = time.monotonic() + seconds
        while not is_done():
            for task in self.tasks:
                if task.done():
                    task.result()
            if time.monotonic() > deadline:
                raise RuntimeError(f"timed out after {seconds} s waiting for {what}")
            await asyncio.sleep(0.02)

    async def agree(self) -> None:
        await self.wait("the views to agree", lambda: all(service.agrees() for service in self.services))

    async def register(self, per_lease: int) -> None:
        begin, slots = time.monotonic(), asyncio.Semaphore(32)

        async def start(service: Service) -> None:
            async with slots:
                await service.register(per_lease)
            self.spawn(service.renew())
            self.spawn(service.watch())
            if service.number % 100 == 99:
                say(f"  {(service.number + 1) * PER_SERVICE:,} instances")

        await asyncio.gather(*map(start, self.services))
        await self.agree()
        self.report.add("instances", len(self.services) * PER_SERVICE)
        self.report.add("registration: time", time.monotonic() - begin, "s", linear=True)

    async def measure_load(self, leading: Member) -> None:
        def totals() -> list[float]:
            return [sum(service.renewals for service in self.services), time.process_time(), cpu_seconds(leading),
                    sum(cpu_seconds(member) for member in self.members if member is not leading) / 2]

        before, begin = totals(), time.monotonic()
        await asyncio.sleep(STEADY_SECONDS)
        renewals, *loads = ((now - then) / (time.monotonic() - begin) for now, then in zip(totals(), before))
        self.report.add("steady: keepalives", renewals, "per second")
        for name, load in zip(("the load generator", "the leader", "a follower"), loads):
            self.report.add(f"steady: CPU of {name}", 100 * load, "% of a core")
        self.report.add("steady: peak memory of a member", max(map(peak_mb, self.members)), "MB", linear=True)

    async def change_every_service(self) -> None:
        """Repeating a transaction after a timeout changes nothing."""
        async def change(first: int) -> None:
            operations = [step for service in self.services[first:first + 50] for step in service.replace_instance()]
            with closing(Gateway(self.ports, first // 50)) as gateway:
                await gateway.call("kv/txn", ATTEMPT_SECONDS, success=operations)

        await asyncio.gather(*map(change, range(0, len(self.services), 50)))

    async def kill(self, leading: Member) -> None:
        survivors = [member for member in self.members if member is not leading]
        # A lease that nobody renews shows that the new leader does expire leases.
        abandoned = (await asyncio.to_thread(leading.call, "lease/grant", TTL=TTL))["ID"]
        await asyncio.to_thread(leading.call, "kv/put", key=b64("abandoned"), lease=abandoned)
        first_term = await asyncio.to_thread(term, self.members)
        killed = time.monotonic()
        leading.kill()
        await self.change_every_service()
        await self.agree()
        self.report.add("kill: time until all views agree", time.monotonic() - killed, "s", limit=AGREE_SECONDS_MAX)
        with closing(Gateway([member.port for member in survivors], 0)) as gateway:
            while (await gateway.call("kv/range", key=b64("abandoned"))).get("kvs"):
                if time.monotonic() > killed + 3 * TTL:
                    raise RuntimeError(f"an abandoned lease did not expire within {3 * TTL} s")
                await asyncio.sleep(0.1)
            self.report.add("kill: time until an abandoned lease expires", time.monotonic() - killed, "s")
            await asyncio.sleep(RENEW_SECONDS)
            await self.agree()
            stored = await gateway.call("kv/range", key=b64("/services/"), range_end=b64("/services0"), count_only=True)
        missing = len(self.services) * PER_SERVICE - int(stored.get("count", 0))
        self.report.add("wrong expiries", max(missing, sum(len(service.expired) for service in self.services)), limit=0)
        self.report.add("keepalives that found no lease", sum(service.refused for service in self.services), limit=0)
        self.report.add("longest time between renewals", max(service.longest_gap for service in self.services), "s")
        self.report.add("kill: elections", await asyncio.to_thread(term, survivors) - first_term)
        self.report.add("kill: peak memory of a member", max(map(peak_mb, survivors)), "MB", linear=True)
        expect("stopped clients", [task.exception() for task in self.tasks if task.done()], [])

    async def run(self, per_lease: int) -> None:
        await self.register(per_lease)
        leading = await asyncio.to_thread(leader, self.members)
        await self.measure_load(leading)
        await self.kill(await asyncio.to_thread(leader, self.members))


def run(args: argparse.Namespace, report: Report) -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with running_cluster(args.server, 3) as members:
        asyncio.run(Fleet(members, report).run(args.per_lease))
