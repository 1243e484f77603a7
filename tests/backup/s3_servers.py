"""Real S3 servers with one bucket, for the time of a `with` block. Their update checks and telemetry are off."""
import hashlib
import json
import os
import subprocess
from pathlib import Path
from typing import Self

from cluster import eventually
from ports import reserve_port

ACCESS_KEY, SECRET_KEY = "backup-test", "secret/with+signs:1"


class S3Server:
    bucket = "backups"

    def __init__(self, directory: str | Path, host: str = "127.0.0.1") -> None:
        self.directory, self.host, self.port = Path(directory), host, reserve_port()
        self.directory.mkdir(parents=True, exist_ok=True)
        self.url = f"http://{host}:{self.port}"
        self.environment = {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": ACCESS_KEY,
                            "AWS_SECRET_ACCESS_KEY": SECRET_KEY}

    def command(self) -> list[str]:
        raise NotImplementedError

    def __enter__(self) -> Self:
        log = self.directory / "server.log"
        with log.open("ab") as output:
            self.process = subprocess.Popen(self.command(), stdout=output, stderr=output, cwd=self.directory,
                                            env={"PATH": os.environ["PATH"], "HOME": str(self.directory)})
        try:
            eventually(self.is_ready, 120, "the S3 server stores an object")
            self.request("DELETE", "ready")
        except BaseException as error:
            error.add_note(log.read_text(errors="replace")[-3000:])
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def is_ready(self) -> bool:
        self.curl("PUT", self.bucket)
        return self.curl("PUT", f"{self.bucket}/ready", b"x").returncode == 0

    def curl(self, method: str, path: str, body: bytes = b"", service: str = "s3") -> subprocess.CompletedProcess[bytes]:
        kind = "octet-stream" if service == "s3" else "x-www-form-urlencoded"
        return subprocess.run(
            ["curl", "-sS", "--fail-with-body", "--fail-early", "--parallel", "--noproxy", "*", "--max-time", "60", "-X", method,
             "--aws-sigv4", f"aws:amz:us-east-1:{service}", "--user", f"{ACCESS_KEY}:{SECRET_KEY}",
             "-H", f"x-amz-content-sha256: {hashlib.sha256(body).hexdigest()}", "-H", f"Content-Type: application/{kind}",
             "--data-binary", "@-", f"{self.url}/{path}"], input=body, capture_output=True, check=False)

    def request(self, method: str, key: str, body: bytes = b"") -> bytes:
        """Returns the response body. `key` may end in a sorted query, and may hold one of curl's ranges, such as [1-9]."""
        done = self.curl(method, f"{self.bucket}/{key}", body)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


class Minio(S3Server):
    def command(self) -> list[str]:
        return ["env", f"MINIO_ROOT_USER={ACCESS_KEY}", f"MINIO_ROOT_PASSWORD={SECRET_KEY}", "MINIO_UPDATE=off",
                "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", "MINIO_DOMAIN=s3.localhost",
                "minio", "server", "--quiet", "--address", f"{self.host}:{self.port}", str(self.directory / "data")]


class Seaweed(S3Server):
    def command(self) -> list[str]:
        (self.directory / "users.json").write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        ports = [f"-{part}.port{kind}={reserve_port()}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        return ["weed", "server", f"-dir={self.directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", *ports,
                "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=100",
                "-s3", f"-s3.ip.bind={self.host}", f"-s3.port={self.port}", f"-s3.port.grpc={reserve_port()}",
                "-s3.port.iceberg=0", "-s3.config=users.json", "-s3.domainName=s3.localhost"]
