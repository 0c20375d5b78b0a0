"""Deletes the keys of a prefix. proto/README.md has the rules: "Deleting a prefix"."""

import itertools
import re
from collections.abc import Awaitable, Callable
from typing import Any

from ..errors import Error, OutcomeUnknownError, RefusedError, TimedOutError
from ..results import Entry
from ..v1 import kv_pb2 as pb
from . import writes
from .arguments import quoted
from .caller import Caller
from .reader import LEAST_TIME
from .retry import advice_to_repeat, jitter
from .routes import tag_of
from .runtime import now
from .scan import Scan
from .status import CANNOT_SERVE
from .writes import MAX_ITEMS, MAX_RANGES, Delete, Item, RangeCheck, item_messages

_MOST_CONFLICTS = 3
_MOST_PASSES = 3
_ALSO_STOPS_BATCHES = CANNOT_SERVE | {"PERMISSION_DENIED", "UNAUTHENTICATED", "WRONG_CLUSTER"}
_EVENT_SUFFIX = re.compile(rb"/[0-9]{20}\Z")

DeleteKeys = Callable[[list[tuple[str, Any]]], Awaitable[int]]
"""Sends deletions, each by itself, and counts those that were applied."""


def _deletion(entry: Entry, **conditions: int) -> tuple[str, Any]:
    return writes.request("delete", entry.key, conditions)


class _Counters:
    """The keys of a pass that may be counters of event logs: all that have a tag, except events.

    A log that loses its counter but keeps an event begins again at 1, and then refuses appends.
    So a counter is deleted after its events, and only if no append has changed it since the scan.
    """

    def __init__(self) -> None:
        self._held: list[Entry] = []
        self._last_key = b""

    def hold_back(self, page: list[Entry]) -> list[Entry]:
        """Returns the entries that can be deleted at once."""
        others: list[Entry] = []
        for entry in page:
            may_be_counter = tag_of(entry.key) and not _EVENT_SUFFIX.search(entry.key)
            (self._held if may_be_counter else others).append(entry)
            self._last_key = entry.key
        return others

    def take_due(self, is_last_page: bool) -> list[Entry]:
        """Returns the held entries whose events cannot be in a later page."""
        held, self._held = self._held, []
        due: list[Entry] = []
        for entry in held:
            is_passed = is_last_page or self._last_key >= entry.key + b"/" + b"9" * 20
            (due if is_passed else self._held).append(entry)
        return due


class PrefixDeletion:
    def __init__(self, caller: Caller, prefix: bytes, timeout: float) -> None:
        self._caller = caller
        self._prefix = prefix
        self._timeout = timeout

    async def run(self, atomic: bool | None, delete_keys: DeleteKeys) -> int:
        """Returns the number of deleted keys."""
        if atomic is False:
            return await self._delete_in_batches(delete_keys, passes=1)
        try:
            return await self._delete_at_once(most_conflicts=None if atomic else _MOST_CONFLICTS)
        except (RefusedError, TimedOutError) as error:
            if atomic or error.reason in _ALSO_STOPS_BATCHES:
                raise
        return await self._delete_in_batches(delete_keys, _MOST_PASSES)

    async def _delete_at_once(self, most_conflicts: int | None) -> int:
        deadline = now() + self._timeout
        for runs in itertools.count(1):
            began = now()
            keys, stamps = await self._list_keys()
            if await self._commit(keys, stamps):
                return len(keys)
            took = now() - began
            pause = jitter(0, min(took * 2 ** min(runs - 1, 3), 0.5))
            if runs == most_conflicts or now() + pause + 2 * took + LEAST_TIME >= deadline:
                break
            await self._caller.closed.wait(pause)
        often = "once, and" if runs == 1 else f"{runs} times, and each time"
        raise RefusedError(
            f"the deletion of the prefix {quoted(self._prefix)} ran {often} "
            "another write came first; nothing is deleted; allow it more time, or leave out atomic",
            reason="OVERLOADED",
            metadata={"conflicts": str(runs)},
        )

    async def _list_keys(self) -> tuple[list[bytes], list[bytes]]:
        """Returns all keys, and the stamps by which a commit checks that there are no others."""
        scan = self._scan(limit=MAX_ITEMS + 1).stamped()
        keys: list[bytes] = []
        while not scan.is_done:
            keys += [entry.key for entry in await scan.next_page()]
            if len(keys) > MAX_ITEMS or len(scan.stamps) > MAX_RANGES:
                raise RefusedError(
                    f"the prefix {quoted(self._prefix)} is too large for one transaction, which "
                    f"deletes at most {MAX_ITEMS} keys; nothing is deleted; leave out atomic",
                    reason="BAD_REQUEST",
                    metadata={"field": "items"},
                )
        return keys, scan.stamps

    async def _commit(self, keys: list[bytes], stamps: list[bytes]) -> bool:
        """Returns False after a conflict."""
        items: list[Item] = [*map(Delete, keys), *(RangeCheck(unchanged=each) for each in stamps)]
        request = pb.TransactRequest(items=item_messages("transaction", items))
        # Without keys it only checks the range, so its outcome cannot be unknown.
        send = self._caller.write if keys else self._caller.read
        try:
            return bool((await send("transact", request, self._timeout)).written)
        except OutcomeUnknownError as error:
            advice = advice_to_repeat(error.request_id)
            error.args = (str(error).replace(advice, "call delete_prefix again"),)
            raise

    async def _delete_in_batches(self, delete_keys: DeleteKeys, passes: int) -> int:
        deleted = 0
        try:
            for _ in range(passes):
                scan, was_empty, counters = self._scan(), True, _Counters()
                while not scan.is_done:
                    page = list(await scan.next_page())
                    was_empty &= not page
                    others = counters.hold_back(page)
                    deleted += await delete_keys([_deletion(each) for each in others])
                    due = counters.take_due(scan.is_done)
                    deleted += await delete_keys(
                        [_deletion(each, if_version=each.version) for each in due]
                    )
                if was_empty:
                    break
        except Error as error:
            error.add_note(f"{deleted} keys of earlier pages are deleted; call delete_prefix again")
            raise
        return deleted

    def _scan(self, limit: int | None = None) -> Scan:
        return Scan(self._caller, self._prefix, b"", b"", False, False, self._timeout, limit=limit)
