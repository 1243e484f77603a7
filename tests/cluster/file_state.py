"""Shows that a refused command changed nothing."""
import zlib
from pathlib import Path


def file_state(*directories: Path) -> dict[Path, tuple[int, int]]:
    """The size and checksum of every file below the directories, except the empty lock files."""
    return {path: (path.stat().st_size, zlib.crc32(path.read_bytes()))
            for directory in directories for path in directory.rglob("*")
            if path.is_file() and path.name not in ("LOCK", "LOG_LOCK")}
