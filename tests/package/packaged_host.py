"""A machine with the Debian package's settings and directories, relocated below a temporary directory.

It stands in for sudo and systemd. If the test runs as root, the service runs as another user, so ownership matters.
"""
import os
import re
import signal
import subprocess
from pathlib import Path

from accounts import password
from manual import ROOT, Done, when_healthy
from server import Server

SERVICE_USER = 65534 if os.geteuid() == 0 else os.geteuid()
AS_SERVICE_USER = f"setpriv --reuid {SERVICE_USER} " if os.geteuid() == 0 else ""
PACKAGING = ROOT / "packaging/debian"


class PackagedHost(Server):
    def __init__(self, root: Path, programs: Path) -> None:
        super().__init__("conclave", folder=str(root))
        self.root, self.name, self.peer_url = root, root.name, f"http://127.0.0.1:{self.peer_port}"
        self.state, self.backups = root / "var/lib/conclave", root / "var/backups/conclave"
        self.data, self.settings = self.state / "data", root / "etc/conclave/conclave.yml"
        self.environment = {"PATH": f"{programs}:{os.environ['PATH']}"}
        for directory in (self.state, self.backups, self.settings.parent):
            directory.mkdir(parents=True)
            os.chown(directory, SERVICE_USER, -1)

    def relocate(self, text: str) -> str:
        return re.sub(r"/(var|etc)/", lambda match: f"{self.root}{match[0]}", text)

    def install(self, members: str) -> None:
        settings = self.relocate((PACKAGING / "conclave.yml").read_text())
        self.settings.write_text(settings.replace("localhost:2379", f"127.0.0.1:{self.port}"))
        self.configure(name=self.name, listen_peer_urls=self.peer_url, initial_advertise_peer_urls=self.peer_url,
                       initial_cluster=members, initial_cluster_state="new", bcrypt_cost=4)

    def configure(self, **settings: object) -> None:
        for name, value in settings.items():
            key = name.replace("_", "-")
            self.settings.write_text(re.sub(rf"(?m)^{key}:.*\n", "", self.settings.read_text()) + f"{key}: {value}\n")

    def command(self) -> list[str]:
        (line,) = re.findall(r"ExecStart=/usr/bin/(.*)", (PACKAGING / "conclave-server.conclave.service").read_text())
        return (AS_SERVICE_USER + self.relocate(line)).split()

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def run(self, line: str) -> Done:
        """Runs a line of the manual. All hosts share the working directory, which stands in for copying files."""
        if line == "sudo systemctl stop conclave":
            self.kill(signal.SIGTERM)
        elif re.fullmatch("sudo systemctl (start|enable --now)( --no-block)? conclave", line):
            if not self.is_running():
                self.start(wait=False)
        else:
            assert "systemctl" not in line, line
            line = self.relocate(line).replace("sudo -u conclave ", AS_SERVICE_USER).replace("sudo ", "")
            line = line.replace(" conclave: ", f" {SERVICE_USER} ")
            line = re.sub("^(conclavectl|etcdctl)", rf"\1 --user root:{password('root')}", line)
            return when_healthy(lambda: subprocess.run(
                line, shell=True, cwd=self.root.parent, env={**os.environ, **self.environment}, capture_output=True,
                text=True, timeout=60, check=False))
        return subprocess.CompletedProcess(line, 0, "", "")
