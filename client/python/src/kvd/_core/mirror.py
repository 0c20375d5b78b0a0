"""A map in memory that follows a prefix."""

import asyncio
import threading
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from typing import Any

from ..errors import Error
from ..results import Entry, Update
from .arguments import Data, quoted, to_atomic, to_bytes
from .callbacks import log, tell
from .caller import Caller
from .key_dict import KeyDict
from .runtime import now
from .status import is_outage
from .table import Table
from .watch import Session, log_error, watch_request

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

    @property
    def age(self) -> float:
        """The seconds since the map was last known to be current.

        That is at most 2 while all is well, unless the node serves very many busy prefixes.
        """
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
        return Session(self._caller, self._request, self._caller.settings.timeout)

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
            differences = self._table.differences(changes) if self._on_update else {}
        if self._on_change:
            for key, value in changes:
                if not self._is_closed():
                    await tell(self._on_change, key, value)
        if self._on_update and differences and not self._is_closed():
            await tell(self._on_update, KeyDict(differences))
