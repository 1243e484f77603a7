#!/usr/bin/python3 -IS
"""Prints an SDK header with its plain comments converted for Doxygen: doxygen_filter.py HEADER.

- The opening comment describes the file and its main class, which has the file's name or is listed in MAIN_CLASSES.
- A comment above a declaration, or at the end of one of its lines, describes that declaration.
- A comment that SHARED_BY_BLOCK or SHARED_BY_THREE matches describes several declarations.
- Any other comment that is followed by an empty line describes the enclosing class.
- Comment lines that are indented by two more spaces are an example, unless they are list items.
"""
import os
import re
import sys
from itertools import takewhile

MAIN_CLASSES = {
    "auth.h": ["AuthAdmin"],
    "barrier.h": ["Barrier", "DoubleBarrier"],
    "call.h": ["CallOptions"],
    "config.h": ["ConfigReloader"],
    "queue.h": ["Queue", "PriorityQueue"],
    "registry.h": ["Registry", "Registration"],
    "shutdown.h": ["ShutdownSignal"],
    "testing.h": ["Cluster"],
}
# Applies up to the next empty line or the next comment on a line of its own.
SHARED_BY_BLOCK = re.compile(
    r"These |Each (returns|copies) |What these |Wait their turn|Always answered|Locks, with |`done` runs |"
    r"Linearizable reads|The lock if that needs no|The lowest priority first, .* one\.$|The end of a member|"
    r"All threads of the server|Restoring from a backup|Holds if the key does|Null when the operation")
SHARED_BY_THREE = re.compile(r"The next three |The readers ")

CLASS = re.compile(r"(?:template <.*> )?(?:class|struct) (?:\[\[nodiscard\]\] )?(\w+).*\{$")
CODE_AND_COMMENT = re.compile(r'((?:"(?:\\.|[^"\\])*"|[^"])*?)\s*(?:// ?(.*))?$')
# Users write conclave::Client, so the inline namespace is left out.
VERSION_NAMESPACE = re.compile(r"inline namespace v\d+ \{|\} +// namespace v\d+$")
HIDDEN = re.compile(r"(template <.*> )?(struct std::|friend (class|struct) ).*;$")


class Statement:
    """The source lines of a declaration, and the comments that describe it."""

    def __init__(self, above: list[str]) -> None:
        self.lines: list[str] = []
        self.comments = ["\n".join(above)] if above else []
        self.has_comment_above = bool(above)

    def code(self) -> str:
        return " ".join(line.strip() for line in self.lines)

    def indent(self) -> int:
        return len(self.lines[0]) - len(self.lines[0].lstrip())

    def is_complete(self) -> bool:
        code = self.code()
        if code.startswith("#"):
            return not code.endswith("\\")
        return code.endswith((";", "{", "}", ":", ",")) and code.count("(") == code.count(")")


def parse(lines: list[str]) -> list[Statement]:
    """Splits the lines after the opening comment into statements. An empty line is a statement of its own."""
    statements: list[Statement] = []
    above: list[str] = []
    for line in lines:
        parts = CODE_AND_COMMENT.match(line)
        code, comment = parts.groups() if parts else (line, None)
        if comment and comment.startswith("NOLINT"):
            if not code:
                continue
            comment = None
        if comment is not None and not code:
            above.append(comment)
            continue
        if not statements or not statements[-1].code() or statements[-1].is_complete():
            statements.append(Statement(above))
            above = []
        statements[-1].lines.append(code)
        if comment and not code.startswith("}"):
            statements[-1].comments.insert(0, comment)
    return statements


def share_comments(statements: list[Statement]) -> None:
    """Moves each comment that covers several declarations to all of them."""
    moves = []
    for index, first in enumerate(statements):
        if not first.has_comment_above or CLASS.match(first.code()):
            continue
        comment = first.comments[-1]
        peers = [other for other in statements[index:]
                 if other.indent() == first.indent() and not other.code().startswith("}")]
        if SHARED_BY_THREE.match(comment):
            targets = [other for other in peers if other.code()][:3]
            comment = comment.replace("The next three return", "Returns").replace(" and change ", " and changes ")
        elif SHARED_BY_BLOCK.match(comment):
            block = takewhile(lambda other: other.code() and not other.has_comment_above, statements[index + 1:])
            targets = [other for other in (first, *block) if other in peers]
        elif not first.code():
            targets = [other for other in statements[:index] if CLASS.match(other.code())][-1:]
        else:
            continue
        moves.append((first, comment, targets))
    for first, _, _ in moves:
        first.comments.pop()
    for _, comment, targets in moves:
        for target in targets:
            target.comments.append(comment)


def describe_class(name: str, names: list[str], opening: str, own: list[str]) -> list[str]:
    """Combines a main class's own comments with the opening comment, so that the most specific text is the brief.

    If a header has several main classes, a paragraph that starts with "Name: " and its examples apply only to that one.
    """
    specific: list[str] = []
    common: list[str] = []
    subject = None
    for paragraph in opening.split("\n\n"):
        if not paragraph.startswith("  "):
            subject = next((other for other in names if paragraph.startswith(f"{other}: ")), None)
        if subject == name:
            text = paragraph.removeprefix(f"{name}: ")
            specific.append(text[0].upper() + text[1:])
        elif subject is None:
            common.append(paragraph)
    if specific:
        return specific + common[1:] + own  # the first paragraph introduces all the classes
    return own + common if len(names) > 1 else common + own


def escape(prose: str) -> str:
    """Keeps Doxygen from reading text outside quotes as markup, or an ellipsis as the end of the brief."""
    pieces = re.split(r'(`[^`]*`|"[^"]*")', prose)
    pieces[::2] = [re.sub(r"[\\@&<>#%]|--", r"\\\g<0>", piece).replace("...", "&hellip;") for piece in pieces[::2]]
    pieces[1::2] = [piece.replace("\n", " ") for piece in pieces[1::2]]
    return "".join(pieces)


def render(comments: list[str]) -> list[str]:
    paragraphs = []
    for paragraph in "\n\n".join(comments).split("\n\n") if comments else []:
        if re.match(r"  +[^- ]", paragraph):
            paragraphs.append("@code\n" + re.sub(r"(?m)^  ", "", paragraph) + "\n@endcode")
        else:
            paragraphs.append(re.sub(r"(?m)^(  - .*\n)(?! )", r"\1\n", escape(paragraph)))  # an empty line ends a list
    text = "\n\n".join(paragraphs).replace("\n@endcode\n\n@code\n", "\n\n")
    return [f"/// {line}" for line in text.splitlines()]


def convert(file_name: str, source: str) -> list[str]:
    lines = [line for line in source.splitlines() if not VERSION_NAMESPACE.match(line)]
    length = next(index for index, line in enumerate(lines) if not line.startswith("//"))
    opening = "\n".join(line[3:] for line in lines[:length])
    statements = parse(lines[length:])
    share_comments(statements)

    names = MAIN_CLASSES.get(file_name, [file_name.removesuffix(".h").title().replace("_", "")])
    output = ["/// @file", *render([opening]), ""]
    for statement in statements:
        if HIDDEN.match(statement.code()):
            continue
        comments = statement.comments
        if (match := CLASS.match(statement.code())) and match[1] in names:
            comments = describe_class(match[1], names, opening, comments)
        output += render(comments) + statement.lines
    return output


if __name__ == "__main__":
    with open(sys.argv[1], encoding="utf-8") as header:
        print(*convert(os.path.basename(sys.argv[1]), header.read()), sep="\n")
