"""The commands of the manual's pages, for tests that run them word for word."""

import re
from pathlib import Path

_ROOT = Path(__file__).resolve().parents[2]

OPERATOR_PAGES = ("deploy/manual/operations.md", "deploy/manual/backup.md", "deploy/manual/recovery.md")


def procedures(*pages: str) -> dict[str, list[str]]:
    """The blocks marked as `sh` below each heading of `pages`, which are paths in this repository.

    Headings of the same name share a list.
    """
    blocks: dict[str, list[str]] = {}
    for page in pages:
        sections = re.split(r"^## (.*)\n", (_ROOT / page).read_text(), flags=re.MULTILINE)[1:]
        for heading, text in zip(sections[0::2], sections[1::2]):
            blocks.setdefault(heading, []).extend(
                re.findall(r"^```sh\n(.*?)^```", text, re.DOTALL | re.MULTILINE))
    return blocks
