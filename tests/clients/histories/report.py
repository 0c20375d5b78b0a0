"""Prints the first findings of each kind, and writes all of them to a file."""

from collections import Counter
from pathlib import Path

from history import Finding

MOST_PRINTED = 4  # Findings of one kind.
MOST_CALLS = 60  # Of one printed finding.


class Report:
    def __init__(self, file: Path) -> None:
        self.kinds: Counter[str] = Counter()
        self._file = file

    def add(self, finding: Finding, where: str = "") -> None:
        self.kinds[finding.kind] += 1
        lines = [f"---- {finding.kind}{where and f' in {where}'}: {finding.text}",
                 *(f"    {call}" for call in finding.calls)]
        with open(self._file, "a", encoding="utf-8") as file:
            print(*lines, sep="\n", file=file)
        if self.kinds[finding.kind] <= MOST_PRINTED:
            print(*lines[:1 + MOST_CALLS], sep="\n", flush=True)

    def summary(self) -> str:
        return ", ".join(f"{kind} ({count})" for kind, count in self.kinds.items())
