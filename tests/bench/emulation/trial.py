"""One load on one cluster, measured in turns."""

import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from emulator import MIN_SLOWDOWN
from figures import Reading, Run, answers_per_second, profile, rates, read_counts
from loads import LOADS
from nodes import NAMES, Nodes

TURN_SECONDS = 0.5
WARM_UP_TURNS = 4
FIRST_SLOWDOWN = 24
MAX_SLOWDOWN = 96
MAX_LATE = 0.2

# With more, threads wait for real cores. With less, a run has fewer operations.
REAL_CORES_TO_USE = 0.55 * min(len(os.sched_getaffinity(0)), 4)

HEADING = "   ops/s     min     max  gain   us/op  busy  late slow"


class Trial:
    def __init__(self, nodes: Nodes, load: str, slowdown: int | None) -> None:
        """Starts the load and warms up. Without a slowdown it finds one."""
        self.nodes = nodes
        self._slowdown = slowdown or FIRST_SLOWDOWN
        self._readings: list[dict[str, Reading]] = []
        self._operations_per_answer = 1.0
        with nodes.emulator.turn():
            self._elections = nodes.elections()
            self._load = LOADS[load](nodes)
        fitting = []
        for _ in range(WARM_UP_TURNS):
            fitting.append(self._fit_slowdown())
            self._slowdown = slowdown or round(statistics.mean(fitting[-2:]))

    def take_turn(self, then_read: bool = False) -> None:
        """Each reading ends a run and begins the next."""
        with self.nodes.emulator.turn(self._slowdown):
            self._load.run(TURN_SECONDS)
            self.nodes.check_alive()
            if then_read:
                with ThreadPoolExecutor() as pool:
                    self._readings.append(dict(zip(NAMES, pool.map(self._read, NAMES))))

    def finish(self) -> None:
        with self.nodes.emulator.turn():
            self._operations_per_answer = self._load.finish()
            if self.nodes.elections() != self._elections:
                print(f"{self.nodes.machines.name}: elections have disturbed this load")

    def operations_per_second(self) -> list[float]:
        return [answers_per_second(self._run(first, first + 1), self.nodes.machines.cores)
                * self._operations_per_answer for first in range(len(self._readings) - 1)]

    def row(self, baseline: "Trial") -> str:
        """The columns of HEADING, and the profile in a second line."""
        runs, nodes = self.operations_per_second(), list(self._run(0, -1).values())
        threads = [thread for node in nodes for thread in node.threads.values()]
        busiest = max(threads, key=lambda thread: thread.ran)
        if busiest.ran > 1.2:
            sys.exit(f"{self.nodes.machines.name}: the thread {busiest.name} was not slowed down")
        if not all(runs):
            sys.exit(f"{self.nodes.machines.name}: a run had no answer; raise --seconds")
        median = statistics.median(runs)
        gain = median / statistics.median(baseline.operations_per_second())
        busy = sum(node.cpu for node in nodes)
        cost = busy / sum(node.answers for node in nodes) / self._operations_per_answer
        late = max(thread.waited for thread in threads) / self._slowdown
        return (f"{median:8.0f}{min(runs):8.0f}{max(runs):8.0f}{gain:6.2f}{cost * 1e6:8.1f}"
                f"{busy / len(nodes):6.2f}{late:6.2f}{self._slowdown:5}\n    {profile(nodes)}")

    def _fit_slowdown(self) -> float:
        """Takes a turn, and returns the slowdown that would have suited it."""
        def cpu() -> float:
            return self.nodes.emulator.cpu_seconds() + time.process_time()

        def reading() -> Reading:
            return Reading(time.monotonic_ns(), read_counts(self.nodes.pid(NAMES[0]), 0))

        first, before = reading(), cpu()
        self.take_turn()
        real_cores = (cpu() - before) / TURN_SECONDS
        late = max(thread.waited for thread in rates(first, reading()).threads.values())
        fitting = self._slowdown * max(real_cores / REAL_CORES_TO_USE, late / MAX_LATE)
        return min(max(fitting, 2 * MIN_SLOWDOWN), MAX_SLOWDOWN)

    def _read(self, node: str) -> Reading:
        answers = self._load.answers(node)
        return Reading(self.nodes.emulator.now_ns(), read_counts(self.nodes.pid(node), answers))

    def _run(self, first: int, last: int) -> Run:
        return {node: rates(self._readings[first][node], self._readings[last][node])
                for node in NAMES}
