"""The metrics of real programs, and the alerts and dashboard row of docker/monitoring that use them."""
import json
import re
import subprocess
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlencode

import prometheus_client
import pytest
from conclave_sdk import Client, LockLost
from conclave_sdk.prometheus import Collector

from cluster import eventually
from ports import reserve_port

ROOT = Path(__file__).resolve().parents[3]
STACK = ROOT / "docker/monitoring"


def registry_of(client):
    registry = prometheus_client.CollectorRegistry()
    registry.register(Collector(client))
    return registry


def reader(client):
    registry = registry_of(client)
    return lambda name, **labels: registry.get_sample_value(f"conclave_client_{name}", labels)


def test_locks_claims_and_leaderships_are_counted_without_their_names(client):
    value = reader(client)
    assert value("exactly_once") is None
    client.queue("secret-queue").put("item")
    with client.lock("secret-a"), client.lock("secret-b"), client.campaign("secret-e", ""), client.queue("secret-queue").claim():
        assert [value("locks_held", kind=kind) for kind in ("mutex", "leadership", "claim")] == [2, 1, 1]
        eventually(lambda: value("lock_oldest_hold_seconds", kind="mutex") > 0.05, 60, "the hold ages")
        assert value("locks_lost_total", kind="mutex") == 0 and "secret" not in client.metrics()
    with pytest.raises(LockLost), client.lock("a", max_hold=0.01) as hung:
        hung.wait_lost(60)
    assert [value("locks_held", kind="mutex"), value("locks_lost_total", kind="mutex"), value("exactly_once")] == [None, 1, 1]


def test_a_rejection_shows_until_it_is_corrected_and_in_doctor(client, ctl):
    value, prefix = reader(client), "config/orders/"
    ctl("config", "publish", prefix, "--set", "workers=4")
    with client.config(prefix, parse=lambda values: int(values["workers"]), id="orders-1"):
        def state():
            return [value(f"config_{name}", prefix=prefix) for name in ("release", "rejected", "rejections_total")]

        assert state() == [1, 0, 0] and value("config_staleness_seconds", prefix=prefix) == 0
        assert "releases" not in ctl("doctor")
        ctl("config", "publish", prefix, "--set", "workers=many")
        eventually(lambda: state() == [1, 1, 1], 60, "the release is rejected")
        eventually(lambda: "1 of 1 instances of config/orders/ reject release 2 (orders-1: " in ctl("doctor"), 60,
                   "doctor reports it")
        ctl("config", "rollback", prefix, "1")
        eventually(lambda: state() == [3, 0, 1], 60, "the correction is in use")
        assert value("config_revision", prefix=prefix) >= client.get(prefix + "workers").mod_revision
    assert state() == [None] * 3


def test_several_objects_share_their_series_and_any_prefix_stays_a_label(client):
    value = reader(client)
    views = [client.discover("pay"), client.discover("pay")]
    for port, healthy in enumerate([True, True, False], 1):
        client.register("pay", "::1", port, check=lambda healthy=healthy: healthy)
    eventually(lambda: all(len(view.instances) == 3 for view in views), 60, "both views have all instances")
    assert [value("usable_instances", service="pay"), value("unknown_instances", service="pay")] == [2, 0]
    assert value("registrations", service="pay", state="registered") == 3
    assert [value("registration_health", service="pay", health=level) for level in ("passing", "critical")] == [2, 1]
    with client.config('a"} 1\n\\é\udcff/', parse=dict, adoption=False):
        assert value("config_rejected", prefix='a"} 1\\n\\é\\xff/') == 0


def test_the_reference_lists_every_metric(client):
    with client.lock("a"), client.config("c/", parse=dict), client.register("s", "::1", 1, grace=0), client.discover("s"):
        names = re.findall(r"^# TYPE conclave_client_(\w+)", client.metrics(), re.MULTILINE)
    documented = re.findall(r"^\| `(\w+)`", (ROOT / "docs/reference/sdk-metrics.md").read_text(), re.MULTILINE)
    assert sorted(names) == sorted(documented)
    client.close()
    assert client.metrics() == ""


def test_each_alert_fires_for_real_programs_and_each_panel_has_data(server, client, programs, tmp_path):
    rules = (STACK / "alerts.yml").read_text()
    alerts = set(re.findall(r"- alert: (\w+)", rules[rules.index("- alert: ConclaveConfigRejected"):]))
    (tmp_path / "alerts.yml").write_text(re.sub(r"> (60|300)\b", "> 1", re.sub(r"for: \w+", "for: 0s", rules)))
    ports = {name: reserve_port() for name in ("python", "sync", "register", "prometheus")}
    jobs = [{"job_name": name, "static_configs": [{"targets": [f"127.0.0.1:{ports[name]}"]}]} for name in list(ports)[:3]]
    (tmp_path / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"}, "rule_files": ["alerts.yml"],
        "scrape_configs": jobs}))

    def query(expression):
        with closing(HTTPConnection("127.0.0.1", ports["prometheus"], timeout=30)) as connection:
            connection.request("GET", f"/api/v1/query?{urlencode({'query': expression})}")
            return [series["metric"] for series in json.load(connection.getresponse())["data"]["result"]]

    def firing():
        return {(alert["alertname"], alert["job"]) for alert in query('ALERTS{alertstate="firing"}')
                if alert["alertname"] in alerts}

    with ExitStack() as stack:
        def start(*command):
            stack.callback(stack.enter_context(subprocess.Popen(command, cwd=tmp_path)).kill)

        client.put("config/web/site.conf", "")
        caller = stack.enter_context(Client(timeout=30, session_ttl=600))
        http, _ = prometheus_client.start_http_server(ports["python"], "127.0.0.1", registry_of(caller))
        stack.enter_context(closing(http.socket))
        stack.callback(http.shutdown)
        stack.enter_context(caller.lock("locks/hung"))
        stack.enter_context(caller.discover("web"))
        ctl = programs / "conclavectl"
        start(ctl, "config", "sync", "config/web/", "web", "--exec", "false", f"--metrics-listen=127.0.0.1:{ports['sync']}")
        start(ctl, "service", "register", "web", "127.0.0.1:1", "--check", f"tcp://127.0.0.1:{reserve_port()}",
              f"--metrics-listen=127.0.0.1:{ports['register']}")
        start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
              f"--web.listen-address=127.0.0.1:{ports['prometheus']}", "--log.level=warn")
        expected = {("ConclaveConfigRejected", "sync"), ("ConclaveInstanceOutOfRotation", "register"),
                    ("ConclaveNoUsableInstance", "python"), ("ConclaveLockHeldLong", "python")}
        eventually(lambda: firing() == expected, 90, "four alerts fire")
        server.kill()
        expected |= {("ConclaveViewStale", "python"), ("ConclaveViewStale", "sync")}
        eventually(lambda: firing() == expected, 90, "the views are stale")
        server.start()
        assert {name for name, _ in expected} == alerts

        panels = json.loads((STACK / "grafana/conclave.json").read_text())["panels"]
        row = panels[[panel["title"] for panel in panels].index("Applications") + 1:]
        expressions = [target["expr"].replace("$__rate_interval", "1m") for panel in row for target in panel["targets"]]
        assert expressions
        for expression in expressions:
            eventually(lambda e=expression: query(e), 30, f"{expression} has data")
