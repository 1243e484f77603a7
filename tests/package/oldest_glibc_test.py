"""Runs the amd64 archive on the oldest glibc that the manual states: oldest_glibc_test.py BUILD_DIRECTORY.

conda-forge supplies the glibc of Enterprise Linux 9.
"""
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from accounts import enable_auth, password
from archives import IS_RELEASE_HOST, NATIVE, STATED_GLIBC, release, unpack
from deb_test import ROOT, run
from server import Server


def main():
    if not (IS_RELEASE_HOST and NATIVE == "amd64" and shutil.which("micromamba")):
        print("SKIPPED: long_oldest_glibc: needs Debian 12 on amd64, and micromamba")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory).resolve()
        run("micromamba", "create", "-qy", "-r", work / "conda", "-p", work / "system", "--override-channels",
            "-c", "conda-forge", f"sysroot_linux-64={STATED_GLIBC}")
        glibc = work / "system/x86_64-conda-linux-gnu/sysroot/lib64"
        loader = [f"{glibc}/ld-linux-x86-64.so.2", "--library-path", str(glibc)]
        assert f"version {STATED_GLIBC}." in run(*loader, "--version")
        archive, _ = release("--only", NATIVE, "--build", sys.argv[1], work / "release")
        commands = unpack(archive, work / "archive") / "bin"
        for program in commands.iterdir():
            listing = run(*loader, "--list", program)
            assert listing.count("=> ") == listing.count(f"=> {work}/") > 0, listing
            # The programs start copies of themselves, so they must name the loader.
            libraries = run("patchelf", "--print-rpath", program).strip()
            run("patchelf", "--set-interpreter", loader[0], program)
            run("patchelf", "--force-rpath", "--set-rpath", f"{libraries}:{loader[2]}", program)
            run("env", "LD_BIND_NOW=1", program, "--help")
        subprocess.run([sys.executable, "-B", ROOT / "tests/package/tutorial_test.py", commands], check=True)
        with Server(commands / "conclave") as server:
            assert f"{glibc}/libc.so" in Path(f"/proc/{server.process.pid}/maps").read_text()
            enable_auth(server)  # uses libcrypt
            assert run(commands / "conclavectl", "--endpoints", f"127.0.0.1:{server.port}",
                       "--user", f"root:{password('root')}", "put", "a", "1") == "OK\n"


if __name__ == "__main__":
    main()
