"""The CSV files and the plot of a drill: sizes over the years, and below them the ratios."""

import csv
from pathlib import Path
from typing import Iterable

from progress import State
from verdict import Row, rows

COLUMN, WIDTH = 300, 270
PANEL, HEIGHT = 140, 85
LINE = 20
LONGEST_BAR = 2.5


def _at(x: float, y: float, content: str) -> str:
    return f'<g transform="translate({x + 15},{y + 30})">{content}</g>'


def _panel(state: State, measure: str) -> str:
    top = max(sample[measure] for sample in state.samples) or 1
    points = " ".join(f"{sample['years'] / state.years * WIDTH:.1f},"
                      f"{(1 - sample[measure] / top) * HEIGHT:.1f}" for sample in state.samples)
    return (f'<text y="-8">{measure}: 0 to {top:.0f}</text>'
            f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#eee"/>'
            f'<polyline points="{points}" fill="none" stroke="navy"/>'
            f'<text y="{HEIGHT + 14}">0</text>'
            f'<text x="{WIDTH}" y="{HEIGHT + 14}" text-anchor="end">{state.years:g} years</text>')


def _bar(ratio: float, limit: float) -> str:
    scale = WIDTH / LONGEST_BAR
    return (f'<rect y="-12" width="{min(ratio, LONGEST_BAR) * scale:.1f}" height="16" '
            f'fill="{"lightsteelblue" if ratio <= limit else "salmon"}"/>'
            f'<path d="M{limit * scale:.1f},-14v{LINE}" stroke="black"/>'
            f'<text x="4">{ratio:.2f}</text>')


def _plot(state: State) -> str:
    measures = list(state.samples[0])[1:]
    parts = [_at(index % 3 * COLUMN, index // 3 * PANEL, _panel(state, measure))
             for index, measure in enumerate(measures)]
    top = (len(measures) + 2) // 3 * PANEL
    lines = [[f"<text>{row.measure}</text>", _bar(row.end_to_new, row.limit_to_new),
              _bar(row.end_to_half, row.limit_to_half)] for row in rows(state)]
    if lines:
        lines.insert(0, [f'<text font-weight="bold">{title}</text>' for title in (
            "at the end; a line marks the limit", "against a new cluster", "against half time")])
    parts += [_at(column * COLUMN, top + number * LINE, cell)
              for number, line in enumerate(lines) for column, cell in enumerate(line)]
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{3 * COLUMN}" '
                      f'height="{top + (len(lines) + 1) * LINE}" font-family="sans-serif" '
                      'font-size="12"><rect width="100%" height="100%" fill="white"/>',
                      *parts, "</svg>\n"])


def _write_csv(file: Path, lines: Iterable[Iterable[object]]) -> None:
    with open(file, "w", encoding="utf-8", newline="") as table:
        csv.writer(table, lineterminator="\n").writerows(
            [round(cell, 3) if isinstance(cell, float) else cell for cell in line]
            for line in lines)


def write(folder: Path, state: State) -> None:
    _write_csv(folder / "years.csv", [state.samples[0], *(each.values() for each in state.samples)])
    _write_csv(folder / "table.csv", [Row._fields, *rows(state)])
    (folder / "age.svg").write_text(_plot(state), encoding="utf-8")
