#!/usr/bin/env python3
"""Prints the JSON of compare.py as a Markdown table, and optionally draws its ratios as an SVG chart."""
import argparse
import json
import math
from html import escape
from pathlib import Path
from typing import Any

Table = dict[str, dict[str, Any]]
LOWER = ", lower is better"
# Each has a contrast of at least 3:1 on white and on near-black pages.
TEXT, AHEAD, BEHIND = "#768390", "#2f81f7", "#d1600a"
LEFT, PLOT, RIGHT, TOP, ROW = 200, 480, 50, 48, 18


def number(value: float | None) -> str:
    return "failed" if value is None else f"{value:,.{0 if value >= 100 else 1}f}"


def ratio(row: dict[str, Any], server: str, baseline: str) -> float | None:
    value, base = row["median"][server], row["median"][baseline]
    return value / base if value and base else None


def markdown(table: Table, servers: list[str], subject: str) -> str:
    others = [server for server in servers if server != subject]
    lines = [["Workload", "Unit", *servers, *(f"Ratio to {server}" for server in others)]]
    for name, row in table.items():
        ratios = (ratio(row, subject, server) for server in others)
        lines.append([f"`{name}`", row["unit"], *(number(row["median"][server]) for server in servers),
                      *(f"{value:.{2 if value >= 0.1 else 3}f}" if value else "" for value in ratios)])
    rows = ["| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines]
    return "\n".join([rows[0], "|---|---|" + "--:|" * (len(lines[0]) - 2), *rows[1:]])


def chart(table: Table, subject: str, baseline: str) -> str:
    """Bars on a logarithmic axis. Times and sizes are inverted, so that right is always better."""
    factors = {name: 1 / value if row["unit"].endswith(LOWER) else value
               for name, row in table.items() if (value := ratio(row, subject, baseline))}
    low = math.floor(math.log2(min([1, *factors.values()])))
    high = math.ceil(math.log2(max([2, *factors.values()])))
    width, height = LEFT + PLOT + RIGHT, TOP + ROW * len(table) + 6

    def x(factor: float) -> float:
        return LEFT + PLOT * (math.log2(factor) - low) / (high - low)

    def text(at: float, y: int, anchor: str, content: str) -> str:
        return f'<text x="{at:.0f}" y="{y}" text-anchor="{anchor}">{escape(content)}</text>'

    title = f"{subject} relative to {baseline}: times better (logarithmic)"
    root = (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
            f'viewBox="0 0 {width} {height}" font-family="sans-serif" font-size="12" fill="{TEXT}" role="img">')
    parts = [root, f"<title>{escape(title)}</title>", text(LEFT + PLOT / 2, 16, "middle", title)]
    for power in range(low, high + 1):
        line = x(2 ** power)
        parts += [text(line, TOP - 8, "middle", f"{2 ** power:g}x"),
                  f'<path d="M{line:.0f} {TOP - 3}V{height}" stroke="{TEXT}" opacity="{0.25 if power else 1}"/>']
    for index, name in enumerate(table):
        y = TOP + ROW * index
        parts.append(text(LEFT - 8, y + 12, "end", name))
        if factor := factors.get(name):
            begin, end = sorted((x(1), x(factor)))
            parts.append(f'<rect x="{begin:.0f}" y="{y + 2}" width="{end - begin:.0f}" height="{ROW - 5}" '
                         f'fill="{AHEAD if factor >= 1 else BEHIND}"/>')
            parts.append(text(end + 5, y + 12, "start", f"{factor:.3g}x"))
        else:
            parts.append(text(x(1) + 5, y + 12, "start", "failed"))
    return "\n".join([*parts, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, nargs="+", help="from compare.py --json; later rows replace earlier")
    parser.add_argument("--subject", metavar="NAME", help="the server to compare with the others; default: the last")
    parser.add_argument("--svg", type=Path, metavar="FILE", help="write the chart of ratios to the first server")
    args = parser.parse_args()
    table: Table = {}
    try:
        for path in args.results:
            table.update(json.loads(path.read_bytes()))
        servers = list(next(iter(table.values()))["median"])
        subject = args.subject or servers[-1]
        if subject not in servers[1:]:
            parser.error(f"the subject must be a server after the first; the results have: {', '.join(servers)}")
        print(markdown(table, servers, subject))
        if args.svg:
            args.svg.write_text(chart(table, subject, servers[0]))
    except OSError as error:
        parser.error(str(error))
    except (KeyError, StopIteration, TypeError, ValueError) as error:
        parser.error(f"expected results of compare.py with the same servers in every row: {error!r}")


if __name__ == "__main__":
    main()
