"""Reads a range so that all its pages show one state.

tests/clients/rules.md has the rules, under "Scanning".
"""

import math
from collections import deque
from typing import Any

from ..errors import RefusedError
from ..results import Page
from ..v1 import kv_pb2 as pb
from .arguments import Range, Seconds, to_atomic
from .caller import Caller
from .owned_snapshot import OwnedSnapshot, RestartBudget, is_lost
from .runtime import now
from .scan import MAX_PAGE_BYTES, MAX_PAGE_KEYS, SLOW_PAGE, Scan

_READ_AHEAD_BYTES = 4 << 20
# After a first page with more keys, reading ahead twice would cost more than a replicated snapshot.
_MANY_KEYS = 1000
# After a scan that one longest page has completed quickly, the first pages of the client's scans
# are that long for so many seconds. A repeated scan of such a range then needs no snapshot.
_LONG_FIRST_PAGES_FOR = 60.0


def open_scan(
    caller: Caller,
    keys: Range,
    values: bool,
    stale: bool,
    atomic: bool | None,
    timeout: Seconds | None,
    reverse: bool = False,
    limit: int | None = None,
) -> Scan:
    """Returns the kind of scan that a program's options ask for."""
    kinds: dict[bool | None, type[Scan]] = {None: AtomicScan, True: StrictlyAtomicScan, False: Scan}
    kind = kinds[to_atomic(atomic, stale)]
    return kind(caller, keys.prefix, keys.start, keys.end, values, stale, timeout, reverse, limit)


class AtomicScan(Scan):
    """The default scan. In a cluster below feature level 11 it goes on as a plain one."""

    _may_be_plain = True

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._has_begun = False
        self._read_ahead_bytes: float = _READ_AHEAD_BYTES
        self._undelivered: deque[pb.ScanResponse] = deque()
        self._snapshot: OwnedSnapshot | None = None  # Set if the scan exceeds the read-ahead.
        self._was_page_slow = False

    async def collect(self, cursor: bytes | None) -> Page:
        self._read_ahead_bytes = math.inf  # The caller gets nothing before the end anyway.
        return await super().collect(cursor)

    async def _read_page(self) -> pb.ScanResponse:
        if not self._has_begun:
            self._has_begun = True
            await self._begin()
        if self._undelivered:
            return self._undelivered.popleft()
        if self._snapshot:
            return await self._continue_in(self._snapshot)
        return await super()._read_page()

    async def _begin(self) -> None:
        page = await self._request_first_page()
        if _is_last(page, self._left) if page.atomic else self._may_be_plain:
            self._undelivered.append(page)
            return
        restarts = RestartBudget(self._caller, self._timeout)
        replicated = len(page.entries) > _MANY_KEYS and self._read_ahead_bytes != math.inf
        while True:
            try:
                if await self._begin_in_snapshot(replicated):
                    return
                self._read_ahead_bytes = 1  # The scan is long, so deliver from its first entry on.
            except RefusedError as error:
                if not is_lost(error):
                    raise
                if not await restarts.await_restart():
                    raise _lost(error) from None
            replicated = True

    async def _request_first_page(self) -> pb.ScanResponse:
        is_quickly_done = False
        try:
            page = await self._request_page(self._request.after, self._left)
            is_quickly_done = _is_last(page, self._left) and not self._was_page_slow
            return page
        finally:
            if not is_quickly_done:
                self._caller.long_first_pages_until = -math.inf

    async def _begin_in_snapshot(self, replicated: bool) -> bool:
        """Returns False if the scan is too long to rest on a snapshot that is not replicated."""
        request = self._request
        keys = pb.KeyRange(prefix=request.prefix, start=request.start, end=request.end)
        snapshot = await OwnedSnapshot.take(
            self._caller, [keys], self._timeout, replicated=replicated
        )
        try:
            pages, is_complete = await self._read_ahead(snapshot.token)
            if is_complete and len(pages) == 1 and not self._was_page_slow:
                self._caller.long_first_pages_until = now() + _LONG_FIRST_PAGES_FOR
            if not (is_complete or replicated):
                return False
            self._undelivered.extend(pages)
            if not is_complete:
                snapshot.keep_alive(is_private=True)
                self._snapshot = snapshot
            return True
        finally:
            if self._snapshot is None:
                await snapshot.release()

    async def _read_ahead(self, token: bytes) -> tuple[list[pb.ScanResponse], bool]:
        """Returns the first pages of a snapshot, and whether they complete the scan."""
        pages: list[pb.ScanResponse] = []
        after, left, size = self._request.after, self._left, 0
        while size < self._read_ahead_bytes:
            pages.append(page := await self._request_page(after, left, token))
            if _is_last(page, left):
                return pages, True
            after, left = page.next, left - len(page.entries)
            size += page.ByteSize() if page.entries else 0
        return pages, False

    async def _continue_in(self, snapshot: OwnedSnapshot) -> pb.ScanResponse:
        is_over = True
        try:
            page = await self._request_page(self._request.after, self._left, snapshot.token)
            is_over = _is_last(page, self._left)
            return page
        except RefusedError as error:
            if is_lost(error):
                raise _lost(error) from None
            raise
        finally:
            if is_over:
                await snapshot.release()

    async def _request_page(self, after: bytes, left: int, token: bytes = b"") -> pb.ScanResponse:
        """Asks for a page of the snapshot, or without a token for an atomic page."""
        request = pb.ScanRequest()
        request.CopyFrom(self._request)
        request.after, request.limit = after, min(left, MAX_PAGE_KEYS)
        request.snapshot, request.atomic = token, not token
        began = now()
        if (token or began < self._caller.long_first_pages_until) and not self._was_page_slow:
            request.max_bytes = MAX_PAGE_BYTES
        page: pb.ScanResponse = await self._caller.read("scan", request, self._timeout)
        self._was_page_slow = now() - began > SLOW_PAGE
        return page


class StrictlyAtomicScan(AtomicScan):
    """The scan with `atomic=True`, which takes a snapshot below feature level 11."""

    _may_be_plain = False


def _is_last(page: pb.ScanResponse, left: int) -> bool:
    return not page.next or len(page.entries) >= left


def _lost(cause: RefusedError) -> RefusedError:
    return RefusedError(
        f"the scan cannot go on in the state that it began with: {cause}; run it again, or give "
        "atomic=False if its keys need not be of one moment",
        reason=cause.reason,
        metadata=cause.metadata,
    )
