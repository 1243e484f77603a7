"""released_discovery.py BUILD_DIRECTORY: the SDK of a released version reads today's records and cache files."""
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from ctl_harness import ClusterTest, Ctl, url
from released_sdk import compile_program

GOLDEN = Path(__file__).resolve().parents[1] / "golden/services-1"
EXPECTED = "a 10.0.0.7:8080 7 usable protocol=grpc\nb 10.0.0.8:8080 100 unusable\npay:80 [fd00::7]:80 100 usable\n"


class ReleasedDiscovery(ClusterTest):
    def test_reads_records_and_cache_file(self) -> None:
        build = Path(sys.argv[1])
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        compile_program(build, Path(__file__).with_suffix(".cc"), work / "reader")
        reader = Ctl(program=str(work / "reader"))
        for line in (GOLDEN / "records.txt").read_text().splitlines():
            self.ctl("put", *line.split(" ", 1))
        self.ctl("put", "/services/pay/u", (GOLDEN.with_name("services-1-optional") / "unknown.json").read_text())
        (member,) = self.members
        self.assertEqual(reader(url(member), ""), EXPECTED + "u 10.0.0.9:8080 100 usable\n")
        member.kill()
        self.assertEqual(reader(url(member), shutil.copy(GOLDEN / "cache.json", work)), EXPECTED)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
