"""The gateway with the options of docker-compose.yml and of the Debian package, moved to free loopback ports."""
import re
import unittest
from pathlib import Path

from ctl_harness import ClusterTest
from gateway_harness import Gateway

ROOT = Path(__file__).resolve().parents[2]


def find(pattern, file):
    matches = re.findall(pattern, (ROOT / file).read_text())
    assert matches, f"{file} lacks {pattern}"
    return matches


def relocated(options):
    defaults = [re.sub(r"\$\{\w+:-(.*)\}", r"\1", option) for option in options]
    return [re.sub(r"[\d.]+:\d+$", "127.0.0.1:0", option) for option in defaults]


class Deployment(ClusterTest):
    def test_the_monitoring_overlay_can_scrape_the_metrics_of_its_alerts(self):
        (target,) = find(r'"(gateway:\d+)"', "docker/monitoring/prometheus.yml")
        with Gateway(self.ctl, *relocated(find(r" - (--\S+)", "docker-compose.yml"))) as gateway:
            metrics = gateway.get("/metrics", Host=target).text
            checked = {"Name": "web", "Address": "127.0.0.1", "Port": gateway.port,
                       "Check": {"TCP": f"127.0.0.1:{gateway.port}", "Interval": "1s"}}
            self.assertIn("checks are off", gateway.put("/v1/agent/service/register", checked).text)
        for name in find(r"conclave_gateway_\w+", "docker/monitoring/alerts.yml"):
            self.assertIn(f"\n{name} ", metrics)

    def test_the_packaged_options_are_valid(self):
        (variable,) = find(r"conclavectl gateway \$(\w+)\n", "packaging/debian/conclavectl.conclave-gateway.service")
        (options,) = find(f'{variable}="(.*)"', "packaging/debian/conclavectl.conclave-gateway.default")
        with Gateway(self.ctl, *relocated(options.split())) as gateway:
            self.assertEqual(gateway.get("/v1/catalog/services").json, {})


if __name__ == "__main__":
    unittest.main()
