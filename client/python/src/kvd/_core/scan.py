"""Reads a range of keys, page by page. Only the pages of a snapshot show one state."""

from collections.abc import Iterable
from typing import Any, Protocol, Self

from ..results import Entry, Page
from ..v1 import kv_pb2 as pb
from .arguments import Data, Range, Seconds, to_bytes, to_limit, to_range
from .caller import Caller
from .large import LargeEntry, large_value

_PAGE_ENTRIES = 1000
MAX_PAGE_KEYS = MAX_STAMPED_KEYS = 10_000
MAX_PAGE_BYTES = 3 << 20
SLOW_PAGE = 0.5  # Seconds. After a slower page, the longest one might not arrive in time.


def entry_of(key: bytes, found: Any, has_values: bool = True) -> Entry:
    """`found` is a `GetResponse`, or an entry of a page."""
    expires_in = found.expires_in_ms / 1000 or None
    if found.has_parts and has_values:
        return LargeEntry(key, large_value(key, found.version), found.version, expires_in, True)
    return Entry(key, found.value, found.version, expires_in, found.has_parts)


class Paged[T](Protocol):
    """What an iterator needs of a scan of keys or of events."""

    is_done: bool

    async def next_page(self) -> Iterable[T]: ...


class Scan:
    def __init__(
        self,
        caller: Caller,
        prefix: Data,
        start: Data,
        end: Data,
        values: bool,
        stale: bool,
        timeout: Seconds | None,
        reverse: bool = False,
        limit: int | None = None,
    ) -> None:
        keys = to_range(Range(prefix, start, end))
        self.is_done = False
        self.stamps: list[bytes] = []
        self._caller = caller
        self._snapshot_owner: object = None
        self._left = to_limit(limit)
        self._page_keys = _PAGE_ENTRIES
        self._timeout = caller.timeout(timeout)
        self._request = pb.ScanRequest(
            prefix=keys.prefix,
            start=keys.start,
            end=keys.end,
            want=pb.ScanRequest.WANT_VALUES if values else pb.ScanRequest.WANT_HEADS,
            consistency=pb.CONSISTENCY_STALE if stale else None,
            reverse=reverse,
            accepts_parts=True,
        )

    def of_snapshot(self, token: bytes, owner: object) -> Self:
        """The scan refers to `owner`, because the snapshot is renewed only while that exists."""
        self._request.snapshot, self._snapshot_owner = token, owner
        return self

    def stamped(self) -> Self:
        """For a transaction, which checks only a few pages, and computes with the values."""
        self._request.want_stamp, self._request.max_bytes = True, MAX_PAGE_BYTES
        self._page_keys = MAX_STAMPED_KEYS
        self._request.accepts_parts = self._request.want != pb.ScanRequest.WANT_VALUES
        return self

    async def next_versions(self) -> dict[bytes, int]:
        """Like `next_page`, but returns only the version of each key, which costs less."""
        return {found.key: found.version for found in (await self._fetch()).entries}

    def with_long_pages(self) -> Self:
        self._page_keys = MAX_PAGE_KEYS
        return self

    def has_more(self) -> bool:
        return bool(self._request.after)

    async def next_page(self) -> list[Entry]:
        """A page may be empty before the scan `is_done`."""
        has_values = self._request.want == pb.ScanRequest.WANT_VALUES
        return [
            entry_of(found.key, found, has_values)
            if found.has_parts
            else Entry(found.key, found.value, found.version, found.expires_in_ms / 1000 or None)
            for found in (await self._fetch()).entries
        ]

    async def collect(self, cursor: bytes | None) -> Page:
        """Returns the entries behind the cursor, up to the limit."""
        self._request.after = b"" if cursor is None else to_bytes(cursor, "the cursor")
        entries: list[Entry] = []
        while not self.is_done:
            entries += await self.next_page()
        return Page(entries, self._request.after or None)

    async def count(self) -> int:
        self._request.want = pb.ScanRequest.WANT_COUNT
        count = 0
        while not self.is_done:
            count += (await self._fetch()).count
        return count

    async def _read_page(self) -> pb.ScanResponse:
        request = self._request
        request.limit = min(self._left, self._page_keys)
        page: pb.ScanResponse = await self._caller.read("scan", request, self._timeout)
        return page

    async def _fetch(self) -> pb.ScanResponse:
        page = await self._read_page()
        self.stamps += [page.stamp] if page.stamp else []
        self._request.after = page.next
        self._left -= len(page.entries)
        self.is_done = not page.next or self._left <= 0
        return page
