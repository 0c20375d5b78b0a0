"""A map in memory that follows a prefix."""

import asyncio
import math
import threading
from collections import defaultdict
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from typing import Any

from ..errors import Error
from ..results import Entry, Event, Update
from .arguments import Data, quoted, to_bytes
from .callbacks import log, tell
from .caller import Caller
from .runtime import now
from .status import is_outage
from .watch import Session, log_error, watch_request

OnChange = Callable[[bytes, bytes | None], object]
OnError = Callable[[Error], object]
Changes = list[tuple[bytes, bytes | None]]


class Table:
    """The keys as the updates of a watch leave them."""

    def __init__(self) -> None:
        self.as_of = 0.0
        self._puts: dict[bytes, Event] = {}
        self._expiry_times: dict[bytes, float] = {}
        self._keys_of: defaultdict[int, set[bytes]] = defaultdict(set)
        self._unconfirmed: set[bytes] = set()

    def apply(self, update: Update) -> Changes:
        changes: Changes = []
        gone: set[bytes] = set()  # Unless a put follows.
        for event in update.events:
            if event.kind == "restart":
                keys = self._keys_of[event.partition]
                gone |= {k for k in keys if event.key <= k and (not event.end or k < event.end)}
            elif event.kind == "put":
                gone.discard(event.key)
                self._put(event, changes)
            elif self._remove(event.key):
                changes.append((event.key, None))
        if update.caught_up:
            gone |= self._unconfirmed
        changes += [(key, None) for key in sorted(gone) if self._remove(key)]
        self.as_of = update.as_of or self.as_of
        return changes

    def begin_anew(self) -> None:
        """Expects the whole state again. Keys that have not come at `caught_up` are dropped."""
        self._unconfirmed = set(self._puts)

    def get(self, key: bytes) -> Entry | None:
        put = self._puts.get(key)
        if put is None or (put.expires_at or math.inf) <= self.as_of:
            return None
        expires_in = put.expires_at and put.expires_at - self.as_of
        return Entry(key, put.value, put.version, expires_in, put.has_parts)

    def count(self) -> int:
        return len(self._puts) - sum(time <= self.as_of for time in self._expiry_times.values())

    def entries(self) -> list[Entry]:
        return [entry for key in sorted(self._puts) if (entry := self.get(key))]

    def _put(self, event: Event, changes: Changes) -> None:
        old = self._remove(event.key)
        self._puts[event.key] = event
        if event.expires_at:
            self._expiry_times[event.key] = event.expires_at
        self._keys_of[event.partition].add(event.key)
        if not old or (old.version, old.value) != (event.version, event.value):
            changes.append((event.key, event.value))

    def _remove(self, key: bytes) -> Event | None:
        self._unconfirmed.discard(key)
        self._expiry_times.pop(key, None)
        if old := self._puts.pop(key, None):
            self._keys_of[old.partition].discard(key)
        return old


class BaseMirror(Mapping[Any, bytes]):
    """Keys are looked up by bytes or str, and are listed as bytes."""

    def __init__(
        self, caller: Caller, prefix: Data, on_change: OnChange | None, on_error: OnError | None
    ) -> None:
        self._caller = caller
        self._prefix = to_bytes(prefix, "the prefix")
        self._on_change = on_change
        self._on_error = on_error or log_error
        self._mutex = threading.RLock()  # A signal handler may read during a read.
        self._table = Table()
        self._current_at = now()
        self._is_open = False
        self._has_lost_loop = False
        self._warning_is_due = False
        self._session = self._new_session()

    def __getitem__(self, key: Data) -> bytes:
        """The key includes the prefix."""
        with self._mutex:
            entry = self._opened().get(to_bytes(key, "the key"))
        if entry is None:
            raise KeyError(key)
        return entry.value

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.copy())

    def __len__(self) -> int:
        with self._mutex:
            return self._opened().count()

    def items(self) -> ItemsView[bytes, bytes]:
        return self.copy().items()

    def values(self) -> ValuesView[bytes]:
        return self.copy().values()

    def copy(self) -> dict[bytes, bytes]:
        """All keys at one moment, in key order."""
        return {entry.key: entry.value for entry in self.entries()}

    def entries(self) -> list[Entry]:
        """Like `copy`, with the versions and the times left."""
        with self._mutex:
            return self._opened().entries()

    @property
    def age(self) -> float:
        """The seconds since the map was last known to be current. At most 2 while all is well."""
        return now() - self._current_at

    def close(self) -> None:
        """Stops following. The map keeps its last state."""
        self._session.close()

    def _opened(self) -> Table:
        if not self._is_open:
            raise ValueError("the mirror is not open; await it, or use it in `async with`")
        if self._warning_is_due and not self._is_closed():
            self._warning_is_due = False
            log.warning(
                "the mirror of %s is stale, because its event loop has ended; await it again",
                quoted(self._prefix),
            )
        return self._table

    def _is_closed(self) -> bool:
        return self._session.closed.is_set or self._caller.closed.is_set

    async def _open(self) -> None:
        if self._is_open and not self._has_lost_loop:
            return
        self._is_open, self._has_lost_loop, self._warning_is_due = True, False, False
        try:
            while update := await self._session.next():
                await self._apply(update)
                if update.caught_up:
                    break
        except BaseException:
            self._is_open = False
            self._session.hang_up()
            raise
        self._caller.runtime.spawn(self._follow())

    def after_fork(self) -> None:
        """Goes on in the child, where the thread is gone and may have left half an update."""
        self._mutex = threading.RLock()
        if not self._is_closed():
            self._begin_anew()
            self._caller.runtime.spawn(self._follow())

    def _new_session(self) -> Session:
        return Session(self._caller, watch_request(self._prefix), self._caller.settings.timeout)

    def _begin_anew(self) -> None:
        old, self._session = self._session, self._new_session()
        if old.closed.is_set:
            self.close()
        self._table.begin_anew()

    async def _follow(self) -> None:
        try:
            while not self._session.closed.is_set:
                try:
                    if update := await self._session.next():
                        await self._apply(update)
                except Error as error:
                    await self._recover(error)
        except (ValueError, RuntimeError) as error:
            if not self._caller.closed.is_set:
                log.error("a mirror has stopped: %s", error)
            self.close()
        except asyncio.CancelledError:
            self._has_lost_loop = self._warning_is_due = True
            raise
        finally:
            self._session.hang_up()

    async def _recover(self, error: Error) -> None:
        if error.metadata.get("field") == "resume":
            return self._begin_anew()
        await tell(self._on_error, error)
        if not is_outage(error):  # Rights come back, and an upgrade is finished.
            await self._session.closed.wait(2)

    async def _apply(self, update: Update) -> None:
        with self._mutex:
            if update.caught_up and update.as_of != self._table.as_of:
                self._current_at = now()
            changes = self._table.apply(update)
        if self._on_change:
            for key, value in changes:
                if not self._is_closed():
                    await tell(self._on_change, key, value)
