"""Checks which members the chart's startup probe releases. A shell function stands in for curl."""
import subprocess
import unittest

from manual import ROOT

PROBE = (ROOT / "packaging/helm/conclave/files/startup-probe.sh").read_text()
NOW = 1_800_000_000


def released(*ages, unready=()):
    """Takes each member's age in seconds, or None if it is unreachable."""
    def passes(own):
        cases = ""
        for number, age in enumerate(ages):
            url = "http://127.0.0.1:2381" if number == own else f"http://a-b-{number}.test:2381"
            if age is not None:
                metrics, ready = f"echo process_start_time_seconds {NOW - age}", str(number not in unready).lower()
                cases += (f"{url}/readyz) {ready};; {url}/{{livez,metrics}}) {metrics};; "
                          f"{url}/{{readyz,metrics}}) {ready} && {metrics};; ")
        setup = f'unset EPOCHSECONDS; EPOCHSECONDS={NOW}; curl() {{ case "${{!#}}" in {cases} *) return 7;; esac; }}\n'
        done = subprocess.run(["bash", "--norc", "-c", setup + PROBE, "probe", "35", str(len(ages))], capture_output=True,
                              env={"POD": f"a-b-{own}", "DOMAIN": "test"}, timeout=60, check=False)
        assert not done.stderr, done.stderr
        return done.returncode == 0
    return list(filter(passes, range(len(ages))))


class StartupProbe(unittest.TestCase):
    def test_one_member_skips_the_delay_after_a_full_restart(self):
        self.assertEqual(released(2, 2, 2), [0])
        self.assertEqual(released(2, 30, 30), [1])
        self.assertEqual(released(2, 2, 9), [0])
        self.assertEqual(released(None, 2, 2), [1])
        self.assertEqual(released(9, 2, 2, unready=[0]), [1])
        self.assertEqual(released(None, 2, None, 3, 4), [3])

    def test_a_member_waits_while_another_may_be_in_service(self):
        self.assertEqual(released(35, 36, 72), [1, 2])
        self.assertEqual(released(2, 2, 72), [2])
        self.assertEqual(released(2, None, None), [])
        self.assertEqual(released(2, 2, None, None, None), [])

    def test_a_member_without_a_quorum_is_not_restarted(self):
        self.assertEqual(released(36, None, None, unready=[0]), [0])

    def test_the_kubelet_expands_nothing(self):
        self.assertNotRegex(PROBE, r"\$\$|\$\(\w+\)")


if __name__ == "__main__":
    unittest.main()
