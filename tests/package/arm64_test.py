"""Cross-builds the arm64 archive and runs it under qemu-user, beside amd64 members: arm64_test.py AMD64_SERVER."""
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from archives import check_notices, release, unpack, write_script
from cluster import Cluster, eventually
from deb_test import ROOT, run

SYSROOT = ROOT / "build/arm64-sysroot"


def check_crc32c(work):
    """Runs the unit test, and looks for the instruction in the code that qemu executed."""
    program, log = work / "crc32c_test", work / "qemu.log"
    run(SYSROOT / "cross/clang++", "-std=c++23", f"-Wl,-rpath,{SYSROOT}/usr/gcc/lib", "-O2", "-DFMT_SHARED", f"-I{ROOT}",
        ROOT / "base/crc32c_test.cc", ROOT / "build/arm64/base/libconclave_base.a", ROOT / "build/arm64/base/libconclave_log_queue.a",
        "-lgtest_main", "-lgtest", "-lspdlog", "-lfmt", "-o", program)
    assert "[  PASSED  ] 2 tests" in run("qemu-aarch64", "-L", SYSROOT, "-d", "in_asm", "-D", log, program)
    assert "crc32cx" in log.read_text(), "CRC-32C did not use the instruction"


def emulated(top, work):
    """Returns commands that run the archive's programs on a system that has nothing but glibc."""
    system = work / "glibc"
    for name in run("dpkg-query", f"--admindir={SYSROOT}/var/lib/dpkg", "--listfiles", "libc6").splitlines():
        if ".so" in name and "gconv" not in name and name.startswith(("/lib/", "/usr/lib/")):
            copy = system / name.removeprefix("/usr").lstrip("/")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(SYSROOT / name.lstrip("/"), copy)
    return [write_script(work / "commands" / name, shlex.join(["qemu-aarch64", "-L", str(system), str(top / "bin" / name)]))
            for name in ("conclave", "conclavectl")]


def lead(cluster, member):
    def transferred():
        leader = cluster.leader()
        if leader is not member:
            leader.post("/v3/maintenance/transfer-leadership", {"targetID": member.member_id}, timeout=20)
        return leader is member

    eventually(transferred, 60, f"{member.name} leads")


def catch_up_by_snapshot(cluster, leader, member):
    lead(cluster, leader)
    member.kill(signal.SIGTERM)
    logged = len(member.log())
    for number in range(600):
        leader.put(f"{member.name}/{number % 50}", random.randbytes(40_000), timeout=30)
    member.start(wait=False)
    member.wait_ready(120)
    cluster.same_everywhere()
    member.await_snapshot(logged)


def check_mixed_cluster(server, ctl):
    cluster = Cluster(sys.argv[1], flags=["--snapshot-count", "100", "--election-timeout", "3000"], tls=True)
    arm, amd, other = cluster
    arm.program = server
    with cluster:
        catch_up_by_snapshot(cluster, leader=amd, member=arm)
        catch_up_by_snapshot(cluster, leader=arm, member=amd)
        # Without the third member, a write needs both architectures.
        other.kill()
        cert, key = cluster.authority.anonymous
        client = [ctl, "--endpoints", f"https://127.0.0.1:{arm.port}", "--cacert", cluster.authority.cert,
                  "--cert", cert, "--key", key]
        assert run(*client, "put", "größe", "ÿ") == "OK\n"
        assert run(*client, "get", "größe") == "größe\nÿ\n"
        assert amd.read("größe")["count"] == "1"


def main():
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        archive, _ = release("--only", "arm64", work / "release")
        top = unpack(archive, work / "moved")
        check_notices(top, SYSROOT)
        check_crc32c(work)
        server, ctl = emulated(top, work)
        check_mixed_cluster(server, ctl)
        print("mixed cluster: ok", flush=True)
        subprocess.run([sys.executable, "-B", ROOT / "tests/golden/golden_test.py", server], check=True)


if __name__ == "__main__":
    main()
