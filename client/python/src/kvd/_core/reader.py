"""The reads of one call of `transact`, through all its runs. They reserve hot keys and ranges.

The rules are in tests/clients/rules.md, under "Reservations".
"""

import contextlib
import itertools
from collections.abc import Collection, Iterable, Sequence
from typing import Any, NamedTuple

from ..errors import Error, RefusedError
from ..v1 import kv_pb2 as pb
from .caller import Caller
from .runtime import Signal, now
from .writes import MAX_ITEMS, MAX_RANGES

LEAST_TIME = 0.05  # Of a call, even at the deadline.

_LONGEST_RELEASE = 0.5  # A reservation has lapsed by then.
_RANGES_REFUSED = frozenset({"PERMISSION_DENIED", "BAD_REQUEST", "NODE_TOO_OLD"})

Found = dict[bytes, pb.GetResponse]


class ScannedRange(NamedTuple):
    """A range as a transaction function has asked for it."""

    prefix: bytes
    start: bytes
    end: bytes

    def first_key(self) -> bytes:
        return max(self.prefix, self.start)


class Reader:
    def __init__(self, caller: Caller, deadline: float) -> None:
        self.caller = caller
        self.deadline = deadline
        self.reservation = b""
        self.may_reserve = True
        self.excludes_writers = False
        """True if the reservations of ranges also keep those writers waiting that take no turns."""
        self._were_ranges_refused = False
        self._ranges_of_run: set[ScannedRange] = set()  # This run has asked for their turns.
        self._ranges_to_release: set[ScannedRange] = set()
        self._first_answer: Signal | None = None

    @property
    def may_reserve_ranges(self) -> bool:
        return self.may_reserve and not self._were_ranges_refused

    def time_left(self) -> float:
        return max(self.deadline - now(), LEAST_TIME)

    def begin_run(self) -> None:
        self._ranges_of_run.clear()

    def has_reserved(self, ranges: Iterable[ScannedRange]) -> bool:
        """Whether the current run has reserved all these ranges."""
        return self.may_reserve_ranges and self._ranges_of_run.issuperset(ranges)

    def has_ranges_to_release(self) -> bool:
        return bool(self._ranges_to_release)

    async def read(self, keys: list[bytes]) -> Found:
        """Reads distinct keys at one moment, and reserves them if that is called for."""
        if self.may_reserve and (self.reservation or self.caller.hot_keys.has_any(keys, now())):
            try:
                return await self._reserve(keys)
            except RefusedError as error:
                if error.reason != "PERMISSION_DENIED":
                    raise
                self.may_reserve = False
        return await self.peek(keys)

    async def peek(self, keys: Sequence[bytes], **options: Any) -> Found:
        """Like `read`, but never reserves."""
        return dict(zip(keys, (await self._send(keys, **options)).values, strict=True))

    async def prepare_scan(self, scanned: ScannedRange) -> None:
        """Waits for a turn at the range, if that is called for."""
        if scanned in self._ranges_of_run or len(self._ranges_of_run) >= MAX_RANGES:
            return
        is_hot = self.caller.hot_ranges.has_any([scanned.first_key()], now())
        if self.may_reserve_ranges and (self.reservation or is_hot):
            await self.reserve_with_ranges([], [scanned])

    async def reserve_with_ranges(self, keys: list[bytes], ranges: list[ScannedRange]) -> Found:
        """Reserves both, and reads the keys. If the ranges are refused, it reads nothing."""
        try:
            return await self._reserve(keys, ranges[:MAX_RANGES])
        except RefusedError as error:
            self._note_refused_ranges(error)
            return {}

    async def release(self, keys: list[bytes], *, with_values: bool = False) -> Found:
        """Reads the versions of any number of keys, and ends their reservation and all turns."""
        options = {"reservation": self.reservation, "omit_values": not with_values}
        found: Found = {}
        for part, ranges in itertools.zip_longest(
            itertools.batched(keys, MAX_ITEMS, strict=False),
            itertools.batched(sorted(self._ranges_to_release), MAX_RANGES, strict=False),
            fillvalue=(),
        ):
            try:
                found |= await self.peek(part, ranges=ranges, accepts_parts=with_values, **options)
            except RefusedError as error:
                if not ranges:
                    raise
                self._note_refused_ranges(error)
                if part:
                    found |= await self.peek(part, accepts_parts=with_values, **options)
            self._ranges_to_release.difference_update(ranges)
        return found

    async def release_after_commit(self, checked: Iterable[ScannedRange]) -> None:
        """Ends the turns at the ranges that a written commit has not checked. It never fails."""
        self._ranges_to_release.difference_update(checked)
        if self._ranges_to_release:
            self.deadline = min(self.deadline, now() + _LONGEST_RELEASE)
            with contextlib.suppress(Error, ValueError):
                await self.release([])

    async def check(self, items: list[pb.BatchItem]) -> Any:
        """A transaction that writes nothing has no outcome that could be unknown."""
        request = pb.TransactRequest(items=items, reservation=self.reservation)
        return await self.caller.read("transact", request, self.time_left())

    def _note_refused_ranges(self, error: RefusedError) -> None:
        """Raises the error of a read with ranges, unless the call can go on without them."""
        if error.reason not in _RANGES_REFUSED:
            raise error
        self._were_ranges_refused = True

    async def _reserve(self, keys: list[bytes], ranges: Collection[ScannedRange] = ()) -> Found:
        self._ranges_of_run.update(ranges)
        # Concurrent reads share the token of the first, or the commit would wait for the others.
        if self._first_answer is None:
            self._first_answer = self.caller.runtime.signal()
        else:
            await self._first_answer.wait(min(self.time_left(), 3600))
        try:
            response = await self._send(keys, ranges, reserve=True, reservation=self.reservation)
            self.reservation = response.reservation
        except RefusedError:
            self._ranges_of_run.difference_update(ranges)
            raise
        finally:
            self._first_answer.set()
        if self.reservation:
            self._ranges_to_release.update(ranges)
        starts = [each.first_key() for each in ranges]
        for hot, names in (self.caller.hot_keys, keys), (self.caller.hot_ranges, starts):
            if response.contended:
                hot.add(names, now())
            else:
                hot.forget(names)
        return dict(zip(keys, response.values, strict=True))

    async def _send(
        self, keys: Sequence[bytes], ranges: Collection[ScannedRange] = (), **options: Any
    ) -> Any:
        """The keys are distinct."""
        if len(keys) > MAX_ITEMS:
            raise ValueError(f"the read has {len(keys)} keys, the limit is {MAX_ITEMS}")
        request = pb.ReadRequest(keys=keys, **options)
        for each in ranges:
            request.ranges.add(prefix=each.prefix, start=each.start, end=each.end)
            request.excludes_writers = self.excludes_writers
        return await self.caller.read("read", request, self.time_left())
