"""Decides which lease a thread or task means, if several of them share one lock object."""

import asyncio
import contextlib
import threading
import weakref

from .lease import Lease
from .unchecked import Worker as _Holder
from .unchecked import current_worker as _current


class Holders:
    def __init__(self) -> None:
        self.latest: Lease | None = None
        self._latest_holder: _Holder | None = None
        self._leases: weakref.WeakKeyDictionary[_Holder, Lease] = weakref.WeakKeyDictionary()
        self._open_blocks: list[_Holder] = []  # Who entered each `with` block, oldest first.

    def add(self, lease: Lease) -> None:
        self._latest_holder = holder = _current()
        self.latest = self._leases[holder] = lease

    def enter_block(self) -> None:
        self._open_blocks.append(_current())

    def leave_block(self) -> Lease | None:
        """Returns the lease of the `with` block that ends.

        A pool may leave a block on another thread or task than it was entered on. A caller without
        a block therefore leaves the oldest one, since only the newest can still hold the lock.
        """
        caller, blocks = _current(), self._open_blocks.copy()
        if not blocks:
            return self.meant()
        entered_by = caller if caller in blocks else blocks[0]
        with contextlib.suppress(ValueError):  # Another thread was faster.
            self._open_blocks.remove(entered_by)
        return self._lease_of(caller if caller is self._latest_holder else entered_by)

    def _lease_of(self, holder: _Holder) -> Lease | None:
        """The lease that `holder` acquired last, or else the latest.

        A holder that has ended with the lock held, such as `on_lost`, acquired it for the others.
        """
        latest = self.latest
        own = self._leases.get(holder, latest)
        if latest and latest is not own and latest.time_left() and _has_ended(self._latest_holder):
            return latest
        return own

    def meant(self) -> Lease | None:
        """The caller's lease. A caller that has given that up asks about the latest."""
        own = self._lease_of(_current())
        return self.latest if own and own.is_given_up else own


def _has_ended(holder: _Holder | None) -> bool:
    if asyncio.isfuture(holder):
        return holder.done()
    return holder not in threading.enumerate()  # `is_alive` can fail for a greenlet.
