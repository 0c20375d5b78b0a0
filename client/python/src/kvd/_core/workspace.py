"""What one run of a transaction function has read and wants to write. Does no I/O."""

import re
from collections.abc import Callable

from ..errors import RefusedError
from ..results import Entry
from .arguments import MAX_VALUE_BYTES, quoted
from .reader import Found
from .writes import (
    MAX_ITEMS,
    NO_VERSION,
    Check,
    Conditions,
    Delete,
    Increment,
    Item,
    Put,
    PutTerms,
    RangeCheck,
    size_of,
)

_NUMBER = re.compile(rb"(-?)0*([0-9]{1,19})")

Contains = Callable[[bytes], bool]  # A range of keys.


class Workspace:
    def __init__(self) -> None:
        self.fetched: Found = {}
        self.moments = 0
        """The number of reads that `fetched` comes from."""
        self.versions: dict[bytes, int] = {}
        """Of the fetched keys that the function has seen."""
        self.guards: dict[bytes, bytes] = {}
        """The value that the key of each required lock must have."""
        self.stamps: dict[bytes, None] = {}
        self.stamped_keys = 0
        self._scans: list[tuple[Contains, dict[bytes, bytes]]] = []
        self._values: dict[bytes, tuple[bytes | None, PutTerms]] = {}
        self._increments: dict[bytes, int] = {}

    def has_writes(self) -> bool:
        return bool(self._values or self._increments)

    def knows(self, key: bytes) -> bool:
        return key in self._values or key in self.fetched or self._scan_of(key) is not None

    def learn(self, found: Found) -> None:
        self.moments += 1
        for key, answer in found.items():
            self.fetched.setdefault(key, answer)

    def get(self, key: bytes) -> bytes | None:
        """The workspace `knows` the key."""
        if key in self._values:
            return self._values[key][0]
        if (scanned := self._scan_of(key)) is not None:
            value = scanned.get(key)
        else:
            answer = self.fetched[key]
            self.versions[key] = answer.version
            value = answer.value if answer.found else None
        return _incremented(key, value, self._increments[key]) if key in self._increments else value

    def deletions_in(self, contains: Contains) -> int:
        return sum(value is None and contains(key) for key, (value, _) in self._values.items())

    def learn_range(
        self, contains: Contains, entries: list[Entry], stamps: list[bytes]
    ) -> list[Entry]:
        """Takes all stored keys of a range. Returns them in order, with the run's writes."""
        if not self.stamps.keys() >= set(stamps):
            self.stamped_keys += len(entries)
            self.stamps |= dict.fromkeys(stamps)
        found = {entry.key: entry for entry in entries}
        self._scans.insert(0, (contains, {key: entry.value for key, entry in found.items()}))
        for key in filter(contains, [*self._values, *self._increments]):
            found.pop(key, None)
            if (value := self.get(key)) is not None:
                found[key] = Entry(key, value, NO_VERSION)
        return [found[key] for key in sorted(found)]

    def write(self, key: bytes, value: bytes | None, terms: PutTerms) -> None:
        """None deletes the key."""
        self._increments.pop(key, None)
        self._values[key] = value, terms

    def increment(self, key: bytes, by: int) -> None:
        if key in self._values:
            value, terms = self._values[key]
            self._values[key] = _incremented(key, value, by), terms
        else:
            self._increments[key] = _add(key, self._increments.get(key, 0), by)

    def items(self) -> list[Item]:
        """The commit. If they fit, it checks the unused keys too, which ends their reservation."""
        keys = dict.fromkeys([*self._values, *self._increments, *self.versions, *self.guards])
        needed = [self._item(key) for key in keys]
        unused = [key for key in self.fetched if key not in keys]
        items = [*needed, *(Check(key, if_version=self.fetched[key].version) for key in unused)]
        fit = len(items) <= MAX_ITEMS and size_of(items) <= MAX_VALUE_BYTES
        return [*(items if fit else needed), *self.range_checks()]

    def range_checks(self) -> list[Item]:
        return [RangeCheck(unchanged=stamp) for stamp in self.stamps]

    def _scan_of(self, key: bytes) -> dict[bytes, bytes] | None:
        return next((values for contains, values in self._scans if contains(key)), None)

    def _item(self, key: bytes) -> Item:
        conditions: Conditions = {"if_version": self.versions[key]} if key in self.versions else {}
        if key in self.guards:
            conditions["if_value"] = self.guards[key]
        if key in self._increments:
            return Increment(key, self._increments[key], **conditions)
        if key not in self._values:
            return Check(key, **conditions)
        value, expiry = self._values[key]
        terms: PutTerms = {**expiry, **conditions}
        return Delete(key, **conditions) if value is None else Put(key, value, **terms)


def _incremented(key: bytes, value: bytes | None, by: int) -> bytes:
    match = _NUMBER.fullmatch(b"0" if value is None else value)
    if not match or not _has_64_bits(number := int(match[1] + match[2])):
        raise _cannot_increment(key, "its value is not a decimal number of 64 bits")
    return b"%d" % _add(key, number, by)


def _add(key: bytes, number: int, by: int) -> int:
    if not _has_64_bits(number + by):
        raise _cannot_increment(key, f"{number} + {by} overflows 64 bits")
    return number + by


def _has_64_bits(number: int) -> bool:
    return -(2**63) <= number < 2**63


def _cannot_increment(key: bytes, why: str) -> RefusedError:
    return RefusedError(f"increment {quoted(key)}: {why}; not written", reason="BAD_REQUEST")
