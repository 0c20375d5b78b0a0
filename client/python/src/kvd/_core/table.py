"""The keys of a mirror. Does no I/O."""

import itertools
import math
from collections import defaultdict
from collections.abc import Iterable, Iterator

from ..results import Entry, Event, Update
from .large import LargeEntry, held_value

Changes = list[tuple[bytes, bytes | None]]


class Table:
    """The keys as the updates of a watch leave them.

    Between `freeze` and `thaw` it takes updates, but `get`, `count` and `entries` do not show them.
    """

    def __init__(self, atomic: bool = False) -> None:
        self.as_of = 0.0
        self._atomic = atomic
        self._times: dict[int, float] = {}  # By partition. Only if atomic.
        self._soonest = math.inf  # No key expires earlier.
        self._reported: dict[bytes, bytes] = {}
        self._puts: dict[bytes, Event] = {}
        self._expiring: dict[bytes, Event] = {}
        self._keys_of: defaultdict[int, set[bytes]] | None = None  # From the first restart on.
        self._unconfirmed: set[bytes] = set()
        self._frozen_as_of: float | None = None
        self._frozen: dict[bytes, Event | None] = {}  # What is shown of keys that changed since.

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
            if event.kind == "put":
                if gone:
                    gone.discard(event.key)
                self._put(event, changes)
            elif event.kind == "restart":
                keys = self._keys_in(event.partition)
                gone |= {k for k in keys if event.key <= k and (not event.end or k < event.end)}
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

    def freeze(self) -> None:
        if self._frozen_as_of is None:
            self._frozen_as_of = self.as_of

    def thaw(self) -> Changes:
        """Shows the newest state, and returns one change for each key that differs."""
        frozen, self._frozen, self._frozen_as_of = self._frozen, {}, None
        changes: Changes = []
        for key in sorted(frozen):
            newest = self._puts.get(key)
            if _content_of(newest) != _content_of(frozen[key]):
                changes.append((key, held_value(newest) if newest else None))
        return changes

    def vanished(self) -> Iterator[Event]:
        """Yields the puts of the shown keys that the newest state lacks or hides."""
        puts: Iterable[Event | None] = self._frozen.values()
        if not self._atomic and self.as_of != self._shown_as_of():
            unchanged = (put for key, put in self._expiring.items() if key not in self._frozen)
            puts = itertools.chain(puts, unchanged)
        for put in filter(None, puts):
            if self._is_shown(put) and not self._is_visible(self._puts.get(put.key), self.as_of):
                yield put

    def get(self, key: bytes) -> Entry | None:
        put = self._frozen[key] if key in self._frozen else self._puts.get(key)
        if put is None or not self._is_shown(put):
            return None
        expires_in = put.expires_at and max(put.expires_at - self._shown_as_of(), 0.001)
        kind = LargeEntry if put.has_parts else Entry
        return kind(key, held_value(put), put.version, expires_in, put.has_parts)

    def count(self) -> int:
        count = len(self._puts)
        if not self._atomic:
            count -= sum(not self._is_shown(put) for put in self._expiring.values())
        for key, put in self._frozen.items():
            count += self._is_shown(put) - self._is_shown(self._puts.get(key))
        return count

    def entries(self) -> list[Entry]:
        removed = (key for key in self._frozen if key not in self._puts)
        return [entry for key in sorted([*self._puts, *removed]) if (entry := self.get(key))]

    def _keys_in(self, partition: int) -> set[bytes]:
        if self._keys_of is None:
            self._keys_of = defaultdict(set)
            for key, put in self._puts.items():
                self._keys_of[put.partition].add(key)
        return self._keys_of[partition]

    def _find_expired(self) -> set[bytes]:
        """The keys whose time is up in their partition."""
        ends = {key: put.expires_at or math.inf for key, put in self._expiring.items()}
        expired = {k for k in ends if ends[k] <= self._times.get(self._puts[k].partition, 0)}
        self._soonest = min((ends[key] for key in ends.keys() - expired), default=math.inf)
        return expired

    def _shown_as_of(self) -> float:
        return self.as_of if self._frozen_as_of is None else self._frozen_as_of

    def _is_shown(self, put: Event | None) -> bool:
        return put is not None and (self._atomic or self._is_visible(put, self._shown_as_of()))

    def _is_visible(self, put: Event | None, as_of: float) -> bool:
        """An atomic table has removed its expired keys, and any other only hides them."""
        return put is not None and (self._atomic or (put.expires_at or math.inf) > as_of)

    def _put(self, event: Event, changes: Changes) -> None:
        key = event.key
        # A new key has nothing to remove, which makes the first state of a mirror much cheaper.
        is_new = key not in self._puts and self._frozen_as_of is None
        old = None if is_new else self._remove(key)
        self._puts[key] = event
        if event.expires_at:
            self._expiring[key] = event
            self._soonest = min(self._soonest, event.expires_at)
        if self._keys_of is not None:
            self._keys_of[event.partition].add(key)
        if not old or _content_of(old) != _content_of(event):
            changes.append((key, held_value(event) if event.has_parts else event.value))

    def _remove(self, key: bytes) -> Event | None:
        if self._frozen_as_of is not None:
            self._frozen.setdefault(key, self._puts.get(key))
        self._unconfirmed.discard(key)
        self._expiring.pop(key, None)
        if (old := self._puts.pop(key, None)) and self._keys_of is not None:
            self._keys_of[old.partition].discard(key)
        return old


def _content_of(put: Event | None) -> tuple[int, bytes] | None:
    return (put.version, held_value(put)) if put else None
