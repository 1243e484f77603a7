"""Checks the links of the documentation: links.py ROOT.

Reports a relative link or anchor in a Markdown file that has no target, a path into the manual in any file that has
none, and a page of the manual that cannot be reached from its index.
"""
import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"(?:\]\(|^\[[^]\n]+\]: +)([^)\s]+)", re.MULTILINE)
URL = re.compile(r"\w+://\S+")
# A path into the manual, optionally preceded by: "Heading" in
CITATION = re.compile(r'(?:"([^"\\\n]+)\\?" in )?\b(docs/[\w/.-]+\.(?:md|png|svg|sh))\b(?:#([\w-]+))?')


def source_files(root: Path) -> Iterator[Path]:
    """Leaves out build trees, downloads and caches. Does not use git, so that it works in a source archive."""
    for directory, children, names in os.walk(root):
        children[:] = [child for child in children
                       if child not in ("build", "node_modules", "__pycache__")
                       and (child in (".ci", ".github") or not child.startswith("."))
                       and not Path(directory, child, "CMakeCache.txt").exists()]
        yield from filter(Path.is_file, (Path(directory, name) for name in names))


def anchor_of(heading: str) -> str:
    """The anchor that GitHub gives a heading."""
    return re.sub(r"\]\([^)]*\)|[^\w -]", "", heading.lower()).replace(" ", "-")


def exists(target: Path, anchor: str) -> bool:
    if not (anchor and target.suffix == ".md" and target.is_file()):
        return target.exists()
    headings = re.findall(r"^#+ (.+)", CODE_BLOCK.sub("", target.read_text()), re.MULTILINE)
    counts = Counter(map(anchor_of, headings))
    return anchor in (f"{name}-{n}" if n else name for name, count in counts.items() for n in range(count))


def links(page: Path) -> Iterator[tuple[str, Path, str]]:
    """Each relative link as written, with its target and anchor."""
    for link in LINK.findall(re.sub(r"`[^`]*`", "", CODE_BLOCK.sub("", page.read_text()))):
        url = urlsplit(link)
        if not url.scheme:
            yield link, (page.parent / unquote(url.path)).resolve() if url.path else page, url.fragment


def unreachable(manual: Path) -> set[Path]:
    """Follows links within the manual. A link to a directory reaches the pages directly in it."""
    remaining, pending = set(manual.rglob("*.md")), [manual / "README.md"]
    while pending:
        target = pending.pop()
        if target.is_dir():
            pending += target.glob("*.md")
        elif target in remaining:
            remaining.remove(target)
            pending += (linked for _, linked, _ in links(target))
    return remaining


def problems(root: Path) -> Iterator[str]:
    for file in sorted(source_files(root)):
        name, text = file.relative_to(root), file.read_text(errors="replace")
        if file.suffix == ".md":
            yield from (f"{name}: broken link {link}" for link, target, anchor in links(file) if not exists(target, anchor))
            text = LINK.sub("", text)
        if "docs/" in text and "\0" not in text:
            for citation in CITATION.finditer(URL.sub("", text)):
                heading, path, anchor = citation.groups("")
                if not exists(root / path, anchor or anchor_of(heading)):
                    yield f"{name}: cannot find {citation[0]}"
    for page in sorted(unreachable(root / "docs")):
        yield f"{page.relative_to(root)}: not reachable from the index"


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(sys.argv[1]).resolve(strict=True))) or 0)
