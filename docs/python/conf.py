"""Sphinx configuration of the Python reference, which scripts/reference generates."""
import dataclasses
import re
import sys
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "sdk/python/src"))
sys.modules["conclave_sdk._ffi"] = MagicMock()  # the package then imports without its native library

import conclave_sdk

project = "Conclave"
extensions = ["sphinx.ext.autodoc"]
default_role = "code"
smartquotes = False
add_module_names = False
python_use_unqualified_type_names = True
autoclass_content = "both"
autodoc_member_order = "bysource"
autodoc_preserve_defaults = True
autodoc_default_options = {
    "members": True,
    "undoc-members": True,
    "inherited-members": "int,list,BaseException,OSError,Enum",  # members of these bases are left out
    "special-members": "__enter__,__aenter__,__iter__,__aiter__",
}
toc_object_entries_show_parents = "hide"
html_title = "Conclave"
html_copy_source = False
html_show_copyright = False
html_static_path = ["custom.css"]
html_sidebars = {"**": ["searchbox.html", "localtoc.html"]}
html_theme_options = {"page_width": "1200px", "sidebar_width": "280px", "font_family": "sans-serif"}

# Types as a caller knows them, in the order of replacement.
PUBLIC_TYPES = {
    r"~?(conclave_sdk\.\w+|collections\.abc|typing)\.(?=[A-Z])": "",
    r"Put \| Delete \| Get": "Operation",
}


def public_types(text: str | None) -> str | None:
    for pattern, replacement in PUBLIC_TYPES.items():
        text = text and re.sub(pattern, replacement, text)
    return text


def public_signature(_app: Any, what: str, _name: str, member: Any, _options: Any, parameters: str | None,
                     result: str | None) -> tuple[str | None, str | None]:
    """Hides the constructors that only the SDK calls, and the private types."""
    clients = conclave_sdk.Client, conclave_sdk.AsyncClient
    if what in ("class", "exception") and member not in clients and not dataclasses.is_dataclass(member):
        return "", None
    return public_types(parameters), public_types(result)


def setup(app: Any) -> None:
    app.connect("autodoc-process-signature", public_signature)
