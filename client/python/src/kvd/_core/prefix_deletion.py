"""Deletes the keys of a prefix. tests/clients/rules.md has the rules: "Deleting a prefix"."""

import itertools
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from ..errors import Error, OutcomeUnknownError, RefusedError, TimedOutError
from ..v1 import kv_pb2 as pb
from .arguments import quoted
from .caller import Caller
from .many import first_error
from .reader import LEAST_TIME
from .retry import advice_to_repeat, jitter
from .rounds import Requests, Round, split_into_rounds
from .routes import tag_of
from .runtime import now
from .scan import Scan
from .status import CANNOT_SERVE, is_outage
from .writes import MAX_ITEMS, MAX_RANGES

_MOST_CONFLICTS = 3
_MOST_PASSES = 3
_ALSO_STOPS_BATCHES = CANNOT_SERVE | {"PERMISSION_DENIED", "UNAUTHENTICATED", "WRONG_CLUSTER"}
_EVENT_SUFFIX = re.compile(rb"/[0-9]{20}\Z")


Versions = dict[bytes, int]
"""Keys in their order, with the versions that a scan has found."""


def _add_deletion(items: Any, key: bytes) -> Any:
    item = items.add()
    item.key = key
    item.delete.SetInParent()
    return item


def _replace_advice(error: Error) -> None:
    """The program cannot repeat a request that it has not made, so the error gives other advice."""
    if isinstance(error, OutcomeUnknownError):
        advice = advice_to_repeat(error.request_id)
        error.args = (str(error).replace(advice, "call delete_prefix again"),)


class _Counters:
    """The keys of a pass that may be counters of event logs: all that have a tag, except events.

    A log that loses its counter but keeps an event begins again at 1, and then refuses appends.
    So a counter is deleted after its events, and only if no append has changed it since the scan.
    """

    def __init__(self) -> None:
        self._held: Versions = {}
        self._last_key = b""

    def hold_back(self, page: Versions) -> Versions:
        """Returns the keys that can be deleted at once."""
        self._last_key = next(reversed(page), self._last_key)
        for key in [key for key in page if tag_of(key) and not _EVENT_SUFFIX.search(key)]:
            self._held[key] = page.pop(key)
        return page

    def take_due(self, is_last_page: bool) -> Versions:
        """Returns the held keys whose events cannot be in a later page."""
        return {
            key: self._held.pop(key)
            for key in list(self._held)
            if is_last_page or self._last_key >= key + b"/" + b"9" * 20
        }


class PrefixDeletion:
    def __init__(self, caller: Caller, prefix: bytes, timeout: float) -> None:
        self._caller = caller
        self._prefix = prefix
        self._timeout = timeout
        self._deleted = 0  # By the passes.

    async def run(self, atomic: bool | None) -> int:
        """Returns the number of deleted keys."""
        if atomic is False:
            return await self._delete_in_batches(passes=1)
        try:
            return await self._delete_at_once(most_conflicts=None if atomic else _MOST_CONFLICTS)
        except (RefusedError, TimedOutError) as error:
            if atomic or error.reason in _ALSO_STOPS_BATCHES:
                raise
        return await self._delete_in_batches(_MOST_PASSES)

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
            keys += await scan.next_versions()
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
        request = pb.TransactRequest()
        for key in keys:
            _add_deletion(request.items, key)
        for stamp in stamps:
            request.items.add().range.unchanged = stamp
        # Without keys it only checks the range, so its outcome cannot be unknown.
        send = self._caller.write if keys else self._caller.read
        try:
            return bool((await send("transact", request, self._timeout)).written)
        except OutcomeUnknownError as error:
            _replace_advice(error)
            raise

    async def _delete_in_batches(self, passes: int) -> int:
        try:
            for _ in range(passes):
                # A long page has more keys of each partition, so it needs fewer batches for a key.
                scan, was_empty, counters = self._scan().with_long_pages(), True, _Counters()
                while not scan.is_done:
                    page = await scan.next_versions()
                    was_empty &= not page
                    await self._delete(counters.hold_back(page), only_unchanged=False)
                    await self._delete(counters.take_due(scan.is_done), only_unchanged=True)
                if was_empty:
                    break
        except Error as error:
            _replace_advice(error)
            error.add_note(f"{self._deleted} keys are deleted; call delete_prefix again")
            raise
        return self._deleted

    async def _delete(self, versions: Versions, *, only_unchanged: bool) -> None:
        batches = list(self._batches_of(versions))
        for span in split_into_rounds(sum(map(len, batch)) for batch in batches):
            left = await self._try_batches(batches[span], versions)
            for part in split_into_rounds(map(len, left)):
                await self._delete_singly(left[part], versions if only_unchanged else None)

    def _batches_of(self, versions: Versions) -> Iterator[tuple[bytes, ...]]:
        by_partition: defaultdict[int, list[bytes]] = defaultdict(list)
        partition_of = self._caller.nodes.routes.partition_of
        for key in versions:
            by_partition[partition_of(key)].append(key)
        for keys in by_partition.values():
            yield from itertools.batched(keys, MAX_ITEMS, strict=False)

    async def _try_batches(
        self, batches: list[tuple[bytes, ...]], versions: Versions
    ) -> list[bytes]:
        """Returns the keys of those that had a changed key, or that the node does not take."""

        def fill(request: Any, index: int) -> None:
            items = request.items
            del items[:]
            for key in batches[index]:
                _add_deletion(items, key).if_version = versions[key]

        first_keys = [batch[0] for batch in batches]
        requests = Requests("batch", pb.BatchRequest(), first_keys, fill)
        round_ = Round(self._caller, requests, self._timeout)
        await round_.run()
        left: list[bytes] = []
        for batch, response in zip(batches, round_.responses, strict=True):
            if response is not None and response.written:
                self._deleted += len(batch)
            else:
                left += batch
        errors = round_.errors.items()
        if fatal := {i: e for i, e in errors if not isinstance(e, Error) or is_outage(e)}:
            raise first_error(fatal, first_keys)
        return left

    async def _delete_singly(self, keys: list[bytes], conditions: Versions | None) -> None:
        def fill(request: Any, index: int) -> None:
            request.key = keys[index]
            if conditions:
                request.if_version = conditions[keys[index]]

        requests = Requests("delete", pb.DeleteRequest(), keys, fill)
        round_ = Round(self._caller, requests, self._timeout)
        await round_.run()
        self._deleted += sum(each.written for each in round_.responses if each is not None)
        if round_.errors:
            raise first_error(round_.errors, keys)

    def _scan(self, limit: int | None = None) -> Scan:
        return Scan(self._caller, self._prefix, b"", b"", False, False, self._timeout, limit=limit)
