"""A map in memory that follows a prefix."""

import asyncio
import threading
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from typing import Any

from ..errors import Error, TimedOutError
from ..results import Entry, Update
from .arguments import Data, Seconds, format_seconds, quoted, to_atomic, to_bytes
from .callbacks import log, tell
from .caller import Caller
from .key_dict import KeyDict
from .lock_value import holder_of
from .outage_hold import OutageHold
from .runtime import Signal, now
from .status import is_outage
from .table import Changes, Table
from .unchecked import Worker, current_worker
from .watch import Session, log_error, next_ticket, watch_request

OnChange = Callable[[bytes, bytes | None], object]
OnUpdate = Callable[[dict[Any, bytes | None]], object]
OnError = Callable[[Error], object]


class BaseMirror(Mapping[Any, bytes]):
    """Keys are looked up by bytes or str, and are listed as bytes."""

    def __init__(
        self,
        caller: Caller,
        prefix: Data,
        atomic: bool | None,
        on_change: OnChange | None,
        on_update: OnUpdate | None,
        on_error: OnError | None,
    ) -> None:
        self._caller = caller
        self._prefix = to_bytes(prefix, "the prefix")
        self._request = watch_request(self._prefix, atomic=to_atomic(atomic) is not False)
        self._on_change, self._on_update = on_change, on_update
        self._on_error = on_error or log_error
        self._mutex = threading.RLock()  # A signal handler may read during a read.
        self._table = Table(self._request.atomic)
        self._hold = OutageHold(self._table)
        self._current_at = now()
        self._newest_at = now()  # Like `_current_at`, but it also counts the updates that are held.
        self._syncs: dict[Signal, int] = {}  # Each needs a watch that began after its ticket.
        self._last_error: Error | None = None  # Why the mirror cannot follow, if that is known.
        self._calling_back: Worker | None = None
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

    def __contains__(self, key: Any) -> bool:
        with self._mutex:
            return self._opened().get(to_bytes(key, "the key")) is not None

    def __iter__(self) -> Iterator[bytes]:
        return (entry.key for entry in self.entries())

    def __len__(self) -> int:
        with self._mutex:
            return self._opened().count()

    def items(self) -> ItemsView[Any, bytes]:
        return self.copy().items()

    def values(self) -> ValuesView[bytes]:
        return self.copy().values()

    def copy(self) -> dict[Any, bytes]:
        """All keys at one moment, in key order. It raises if one `has_parts`; use `entries`."""
        return KeyDict((entry.key, entry.value) for entry in self.entries())

    def entries(self) -> list[Entry]:
        """Like `copy`, with the versions and the times left."""
        with self._mutex:
            return self._opened().entries()

    def lock_holder(self, key: Data) -> bytes | None:
        """Returns the `holder` of a lock, which may be empty, or None if the map lacks the key."""
        key = to_bytes(key, "the key")
        if not key.startswith(self._prefix):
            raise ValueError(
                f"the lock {quoted(key)} is outside the mirror of {quoted(self._prefix)}; give the "
                "whole key, or call client.lock_holder"
            )
        return holder_of(self.get(key))

    @property
    def age(self) -> float:
        """The seconds since the map was last known to be current.

        That is at most 2 while all is well, unless the node serves very many busy prefixes.
        """
        return now() - self._current_at

    def close(self) -> None:
        """Stops following. The map keeps its last state."""
        self._session.close()
        for sync in self._syncs.copy():
            sync.set()

    async def _sync(self, timeout: Seconds | None) -> None:
        seconds = self._caller.timeout(timeout)
        deadline = now() + seconds
        self._prepare_sync()
        done = self._caller.runtime.signal()
        with self._mutex:
            ticket = self._syncs[done] = next_ticket()
        try:
            self._session.replace_call(ticket)
            while not (done.is_set or self._is_closed()) and now() < deadline:
                await done.wait(min(deadline - now(), 3600))
        finally:
            del self._syncs[done]
        if self._is_closed():
            raise ValueError(
                f"the mirror of {quoted(self._prefix)} or its client is closed; open a new one"
            )
        if not done.is_set:
            cause = f" ({self._last_error})" if self._last_error else ""
            raise TimedOutError(
                f"the mirror of {quoted(self._prefix)} has not caught up after "
                f"{format_seconds(seconds)}{cause}; it goes on trying, so call sync again"
            )

    def _prepare_sync(self) -> None:
        if self._calling_back is current_worker():
            raise RuntimeError(
                f"a callback of the mirror of {quoted(self._prefix)} calls sync, which would wait "
                "for that callback; call sync from another thread or task"
            )
        if self._is_open and self._has_lost_loop:
            self._has_lost_loop = self._warning_is_due = False
            self._caller.runtime.spawn(self._follow())
        self._opened()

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
                await self._apply(update, may_hold=False)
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
        return Session(self._caller, self._request, self._caller.settings.timeout)

    def _begin_anew(self) -> None:
        old, self._session = self._session, self._new_session()
        self._session.down_since = old.down_since
        if old.closed.is_set:
            self.close()
        self._table.begin_anew()

    async def _follow(self) -> None:
        try:
            while not self._session.closed.is_set:
                self._session.replace_call(max(self._syncs.copy().values(), default=0))
                try:
                    if update := await self._session.next(self._hold.release_at):
                        await self._apply(update)
                    elif not self._session.closed.is_set:
                        await self._end_hold()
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
        self._last_error = error
        await self._tell(self._on_error, error)
        if not is_outage(error):  # Rights come back, and an upgrade is finished.
            await self._session.closed.wait(2)

    async def _apply(self, update: Update, *, may_hold: bool = True) -> None:
        session, synced = self._session, []
        with self._mutex:
            if update.caught_up:
                self._last_error = None
                synced = [sync for sync, at in self._syncs.copy().items() if at < session.ticket]
                if update.as_of != self._table.as_of:
                    self._newest_at = now()
            changes = self._hold.apply(update, session.downtime, now())
            if self._hold.is_holding and (synced or not may_hold):
                changes = self._hold.release()
            if not self._hold.is_holding:
                self._current_at = self._newest_at
        await self._report(changes)
        for sync in synced:
            sync.set()

    async def _end_hold(self) -> None:
        with self._mutex:
            changes, self._current_at = self._hold.release(), self._newest_at
        await self._report(changes)

    async def _report(self, changes: Changes) -> None:
        differences = self._table.differences(changes) if self._on_update else {}
        if self._on_change:
            for key, value in changes:
                await self._tell(self._on_change, key, value)
        if self._on_update and differences:
            await self._tell(self._on_update, KeyDict(differences))

    async def _tell(self, callback: Callable[..., object], *arguments: object) -> None:
        if self._is_closed():
            return
        self._calling_back = current_worker()
        try:
            await tell(callback, *arguments)
        finally:
            self._calling_back = None
