"""Makes sure that a watch reports every deletion, and a strict one every change, or else fails.

The rules are in tests/clients/rules.md, under "Watching".
"""

from collections import defaultdict

from ..errors import RefusedError
from ..results import Event, Update
from ..v1 import kv_pb2 as pb

_MAX_KNOWN_BYTES = 4 << 20
_BYTES_PER_KEY = 16
_FIRST_STATE = b"\0"  # Marks the tokens of a strict watch until it has caught up.


def node_token(resume: bytes) -> bytes:
    """Returns the token as the node has sent it."""
    return resume.removeprefix(_FIRST_STATE)


class WatchFilter:
    """Checks the updates of one watch, and replaces their restarts by deletions."""

    def __init__(self, request: pb.WatchRequest, *, strict: bool, restarts: bool) -> None:
        has_state = not request.resume and getattr(request, "from") != request.FROM_NOW
        self._strict = strict
        self._restarts = restarts
        self._has_caught_up = bool(request.resume) and not request.resume.startswith(_FIRST_STATE)
        # The keys that the program may have, by partition. None if they are not all known.
        self._known: defaultdict[int, set[bytes]] | None = None
        if not restarts and (has_state or request.key):
            self._known = defaultdict(set)
        self._known_bytes = 0
        # The single watched key, which the program may have from earlier, until its first event.
        self._unseen_key = b"" if has_state else request.key

    def apply(self, update: Update) -> None:
        """Changes `update` to what the program gets, or raises HISTORY_LOST."""
        events = update.events
        restart = next((event for event in events if event.kind == "restart"), None)
        if self._strict and self._has_caught_up:
            merged = restart or next((event for event in events if event.catching_up), None)
            if merged:
                raise _history_lost(
                    merged,
                    "merged",
                    "so a strict watch cannot deliver every change; to go on with the newest state "
                    "of each key, resume with same_history=True instead of strict=True",
                )
        if self._known is not None:
            update.events = self._track(self._known, events, has_restart=restart is not None)
            if self._known_bytes > _MAX_KNOWN_BYTES:
                self._known = None
        elif restart and not self._restarts:
            raise _history_lost(
                restart,
                "restarted",
                "and this watch cannot tell which keys were deleted, because it did not begin with "
                "the state or has more than 4 MiB of names; discard what you have of these keys "
                "and watch from the state, or handle the event restart and pass restarts=True",
            )
        self._has_caught_up |= update.caught_up
        if self._strict and not self._has_caught_up:
            update.resume = _FIRST_STATE + update.resume

    def _track(
        self, known: defaultdict[int, set[bytes]], events: list[Event], has_restart: bool
    ) -> list[Event]:
        """Keeps `known` up to date, and returns the events with deletions for their restarts."""
        if self._unseen_key and events:
            known[events[0].partition].add(self._unseen_key)
            self._known_bytes += _BYTES_PER_KEY + len(self._unseen_key)
            self._unseen_key = b""
        last_put: dict[bytes, int] = {}
        if has_restart:
            last_put = {event.key: at for at, event in enumerate(events) if event.kind == "put"}
        told: list[Event] = []
        for at, event in enumerate(events):
            keys = known[event.partition]
            if event.kind != "restart":
                self._note(keys, event)
                told.append(event)
                continue
            covered = (key for key in keys if event.key <= key and not b"" < event.end <= key)
            for key in sorted(key for key in covered if last_put.get(key, -1) < at):
                told.append(Event("deleted", key, b"", 0, None, event.partition, True, b""))
                self._note(keys, told[-1])
        return told

    def _note(self, keys: set[bytes], event: Event) -> None:
        before = len(keys)
        if event.kind == "put":
            keys.add(event.key)
        else:
            keys.discard(event.key)
        self._known_bytes += (len(keys) - before) * (_BYTES_PER_KEY + len(event.key))


def _history_lost(event: Event, history: str, consequence: str) -> RefusedError:
    return RefusedError(
        f"the nodes no longer have all changes of partition {event.partition}, {consequence}",
        reason="HISTORY_LOST",
        metadata={"partition": str(event.partition), "history": history},
    )
