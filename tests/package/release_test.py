"""Checks scripts/release and the archive that it writes from a finished build: release_test.py BUILD_DIRECTORY."""
import ctypes
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from archives import ARCHIVE_GLIBC, NATIVE, check_notices, library_path, loaded_libraries, release, unpack, write_script
from deb_test import ROOT, run
from server import Server

BUILD = Path(sys.argv[1]).resolve()


def refusal(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "Traceback" not in done.stderr, done
    return done.stderr


def check_failures(work):
    def attempt(*options):
        return refusal(ROOT / "scripts/release", "--only", NATIVE, "--build", BUILD, *options)

    output = work / "refused"
    assert "'rpm' is not one of" in attempt("--only", "deb,rpm", output)
    assert "unknown option '--force'" in attempt("--force", output)
    assert "is not a build directory" in attempt("--build", work, output)
    assert not output.exists()
    assert re.search(r"needs glibc 2\.\d+, but the archive would state 2\.17", attempt("--glibc", "2.17", output))
    assert not list(output.iterdir())
    (output / "SHA256SUMS").write_text("mine")
    assert "not an empty directory" in attempt(output)
    assert [file.read_text() for file in output.iterdir()] == ["mine"]
    assert "licence is unknown" in refusal(sys.executable, "-B", ROOT / "packaging/notices.py", output / "SHA256SUMS")


def check_update_warning(work):
    """apt-get is a mock, which plans to update one included package and one other."""
    write_script(work / "apt/apt-get", "printf 'Inst %s [1] (2)\\n' libexpected-dev vim")
    done = subprocess.run([sys.executable, "-B", ROOT / "packaging/notices.py", "/usr/include/tl/expected.hpp"],
                          env={**os.environ, "PATH": f"{work}/apt:{os.environ['PATH']}"}, capture_output=True, text=True,
                          check=True)
    assert done.stderr.endswith("before a release: libexpected-dev\n"), done.stderr


def check_libraries(top):
    glibc = {Path(file).name for file in run("dpkg-query", "--listfiles", "libc6").splitlines()}
    bundled, loaded = set((top / "lib/conclave").iterdir()), set()
    for program in ("conclave", "conclavectl"):
        assert library_path(top / "bin" / program) == "$ORIGIN/../lib/conclave"
        loaded |= loaded_libraries(top / "bin" / program)
    assert {library_path(library) for library in bundled} <= {"", "$ORIGIN"}
    assert {path for path in loaded if path.name not in glibc} == bundled, loaded ^ bundled
    assert [library.name.split("-")[0] for library in bundled if "yaml" in library.name] == ["libyaml"], bundled
    assert f"glibc {ARCHIVE_GLIBC} or" in (top / "README").read_text()
    needed = re.findall(r"GLIBC_2\.(\d+)", run("objdump", "--private-headers", *bundled, *(top / "bin").iterdir()))
    assert max(map(int, needed)) <= int(ARCHIVE_GLIBC.removeprefix("2."))


def check_arc4random(top):
    library, buffer = ctypes.CDLL(str(top / "lib/conclave/libconclave_arc4random.so")), ctypes.create_string_buffer(65537)
    library.arc4random_buf(buffer, ctypes.c_size_t(65536))
    assert len(set(buffer.raw[32768:])) == 256 and buffer.raw[-1] == 0
    assert len({library.arc4random() for _ in range(1000)}) > 990


def check_programs(top, links):
    """Runs the programs through symbolic links, and checks that their children get the caller's libraries."""
    links.mkdir()
    for program in (top / "bin").iterdir():
        (links / program.name).symlink_to(program)
    environment = {"PATH": f"{links}:/usr/bin:/bin"}
    with Server(links / "conclave") as server:
        assert f"{top}/lib/conclave/libssl" in Path(f"/proc/{server.process.pid}/maps").read_text()

        def ctl(*arguments):
            return subprocess.check_output(["conclavectl", "--endpoints", f"127.0.0.1:{server.port}", *arguments],
                                           env=environment, cwd=links, text=True, timeout=60)

        assert ctl("put", "config/a", "1") == "OK\n"
        # apt-get needs libstdc++, which the archive also has.
        probe = "{ env; ldd /usr/bin/apt-get; } >seen"
        for command in (["lock", "a", "--", "sh", "-c"], ["config", "sync", "config/", "live", "--once", "--exec"]):
            ctl(*command, probe)
            seen = (links / "seen").read_text()
            assert "libstdc++" in seen and top.name not in seen and not re.search("(?m)^LD_", seen), seen
            (links / "seen").unlink()


def check_reference(archive, top):
    version = re.search(r"(?m)^CMAKE_PROJECT_VERSION:STATIC=(.+)", (BUILD / "CMakeCache.txt").read_text())[1]
    assert archive.name == f"conclave-{version}-reference.tar.gz"
    unpack(archive, top)
    assert 'href="python/index.html"' in (top / "index.html").read_text()
    assert 'id="conclave_sdk.Client"' in (top / "python/index.html").read_text()
    assert "Mutex" in (top / "annotated.html").read_text()
    assert (top / "LICENSE").is_file() and not any(path.is_symlink() for path in top.rglob("*"))


def main():
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory).resolve()
        check_failures(work)
        check_update_warning(work)
        archive, reference, sums = release("--only", f"{NATIVE},reference", "--build", BUILD, work / "the release")
        assert set(sums.parent.iterdir()) == {archive, reference, sums}
        checked = run("env", "-C", sums.parent, "LC_ALL=C", "sha256sum", "--check", sums)
        assert checked == f"{archive.name}: OK\n{reference.name}: OK\n"
        check_reference(reference, work / "reference")
        top = unpack(archive, work / "moved: to $HOME")
        check_notices(top)
        check_libraries(top)
        check_arc4random(top)
        check_programs(top, work / "links")


if __name__ == "__main__":
    main()
