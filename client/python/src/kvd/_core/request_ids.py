"""The ids under which a write is applied at most once. Thread-safe."""

import os
import re
import threading
import time
from dataclasses import dataclass, field

from .arguments import wrong_type

# A partition remembers 1024 writes of a client number.
_MOST_REMEMBERED = 1000
_MOST_NAPS = 500


@dataclass(slots=True)
class RequestId:
    client: int
    sequence: int
    done_below: int = 0
    base: int = 0

    def __str__(self) -> str:
        return f"{self.client:x}:{self.sequence}@{self.base}"

    @classmethod
    def parse(cls, text: str) -> RequestId:
        if not isinstance(text, str):
            raise wrong_type("request_id", text, "the str of OutcomeUnknownError.request_id")
        match = re.fullmatch(r"([0-9a-fA-F]{1,16}):([1-9][0-9]*)@([0-9]+)", text)
        if not match or max(int(match[2]), int(match[3])) >= 2**64:
            raise ValueError(f"{text!r} is not a request id; give the one that an error named")
        return cls(int(match[1], 16), int(match[2]), base=int(match[3]))


@dataclass(slots=True)
class _Series:
    """The writes of one client number."""

    client: int
    next_sequence: int = 1
    done_below: int = 1
    finished: dict[int, int] = field(default_factory=dict)
    """How many writes have ended, by their first sequence."""


class RequestIds:
    """Uses a further client number only while the others have too many open writes.

    A partition keeps the last writes of a client number until a later one says that they are done.
    """

    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._series: dict[int, _Series] = {}  # By client number, the oldest first.

    def begin(self, count: int = 1) -> RequestId:
        """Returns the first of `count` ids with consecutive sequences. They end together."""
        if not self._await_mutex():  # This may be a signal handler that interrupted its holder.
            return RequestIds().begin(count)
        with self._mutex:
            series = self._series_with_room(count)
            series.next_sequence += count
            return RequestId(series.client, series.next_sequence - count, series.done_below)

    def finish(self, write: RequestId, count: int = 1) -> None:
        """Lets the partitions forget the writes of one `begin`, whose outcomes are known."""
        if (series := self._series.get(write.client)) is None:
            return
        self._await_mutex()
        with self._mutex:
            series.finished[write.sequence] = count
            while series.done_below in series.finished:
                series.done_below += series.finished.pop(series.done_below)

    def abandon(self, write: RequestId) -> None:
        """Has the partitions remember a write that the caller may repeat."""
        if write.client not in self._series:
            return
        self._await_mutex()
        with self._mutex:
            self._series.pop(write.client, None)

    def _series_with_room(self, count: int) -> _Series:
        for series in self._series.values():
            if series.next_sequence + count - series.done_below <= _MOST_REMEMBERED:
                return series
        series = _Series(int.from_bytes(os.urandom(8)))
        self._series[series.client] = series
        return series

    def _await_mutex(self) -> bool:
        """Returns whether it became free soon.

        Threads that blocked on the mutex would form a lasting queue, as nodes.py explains.
        """
        naps = 0
        while naps < _MOST_NAPS and self._mutex.locked():
            time.sleep(0.0001)
            naps += 1
        return naps < _MOST_NAPS
