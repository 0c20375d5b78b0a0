"""The events that a drill owes, and the file that records how far it has come."""

import json
import math
import threading
from dataclasses import asdict, dataclass, field
from pathlib import Path

YEAR = 365.25 * 86400

IN_TEN_YEARS = {
    "clean restarts": 400,
    "kills": 200,
    "replaced nodes": 60,
    "changes of replicas": 20,
    "renewed certificates": 100,
    "short-lived clients": 40_000,
    "Redis connections": 160_000,
    "backups": 5_000,
    "deleted keys": 10_000_000,
    "expired keys": 2_000_000,
    "queued jobs": 8_000_000,
    "rounds of long-lived clients": 5_000,
}

Figures = dict[str, list[float]]  # The repeated measurements of each row of the table.


def events_in(years: float) -> dict[str, int]:
    return {event: math.ceil(round(count * years / 10, 6)) for event, count in IN_TEN_YEARS.items()}


@dataclass
class State:
    years: float
    leak_bytes: int = 0
    step: int = 0  # How many are complete.
    upgrades: int = 0
    is_loaded: bool = False
    steady_since: float = 0  # The age at which the steady node last started.
    clients_since: float = 0
    transfers: int = 0
    client_ports: list[int] = field(default_factory=list)
    members: dict[str, list[int]] = field(default_factory=dict)  # With client and peer port.
    events: dict[str, int] = field(default_factory=lambda: events_in(0))
    samples: list[dict[str, float]] = field(default_factory=list)
    comparisons: dict[str, list[Figures]] = field(default_factory=dict)  # Aged, then new.

    @property
    def steps(self) -> int:
        return 10 * math.ceil(self.years)

    @property
    def step_years(self) -> float:
        return self.years / self.steps

    def age(self, steps_on: int = 0) -> float:
        return self.years * (self.step + steps_on) / self.steps

    def unix_time(self) -> float:
        """Seconds overflow 32 bits after three quarters of any drill."""
        return 2**31 + (self.age() - 0.75 * self.years) * YEAR


def load(folder: Path) -> State | None:
    file = folder / "state.json"
    return State(**json.loads(file.read_bytes())) if file.exists() else None


def save(folder: Path, state: State) -> None:
    draft = folder / "state.tmp"
    draft.write_text(json.dumps(asdict(state)), encoding="utf-8")
    draft.replace(folder / "state.json")


class Tally:
    """Counts events into `done` until they reach those of `years`. Thread-safe."""

    def __init__(self, done: dict[str, int], years: float) -> None:
        self.done, self._due = done, events_in(years)
        self._lock = threading.Lock()
        self.cancelled = False

    def add(self, event: str, count: int = 1) -> None:
        with self._lock:
            self.done[event] += count

    def owed(self, event: str) -> int:
        return 0 if self.cancelled else max(self._due[event] - self.done[event], 0)
