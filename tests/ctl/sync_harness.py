"""The fixture of the config sync tests: a prefix, a directory, and commands that record their runs."""
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from cluster import eventually
from ctl_harness import TIMEOUT, ClusterTest, read_until
from server import b64

LOG_APP = 'cat "$CONCLAVE_SYNC_DIR/app" >> "$CONCLAVE_SYNC_DIR/../runs"'
REJECT_BAD = LOG_APP + '; if grep -q bad "$CONCLAVE_SYNC_DIR/app"; then echo "app is bad" >&2; exit 3; fi'


class SyncCase(ClusterTest):
    def setUp(self) -> None:
        self.prefix = f"config/{self._testMethodName}/"
        self.outer = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.dir = self.outer / "etc"
        self.addCleanup(os.umask, os.umask(0o022))

    def store(self, values: Mapping[str, str | bytes | None]) -> None:
        """Changes keys in one transaction; None deletes."""
        operations = [{"request_delete_range": {"key": b64(self.prefix + name)}} if value is None else
                      {"request_put": {"key": b64(self.prefix + name), "value": b64(value)}}
                      for name, value in values.items()]
        code, response = self.members[0].post("/v3/kv/txn", {"success": operations}, timeout=TIMEOUT)
        self.assertEqual(code, 200, response)

    def wipe_cluster(self) -> None:
        member, = self.cluster
        member.kill()
        shutil.rmtree(member.data)
        member.start()

    def once(self, *options: str, code: int = 0) -> str:
        return self.ctl.run("config", "sync", self.prefix, self.dir, "--once", *options, code=code).stderr

    def follow(self, *options: str) -> subprocess.Popen[bytes]:
        return self.ctl.start(self, "config", "sync", self.prefix, self.dir, *options)

    def log_until(self, process: subprocess.Popen[bytes], wanted: str) -> str:
        """Returns the stderr that was not read before, once it contains `wanted`."""
        assert process.stderr
        return read_until(process.stderr.fileno(), wanted.encode()).decode()

    def stop(self, process: subprocess.Popen[bytes]) -> None:
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), 0)

    def files(self) -> dict[str, str]:
        paths = (path for path in self.dir.rglob("*") if ".conclave" not in path.parts and not path.is_dir())
        return {str(path.relative_to(self.dir)): path.read_text() for path in paths}

    def runs(self) -> list[str]:
        return (self.outer / "runs").read_text().split()

    def wait_for(self, condition: Callable[[], object], what: str) -> None:
        eventually(condition, TIMEOUT, what)
