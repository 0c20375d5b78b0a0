"""The keys of a mirror. Does no I/O."""

import math
from collections import defaultdict

from ..results import Entry, Event, Update

Changes = list[tuple[bytes, bytes | None]]


class Table:
    """The keys as the updates of a watch leave them."""

    def __init__(self, atomic: bool = False) -> None:
        self.as_of = 0.0
        self._atomic = atomic
        self._times: dict[int, float] = {}
        self._held: list[Update] | None = [] if atomic else None  # Until the state is whole.
        self._reported: dict[bytes, bytes] = {}
        self._next_expiry: dict[int, float] = {}  # By partition, of the reported keys.
        self._puts: dict[bytes, Event] = {}
        self._expiring: dict[bytes, Event] = {}
        self._keys_of: defaultdict[int, set[bytes]] = defaultdict(set)
        self._unconfirmed: set[bytes] = set()

    def apply(self, update: Update) -> Changes:
        if self._held is None:
            return self._apply(update)
        self._held.append(update)
        if not update.caught_up:
            return []
        held, self._held = self._held, None
        return [change for each in held for change in self._apply(each)]

    def differences(self, changes: Changes) -> dict[bytes, bytes | None]:
        """The keys whose value or existence is not what the last call has left, also by expiry."""
        keys = {key for key, _ in changes}
        for partition, time in list(self._next_expiry.items()):
            if time <= self._time_of(partition):
                keys |= self._keys_of[partition]
                del self._next_expiry[partition]
        differences: dict[bytes, bytes | None] = {}
        for key in sorted(keys):
            before, value = self._reported.pop(key, None), None
            if (put := self._puts.get(key)) and not self._has_expired(put):
                value = self._reported[key] = put.value
                time = self._next_expiry.get(put.partition, math.inf)
                self._next_expiry[put.partition] = min(time, put.expires_at or math.inf)
            if value != before:
                differences[key] = value
        return differences

    def _apply(self, update: Update) -> Changes:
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
        changes += [(key, None) for key in sorted(gone) if self._remove(key)]
        self.as_of = update.as_of or self.as_of
        self._times |= update.times
        return changes

    def begin_anew(self) -> None:
        """Expects the whole state again. Keys that have not come at `caught_up` are dropped."""
        self._unconfirmed = set(self._puts)
        self._held = [] if self._atomic else None

    def get(self, key: bytes) -> Entry | None:
        put = self._puts.get(key)
        if put is None or self._has_expired(put):
            return None
        expires_in = put.expires_at and max(put.expires_at - self.as_of, 0.001)
        return Entry(key, put.value, put.version, expires_in, put.has_parts)

    def count(self) -> int:
        return len(self._puts) - sum(map(self._has_expired, self._expiring.values()))

    def entries(self) -> list[Entry]:
        return [entry for key in sorted(self._puts) if (entry := self.get(key))]

    def _time_of(self, partition: int) -> float:
        return self._times.get(partition, 0) if self._atomic else self.as_of

    def _has_expired(self, put: Event) -> bool:
        return (put.expires_at or math.inf) <= self._time_of(put.partition)

    def _put(self, event: Event, changes: Changes) -> None:
        old = self._remove(event.key)
        self._puts[event.key] = event
        if event.expires_at:
            self._expiring[event.key] = event
        self._keys_of[event.partition].add(event.key)
        if not old or (old.version, old.value) != (event.version, event.value):
            changes.append((event.key, event.value))

    def _remove(self, key: bytes) -> Event | None:
        self._unconfirmed.discard(key)
        self._expiring.pop(key, None)
        if old := self._puts.pop(key, None):
            self._keys_of[old.partition].discard(key)
        return old
