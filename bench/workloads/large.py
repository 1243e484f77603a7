"""Measurements of large values and large stores."""
import os
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from accounts import password
from server import b64

from .generators import go_puts
from .measurements import MIB, MS, Figures, ms_since, restart_ms
from .servers import Member


def bytes_written(member: Member) -> int:
    """Waits for the server's background writes to end, and returns what it has written to files since its start."""
    before, deadline = -1, time.monotonic() + 30
    while (written := member.proc_value("io", "write_bytes")) - before > 1 << 20 and time.monotonic() < deadline:
        before = written
        time.sleep(1)
    return written


def put_100k(members: list[Member], total: int = 3_000, key_size: int = 64, value_size: int = 102_400) -> Figures:
    before = bytes_written(members[0])
    rate = go_puts(members, key_size, value_size, total)
    written = (bytes_written(members[0]) - before) / (total * (key_size + value_size))
    return Figures(rate, {"written": (written, "bytes per byte stored, lower is better")})


def restart_with_memory(members: list[Member]) -> Figures:
    elapsed = restart_ms(members)
    return Figures(elapsed, {"peak-memory": (members[0].proc_value("status", "VmHWM") / 1024, MIB)})


@contextmanager
def timed_puts(member: Member) -> Iterator[list[float]]:
    """Puts one key every 10 ms and collects the latencies in milliseconds."""
    latencies: list[float] = []
    stop = threading.Event()

    def write() -> None:
        with closing(member.connect(60)) as connection:
            while not stop.wait(0.01):
                begin = time.monotonic()
                status, response = member.post("/v3/kv/put", {"key": b64("probe"), "value": b64("v")},
                                               connection=connection)
                if status != 200:
                    raise RuntimeError(f"a put failed with status {status}: {response}")
                latencies.append(ms_since(begin))

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield latencies
        finally:
            stop.set()
            writer.result()


def etcdctl(member: Member) -> list[str]:
    """The etcdctl next to the program that BENCHMARK names, or else the one in PATH."""
    program = shutil.which("etcdctl", path=os.path.dirname(os.environ.get("BENCHMARK", ""))) or "etcdctl"
    return [program, f"--endpoints={member.url}", *([f"--cacert={member.ca_file}"] if member.ca_file else []),
            *([f"--user=root:{password('root')}"] if member.headers else [])]


def snapshot(members: list[Member], stored_bytes: int) -> Figures:
    """Times `etcdctl snapshot save` on a restarted server whose data has reached the disk."""
    member, file = members[0], Path(members[0].folder, "snapshot.db")
    if member.starts == 1:
        restart_ms(members)
    bytes_written(member)
    os.sync()
    with timed_puts(member) as latencies:
        begin = time.monotonic()
        done = subprocess.run([*etcdctl(member), "snapshot", "save", str(file)], capture_output=True, text=True,
                              timeout=300, check=False)
        elapsed = ms_since(begin)
    if done.returncode != 0:
        raise RuntimeError(f"etcdctl snapshot save failed:\n{done.stderr[-1000:]}")
    if (size := file.stat().st_size) < stored_bytes:
        raise RuntimeError(f"the snapshot has {size} bytes, but {stored_bytes} were stored")
    member.call("kv/deleterange", key=b64("probe"))
    file.unlink()
    os.sync()  # keeps the cost of freeing the file out of the next measurement
    return Figures(elapsed, {"longest-put": (max(latencies), MS)})
