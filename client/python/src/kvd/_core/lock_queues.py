"""Lines up the callers of one client that wait for the same lock. Thread-safe."""

import contextlib
import threading
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field

from .runtime import Signal, now


@dataclass(slots=True)
class LockQueue:
    """Exists for as long as it has waiters."""

    turns: deque[Signal] = field(default_factory=deque)
    freed: Signal | None = None
    """Is set when the waiter that took the lock last has released or lost it."""
    yielded_at: float = field(default_factory=now)
    """When other clients last had their chance."""


class LockQueues:
    def __init__(self) -> None:
        self._mutex = threading.RLock()
        self._queues: dict[bytes, LockQueue] = {}

    @contextlib.contextmanager
    def join(self, key: bytes, turn: Signal) -> Iterator[LockQueue]:
        """Sets `turn` when all earlier waiters have left."""
        with self._mutex:
            queue = self._queues.setdefault(key, LockQueue())
            queue.turns.append(turn)
            if queue.turns[0] is turn:
                turn.set()
        try:
            yield queue
        finally:
            with self._mutex:
                queue.turns.remove(turn)
                if not queue.turns:
                    del self._queues[key]
                elif turn.is_set:
                    queue.turns[0].set()
