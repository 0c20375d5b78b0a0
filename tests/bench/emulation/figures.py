"""Readings of a node's counters, and the figures that follow from two of them."""

import contextlib
import statistics
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

from harness import cpu_seconds

UNSLOWED_THREAD = "kvd-http"  # See slow_cores.c.


class Thread(NamedTuple):
    name: str
    ran: float = 0
    waited: float = 0  # For a real core.


class Counts(NamedTuple):
    """Of one node: totals in a reading, or their growth per emulated second."""

    answers: float
    cpu: float
    threads: dict[str, Thread]  # By id.


class Reading(NamedTuple):
    at_ns: int
    counts: Counts


Run = dict[str, Counts]  # The rates of each node.


def read_counts(pid: int, answers: float) -> Counts:
    cpu, threads = cpu_seconds(pid), {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # It has ended.
            ran, waited = (int(ns) / 1e9 for ns in (task / "schedstat").read_text().split()[:2])
            name = (task / "comm").read_text().strip()
            if name == UNSLOWED_THREAD:
                cpu -= ran
            else:
                threads[task.name] = Thread(name, ran, waited)
    return Counts(answers, cpu, threads)


def rates(first: Reading, last: Reading) -> Counts:
    seconds, before, after = (last.at_ns - first.at_ns) / 1e9, first.counts, last.counts
    threads = {}
    for number, new in after.threads.items():
        old = before.threads.get(number, Thread(new.name))
        threads[number] = Thread(new.name, (new.ran - old.ran) / seconds,
                                 (new.waited - old.waited) / seconds)
    return Counts((after.answers - before.answers) / seconds, (after.cpu - before.cpu) / seconds,
                  threads)


def answers_per_second(run: Run, cores: dict[str, int]) -> float:
    """Every thread had a core. If nodes kept more busy than they have, the rate is cut to fit."""
    excess = max(statistics.mean(run[node].cpu for node in run if cores[node] == size) / size
                 for size in cores.values())
    return sum(node.answers for node in run.values()) / max(excess, 1)


def profile(nodes: list[Counts]) -> str:
    """For each name, the cores that its threads kept busy in a node, and its busiest thread."""
    by_name = defaultdict(list)
    for thread in (thread for node in nodes for thread in node.threads.values()):
        by_name[thread.name].append(thread.ran)
    rows = [(sum(ran) / len(nodes), max(ran), name) for name, ran in by_name.items()]
    return "  ".join(f"{name} {busy:.2f} ({top:.2f})"
                     for busy, top, name in sorted(rows, reverse=True) if busy >= 0.02)
