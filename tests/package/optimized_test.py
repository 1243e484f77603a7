"""Builds a release with the optimized server, and tests the packaged program: optimized_test.py BUILD_DIRECTORY."""
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from archives import NATIVE, release, unpack
from deb_test import ROOT, run

OPTIMIZED = ROOT / "build/optimized"


def build_id(program: Path) -> str:
    """Identifies the linker's output, also after strip and patchelf."""
    (found,) = re.findall(r"Build ID: (\w+)", run("env", "LC_ALL=C", "readelf", "--notes", program))
    return found


def check_training_needs_a_profile(ordinary_build: str) -> None:
    done = subprocess.run([sys.executable, "-B", ROOT / "packaging/train_server.py", ordinary_build],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "wrote no profile" in done.stderr, done


def main() -> None:
    check_training_needs_a_profile(sys.argv[1])
    stale = OPTIMIZED / "stale.gcda"
    OPTIMIZED.mkdir(parents=True, exist_ok=True)
    stale.touch()
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        archive, _ = release("--only", f"{NATIVE},deb", work / "release")
        assert not stale.exists()
        symbols = run("nm", OPTIMIZED / "bin/conclave")
        assert "__gcov" not in symbols, "the server is instrumented"
        assert ".lto_priv." in symbols, "the server was linked without link-time optimization"

        server = unpack(archive, work / "archive") / "bin/conclave"
        (deb,) = (work / "release").glob("conclave-server_*.deb")
        run("dpkg-deb", "--extract", deb, work / "deb")
        assert build_id(server) == build_id(work / "deb/usr/bin/conclave") == build_id(OPTIMIZED / "bin/conclave")
        assert build_id(server) != build_id(ROOT / "build/bin/conclave")

        topics = sorted(file.stem for file in (ROOT / "tests/conformance/cases").glob("*.json"))
        subprocess.run([sys.executable, "-B", ROOT / "tests/conformance/run.py", "--server", server, *topics], check=True)


if __name__ == "__main__":
    main()
