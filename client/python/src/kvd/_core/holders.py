"""Decides which lease a thread or task means, if several of them share one lock object."""

import asyncio
import contextlib
import threading
import weakref
from typing import Any

from .lease import Lease

_Holder = threading.Thread | asyncio.Task[Any]


class Holders:
    def __init__(self) -> None:
        self.latest: Lease | None = None
        self._latest_holder: _Holder | None = None
        self._leases: weakref.WeakKeyDictionary[_Holder, Lease] = weakref.WeakKeyDictionary()

    def add(self, lease: Lease) -> None:
        self._latest_holder = holder = _current()
        self.latest = self._leases[holder] = lease

    def own(self) -> Lease | None:
        """The lease that the caller acquired last, or else the latest.

        A holder that has ended with the lock held, such as `on_lost`, acquired it for the others.
        """
        latest = self.latest
        own = self._leases.get(_current(), latest)
        if latest and latest is not own and latest.time_left() and _has_ended(self._latest_holder):
            return latest
        return own

    def meant(self) -> Lease | None:
        """Like `own`, but a caller that has given up its lease asks about the latest."""
        own = self.own()
        return self.latest if own and own.is_given_up else own


def _current() -> _Holder:
    with contextlib.suppress(RuntimeError):  # No event loop runs.
        if task := asyncio.current_task():
            return task
    return threading.current_thread()


def _has_ended(holder: _Holder | None) -> bool:
    if asyncio.isfuture(holder):
        return holder.done()
    return holder not in threading.enumerate()  # `is_alive` can fail for a greenlet.
