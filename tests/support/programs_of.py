"""Prints the GoogleTest programs that have tests whose names match: programs_of.py BUILD REGEX

It reads the sources, because a program lists its tests only once it is built. It prints nothing
if that does not settle what to build: no test is found, or the pattern names another kind of test.
"""

import re
import sys
from pathlib import Path

TEST = re.compile(r"^(?:TYPED_)?TEST(?:_[FP])?\(\s*(\w+),\s*(\w+)\)", re.MULTILINE)
LISTED = re.compile(r"^add_test\((?:\[=+\[)?([^] ]+)", re.MULTILINE)


def programs_of(build: Path, pattern: re.Pattern[str]) -> set[str]:
    if "/" in pattern.pattern:  # Names with parameters are known only to their program.
        return set()
    lines = (build / "test_sources.txt").read_text(encoding="utf-8").splitlines()
    sources = [line.split(" ", 1) for line in lines]
    found = {program for program, source in sources if source.endswith(".cc")
             and any(pattern.search(".".join(test))
                     for test in TEST.findall(Path(source).read_text(encoding="utf-8")))}
    listed = {name for file in (build / "tests").rglob("CTestTestfile.cmake")
              for name in LISTED.findall(file.read_text(encoding="utf-8")) if pattern.search(name)}
    return found | listed if listed <= {program for program, _ in sources} else set()


if __name__ == "__main__":
    try:
        print(*sorted(programs_of(Path(sys.argv[1]), re.compile(sys.argv[2]))))
    except re.error:
        pass  # ctest says what is wrong with the pattern.
