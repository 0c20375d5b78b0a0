"""The verdict about the calls of a run, round by round, and about whether the run did enough."""

from collections import Counter
from typing import Iterable, Iterator

from history import ANSWERED, BROKEN, FAILED, UNKNOWN, Call, Final, Finding
from workload import WRITES, all_workloads


class Judge:
    def __init__(self) -> None:
        self.writes: Counter[str] = Counter()  # By outcome.
        self.calls = 0
        self._workloads = all_workloads()
        self._successes: set[tuple[str, str]] = set()  # Drivers and workloads.

    def judge_round(self, calls: list[Call], final: Final) -> Iterator[Finding]:
        """The keys of `final` begin with their workload's name."""
        for call in calls:
            self._count(call)
            if call.outcome == BROKEN:
                yield Finding("broken call", "no fault excuses this error", [call])
        for name, workload in self._workloads.items():
            own = {key.removeprefix(f"{name}/"): entry for key, entry in final.items()
                   if key.startswith(f"{name}/")}
            for finding in workload.judge([call for call in calls if call.workload == name], own):
                yield finding._replace(text=f"{name}: {finding.text}")

    def _count(self, call: Call) -> None:
        self.calls += 1
        if call.op in WRITES:
            self.writes[call.outcome] += 1
        if self._workloads[call.workload].is_success(call):
            self._successes.add((call.driver, call.workload))

    def judge_extent(self, drivers: Iterable[str]) -> Iterator[Finding]:
        for outcome in (ANSWERED, UNKNOWN, FAILED):
            if not self.writes[outcome]:
                yield Finding("too little", f"no write has the outcome '{outcome}'")
        for driver in drivers:
            if missing := [name for name in self._workloads
                           if (driver, name) not in self._successes]:
                yield Finding("too little", f"{driver} has never succeeded in {', '.join(missing)}")
