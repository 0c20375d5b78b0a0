"""The guides are listed and tested, and the pages that programs name exist."""

import posixpath
import re

from tree import Finding, line_of

MANUAL = "deploy/manual"
INDEX = f"{MANUAL}/README.md"

_FENCE = re.compile(r"^(<!-- not run: .+ -->\n)?```(\w*)\n(?s:.*?)^```$", re.MULTILINE)
_PAGE_NAME = re.compile(r"(?<![\w*/.-])(?:/?(?:usr/)?share/doc/kvd/)?(\w[\w/-]*\.md)\b")


def _guides(texts: dict[str, str]) -> list[str]:
    return [path for path in texts
            if posixpath.dirname(path) == MANUAL and path.endswith(".md") and path != INDEX]


def check_guides(texts: dict[str, str]) -> list[Finding]:
    tests = "".join(text for path, text in texts.items()
                    if path.startswith(("tests/", ".ci/")) and not path.endswith(".md"))
    findings = []
    for path in _guides(texts):
        name, fences = posixpath.basename(path), list(_FENCE.finditer(texts[path]))
        if f"]({name})" not in texts[INDEX]:
            findings.append(Finding(path, 1, f"a guide that {INDEX} does not list"))
        findings += [Finding(path, line_of(texts[path], fence.start()),
                             "name the block's language: sh or console for commands")
                     for fence in fences if fence[2] in ("", "bash", "shell")]
        has_commands = any(fence[2] in ("sh", "console") and not fence[1] for fence in fences)
        if has_commands and path not in tests and f'"{name}"' not in tests:
            findings.append(Finding(path, 1, "no test reads the commands of this guide"))
    return findings


def check_names(texts: dict[str, str], pages: set[str]) -> list[Finding]:
    """Each page that a message, unit or comment names is one of `pages`, by the end of its path."""
    return [Finding(path, line_of(text, name.start()), f"there is no page {name[1]}")
            for path, text in texts.items()
            if not path.endswith(".md") and not path.startswith("tests/")
            for name in _PAGE_NAME.finditer(text)
            if not any(f"/{page}".endswith(f"/{name[1]}") for page in pages)]


def check(texts: dict[str, str]) -> list[Finding]:
    pages = {path for path in texts if path.endswith(".md")}
    return check_guides(texts) + check_names(texts, pages)
