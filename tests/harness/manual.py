"""The commands of the manual's pages, for tests that run them word for word."""

import re

from .programs import ROOT


def procedures(*pages: str, language: str = "sh") -> dict[str, list[str]]:
    """The blocks of that language below each heading of `pages`, which are paths in the repository.

    Headings of the same name share a list. Blocks that are marked as not run are left out.
    """
    block = rf"(?<!-->\n)^```{language}\n(.*?)^```"
    blocks: dict[str, list[str]] = {}
    for page in pages:
        sections = re.split(r"^## (.*)\n", (ROOT / page).read_text(), flags=re.MULTILINE)[1:]
        for heading, text in zip(sections[0::2], sections[1::2]):
            blocks.setdefault(heading, []).extend(re.findall(block, text, re.DOTALL | re.MULTILINE))
    return blocks


def on_one_machine(commands: str) -> str:
    """Without ssh, and with local paths for those on a host."""
    commands = re.sub(r"\bssh root@\S+ ('?)(.*)\1$", r"\2", commands, flags=re.MULTILINE)
    return re.sub(r"\broot@\S+:", "", commands)
