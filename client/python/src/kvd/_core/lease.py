"""Keeps a lock that was taken: renews it, notices its loss, and releases it."""

import asyncio
import contextlib
import math
import os
import threading
from collections.abc import Callable

from ..errors import Error, OutcomeUnknownError
from ..v1 import kv_pb2 as pb
from . import writes
from .arguments import (
    quoted,
)
from .callbacks import log, tell
from .operations import Operations
from .runtime import now

OnLost = Callable[[str], object]

NO_HOLDER = b"lost"  # No lock has this value.

VALID_PART = 0.9  # The rest of the TTL covers an early expiry.
_LONGEST_NAP = 0.25  # Timers stand still during a suspend, and the lease does not.

_kept: set[Lease] = set()


def least_time_left() -> float:
    """How long this process may make no call before it loses a lock."""
    return min(filter(None, map(Lease.time_left, _kept.copy())), default=math.inf)


class Lease:
    """One term as the holder, from the put that took the lock to its loss or release."""

    def __init__(
        self, operations: Operations, key: bytes, value: bytes, ttl: float, token: int, since: float
    ) -> None:
        self.token = self._version = token
        self._why_lost = "it was not renewed in time"
        self._operations, self._caller = operations, operations._caller
        self._key, self.value, self._ttl = key, value, ttl
        self._sent_at = since
        self._process = os.getpid()
        self._mutex = threading.RLock()  # A signal handler may interrupt `time_left`.
        self.is_released = False
        self.is_given_up = False
        """`release` was called, in time or not."""
        self.freed = self._caller.runtime.signal()
        """Is set when the release is over, or the lock is lost."""
        self._ended = self._caller.runtime.signal()
        self._renewed_last = self._caller.runtime.signal()
        _kept.add(self)

    def is_inherited(self) -> bool:
        """Whether this is the child of a fork. The lock stays with the parent."""
        return self._process != os.getpid()

    def time_left(self) -> float:
        if self._ended.is_set or self._caller.closed.is_set or self.is_inherited():
            return 0
        with self._mutex:
            return max(0, self._sent_at + VALID_PART * self._ttl - now())

    async def wait_lost(self, seconds: float) -> bool:
        until = now() + seconds
        while left := self.time_left():
            if now() >= until:
                return False
            await self._ended.wait(min(left, until - now(), _LONGEST_NAP))
        return True

    async def keep(self, on_lost: OnLost | None) -> None:
        try:
            # ValueError: the client is closed.
            with self._caller.discovery.used_by(self), contextlib.suppress(ValueError):
                while not await self.wait_lost(self._sent_at + self._ttl / 3 - now()):
                    await self._renew()
        except asyncio.CancelledError:
            if self.time_left():
                self._why_lost = "its event loop has ended; release it before that"
                log.warning("%s", self.loss())
            raise
        finally:
            _kept.discard(self)
            self._ended.set()
            self._renewed_last.set()
        if not self.is_released and not self.is_inherited():  # A greenlet outlives a fork.
            self.freed.set()
            if on_lost:
                await tell(on_lost, self.loss())

    def loss(self) -> str:
        why = "its client was closed" if self._caller.closed.is_set else self._why_lost
        return f"the lock {quoted(self._key)} is lost: {why}"

    async def release(self) -> bool:
        self.is_given_up = True
        if not self.time_left():
            return False
        self.is_released = True
        self._ended.set()
        try:
            return await self._caller.runtime.shield(self._delete())
        finally:
            self.freed.set()

    async def _delete(self) -> bool:
        delete = self._operations.delete
        timeout = min(self._caller.settings.timeout, self._ttl)
        try:
            # A renewal in flight may change the version, but not the value.
            outcome = await delete(self._key, if_value=self.value, timeout=timeout)
        except Error as error:
            if error.reason != "PERMISSION_DENIED":
                raise
            await self._renewed_last.wait(timeout)
            outcome = await delete(self._key, if_version=self._version, timeout=timeout)
        self._why_lost = "its key has expired, or was changed by somebody else"
        return outcome.written

    async def _renew(self) -> None:
        """The touch takes no pipeline, where it would wait behind the program's calls."""
        terms = {"ttl": self._ttl, "if_version": self._version}
        kind, touch = writes.request("touch", self._key, terms)
        request_id, sent_at = None, now()
        while left := self.time_left():
            sent_at = sent_at if request_id else now()
            try:
                touched = await self._caller.write(kind, touch, left, request_id, alone=True)
            except Error as error:
                self._why_lost = f"it was not renewed in time ({error})"
                if isinstance(error, OutcomeUnknownError):
                    request_id = request_id or error.request_id
                await self.wait_lost(0.05)
            else:
                return self._extend(touched, sent_at)

    def _extend(self, touched: pb.WriteResponse, sent_at: float) -> None:
        if not touched.written:
            self._why_lost = "its key has expired, or was changed by somebody else"
            return self._ended.set()
        self._version, self._why_lost = touched.version, "it was not renewed in time"
        with self._mutex:
            if now() < self._sent_at + VALID_PART * self._ttl:  # A lost lock stays lost.
                self._sent_at = sent_at
