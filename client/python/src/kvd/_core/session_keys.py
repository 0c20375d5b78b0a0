"""The keys that a session has in one partition. Decides what to write, and does no I/O."""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from ..results import Entry
from .large import held_value
from .lease import VALID_PART
from .writes import Delete, Item, Put, Touch

Changes = dict[bytes, bytes | None]  # The values after a batch. None means that it deletes the key.
News = list[tuple[Literal["dropped", "restored"], bytes]]


@dataclass(slots=True)
class _Own:
    value: bytes
    version: int
    written_at: float
    """When the last batch that put or renewed the key was first sent."""
    has_expired: bool = False
    is_claim: bool = False
    """Another client may claim the key with the same value, so a read cannot tell who has it."""


class SessionKeys:
    def __init__(self, ttl: float) -> None:
        self.own: dict[bytes, _Own] = {}
        self.news: News = []
        self._ttl = ttl

    def oldest_write(self) -> float:
        """Returns when the key that expires first was written, or infinity if there is no key."""
        return min((own.written_at for own in self.own.copy().values()), default=math.inf)

    def put(self, key: bytes, value: bytes, *, is_claim: bool) -> Item:
        if is_claim:
            return Put(key, value, ttl=self._ttl, if_exists=False)
        return Put(key, value, ttl=self._ttl)

    def renewals(self) -> list[Item]:
        """Returns a batch that renews all keys, and puts those again that have expired."""
        return [
            self.put(key, own.value, is_claim=True)
            if own.has_expired
            else Touch(key, ttl=self._ttl, if_version=own.version)
            for key, own in self.own.items()
        ]

    def deletions(self, keys: Iterable[bytes]) -> list[Item]:
        """Returns a batch that deletes the own ones of `keys`. Expired keys are only forgotten."""
        items: list[Item] = []
        for key in keys:
            if (own := self.own.get(key)) and own.has_expired:
                del self.own[key]
            elif own:
                items.append(Delete(key, if_version=own.version))
        return items

    def changes_of(self, items: list[Item]) -> Changes:
        """`items` are `renewals` or `deletions`."""
        return {
            item.key: None if isinstance(item, Delete) else self.own[item.key].value
            for item in items
        }

    def on_written(
        self, changes: Changes, version: int, sent_at: float, *, is_claim: bool = False
    ) -> None:
        for key, value in changes.items():
            if value is None:
                self.own.pop(key, None)
            else:
                self._keep(key, value, version, sent_at, is_claim or self._has_claimed(key, value))

    def on_failed(self, key: bytes, actual_version: int, at: float) -> None:
        """If the key has expired, all that are as old count as expired until they are judged."""
        self.judge(key, actual_version, at)
        if key in self.own and self.own[key].has_expired:
            for own in self.own.values():
                own.has_expired |= self._may_have_expired(own, at)

    def judge(self, key: bytes, actual_version: int, at: float) -> None:
        """Keeps or drops an own key by the version that the cluster has, which is 0 if absent."""
        own = self.own[key]
        if actual_version == own.version:
            own.has_expired = False
        elif actual_version == 0 and self._may_have_expired(own, at):
            own.has_expired = True
        else:
            del self.own[key]
            self.news.append(("dropped", key))

    def adopt(self, changes: Changes, entries: list[Entry | None], sent_at: float) -> None:
        """Takes the keys that expire, and have the values of a batch of unknown outcome."""
        for entry in entries:
            if entry and entry.expires_in is not None and held_value(entry) == changes[entry.key]:
                own = self.own.get(entry.key)
                is_new = own is None or own.version != entry.version
                if is_new and not self._has_claimed(entry.key, entry.value):
                    self._keep(entry.key, entry.value, entry.version, sent_at, is_claim=False)
        for key, value in changes.items():
            if value is None:
                self.own.pop(key, None)

    def _may_have_expired(self, own: _Own, at: float) -> bool:
        return at >= own.written_at + VALID_PART * self._ttl

    def _has_claimed(self, key: bytes, value: bytes) -> bool:
        return key in self.own and self.own[key].is_claim and self.own[key].value == value

    def _keep(
        self, key: bytes, value: bytes, version: int, written_at: float, is_claim: bool
    ) -> None:
        if key in self.own and self.own[key].has_expired:
            self.news.append(("restored", key))
        self.own[key] = _Own(value, version, written_at, is_claim=is_claim)
