"""Limits the bytes of the large writes that one node has not answered. Thread-safe.

tests/clients/rules.md states the rule. The caller passes the time.
"""

import math
import threading
from collections import deque
from dataclasses import dataclass
from typing import Literal

from .runtime import Signal

SMALL_WRITE_BYTES = 8 << 10  # Up to this size, a write neither counts nor waits.

_SMALLEST = 256 << 10
_LARGEST = 32 << 20
_QUICK_WITHIN = 0.2
_MOST_EXTRA_DELAY = 0.5
_LONGEST_LOSS = 10.0

Feedback = Literal["none", "answered", "congested"]
"""What the end of an attempt says about the node and the link to it."""


@dataclass(slots=True, eq=False)
class Slot:
    """The place of one attempt in a window, or in its queue."""

    size: int
    deadline: float
    admitted: Signal
    admitted_at: float | None = None
    load: int = 0  # The bytes in flight at that time, with this write.
    is_queued: bool = False


class SendWindow:
    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._waiting: deque[Slot] = deque()
        self._size = 4 << 20
        self._in_flight = 0
        self._write_time = 0.5
        self._usual_load = self._size  # At which the write time was measured.
        self._shortest = math.inf  # Of the answers since the window was halved.
        self._halved_at = -math.inf

    def delay(self) -> float:
        """How long the admitted writes may delay an answer."""
        if not self._in_flight:
            return 0
        return min(self._expected_time(self._in_flight), self._write_time + _MOST_EXTRA_DELAY)

    def enter(self, slot: Slot, time: float, *, is_unanswered: bool) -> None:
        """Admits or queues a write."""
        with self._mutex:
            if not self._waiting and self._fits(slot):
                return self._admit(slot, time)
            (self._waiting.appendleft if is_unanswered else self._waiting.append)(slot)
            slot.is_queued = True
            self._admit_waiting(time)

    def leave(self, slot: Slot, feedback: Feedback, time: float) -> None:
        """Call it once for a slot, which need not have entered."""
        with self._mutex:
            if slot.admitted_at is not None:
                self._in_flight -= slot.size
                if feedback == "answered":
                    self._on_answered(slot, time - slot.admitted_at)
                elif feedback == "congested":
                    self._on_congested(slot.admitted_at, time)
            elif slot.is_queued:
                self._waiting.remove(slot)
            self._admit_waiting(time)

    def _on_answered(self, slot: Slot, took: float) -> None:
        if self._shortest == math.inf:
            self._write_time, self._usual_load = took, slot.load
        self._usual_load += (slot.load - self._usual_load) // 4
        self._write_time += (took - self._write_time) / 4
        self._shortest = min(self._shortest, took)
        if self._waiting and took <= self._shortest + _QUICK_WITHIN:
            self._size = min(self._size + slot.size // 4, _LARGEST)

    def _on_congested(self, sent_at: float, time: float) -> None:
        if sent_at >= self._halved_at:
            self._size = max(self._size // 2, _SMALLEST)
            self._write_time = max(self._write_time, min(time - sent_at, _LONGEST_LOSS))
            self._shortest, self._halved_at = math.inf, time

    def _expected_time(self, load: int) -> float:
        return self._write_time * max(1, load / self._usual_load)

    def _is_late(self, slot: Slot, time: float) -> bool:
        return slot.deadline < time + 2 * self._expected_time(self._in_flight + slot.size)

    def _fits(self, slot: Slot) -> bool:
        return not self._in_flight or self._in_flight + slot.size <= self._size

    def _admit(self, slot: Slot, time: float) -> None:
        self._in_flight += slot.size
        slot.admitted_at, slot.load, slot.is_queued = time, self._in_flight, False
        slot.admitted.set()

    def _admit_waiting(self, time: float) -> None:
        while self._waiting:
            end = -1 if self._is_late(self._waiting[0], time) else 0
            slot = self._waiting[end]
            if not self._fits(slot) or (self._in_flight and self._is_late(slot, time)):
                return
            del self._waiting[end]
            self._admit(slot, time)
