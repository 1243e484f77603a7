"""Debian's dig and Prometheus find an instance, and Prometheus reports its crash."""
import subprocess
import unittest

from programs import ProgramTest, installed, snippet


class Lookup(ProgramTest):
    def test_dig_and_prometheus(self):
        gateway, port = self.gateway_with_instance(), self.members[0].port
        dig = snippet("dig ", gateway).split()
        _, _, found_port, target = subprocess.check_output(dig, text=True).split()
        self.assertEqual(int(found_port), port)
        self.assertEqual(subprocess.check_output([*dig[:-2], target, "A"], text=True), "127.0.0.1\n")

        first_job = snippet("scrape_configs", gateway).rsplit("- job_name", 1)[0]
        [labels] = self.prometheus(installed("prometheus"), first_job, 1)
        self.assertEqual((labels["__address__"], labels["__meta_conclave_zone"]), (f"127.0.0.1:{port}", "east"))

    def test_a_crash_raises_an_alert(self):
        self.check_crash_alert(installed("prometheus"), 1)


if __name__ == "__main__":
    unittest.main()
