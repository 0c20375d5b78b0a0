"""Holds the events of an update until its last response has come.

The rules are in tests/clients/rules.md, under "Watching".
"""

from ..results import Event

_LEAST_MERGED_BYTES = 4 << 20


class OpenUpdate:
    def __init__(self) -> None:
        self.events: list[Event] = []
        self._received_bytes = 0
        self._bytes = 0
        self._measured = 0  # How many of the events `_bytes` covers. Most updates need no size.
        self._merge_above = _LEAST_MERGED_BYTES

    def merge_if_large(self, response_bytes: int) -> None:
        """Keeps only each key's last event, if the update has doubled since the last merge."""
        self._received_bytes += response_bytes
        if self._received_bytes <= _LEAST_MERGED_BYTES:
            return
        self._bytes += sum(map(_size_of, self.events[self._measured :]))
        self._measured = len(self.events)
        if self._bytes <= self._merge_above:
            return
        last = {event.key: event for event in self.events if event.kind != "restart"}
        kept: list[Event] = []
        for event in self.events:
            if event.kind == "restart" or last[event.key] is event:
                kept.append(event)
            else:
                last[event.key].catching_up, last[event.key].renewal = True, False
                self._bytes -= _size_of(event)
        self.events, self._measured = kept, len(kept)
        self._merge_above = max(2 * self._bytes, _LEAST_MERGED_BYTES)


def _size_of(event: Event) -> int:
    return len(event.key) + (0 if event.has_parts else len(event.value))
