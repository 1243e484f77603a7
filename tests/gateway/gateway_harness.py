"""Runs conclavectl gateway and sends it HTTP requests."""
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import tempfile
from typing import Any, NamedTuple, Self

from cluster import eventually
from ctl_harness import TIMEOUT, Ctl, read_until


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self) -> Any:
        assert self.status == 200, f"{self.status}: {self.text}"
        return json.loads(self.text)

    @property
    def consul_index(self) -> int:
        return int(self.headers["X-Consul-Index"])


class Gateway:
    """A context manager. Leaving it requires a clean exit, unless kill() was called."""

    def __init__(self, ctl: Ctl, *options: str, wait: bool = True, tls: ssl.SSLContext | None = None) -> None:
        self.ctl, self.options, self.wait, self.tls = ctl, options, wait, tls
        self.exit_code = 0

    def __enter__(self) -> Self:
        self.stderr = tempfile.TemporaryFile("a+")
        command = [*self.ctl.command, "gateway", "--listen=127.0.0.1:0", "--dns-listen=127.0.0.1:0", *self.options]
        self.process = subprocess.Popen(command, env=self.ctl.env, stdout=subprocess.PIPE, stderr=self.stderr)
        try:
            assert self.process.stdout
            self.port, self.dns_port = map(int, re.findall(rb":(\d+)[/\n]", read_until(self.process.stdout.fileno(), b"\n")))
            if self.wait:
                eventually(lambda: self.get("/readyz").status == 200, TIMEOUT, "a ready gateway")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self.process, self.stderr:
            self.process.terminate()
            try:
                assert self.process.wait(TIMEOUT) == self.exit_code, f"exit code {self.process.returncode}: {self.log()}"
            finally:
                self.process.kill()

    def kill(self) -> None:
        self.exit_code = -signal.SIGKILL
        self.process.kill()
        self.process.wait(TIMEOUT)

    def log(self) -> str:
        file = self.stderr.fileno()  # the gateway shares its offset
        return os.pread(file, os.fstat(file).st_size, 0).decode()

    def request(self, method: str, path: str, body: object = None, source: str = "127.0.0.1", **headers: str) -> Response:
        """Sends a body that is not bytes as JSON. An underscore in the name of a header stands for a dash."""
        connection = (http.client.HTTPSConnection("127.0.0.1", self.port, timeout=TIMEOUT, context=self.tls) if self.tls
                      else http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT, source_address=(source, 0)))
        try:
            connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body),
                               {name.replace("_", "-"): value for name, value in headers.items()})
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read().decode(errors="surrogateescape"))
        finally:
            connection.close()

    def get(self, path: str, **headers: str) -> Response:
        return self.request("GET", path, None, **headers)

    def put(self, path: str, body: object = None, **headers: str) -> Response:
        return self.request("PUT", path, body, **headers)

    def metric(self, name: str) -> float:
        samples = dict(line.rsplit(" ", 1) for line in self.get("/metrics").text.splitlines() if line and line[0] != "#")
        return float(samples[f"conclave_gateway_{name}"])
