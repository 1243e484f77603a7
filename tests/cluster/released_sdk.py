"""Builds programs with the C++ SDK of a released version."""
import subprocess
from pathlib import Path


def compile_program(compiler: str, build: Path, source: Path, program: Path) -> None:
    """`build` is the directory that `scripts/build-release VERSION conclave_sdk` prints."""
    beast = "CONCLAVE_TRANSPORT:STRING=beast" in (build / "CMakeCache.txt").read_text()
    subprocess.run([compiler, "-std=c++20", f"-I{build.parent}/sdk/cpp/include", source,
                    build / "sdk/cpp/libconclave_sdk.a", *([] if beast else ["-lcpprest"]), "-lssl", "-lcrypto",
                    "-pthread", "-o", program], check=True)
