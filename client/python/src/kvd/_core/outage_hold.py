"""Holds a mirror's updates back while sessions put their keys again after an outage. Does no I/O.

The rules are in tests/clients/rules.md, under "The mirror".
"""

import math

from ..results import Event, Update
from .table import Changes, Table

_SHORTEST_OUTAGE = 1.0
_SHORTEST_STALL = 3.0  # Two seconds more than the `progress_ms` of a watch.
_LONGEST_HOLD = 5.0
_EXPIRY_MARGIN = 1.0  # A key that expires so soon after an outage could not be renewed either.


class OutageHold:
    def __init__(self, table: Table) -> None:
        self.release_at = math.inf
        """When the held updates must be shown. It is infinite while none is held."""
        self._table = table
        self._may_hold_until = -math.inf
        self._last_update_at = self._stalled_since = math.inf
        self._known_time = self._known_at = 0.0  # The cluster's latest time, and when it came.
        self._end_time = math.inf  # The cluster's time at the end of the outage, once it is known.
        self._deleted: set[bytes] = set()  # The keys that the held updates delete on purpose.

    @property
    def is_holding(self) -> bool:
        return self.release_at != math.inf

    def apply(self, update: Update, downtime: float, at: float) -> Changes:
        """Returns the changes that the table shows. `downtime` is that of the watch's `Session`."""
        self._note_outage(update, downtime, at)
        was_holding = self.is_holding
        if not was_holding and at >= self._may_hold_until:
            return self._table.apply(update)
        # A further outage does not prolong a hold, or a flapping link would stop the mirror.
        self.release_at = min(self.release_at, self._may_hold_until)
        self._table.freeze()
        changes = self._table.apply(update)
        for event in update.events:
            if event.kind == "deleted" and not event.catching_up:
                self._deleted.add(event.key)
            elif event.kind == "put":
                self._deleted.discard(event.key)
        if at < self.release_at and any(map(self._is_missing, self._table.vanished())):
            return []
        merged = self.release()
        return merged if was_holding else changes

    def release(self) -> Changes:
        """Shows the held updates as one, and returns their changes."""
        self.release_at = math.inf
        self._deleted.clear()
        return self._table.thaw()

    def _note_outage(self, update: Update, downtime: float, at: float) -> None:
        """The updates before `caught_up` may report the expiry already, so they can be held too."""
        is_outage = downtime >= _SHORTEST_OUTAGE or at - self._stalled_since >= _SHORTEST_STALL
        if is_outage:
            self._may_hold_until, self._end_time = at + _LONGEST_HOLD, math.inf
        # A node without a majority goes on reporting progress, but its time stands still.
        if update.as_of and update.as_of == self._table.as_of:
            self._stalled_since = min(self._stalled_since, self._last_update_at)
        else:
            self._stalled_since = math.inf
        self._last_update_at = at
        reported = max([update.as_of, *update.times.values()])
        if reported and self._end_time == math.inf and (update.caught_up or not is_outage):
            # A node that was frozen may first repeat a time from before the outage.
            earliest = self._known_time and self._known_time + at - self._known_at
            self._end_time = max(reported, earliest)
        if reported > self._known_time:
            self._known_time, self._known_at = reported, at

    def _is_missing(self, shown: Event) -> bool:
        if shown.expires_at is None or shown.key in self._deleted:
            return False
        return shown.expires_at <= self._end_time + _EXPIRY_MARGIN
