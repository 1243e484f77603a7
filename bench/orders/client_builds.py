"""Compiles the clients that are not part of the CMake build."""
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent


def build_go_client(directory: Path) -> Path:
    program = directory / "orders_go"
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program], cwd=HERE / "go", check=True)
    return program


def build_released_client(source: Path, release: Path, program: Path) -> Path:
    """`release` is a build directory from scripts/build-release, which uses the same compiler."""
    subprocess.run(["/usr/bin/g++", "-std=c++20", "-O2", "-DNDEBUG", source,
                    f"-I{release}/../sdk/cpp/include", release / "sdk/cpp/libconclave_sdk.a",
                    "-lssl", "-lcrypto", "-pthread", "-o", program], check=True)
    return program
