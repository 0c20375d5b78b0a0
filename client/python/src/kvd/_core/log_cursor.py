"""The position of a follower in an event log. Decides what to deliver, and does no I/O.

The rules are in tests/clients/rules.md, under "Event logs".
"""

from collections.abc import Iterator

from ..results import Event, LogEvent, Update
from ..v1 import kv_pb2 as pb
from .event_log import events_of, position_after

_MOST_DIGITS = 19  # A counter is a signed number of 64 bits.


class LogCursor:
    def __init__(self, log: bytes, after: int | None) -> None:
        self.after = after
        """The position of the last event that was delivered. None means the oldest comes next."""
        self.must_read = True
        """True if the follower has to read a page, and false if it can wait for an update."""
        self._log = log
        self._watched_counter: int | None = None  # The last one that the watch has reported.

    def take_page(self, page: pb.ReadEventsResponse) -> Iterator[LogEvent]:
        self.after = position_after(page)
        self.must_read = self.after < page.last
        return events_of(page)

    def take_update(self, update: Update) -> list[LogEvent]:
        """Returns the events that continue the position. A page decides all doubtful cases."""
        position = self.after or 0
        latest: dict[bytes, Event] = {}
        for event in update.events:
            if event.kind == "restart":
                self.must_read = True
            else:
                latest[event.key] = event
        is_first_state = self._watched_counter is None and update.caught_up
        if self._log not in latest and not is_first_state:
            return []
        change = latest.get(self._log)
        counter = _counter_of(change)
        if counter is None:
            self.must_read = True
            return []
        # The watch may be behind the pages, so a counter below the position proves nothing.
        previous = position if self._watched_counter is None else self._watched_counter
        self._watched_counter = counter
        # A merged event, however, may hide that the counter had reached the position and fell.
        is_merged = change is not None and change.catching_up
        self.must_read |= counter < previous or (is_merged and counter < position)
        events: list[LogEvent] = []
        while position < counter and not self.must_read:
            put = latest.get(b"%s/%020d" % (self._log, position + 1))
            if put and put.kind == "put" and not put.has_parts:
                self.after = position = position + 1
                events.append(LogEvent(position, put.value))
            else:
                self.must_read = True
        return events


def _counter_of(event: Event | None) -> int | None:
    """Returns 0 for an absent counter, and None for one that is not a number."""
    if event is None or event.kind != "put":
        return 0
    value = b"" if event.has_parts else event.value
    return int(value) if value.isdigit() and len(value) <= _MOST_DIGITS else None
