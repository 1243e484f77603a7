"""Measures how soon each page of the console is usable in a large cluster.

    console_pages.py [--build build] [--keys 1000000] [--instances 5000] [--rounds 3]

Loads each page by its URL in one browser tab, at a hundredth of the size and at full size. The time runs from the start of the
navigation until the page's data is visible. Needs Playwright, which `scripts/test -R console_playwright` installs.
"""
import argparse
import base64
import hashlib
import json
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
# Each page's path, and a text that appears only with its data.
PAGES = {
    "Overview": ("/", "voting members serve reads"),
    "Services": ("/services", "service-00"),
    "Instances of the largest service": ("/services/instances?name=orders", "instance-00000"),
    "Config list": ("/config", "config/app-00/"),
    "Config editor": ("/config/values?prefix=config/app-00/", "pool_size"),
    "Config history": ("/config/history?prefix=config/app-00/", "First release"),
    "Locks": ("/locks", "locks/job-000"),
    "Keys, top level": ("/keys", "users/"),
    "Keys, 500 large directories": ("/keys?prefix=users/", "00000000/"),
    "Keys, one large directory": ("/keys?prefix=events/", "event-0000000"),
    "Key value": ("/keys/value?key=events/event-0000000", "sample-value"),
    "Leases": ("/leases", "0000000000000001"),
}


def put(key: str, value: str, lease: int = 0) -> dict[str, Any]:
    return {"request_put": {"key": base64.b64encode(key.encode()).decode(),
                            "value": base64.b64encode(value.encode()).decode(), "lease": lease}}


def populate(member: Any, ctl: Any, keys: int, instances: int) -> None:
    def post(path: str, request: dict[str, Any]) -> None:
        status, response = member.post(path, request, timeout=60)
        assert status == 200, response

    def put_keys(first: int) -> None:
        names = (f"events/event-{number // 2:07}" if number % 2 == 0 else f"users/{directories[number // 2 % 500]}/{number}"
                 for number in range(first, min(first + 128, keys)))
        post("/v3/kv/txn", {"success": [put(name, "sample-value".ljust(64, ".")) for name in names]})

    def register(number: int) -> None:
        service = "orders" if number % 2 == 0 else f"service-{number // 2 % 100:02}"
        record = {"address": f"10.0.{number // 250}.{number % 250}", "port": 8080, "version": "1.4.2", "zone": f"zone-{number % 3}",
                  "metadata": {"protocol": "https", "rack": str(number % 40)}}
        post("/v3/lease/grant", {"ID": number + 1, "TTL": 3600})
        changes = [put(f"/services/{service}/instance-{number:05}", json.dumps(record), number + 1)]
        if number < 500:
            changes.append(put(f"locks/job-{number // 5:03}/{number + 1:x}", "", number + 1))
        post("/v3/kv/txn", {"success": changes})

    directories = ["00000000", *(hashlib.sha256(b"%d" % number).hexdigest()[:8] for number in range(499))]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put_keys, range(0, keys, 128)))
        list(pool.map(register, range(instances)))
    for number in range(20):
        ctl("config", "publish", f"config/app-{number:02}/", "--set", "app.yaml=pool_size: 8", "-m", "First release")


def measure(keys: int, instances: int, rounds: int) -> dict[str, list[float]]:
    from cluster import Cluster  # these read the environment that main() sets
    from console_harness import checked_page, running_browser, running_console
    from ctl_harness import SERVER, Ctl

    print(f"storing {keys} keys and {instances} instances", file=sys.stderr)
    times: dict[str, list[float]] = {name: [] for name in PAGES}
    with Cluster(SERVER, 3) as cluster:
        members = list(cluster)
        populate(members[0], Ctl(members), keys, instances)
        with running_console(members) as url, running_browser() as browser, checked_page(browser, url) as page:
            page.goto("/assets/icon.svg")  # starts the tab's process
            for name, (path, text) in list(PAGES.items()) * rounds:
                began = time.monotonic()
                page.goto(path, wait_until="commit")
                page.wait_for_function("text => document.querySelector('main')?.innerText.includes(text)", arg=text,
                                       timeout=15000)
                times[name].append(time.monotonic() - began)
                print(f"{keys} keys: {name}: {times[name][-1]:.2f} s", file=sys.stderr)
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--instances", type=int, default=5000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    build = options.build.resolve()
    os.environ.update(TEST_SERVER=str(build / "bin/conclave"), TEST_CTL=str(build / "bin/conclavectl"))
    sys.path += [str(ROOT / "tests" / name) for name in ("cluster", "ctl", "console")] + [str(build / "tests/console/playwright")]
    small = measure(options.keys // 100, options.instances // 100, options.rounds)
    full = measure(options.keys, options.instances, options.rounds)
    print("| Page | A hundredth | Full size | Ratio | Slowest round |\n|---|---|---|---|---|")
    for name in PAGES:
        base, median = statistics.median(small[name]), statistics.median(full[name])
        print(f"| {name} | {base:.2f} s | {median:.2f} s | {median / base:.1f} | {max(full[name]):.2f} s |")


if __name__ == "__main__":
    main()
