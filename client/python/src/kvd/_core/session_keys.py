"""The keys that a session has in one partition. Decides what to write, and does no I/O."""

import math
from dataclasses import dataclass
from typing import Literal

from ..results import Entry
from .large import held_value
from .lease import VALID_PART
from .writes import Delete, Item, Put, Touch

Changes = dict[bytes, bytes | None]  # None deletes the key.
News = list[tuple[Literal["dropped", "restored"], bytes]]


@dataclass(slots=True)
class _Own:
    value: bytes
    version: int
    has_expired: bool = False


class SessionKeys:
    def __init__(self, ttl: float) -> None:
        self.own: dict[bytes, _Own] = {}
        self.renewed_at = -math.inf
        """When the last batch that was written was first sent."""
        self.news: News = []
        self._ttl = ttl

    def items(self, changes: Changes) -> list[Item]:
        """A batch that makes the changes and renews all other keys, so they expire together."""
        items: list[Item] = [
            Put(key, value, ttl=self._ttl) for key, value in changes.items() if value is not None
        ]
        for key, own in self.own.items():
            if key not in changes and own.has_expired:
                items.append(Put(key, own.value, ttl=self._ttl, if_exists=False))
            elif key not in changes:
                items.append(Touch(key, ttl=self._ttl, if_version=own.version))
            elif changes[key] is None and not own.has_expired:
                items.append(Delete(key, if_version=own.version))
        return items

    def values_after(self, changes: Changes) -> dict[bytes, bytes]:
        values = {key: own.value for key, own in self.own.items()} | changes
        return {key: value for key, value in values.items() if value is not None}

    def on_written(self, changes: Changes, version: int, sent_at: float) -> None:
        for key, value in self.values_after(changes).items():
            self._keep(key, value, version)
        self._forget_deleted(changes)
        self.renewed_at = sent_at

    def on_failed(self, key: bytes, actual_version: int, at: float) -> None:
        if actual_version == self.own[key].version:
            self.own[key].has_expired = False
        elif actual_version == 0 and at >= self.renewed_at + VALID_PART * self._ttl:
            for own in self.own.values():
                own.has_expired = True
        else:
            del self.own[key]
            self.news.append(("dropped", key))

    def adopt(self, changes: Changes, entries: list[Entry | None]) -> None:
        """Takes the keys that expire, and have the values of a batch of unknown outcome."""
        values = self.values_after(changes)
        for entry in entries:
            if entry and entry.expires_in is not None and held_value(entry) == values[entry.key]:
                self._keep(entry.key, entry.value, entry.version)
        self._forget_deleted(changes)

    def _keep(self, key: bytes, value: bytes, version: int) -> None:
        if key in self.own and self.own[key].has_expired:
            self.news.append(("restored", key))
        self.own[key] = _Own(value, version)

    def _forget_deleted(self, changes: Changes) -> None:
        self.own = {key: own for key, own in self.own.items() if changes.get(key, b"") is not None}
