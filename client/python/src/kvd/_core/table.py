"""The keys of a mirror. Does no I/O."""

import math
from collections import defaultdict

from ..results import Entry, Event, Update
from .large import LargeEntry, held_value

Changes = list[tuple[bytes, bytes | None]]


class Table:
    """The keys as the updates of a watch leave them."""

    def __init__(self, atomic: bool = False) -> None:
        self.as_of = 0.0
        self._atomic = atomic
        self._times: dict[int, float] = {}  # By partition. Only if atomic.
        self._soonest = math.inf  # No key expires earlier.
        self._reported: dict[bytes, bytes] = {}
        self._puts: dict[bytes, Event] = {}
        self._expiring: dict[bytes, Event] = {}
        self._keys_of: defaultdict[int, set[bytes]] = defaultdict(set)
        self._unconfirmed: set[bytes] = set()

    def differences(self, changes: Changes) -> dict[bytes, bytes | None]:
        """The keys whose value or existence is not what the last call has left."""
        differences: dict[bytes, bytes | None] = {}
        for key, value in sorted(dict(changes).items()):
            if self._reported.pop(key, None) != value:
                differences[key] = value
            if value is not None:
                self._reported[key] = value
        return differences

    def apply(self, update: Update) -> Changes:
        changes: Changes = []
        gone: set[bytes] = set()  # Unless a put follows.
        for event in update.events:
            if event.kind == "restart":
                keys = self._keys_of[event.partition]
                gone |= {k for k in keys if event.key <= k and (not event.end or k < event.end)}
            elif event.kind == "put":
                gone.discard(event.key)
                self._put(event, changes)
            elif self._remove(event.key):
                changes.append((event.key, None))
        if update.caught_up:
            gone |= self._unconfirmed
        self.as_of = update.as_of or self.as_of
        self._times |= update.times
        if self._soonest <= max(self._times.values(), default=0):
            gone |= self._find_expired()
        return changes + [(key, None) for key in sorted(gone) if self._remove(key)]

    def begin_anew(self) -> None:
        """Expects the whole state again. Keys that have not come at `caught_up` are dropped."""
        self._unconfirmed = set(self._puts)

    def get(self, key: bytes) -> Entry | None:
        put = self._puts.get(key)
        if put is None or self._has_expired(put):
            return None
        expires_in = put.expires_at and max(put.expires_at - self.as_of, 0.001)
        kind = LargeEntry if put.has_parts else Entry
        return kind(key, held_value(put), put.version, expires_in, put.has_parts)

    def count(self) -> int:
        return len(self._puts) - sum(map(self._has_expired, self._expiring.values()))

    def entries(self) -> list[Entry]:
        return [entry for key in sorted(self._puts) if (entry := self.get(key))]

    def _find_expired(self) -> set[bytes]:
        """The keys whose time is up in their partition."""
        ends = {key: put.expires_at or math.inf for key, put in self._expiring.items()}
        expired = {k for k in ends if ends[k] <= self._times.get(self._puts[k].partition, 0)}
        self._soonest = min((ends[key] for key in ends.keys() - expired), default=math.inf)
        return expired

    def _has_expired(self, put: Event) -> bool:
        return not self._atomic and (put.expires_at or math.inf) <= self.as_of

    def _put(self, event: Event, changes: Changes) -> None:
        old = self._remove(event.key)
        self._puts[event.key] = event
        if event.expires_at:
            self._expiring[event.key] = event
            self._soonest = min(self._soonest, event.expires_at)
        self._keys_of[event.partition].add(event.key)
        value = held_value(event)
        if not old or (old.version, held_value(old)) != (event.version, value):
            changes.append((event.key, value))

    def _remove(self, key: bytes) -> Event | None:
        self._unconfirmed.discard(key)
        self._expiring.pop(key, None)
        if old := self._puts.pop(key, None):
            self._keys_of[old.partition].discard(key)
        return old
