"""When the faults of a soak test happen, and how many of them took effect."""

import itertools
import random
import threading
import time
from collections import Counter

from nodes import Effect, Fault, Nodes


def say(event: str) -> None:
    """With the time in UTC, to find the place in the logs."""
    print(f"{time.strftime('%H:%M:%S', time.gmtime())} {event}", flush=True)


class Schedule:
    """One fault at a time: the kinds in turn, each at any node but the first."""

    def __init__(self, nodes: Nodes, pause: float, longest_outage: float) -> None:
        self._nodes, self._pause, self._longest_outage = nodes, pause, longest_outage
        self._tried: Counter[str] = Counter()
        self._outages: dict[str, list[float]] = {fault.name: [] for fault in nodes.faults()}

    def __call__(self, stop: threading.Event) -> None:
        """The members change first, so that the later quarters of a run can be compared."""
        self._nodes.replace_a_founder()
        for fault in itertools.cycle(self._nodes.faults()):
            if stop.wait(self._pause):
                return
            node = random.choice(self._nodes.nodes[1:])
            self._inflict(fault, node, stop)
            self._nodes.await_health(f"{node} is back")

    def _inflict(self, fault: Fault, node: str, stop: threading.Event) -> None:
        self._tried[fault.name] += 1
        say(f"{fault.name} at {node} begins")
        with fault.at(node) as effect:
            if not self._await_effect(effect, stop):
                say(f"{fault.name} at {node} ends without effect")
                return
            began = time.monotonic()
            stop.wait(random.uniform(0, self._longest_outage * fault.stretch))
            outage = time.monotonic() - began
            self._outages[fault.name].append(outage)
            say(f"{fault.name} at {node} ends after {outage:.1f} s; "
                f"{effect.what}: {effect.measure()}")

    def _await_effect(self, effect: Effect, stop: threading.Event) -> bool:
        """A table, for one, is synced only now and then."""
        deadline = time.monotonic() + 3 * self._pause
        while not effect.measure():
            if stop.wait(0.05) or time.monotonic() > deadline:
                return False
        return True

    def without_effect(self) -> list[str]:
        return [name for name, outages in self._outages.items() if not outages]

    def __str__(self) -> str:
        return "\n".join(f"{name}: {len(outages)} of {self._tried[name]} took effect, "
                         f"for {sum(outages):.0f} s in all"
                         for name, outages in self._outages.items())
