"""Renews the snapshots that a client still uses, and releases those of abandoned scans.

One worker serves all snapshots of a client. It notices an abandoned snapshot by a weak reference,
so no finalizer has to make a call: a finalizer may run on any thread, or while the interpreter
exits. A snapshot that nobody releases ends a minute after its last use.
"""

import contextlib
import os
import weakref
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from ..errors import Error
from ..v1 import kv_pb2 as pb
from .runtime import Runtime, Signal, now
from .status import is_outage

_RENEW_EVERY = 20.0
_LOOK_EVERY = 0.5
_CALL_TIMEOUT = 5.0

Read = Callable[[str, pb.SnapshotRequest, float], Awaitable[object]]


@dataclass(eq=False, slots=True)
class Renewal:
    token: bytes
    user: weakref.ref[object]
    is_private: bool
    """True if only `user` knows the token, so that the snapshot is useless without it."""
    due_at: float


class SnapshotKeeper:
    """Thread-safe. The child of a fork gets a new keeper, so snapshots stay with the parent."""

    def __init__(self, runtime: Runtime, closed: Signal) -> None:
        self._runtime = runtime
        self._closed = closed
        self._process = os.getpid()
        self._renewals: set[Renewal] = set()
        self._is_running = False

    def add(self, read: Read, token: bytes, user: object, *, is_private: bool) -> Renewal:
        """Renews the snapshot for as long as `user` exists, or until `discard`."""
        renewal = Renewal(token, weakref.ref(user), is_private, now() + _RENEW_EVERY)
        with self._runtime.mutex:
            self._renewals.add(renewal)
            if not self._is_running:
                self._runtime.spawn(self._run(read))
                self._is_running = True
        return renewal

    def discard(self, renewal: Renewal) -> None:
        self._renewals.discard(renewal)

    async def _run(self, read: Read) -> None:
        try:
            while await self._await_next_look():
                for renewal in self._renewals.copy():
                    with contextlib.suppress(Error, ValueError):  # ValueError: it is closed.
                        await self._attend(read, renewal)
        except BaseException:  # The event loop has ended.
            self._is_running = False
            raise

    async def _await_next_look(self) -> bool:
        """Returns False if there is nothing left to do. A greenlet outlives a fork."""
        is_over = await self._closed.wait(_LOOK_EVERY) or self._process != os.getpid()
        with self._runtime.mutex:
            self._is_running = bool(self._renewals) and not is_over
            return self._is_running

    async def _attend(self, read: Read, renewal: Renewal) -> None:
        if renewal not in self._renewals or self._process != os.getpid():
            return
        if renewal.user() is None:
            self.discard(renewal)
            if renewal.is_private:
                await read("snapshot", pb.SnapshotRequest(release=renewal.token), _CALL_TIMEOUT)
        elif now() >= renewal.due_at:
            try:
                await read("snapshot", pb.SnapshotRequest(renew=renewal.token), _CALL_TIMEOUT)
            except Error as error:
                if is_outage(error):
                    return  # The renewal stays due. Only a cluster below level 11 refuses it.
            renewal.due_at = now() + _RENEW_EVERY
