"""Standing `Pipeline` streams for the lone calls of a blocking client. Thread-safe without a lock.

A message on an open stream costs about half the CPU time of a unary call. Each stream serves one
call at a time, so a call never waits in a queue or behind another one.

gRPC cannot wait for one message with a timeout. A stream therefore has a deadline, a little later
than its first call needs, and serves further calls only while that deadline suits them too. So no
thread has to watch a stream, and an idle one ends by itself before a proxy or a node would end it.
"""

import os
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

import grpc

from ._core import pipeline
from ._core.runtime import EXCHANGE_OVERRUN, CallError, now
from ._grpc_internals import DirectStream

# Opening and ending a stream costs more than a unary call, so only a series of calls gets one.
_SERIES_GAP = 0.015
_SERIES_CALLS = 3
_MOST_BYTES = 512 << 10  # By default, nginx resets a stream whose requests exceed 1 MiB.


@dataclass(slots=True)
class _Standing:
    stream: DirectStream
    ends_at: float
    sent_bytes: int = 0


class StandingStreams:
    def __init__(self, channel: grpc.Channel) -> None:
        self._channel = channel
        self._process = os.getpid()
        # By the rounded timeout of their calls, because a page has more time than a get.
        self._idle: defaultdict[int, list[_Standing]] = defaultdict(list)
        self._called_at = 0.0
        self._series = 0

    def exchange(
        self, encode: Callable[[], bytes], seconds: float, check_connection: Callable[[], None]
    ) -> bytes | None:
        """See `Link.exchange`. `check_connection` raises if gRPC would connect again."""
        called_at = now()
        self._series = self._series + 1 if called_at - self._called_at < _SERIES_GAP else 1
        self._called_at = called_at
        if self._series < _SERIES_CALLS:
            return None
        message, idle = encode(), self._idle[round(seconds)]
        standing = _take_suitable(idle, called_at + seconds, len(message))
        if standing is None:
            check_connection()
            if (standing := self._open(seconds)) is None:
                return None
        try:
            response = standing.stream.exchange(message)
        except CallError as status:
            if status.code == grpc.StatusCode.DEADLINE_EXCEEDED:
                raise
            raise pipeline.status_at_end(status, has_answered=standing.sent_bytes > 0) from None
        except BaseException:
            standing.stream.end()
            raise
        standing.sent_bytes += len(message)
        idle.append(standing)
        return response

    def end_idle(self) -> None:
        if self._process == os.getpid():  # The child of a fork lacks the threads that end a call.
            for idle in self._idle.copy().values():
                while standing := _pop(idle):
                    standing.stream.end()

    def _open(self, seconds: float) -> _Standing | None:
        lifetime = seconds + 0.9 * EXCHANGE_OVERRUN  # The timeout of later calls may be shorter.
        ends_at = now() + lifetime
        stream = DirectStream.open(self._channel, pipeline.METHOD, lifetime)
        return _Standing(stream, ends_at) if stream else None


def _pop(idle: list[_Standing]) -> _Standing | None:
    try:
        return idle.pop()
    except IndexError:
        return None


def _take_suitable(idle: list[_Standing], until: float, size: int) -> _Standing | None:
    """Ends the streams that it passes over."""
    while standing := _pop(idle):
        overrun = standing.ends_at - until
        if 0 <= overrun <= EXCHANGE_OVERRUN and standing.sent_bytes + size <= _MOST_BYTES:
            return standing
        standing.stream.end()
    return None
