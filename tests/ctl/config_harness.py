"""Runs the config commands on a prefix and a directory that belong to one test."""
import tempfile
from pathlib import Path
from typing import Any

from ctl_harness import ClusterTest, stored


class PrefixTest(ClusterTest):
    def setUp(self) -> None:
        self.prefix = f"config/{self._testMethodName}/"
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def file(self, name: str, text: str) -> Path:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode(errors="surrogateescape"))
        return path

    def config(self, command: str, *arguments: object) -> str:
        return self.ctl("config", *command.split(), self.prefix, *arguments)

    def warnings(self, command: str, *arguments: object) -> str:
        return self.ctl.run("config", *command.split(), self.prefix, *arguments).stderr

    def refused(self, code: int, command: str, *arguments: object) -> str:
        """Requires that the command writes nothing, and returns stderr."""
        before = self.status()["revision"]
        message = self.ctl.fails(code, "config", *command.split(), self.prefix, *arguments)
        self.assertEqual(self.status()["revision"], before)
        return message

    def status(self) -> Any:
        return self.ctl.json("config", "status", self.prefix)

    def live(self) -> dict[str, str]:
        return {key.removeprefix(self.prefix): value for key, value in stored(self.ctl, self.prefix).items()}
