#!/usr/bin/env python3
"""Writes config/README.md from the sample in config/sample.cc: tests/tidy/config_page.py

`check.py config` fails while the page is not what this script would write, or while the
schema for editors names another default than the sample.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

from tree import Finding

ROOT = Path(__file__).resolve().parents[2]
SAMPLE = "config/sample.cc"
PAGE = "config/README.md"
SCHEMA = "config/cluster.schema.json"
COMMAND = "tests/tidy/config_page.py"

INTRODUCTION = f"""\
<!-- Generated from {SAMPLE} by {COMMAND}. Change the sample, and run the script. -->
# The cluster file

This page lists every key of the YAML file that describes a cluster. `kvd --print-config=sample`
prints these settings as a sample file that you can edit, and `kvd --check-config` checks a file.
The [examples](examples) directory has more samples, and your editor can validate a file against
[cluster.schema.json](cluster.schema.json).
[The manual](../deploy/manual/maintain.md#change-a-setting) says how to apply a change.

In the tables below, a value in parentheses is only an example of the syntax, and is not necessarily
the default. Such a setting is commented out in the sample file.
"""

_KEY = re.compile(r" *(?P<item>- )?(?P<unset># )?(?P<name>\w+):(?P<value>.*?)(?: +# (?P<text>.*))?")
_CONTINUATION = re.compile(r" {20,}# +(.*)")
_ITEM = re.compile(r" +- \{.*\}")


@dataclass
class Key:
    path: str
    value: str  # Empty for a section.
    text: str
    is_set: bool


@dataclass
class Section:
    """A paragraph of the sample. Its first key is the one at the top level."""
    prose: list[str] = field(default_factory=list)
    keys: list[Key] = field(default_factory=list)
    items: list[str] = field(default_factory=list)  # Examples of a list, each on one line.


def _parse(lines: list[str]) -> Section:
    section = Section()
    is_set = "#" not in lines
    if not is_set:  # Prose, a lone #, and keys that are commented out.
        gap = lines.index("#")
        section.prose = [line[2:] for line in lines[:gap]]
        lines = [line[2:] for line in lines[gap + 1:]]
    parents: dict[int, str] = {}  # The path of the last key that began at each column.
    for line in lines:
        if more := _CONTINUATION.fullmatch(line):
            section.keys[-1].text = f"{section.keys[-1].text} {more[1]}".lstrip()
        elif _ITEM.fullmatch(line):
            section.items.append(line.strip())
        elif key := _KEY.fullmatch(line):
            column = key.start("unset" if key["unset"] else "name")
            parents = {at: path for at, path in parents.items() if at < column}
            if key["item"] and not parents[max(parents)].endswith("[]"):
                parents[max(parents)] += "[]"
            path = f"{parents[max(parents)]}.{key['name']}" if parents else key["name"]
            parents[column] = path
            section.keys.append(
                Key(path, key["value"].strip(), key["text"] or "", is_set and not key["unset"]))
        else:
            raise ValueError(f"{SAMPLE}: neither a key nor its comment: {line!r}")
    return section


def _escaped(text: str) -> str:
    return re.sub(r"[|*<]", r"\\\g<0>", text)


def _row(key: Key) -> str:
    value = f"`{key.value}`" if key.is_set else f"(`{key.value}`)"
    return f"| `{key.path}` | {value} | {_escaped(key.text)} |"


def _render(section: Section) -> list[str]:
    """The paragraphs of the page."""
    top = section.keys[0]
    paragraphs = [f"## {top.path}"]
    if top.text and not top.value:
        paragraphs.append(_escaped(top.text))
    if section.prose:
        paragraphs.append(_escaped("\n".join(section.prose)))
    if rows := [_row(key) for key in section.keys if key.value]:
        paragraphs.append("\n".join(["| key | value | meaning |", "|---|---|---|", *rows]))
    if section.items:
        parent = [key.path for key in section.keys if not key.value][-1]
        paragraphs.append(f"Examples for `{parent}`:")
        paragraphs.append("\n".join(["```yaml", *section.items, "```"]))
    return paragraphs


def _split(source: str) -> tuple[str, list[Section]]:
    """The preamble of the sample, and its sections."""
    sample = source.partition('R"yaml(')[2].partition(')yaml"')[0]
    preamble, version, rest = sample.partition("\nversion:")
    return preamble, [_parse(each.splitlines()) for each in (version + rest).strip().split("\n\n")]


def page_of(source: str) -> str:
    preamble, sections = _split(source)
    # The preamble's indented commands, and what precedes them, are about the sample as a file.
    notation = re.split(r"^#   .*\n", preamble, flags=re.MULTILINE)[-1]
    paragraphs = [INTRODUCTION.strip(), re.sub(r"^# ", "", notation, flags=re.MULTILINE)]
    for section in sections:
        paragraphs += _render(section)
    return "\n\n".join(paragraphs) + "\n"


def _default_in(schema: dict, path: str) -> str | None:
    for name in path.split("."):
        schema = schema["properties"][name.removesuffix("[]")]
        schema = schema["items"] if name.endswith("[]") else schema
    if "default" not in schema:
        return None
    default = schema["default"]
    return str(default).lower() if isinstance(default, bool) else str(default)


def check_defaults(source: str, schema: dict) -> list[Finding]:
    """A test of the parser holds the sample to the real defaults."""
    return [Finding(SCHEMA, 1, f"the default of {key.path} is {key.value}, as in {SAMPLE}")
            for section in _split(source)[1] for key in section.keys
            if key.is_set and _default_in(schema, key.path) not in (None, key.value.strip('"'))]


def check(texts: dict[str, str]) -> list[Finding]:
    if texts.get(PAGE) == page_of(texts[SAMPLE]):
        return []
    return [Finding(PAGE, 1, f"differs from {SAMPLE}; run {COMMAND}")]


if __name__ == "__main__":
    (ROOT / PAGE).write_text(page_of((ROOT / SAMPLE).read_text(encoding="utf-8")), encoding="utf-8")
