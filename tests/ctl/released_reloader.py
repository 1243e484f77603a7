"""released_reloader.py CONFIG_RELOAD: the sample of the previous release follows config releases."""
import re
import sys
import time
import unittest

from ctl_harness import ClusterTest, Ctl, read_until, url

PREFIX = "config/orders/"
SETTLE_MAX = 1.0  # seconds; a reloader takes over a change within this time


class ReleasedReloader(ClusterTest):
    size = 3

    def publish(self, workers: int, *options: str) -> None:
        self.ctl("config", "publish", PREFIX, "--set", f"workers={workers}", "--set", "banks=north", "-m", "test", *options)

    def test_follows_releases(self) -> None:
        self.publish(1)
        sample = Ctl(program=sys.argv[1], env={"CONCLAVE_ENDPOINTS": ",".join(map(url, self.members))}).start(self)
        assert sample.stdout
        output = sample.stdout.fileno()
        seen = read_until(output, b"started: 1 workers")
        self.publish(2)
        seen = read_until(output, b"changed: 2 workers", seen)

        self.publish(3, "--canary", "100")
        time.sleep(SETTLE_MAX)  # otherwise debouncing could hide a canary that reached the live keys
        self.ctl("config", "abort", PREFIX)
        time.sleep(SETTLE_MAX)
        self.publish(4, "--canary", "100")
        time.sleep(SETTLE_MAX)
        before_promotion = self.ctl.json("get", PREFIX)["header"]["revision"]
        self.ctl("config", "promote", PREFIX)
        seen = read_until(output, b"changed: 4 workers", seen)

        self.ctl("compaction", before_promotion)
        self.ctl("config", "rollback", PREFIX, 1)
        seen = read_until(output, b"changed: 1 workers", seen)
        self.assertEqual(b" ".join(re.findall(rb"(\d+) workers", seen)), b"1 2 3 2 4 1")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
