"""Peak memory and time of an encrypted backup to S3 and of its download, next to `snapshot save` of the same store.

    PYTHONPATH=tests/cluster:tests/backup python3 bench/snapshot/backup_memory.py build/bin

Needs `minio` and `age-keygen` in PATH, and three times the store's size in TMPDIR.
"""
import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from s3_servers import Minio
from server import Server, b64

MEMORY_MB_MAX = 200


def measure(command: list[str]) -> tuple[float, float]:
    """Returns seconds and peak megabytes. The peak is at least that of this script, which starts the command."""
    begin = time.monotonic()
    _, status, usage = os.wait4(os.posix_spawn(command[0], command, os.environ), 0)
    if status != 0:
        sys.exit(f"failed: {command}")
    return time.monotonic() - begin, usage.ru_maxrss * 1024 / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("programs", help="the directory of conclave and conclavectl")
    parser.add_argument("--gigabytes", type=float, default=6)
    args = parser.parse_args()
    with (tempfile.TemporaryDirectory() as scratch, Minio(scratch) as s3,
          Server(f"{args.programs}/conclave", ["--quota-backend-bytes", str(int(args.gigabytes * 2e9))]) as member):
        value = b64(os.urandom(1_000_000))
        for number in range(int(args.gigabytes * 1000)):
            status, response = member.post("/v3/kv/put", {"key": b64(str(number)), "value": value}, timeout=60)
            assert status == 200, response
        file, key = f"{scratch}/backup.snap", f"{scratch}/backup.key"
        subprocess.run(["age-keygen", "-o", key], check=True)
        public = subprocess.check_output(["age-keygen", "-y", key], text=True)
        os.environ.update(s3.environment, CONCLAVE_BACKUP_LOCATION=f"s3://{s3.bucket}")
        ctl = [f"{args.programs}/conclavectl", f"--endpoints=127.0.0.1:{member.port}"]

        results = {"snapshot save": measure([*ctl, "snapshot", "save", file])}
        Path(file).unlink()
        results["backup run"] = measure([*ctl, "backup", "run", "--recipient", public])
        name = subprocess.check_output([*ctl, "backup", "list"], text=True).partition(",")[0]
        results["backup fetch"] = measure([*ctl, "backup", "fetch", name, file, "--identity", key])
    base_seconds, base_peak = results["snapshot save"]
    for command, (seconds, peak) in results.items():
        print(f"{command}: {seconds:.0f} s ({seconds / base_seconds:.2f}), {peak:.0f} MB ({peak / base_peak:.2f})")
    if any(peak >= MEMORY_MB_MAX for _, peak in results.values()):
        sys.exit(f"a command used {MEMORY_MB_MAX} MB or more")


if __name__ == "__main__":
    main()
