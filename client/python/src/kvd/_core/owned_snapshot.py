"""A snapshot that this process has taken, and has to release."""

import contextlib
import os
from typing import Self

from ..errors import Error
from ..v1 import kv_pb2 as pb
from .caller import Caller
from .retry import jitter
from .runtime import now
from .snapshot_keeper import Renewal

_RELEASE_WITHIN = 1.0


class OwnedSnapshot:
    def __init__(self, caller: Caller, token: bytes, timeout: float) -> None:
        self.token = token
        self._caller = caller
        self._timeout = timeout
        self._owner: int | None = os.getpid()  # The child of a fork must not release it.
        self._renewal: Renewal | None = None

    @classmethod
    async def take(
        cls, caller: Caller, ranges: list[pb.KeyRange], timeout: float, *, replicated: bool
    ) -> Self:
        request = pb.SnapshotRequest(ranges=ranges, replicated=replicated)
        return cls(caller, (await caller.read("snapshot", request, timeout)).token, timeout)

    def keep_alive(self, *, is_private: bool) -> None:
        """Has it renewed while this object exists. A private one is released afterwards."""
        keeper = self._caller.snapshot_keeper
        self._renewal = keeper.add(self._caller.read, self.token, self, is_private=is_private)

    def detach(self) -> None:
        """Leaves the snapshot to expire."""
        self._owner = None
        if self._renewal:
            self._caller.snapshot_keeper.discard(self._renewal)

    async def release(self) -> None:
        """Never fails, because the snapshot also expires by itself."""
        is_ours = self._owner == os.getpid()
        self.detach()
        if is_ours:
            with contextlib.suppress(Error, ValueError):
                request = pb.SnapshotRequest(release=self.token)
                timeout = min(self._timeout, _RELEASE_WITHIN)
                await self._caller.runtime.shield(self._caller.read("snapshot", request, timeout))


def is_lost(error: Error) -> bool:
    """Whether a read from a snapshot has failed because no node has that state any more."""
    return error.reason == "NOT_FOUND"


class RestartBudget:
    """Lets a read start again after it has lost its snapshot, for one timeout from the first loss.

    The time does not count from the start of the call, because a long read outlasts its timeout,
    which is for each request.
    """

    def __init__(self, caller: Caller, timeout: float) -> None:
        self._caller = caller
        self._timeout = timeout
        self._deadline: float | None = None

    async def await_restart(self) -> bool:
        """Pauses briefly, or returns False if the time is over."""
        if self._deadline is None:
            self._deadline = now() + self._timeout
        elif now() >= self._deadline:
            return False
        else:
            await self._caller.closed.wait(jitter(0.01, 0.05))
        return True
