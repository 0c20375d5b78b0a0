"""Every header opens with a comment and is included once, and every file includes what it uses.

The builds read all sources of a target as one, which hides a missing include. So the sources of the
product are compiled here one by one. A source whose first include is a header proves that header,
too. The other headers are compiled as the one line of an otherwise empty source.
"""

import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compilations import Compilation, nearest, read_compilations
from tree import Finding, includes, with_their_sources


def shape(texts: dict[str, str]) -> list[Finding]:
    findings = []
    for path, text in headers_of(texts).items():
        if not text.startswith("//"):
            findings.append(Finding(path, 1, "opens without a paragraph that says what it decides"))
        if "\n#pragma once\n" not in text:
            findings.append(Finding(path, 1, "has no #pragma once"))
    return findings


def headers_of(texts: dict[str, str]) -> dict[str, str]:
    return {path: text for path, text in texts.items() if path.endswith(".h")}


def unproven(texts: dict[str, str], compiled: set[str]) -> list[str]:
    """The headers that no compiled source includes before anything else."""
    first = set()
    for path in compiled & texts.keys():
        listed = includes(texts[path])
        if listed:
            first.add(listed[0].target)
    return sorted(headers_of(texts).keys() - first)


def with_includers(paths: set[str], texts: dict[str, str]) -> set[str]:
    """The files, and the headers that include one of them, directly or not."""
    included = {path: {each.target for each in includes(text)}
                for path, text in headers_of(texts).items()}
    found = set(paths)
    while more := {path for path, targets in included.items() if targets & found} - found:
        found |= more
    return found


def compile_alone(root: Path, path: str, compilation: Compilation) -> Finding | None:
    command = [*compilation.flags, "-I", str(root), "-fsyntax-only", "-x", "c++", "-"]
    ran = subprocess.run(command, cwd=compilation.folder, input=f'#include "{path}"\n', text=True,
                         capture_output=True, check=False)
    if ran.returncode == 0:
        return None
    return Finding(path, 1, "does not compile by itself:\n" + ran.stderr)


def check_alone(root: Path, build: Path, texts: dict[str, str], changed: set[str],
                jobs: int) -> list[Finding]:
    """Of the files that the changed ones may have broken."""
    compilations = read_compilations(root, build)
    product = {c.path for c in compilations if not c.path.startswith("tests/")}
    proofs = product | {c.path for c in compilations if not c.follows}
    alone = with_includers(changed, texts).intersection(unproven(texts, proofs))
    neighbours = {path for path, text in headers_of(texts).items()
                  if any(each.target in changed for each in includes(text))}
    alone |= with_their_sources(changed | neighbours, texts) & product
    with ThreadPoolExecutor(jobs) as pool:
        results = pool.map(lambda path: compile_alone(root, path, nearest(path, compilations)),
                           sorted(alone))
        return [finding for finding in results if finding]
