"""Builds programs with the C++ SDK of a released version."""
import re
import subprocess
from pathlib import Path


def compile_program(build: Path, source: Path, program: Path) -> None:
    """`build` is the directory that `scripts/build-release VERSION conclave_sdk` prints."""
    cache = (build / "CMakeCache.txt").read_text()
    beast = "CONCLAVE_TRANSPORT:STRING=beast" in cache
    (compiler,) = re.findall(r"^CMAKE_CXX_COMPILER:\w+=(.*)", cache, re.MULTILINE)  # GCC 16 changed the C++20 ABI
    subprocess.run([compiler, "-std=c++20", f"-I{build.parent}/sdk/cpp/include", source,
                    build / "sdk/cpp/libconclave_sdk.a", *([] if beast else ["-lcpprest"]), "-lssl", "-lcrypto",
                    "-pthread", "-o", program], check=True)
