"""The changelog has every release that is kept, and ends with the version being built."""

import re
from typing import NamedTuple

from tree import Finding

PAGE = "deploy/manual/reference/releases.md"
SAME_VERSION = ("0ea310a", "71f818f", "78b7dc5")  # As the first release.


class Release(NamedTuple):
    version: tuple[int, ...]
    commit: str
    feature_level: int


def _version(text: str) -> tuple[int, ...]:
    return tuple(map(int, text.split(".")))


def check(texts: dict[str, str]) -> list[Finding]:
    rows = re.findall(r"^\| (\d+\.\d+\.\d+) \| ([^|]+) \| (\d+) \|", texts[PAGE], re.MULTILINE)
    listed = [Release(_version(version), commit, int(level)) for version, commit, level in rows]
    (version,) = re.findall(r"project\(kvd VERSION (\S+)", texts["CMakeLists.txt"])
    (level,) = re.findall(r"kFeatureLevel = (\d+)", texts["common/features.h"])
    kept = set(re.findall(r"tests/released/(\w+)/expected\.jsonl", " ".join(texts)))

    problems = []
    if listed[-1:] != [Release(_version(version), "this one", int(level))]:
        problems.append(f"the last row must be this build: | {version} | this one | {level} |")
    if differing := kept ^ {each.commit for each in listed[:-1]}:
        problems.append(f"a release needs a row here and a folder in tests/released: {differing}")
    problems += [f"the version must rise after {before.commit}"
                 for before, after in zip(listed, listed[1:])
                 if after.version <= before.version and after.commit not in SAME_VERSION]
    return [Finding(PAGE, 1, problem) for problem in problems]
