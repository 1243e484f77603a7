"""monitoring_test.py PROGRAM [unittest arguments]: docker/monitoring, checked by promtool and a real Prometheus."""
import contextlib
import http.client
import itertools
import json
import math
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from urllib.parse import urlencode

from cluster import Cluster, eventually
from ports import reserve_port

PROGRAM = sys.argv[1]
STACK = Path(__file__).resolve().parents[3] / "docker" / "monitoring"
ALERTS = re.findall(r"- alert: (\w+)", (STACK / "alerts.yml").read_text())


class Files(unittest.TestCase):
    def promtool(self, *arguments):
        result = subprocess.run(["promtool", *arguments], cwd=STACK, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def test_the_configuration_loads_the_rules(self):
        self.assertIn(f"{len(ALERTS)} rules found", self.promtool("check", "config", "prometheus.yml"))

    def test_every_alert_passes_its_unit_test(self):
        self.assertEqual(re.findall(r'alertname="(\w+)"', (STACK / "alerts_test.yml").read_text()), ALERTS)
        self.promtool("test", "rules", "alerts_test.yml")

    def test_every_alert_is_documented(self):
        manual = (STACK.parents[1] / "docs/reference/monitoring.md").read_text()
        self.assertEqual(re.findall(r"^\| `(Conclave\w+)`", manual, re.MULTILINE), ALERTS)


class Scraped(unittest.TestCase):
    """Three members with TLS, backups and an audit log, so that the optional metrics exist."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, tls=True)
        config = (STACK / "prometheus.yml").read_text().replace("15s", "500ms")
        compose = (STACK.parents[1] / "docker-compose.yml").read_text()
        for member, target in zip(cls.cluster, re.findall(r"CLIENT_URLS: http://(\S+)", compose), strict=True):
            address = f"127.0.0.1:{reserve_port()}"
            member.flags += ["--listen-metrics-urls", f"http://{address}", "--backup-dir", f"{member.folder}/backups",
                             "--audit-log", f"{member.folder}/audit.log"]
            assert target in config, f"prometheus.yml does not scrape {target}"
            config = config.replace(target, address)
        config = config.replace("gateway:8500", f"127.0.0.1:{reserve_port()}")
        cls.enterClassContext(cls.cluster)
        cls.cluster.leader().put("__backups/default", "conclave-backup-job 1 0 86400 0 1 -\n\n\n", timeout=15)

        folder = Path(cls.cluster.folder)
        (folder / "prometheus.yml").write_text(config)
        shutil.copy(STACK / "alerts.yml", folder)
        cls.port = reserve_port()
        prometheus = cls.enterClassContext(subprocess.Popen(
            ["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/tsdb",
             f"--web.listen-address=127.0.0.1:{cls.port}", "--log.level=warn"]))
        cls.addClassCleanup(prometheus.kill)
        eventually(lambda: len(cls.query("up == 1")) == 3, 60, "Prometheus scrapes three members")

    @classmethod
    def api(cls, path, **parameters):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cls.port, timeout=30)) as connection:
            connection.request("GET", f"/api/v1/{path}?{urlencode(parameters)}")
            response = json.load(connection.getresponse())
        assert response["status"] == "success", response
        return response["data"]

    @classmethod
    def query(cls, expression):
        return [float(series["value"][1]) for series in cls.api("query", query=expression)["result"]]

    def rules(self):
        (group,) = self.api("rules")["groups"]
        self.assertEqual([rule["name"] for rule in group["rules"]], ALERTS)
        return group["rules"]

    def test_every_dashboard_query_returns_data(self):
        dashboard = json.loads((STACK / "grafana" / "conclave.json").read_text())
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", dashboard["templating"]["list"][1]["query"]).groups()
        (job,) = self.api(f"label/{label}/values", **{"match[]": selector})
        # sdk/python/tests/metrics_test.py checks the last row, and the rules that name no job.
        of_members = itertools.takewhile(lambda panel: panel["title"] != "Applications", dashboard["panels"])
        panels = [panel for panel in of_members if panel["type"] != "row"]
        self.assertTrue(panels and all(panel["targets"] for panel in panels))

        def has_data(expression):
            if any(map(math.isfinite, self.query(expression))):
                return True
            for member in self.cluster:
                member.put("key", "value", timeout=15)
                member.read("key", timeout=15)
            return False

        for panel in panels:
            for target in panel["targets"]:
                expression = target["expr"].replace("$job", job).replace("$__rate_interval", "1m")
                eventually(lambda e=expression: has_data(e), 30, f"{panel['title']}: {expression} returns data")

    def test_every_metric_of_a_rule_exists_on_every_member(self):
        for rule in self.rules()[:ALERTS.index("ConclaveConfigRejected")]:
            selectors = re.findall(r"\b(?:up\b|(?:etcd|conclave|os|process|grpc)_\w+)(?:\{[^}]*\})?", rule["query"])
            self.assertTrue(selectors, rule["name"])
            for selector in selectors:
                if selector.startswith("conclave_gateway_"):
                    continue  # not a member's metric; tests/gateway/deployment_test.py checks it
                eventually(lambda s=selector: len(self.query(f"count by (instance) ({s})")) == 3, 30, selector)

    def test_every_rule_evaluates_and_says_what_to_do(self):
        eventually(lambda: all(rule["health"] == "ok" for rule in self.rules()), 30, "all rules are evaluated")
        for rule in self.rules():
            self.assertEqual(sorted(rule["annotations"]), ["action", "summary"], rule["name"])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
