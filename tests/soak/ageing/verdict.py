"""The table of a drill, and what it has missed."""

from statistics import geometric_mean as mean
from typing import NamedTuple

from gauges import DISK, TOPOLOGY
from progress import Figures, State, events_in

LIMIT_AGAINST_HALF = 1.1


class Row(NamedTuple):
    measure: str
    new_at_half: float
    half: float
    new: float
    end: float
    end_to_new: float
    limit_to_new: float
    end_to_half: float
    limit_to_half: float = LIMIT_AGAINST_HALF

    def misses(self) -> list[str]:
        return [f"{self.measure} is {ratio:.3f} times that {what}, above {limit}"
                for what, ratio, limit in (("of a new cluster", self.end_to_new, self.limit_to_new),
                                           ("at half time", self.end_to_half, self.limit_to_half))
                if not ratio <= limit]


def _ratio(measure: str, aged: Figures, new: Figures) -> float:
    return mean(aged[measure]) / mean(new[measure])


def _row(measure: str, half: list[Figures], end: list[Figures]) -> Row:
    at_half, new_at_half, at_end, new = (mean(figures[measure]) for figures in (*half, *end))
    to_new = _ratio(measure, *end)
    # The machine's speed changes between the two times, and the new clusters tell by how much.
    to_half = to_new / _ratio(measure, *half) if measure.startswith("CPU") else at_end / at_half
    return Row(measure, new_at_half, at_half, new, at_end, to_new,
               2 if measure in (DISK, TOPOLOGY) else 1.3, to_half)


def rows(state: State) -> list[Row]:
    """Empty before the end."""
    if "end" not in state.comparisons:
        return []
    half, end = state.comparisons["half"], state.comparisons["end"]
    return [_row(measure, half, end) for measure in end[0]]


def print_comparison(aged: Figures, new: Figures) -> None:
    for measure in aged:
        print(f"{measure:30} aged {mean(aged[measure]):8.1f}  new {mean(new[measure]):8.1f}  "
              f"ratio {_ratio(measure, aged, new):.2f}", flush=True)


def tables(state: State) -> str:
    """In Markdown."""
    lines = ["| event | happened | due |", "|---|---|---|"]
    lines += [f"| {event} | {state.events[event]:,} | {due:,} |"
              for event, due in events_in(state.years).items()]
    lines += [f"| upgrades | {state.upgrades} | 1 |", "",
              f"| {'':29} | new then | half time |    new |    end | end/new | limit "
              "| end/half | limit | result |", "|---" * 10 + "|"]
    lines += ["| {:29} | {:8.1f} | {:9.1f} | {:6.1f} | {:6.1f} | {:7.2f} | {:5} | {:8.2f} | {:5} "
              "| {:6} |".format(*row, "MISSED" if row.misses() else "met") for row in rows(state)]
    lines += ["", f"Of {state.years:g} years, the steady node's process has lived through the last "
              f"{state.years - state.steady_since:g}, and the clients through "
              f"{state.years - state.clients_since:g}.\n"]
    return "\n".join(lines)


def misses(state: State) -> list[str]:
    happened = state.events | {"upgrades": state.upgrades}
    return [*(f"only {happened[event]} of {due} {event}" for event, due in
              (events_in(state.years) | {"upgrades": 1}).items() if happened[event] < due),
            *(miss for row in rows(state) for miss in row.misses())]
