"""The ids under which a write is applied at most once. Thread-safe."""

import os
import re
import threading
import time
from dataclasses import dataclass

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


class RequestIds:
    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._draw()

    def begin(self, count: int = 1) -> RequestId:
        """Returns the first of `count` ids with consecutive sequences. They end together."""
        if not self._await_mutex():  # This may be a signal handler that interrupted its holder.
            return RequestIds().begin(count)
        with self._mutex:
            if self._last + count - self._done_below > _MOST_REMEMBERED:
                self._draw()
            self._last += count
            return RequestId(self._client, self._last - count + 1, self._done_below)

    def finish(self, write: RequestId, count: int = 1) -> None:
        """Lets the partitions forget the writes of one `begin`, whose outcomes are known."""
        if write.client != self._client:
            return
        self._await_mutex()
        with self._mutex:
            if write.client != self._client:
                return
            self._finished[write.sequence] = count
            while self._done_below in self._finished:
                self._done_below += self._finished.pop(self._done_below)

    def abandon(self, write: RequestId) -> None:
        """Has the partitions remember a write that the caller may repeat."""
        if write.client != self._client:
            return
        self._await_mutex()
        with self._mutex:
            if write.client == self._client:
                self._draw()

    def _await_mutex(self) -> bool:
        """Returns whether it became free soon.

        Threads that blocked on the mutex would form a lasting queue, as nodes.py explains.
        """
        naps = 0
        while naps < _MOST_NAPS and self._mutex.locked():
            time.sleep(0.0001)
            naps += 1
        return naps < _MOST_NAPS

    def _draw(self) -> None:
        self._client = int.from_bytes(os.urandom(8))
        self._last = 0
        self._done_below = 1
        self._finished: dict[int, int] = {}  # How many writes have ended, by their first sequence.
