"""Reads a range of keys, page by page."""

from typing import Any

from ..results import Entry
from ..v1 import kv_pb2 as pb
from .arguments import Data, Seconds, quoted, to_bytes
from .caller import Caller


def entry_of(key: bytes, found: Any) -> Entry:
    """`found` is a `GetResponse`, or an entry of a page."""
    return Entry(key, found.value, found.version, found.expires_in_ms / 1000 or None)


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
    ) -> None:
        start, end = to_bytes(start, "the start"), to_bytes(end, "the end")
        if end and start > end:
            raise ValueError(
                f"the range is upside down: its start {quoted(start)} comes after its end "
                f"{quoted(end)}; swap them"
            )
        self.is_done = False
        self._caller = caller
        self._timeout = caller.timeout(timeout)
        self._request = pb.ScanRequest(
            prefix=to_bytes(prefix, "the prefix"),
            start=start,
            end=end,
            want=pb.ScanRequest.WANT_VALUES if values else pb.ScanRequest.WANT_HEADS,
            consistency=pb.CONSISTENCY_STALE if stale else None,
        )

    async def next_page(self) -> list[Entry]:
        """A page may be empty before the scan `is_done`."""
        return [entry_of(found.key, found) for found in (await self._fetch()).entries]

    async def count(self) -> int:
        self._request.want = pb.ScanRequest.WANT_COUNT
        count = 0
        while not self.is_done:
            count += (await self._fetch()).count
        return count

    async def _fetch(self) -> Any:
        page = await self._caller.read("scan", self._request, self._timeout)
        self._request.after = page.next
        self.is_done = not page.next
        return page
