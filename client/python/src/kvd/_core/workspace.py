"""What one run of a transaction function has read and wants to write. Does no I/O."""

import re
from collections.abc import Callable

from ..errors import RefusedError
from ..results import Entry
from ..v1 import kv_pb2 as pb
from .arguments import MAX_VALUE_BYTES, quoted
from .reader import Found, ScannedRange
from .writes import (
    MAX_COMPARED_BYTES,
    MAX_ITEMS,
    NO_VERSION,
    Append,
    AppendTerms,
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
        self.ranges: dict[ScannedRange, None] = {}
        """The ranges that the function has asked to scan, in that order."""
        self.checked_ranges: set[ScannedRange] = set()
        """Those that the commit checks from their start, which ends the turn at them."""
        self.stamps: dict[bytes, None] = {}
        self.stamped_keys = 0
        self._scans: list[tuple[Contains, dict[bytes, bytes]]] = []
        self._values: dict[bytes, tuple[bytes | None, PutTerms]] = {}
        self._increments: dict[bytes, int] = {}
        self._appends: dict[bytes, list[tuple[bytes, AppendTerms]]] = {}

    def has_writes(self) -> bool:
        return bool(self._values or self._increments or self._appends)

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

    def append(self, log: bytes, value: bytes, terms: AppendTerms) -> None:
        self._appends.setdefault(log, []).append((value, terms))

    def items(self) -> list[Item]:
        """The commit. If they fit, it checks the unused keys too, which ends their reservation."""
        items = [item for log in self._appends for item in self._append_items(log)]
        items += map(self._write_item, [*self._values, *self._increments])
        written = {item.key for item in items}
        items += (self._guard_item(key) for key in self.guards if key not in written)
        covered = written | self.guards.keys()
        read = [key for key in self.versions if key not in covered]
        unused = [key for key in self.fetched if key not in covered and key not in self.versions]
        room = MAX_VALUE_BYTES - size_of(items)
        checked = [*read, *unused]
        fit = len(items) + len(checked) <= MAX_ITEMS and sum(map(len, checked)) <= room
        return [*items, *self.key_checks(checked if fit else read, room), *self.range_checks()]

    def key_checks(self, keys: list[bytes], room: int = MAX_VALUE_BYTES) -> list[Item]:
        """Checks that fetched keys are unchanged. A renewal passes, as far as `room` allows."""
        room -= sum(map(len, [*keys, *self.stamps]))
        checks: list[Item] = []
        for key in keys:
            found = self.fetched[key]
            if _is_renewable(found) and len(found.value) <= room:
                room -= len(found.value)
                checks.append(Check(key, if_value=found.value))
            else:
                checks.append(Check(key, if_version=found.version))
        return checks

    def range_checks(self) -> list[Item]:
        return [RangeCheck(unchanged=stamp) for stamp in self.stamps]

    def keys_to_confirm_with_values(self) -> list[bytes]:
        """Returns the keys for one read with values. There are none if no key may be renewed.

        Equal values, and absent keys, prove something only if they are seen at the same moment. So
        those keys come first. The versions of the other keys can be read afterwards.
        """
        fetched = self.fetched
        if not any(_is_renewable(fetched[key]) for key in self.versions):
            return []
        small = [key for key in fetched if len(fetched[key].value) <= MAX_COMPARED_BYTES]
        small.sort(key=lambda key: (fetched[key].found, not _is_renewable(fetched[key])))
        return small[:MAX_ITEMS]

    def changed_key(self, with_values: Found, versions: Found) -> bytes | None:
        """Returns a key that the function has seen, and that later reads show to have changed."""
        for key, version in self.versions.items():
            seen, latest = self.fetched[key], with_values.get(key)
            if latest and latest.found and not latest.has_parts and _is_renewable(seen):
                if latest.value != seen.value:
                    return key
            elif (latest or versions[key]).version != version:
                return key
        return None

    def _scan_of(self, key: bytes) -> dict[bytes, bytes] | None:
        return next((values for contains, values in self._scans if contains(key)), None)

    def _conditions(self, key: bytes) -> Conditions:
        conditions: Conditions = {"if_version": self.versions[key]} if key in self.versions else {}
        if key in self.guards:
            conditions["if_value"] = self.guards[key]
        return conditions

    def _append_items(self, log: bytes) -> list[Item]:
        if log in self._values or log in self._increments:
            raise ValueError(
                f"the transaction appends to the log {quoted(log)}, and also writes the key of "
                "that name, which is the log's counter; not written; leave the counter to append"
            )
        conditions = self._conditions(log)
        items: list[Item] = []
        for value, expiry in self._appends[log]:
            terms: AppendTerms = {**expiry, **conditions}
            items.append(Append(log, value, **terms))
        return items

    def _write_item(self, key: bytes) -> Item:
        conditions = self._conditions(key)
        if key in self._increments:
            return Increment(key, self._increments[key], **conditions)
        value, expiry = self._values[key]
        terms: PutTerms = {**expiry, **conditions}
        return Delete(key, **conditions) if value is None else Put(key, value, **terms)

    def _guard_item(self, key: bytes) -> Item:
        if key in self.versions and self.fetched[key].value == self.guards[key]:
            return Check(key, if_value=self.guards[key])  # The guard also checks what was read.
        return Check(key, **self._conditions(key))


def _is_renewable(found: pb.GetResponse) -> bool:
    """Whether a key that was only read is compared by its value, which a renewal leaves alone."""
    return found.expires_in_ms > 0 and len(found.value) <= MAX_COMPARED_BYTES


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
