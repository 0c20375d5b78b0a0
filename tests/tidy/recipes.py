"""The recipes of CONTRIBUTING.md name every file to touch: those that have something to do with an
example of their kind that exists.
"""

import re

from tree import PRODUCT, Finding, line_of, without_comments

PAGE = "CONTRIBUTING.md"
EXAMPLES = {
    "A new operation on keys": r"Action::kTouch|TouchAnswer|message Touch|kTouchesTooMuch"
                               r"|\bkTouch = |cluster\(\)\.Touch",
    "A new key of the cluster file": r"\bmax_concurrent\b",
    "A new command of kvctl": r'\bDoctor\b|"doctor"|commands_doctor',
    "A new metric": r"kvd_node_forwards_total|counts_\.forwards|uint64_t forwards\b",
}
_PATH = re.compile(r"`([\w./-]+/[\w.-]+\.\w+)`")
# Files that use the example, or know a rule that only the example has.
_NOT_NEEDED = ("client/example/", "client/python/tests/", "config/examples/",
               "client/api/lock_keeper.cc", "client/api/session_partition.cc",
               "client/codec/op.cc", "client/kvctl/keys/commands_batch.cc",
               "server/node/core/validation.cc", "server/node/transactions/coordinator.cc",
               "server/node/transactions/participant.cc")


def _mentions(path: str, text: str, example: str) -> bool:
    code = without_comments(text) if path.endswith((".h", ".cc", ".proto")) else text
    return re.search(example, code) is not None


def _check_recipe(texts: dict[str, str], title: str, example: str) -> list[Finding]:
    page = texts[PAGE]
    start = page.find(f"### {title}\n")
    if start < 0:
        return [Finding(PAGE, 1, f"the recipe {title!r} is missing")]
    recipe = page[start:].split("\n#", 1)[0]
    named = set(_PATH.findall(recipe))
    needed = {path for path, text in texts.items()
              if path.startswith(tuple(f"{folder}/" for folder in (*PRODUCT, "proto")))
              and not path.startswith(_NOT_NEEDED) and not path.endswith(".md")
              and _mentions(path, text, example)}
    line = line_of(page, start)
    wrong = {path: "is not there" if path not in texts else "has nothing to do with its example"
             for path in named - needed
             if path not in texts or not _mentions(path, texts[path], example)}
    wrong |= dict.fromkeys(needed - named, "is missing")
    return [Finding(PAGE, line, f"{title!r}: {path} {why}") for path, why in sorted(wrong.items())]


def check(texts: dict[str, str]) -> list[Finding]:
    return [finding for title, example in EXAMPLES.items()
            for finding in _check_recipe(texts, title, example)]
