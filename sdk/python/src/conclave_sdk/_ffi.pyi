# native/generate_ffi.py writes the module.
from typing import Any

ffi: Any
version: str
