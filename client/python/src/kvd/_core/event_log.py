"""Reads and trims event logs. tests/clients/rules.md has the rules, under "Event logs"."""

import itertools
from collections.abc import Iterator

from ..errors import Error
from ..results import LogEvent
from ..v1 import kv_pb2 as pb
from .arguments import Data, Seconds, to_key, to_limit, to_position
from .caller import Caller
from .runtime import now
from .scan import MAX_PAGE_BYTES, MAX_PAGE_KEYS, SLOW_PAGE

_FIRST_PAGE_BYTES = 1 << 20
_LEAST_PAGE_BYTES = 64 << 10


def events_of(page: pb.ReadEventsResponse) -> Iterator[LogEvent]:
    return map(LogEvent, itertools.count(page.first), page.values[:])


def position_after(page: pb.ReadEventsResponse) -> int:
    """Returns the position of a reader that has all events of the page."""
    return page.first + len(page.values) - 1


class EventPages:
    """Reads the pages of one log. It asks for the largest pages only while they arrive quickly."""

    def __init__(self, caller: Caller, log: bytes) -> None:
        self._caller = caller
        self._log = log
        self._max_bytes = _FIRST_PAGE_BYTES

    async def read(
        self, after: int | None, timeout: float, limit: int = MAX_PAGE_KEYS
    ) -> pb.ReadEventsResponse:
        request = pb.ReadEventsRequest(log=self._log, after=after, limit=min(limit, MAX_PAGE_KEYS))
        began, size = now(), self._max_bytes
        request.max_bytes = size
        self._max_bytes = max(size // 4, _LEAST_PAGE_BYTES)  # This stays if the read fails.
        page: pb.ReadEventsResponse = await self._caller.read("read_events", request, timeout)
        is_slow = now() - began > SLOW_PAGE
        self._max_bytes = min(size, _FIRST_PAGE_BYTES) if is_slow else min(2 * size, MAX_PAGE_BYTES)
        return page


class EventScan:
    """Reads the events that a log has when the first page is read."""

    def __init__(
        self,
        caller: Caller,
        log: Data,
        after: int | None,
        limit: int | None,
        timeout: Seconds | None,
    ) -> None:
        self.is_done = False
        self._pages = EventPages(caller, to_key(log))
        self._after = None if after is None else to_position(after, "after")
        self._left = to_limit(limit)
        self._timeout = caller.timeout(timeout)

    async def next_page(self) -> Iterator[LogEvent]:
        page = await self._pages.read(self._after, self._timeout, self._left)
        self._after = position_after(page)
        # The events that are left never grow in number, so later appends are not read.
        self._left = min(self._left - len(page.values), page.last - self._after)
        self.is_done = self._left <= 0
        return events_of(page)


async def trim(caller: Caller, log: Data, through: int, timeout: Seconds | None) -> int:
    """Deletes the events up to a position, and returns their number."""
    request = pb.TrimEventsRequest(log=to_key(log), through=to_position(through, "through"))
    deleted = 0
    try:
        while True:
            answer: pb.TrimEventsResponse = await caller.read("trim_events", request, timeout)
            deleted += answer.deleted
            if not answer.next:
                return deleted
            setattr(request, "from", answer.next)
    except Error as error:
        if deleted:
            error.add_note(f"the oldest {deleted} events are deleted; call trim again for the rest")
        raise
