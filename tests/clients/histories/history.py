"""What the clients were asked and what they answered, in one file for each round.

A round lasts as long as one fault, and has keys of its own. Rounds are judged one at a time, so
neither memory nor Porcupine's search grows with the length of a run.
"""

import json
import threading
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterable, NamedTuple, Sequence

Json = dict[str, Any]

ANSWERED, UNKNOWN, FAILED, BROKEN = "answered", "unknown", "failed", "broken"
_OUTCOMES = {"unknown": UNKNOWN, "refused": FAILED, "unreachable": FAILED, "timed_out": FAILED,
             "lock_lost": FAILED}
_STARTED = time.monotonic()


def now() -> int:
    """Microseconds since the start of the run."""
    return int((time.monotonic() - _STARTED) * 1e6)


@dataclass(frozen=True)
class Call:
    workload: str
    client: str  # DRIVER/NAME
    op: str
    fields: Json
    begin: int
    end: int
    ok: Json | None = None
    error: Json | None = None

    @property
    def driver(self) -> str:
        return self.client.partition("/")[0]

    @property
    def outcome(self) -> str:
        """FAILED means for certain. BROKEN is an error that no fault excuses."""
        return ANSWERED if self.error is None else _OUTCOMES.get(self.error["kind"], BROKEN)

    @property
    def answer(self) -> Json:
        return self.ok or {}

    @property
    def is_written(self) -> bool:
        """Only for writes. The answer to a transaction function has no field `written`."""
        is_stopped = self.answer.get("stopped")
        return self.outcome == ANSWERED and self.answer.get("written", not is_stopped)

    @property
    def is_open(self) -> bool:
        """It may take effect at any later time, or never."""
        return self.outcome in (UNKNOWN, BROKEN)

    def __str__(self) -> str:
        return (f"{self.begin / 1e6:.3f}-{self.end / 1e6:.3f} s {self.client} {self.op} "
                f"{json.dumps(self.fields)} -> {json.dumps(self.error or self.ok)}")


class Entry(NamedTuple):
    value: str
    version: int


Final = dict[str, Entry]  # The keys of a workload's round, as they are at the end of the run.


class Finding(NamedTuple):
    kind: str
    text: str
    calls: Sequence[Call] = ()


class History:
    """Thread-safe."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._lock = threading.Lock()
        folder.mkdir(exist_ok=True)

    def add(self, number: int, call: Call) -> None:
        with self._lock, open(self.file_of(number), "a", encoding="utf-8") as file:
            file.write(json.dumps(vars(call)) + "\n")

    def file_of(self, number: int) -> Path:
        return self._folder / f"{number}.jsonl"

    def calls(self, number: int) -> list[Call]:
        file = self.file_of(number)
        lines = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
        return sorted((Call(**json.loads(line)) for line in lines), key=lambda call: call.begin)

    def keep_final(self, number: int, final: Final) -> None:
        (self._folder / f"{number}.final.json").write_text(json.dumps(final), encoding="utf-8")


def grouped(pairs: Iterable[tuple[str, Call]]) -> dict[str, list[Call]]:
    groups: dict[str, list[Call]] = {}
    for name, call in pairs:
        groups.setdefault(name, []).append(call)
    return groups
