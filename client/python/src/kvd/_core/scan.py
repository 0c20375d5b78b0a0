"""Reads a range of keys, page by page."""

from typing import Any

from ..errors import RefusedError
from ..results import Entry, Page
from ..v1 import kv_pb2 as pb
from .arguments import Data, Seconds, quoted, to_bytes, to_integer
from .caller import Caller

_PAGE_ENTRIES = 1000
_NO_LIMIT = 2**63 - 1


def entry_of(key: bytes, found: Any) -> Entry:
    """`found` is a `GetResponse`, or an entry of a page."""
    value = b"" if found.has_parts else found.value
    return Entry(key, value, found.version, found.expires_in_ms / 1000 or None, found.has_parts)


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
        start, end = to_bytes(start, "the start"), to_bytes(end, "the end")
        if end and start > end:
            raise ValueError(
                f"the range is upside down: its start {quoted(start)} comes after its end "
                f"{quoted(end)}; swap them"
            )
        self.is_done = False
        self._caller = caller
        self._left = _NO_LIMIT if limit is None else to_integer(limit, "the limit", 1, _NO_LIMIT)
        self._timeout = caller.timeout(timeout)
        self._request = pb.ScanRequest(
            prefix=to_bytes(prefix, "the prefix"),
            start=start,
            end=end,
            want=pb.ScanRequest.WANT_VALUES if values else pb.ScanRequest.WANT_HEADS,
            consistency=pb.CONSISTENCY_STALE if stale else None,
            reverse=reverse,
            accepts_parts=True,
        )

    async def next_page(self) -> list[Entry]:
        """A page may be empty before the scan `is_done`."""
        return [entry_of(found.key, found) for found in (await self._fetch()).entries]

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

    async def _fetch(self) -> Any:
        self._request.limit = min(self._left, _PAGE_ENTRIES)
        page = await self._caller.read("scan", self._request, self._timeout)
        if self._request.reverse and not page.reverse:
            raise RefusedError(
                "a node runs a release that cannot scan in reverse; upgrade kvd on every node",
                reason="NODE_TOO_OLD",
            )
        self._request.after = page.next
        self._left -= len(page.entries)
        self.is_done = not page.next or self._left <= 0
        return page
