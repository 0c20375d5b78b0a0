"""The client for asyncio. Its names and arguments are those of the blocking client."""

import math
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Iterable
from types import EllipsisType
from typing import Any, Self

from . import _fork
from ._core import unchecked
from ._core.arguments import Data, Range, Seconds
from ._core.atomic_scan import open_scan
from ._core.callbacks import refuse_generators
from ._core.caller import Caller, OnAttempt
from ._core.event_log import EventScan
from ._core.follower import BaseFollower
from ._core.lease import OnLost
from ._core.lock import BaseLock
from ._core.mirror import BaseMirror, OnChange, OnError, OnUpdate
from ._core.operations import Operations
from ._core.scan import Paged
from ._core.session import BaseSession, OnKey
from ._core.settings import File, Settings
from ._core.snapshot import BaseSnapshot
from ._core.transaction import BaseTransaction, transact
from ._core.watch import BaseWatch, watch_request
from ._core.watch import Session as WatchSession
from ._tasks import Tasks
from .results import Entry, Event, LogEvent, Page, Update

__all__ = ["Client", "Follower", "Lock", "Mirror", "Session", "Snapshot", "Transaction", "Watch"]


class Transaction(BaseTransaction):
    """See `kvd.Transaction`. Writes are buffered, so only `delete_prefix` is awaited."""

    async def get(self, key: Data) -> bytes | None:
        return (await self._get_many([key]))[0]

    async def get_many(self, keys: Iterable[Data]) -> list[bytes | None]:
        return await self._get_many(keys)

    async def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
    ) -> list[Entry]:
        return await self._scan(Range(prefix, start, end), reverse, limit)

    async def delete_prefix(self, prefix: Data) -> int:
        return await self._delete_prefix(prefix)


class Snapshot(BaseSnapshot):
    """See `kvd.Snapshot`. `await` or `async with` takes it."""

    def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        values: bool = True,
    ) -> AsyncIterator[Entry]:
        return _entries(self._scan(Range(prefix, start, end), values, reverse, limit))

    async def scan_page(
        self,
        prefix: Data = b"",
        *,
        limit: int,
        cursor: bytes | None = None,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        values: bool = True,
    ) -> Page:
        return await self._scan(Range(prefix, start, end), values, reverse, limit).collect(cursor)

    async def count(self, prefix: Data = b"", *, start: Data = b"", end: Data = b"") -> int:
        return await self._scan(Range(prefix, start, end)).count()

    async def close(self) -> None:
        await self._close()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        await self._open()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class Session(BaseSession):
    """See `kvd.Session`. Tasks renew its keys, so the loop must not be blocked for long."""

    async def put(
        self,
        key: Data,
        value: Data,
        *,
        if_exists: bool | EllipsisType = ...,
        timeout: Seconds | None = None,
    ) -> bool:
        return await self._put(key, value, if_exists, timeout)

    async def delete(self, key: Data, *, timeout: Seconds | None = None) -> None:
        await self._delete(key, timeout)

    async def close(self) -> None:
        await self._close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self._exit()


class _Iteration[T](AsyncIterator[T]):
    """Unlike a generator, it outlives a step that is cancelled, as by `asyncio.wait_for`.

    `take_ready` returns an item that needs no wait, which costs much less than `fetch`.
    """

    def __init__(
        self,
        fetch: Callable[[], Awaitable[T | None]],
        attend: Callable[[], AsyncGenerator[bool]],
        take_ready: Callable[[], T | None] = lambda: None,
    ) -> None:
        self._fetch, self._attend, self._take_ready = fetch, attend, take_ready
        self._attendance = attend()
        self._is_closed = self._is_running = False

    async def __anext__(self) -> T:
        if self._is_running:
            raise RuntimeError(
                "another task is reading this watch or follower; open one for each task"
            )
        self._is_running = True
        try:
            if not self._is_closed and (item := self._take_ready() or await self._next()):
                return item
        finally:
            self._is_running = False
        raise StopAsyncIteration

    async def aclose(self) -> None:
        self._is_closed = True
        await self._attendance.aclose()

    async def _next(self) -> T | None:
        while not await anext(self._attendance, False):  # Its event loop has ended.
            self._attendance = self._attend()
        return await self._fetch()


class _Attended:
    """Ends the call of a watch when no loop iterates over it any more."""

    _session: WatchSession

    async def _attend(self) -> AsyncGenerator[bool]:
        """asyncio closes this generator when its iteration is dropped, or the event loop ends."""
        self._loop = loop = object()
        try:
            while True:
                yield True
        finally:
            if self._loop is loop:  # asyncio ends a loop late, when the next one may have begun.
                self._session.hang_up()


class Watch(BaseWatch, _Attended):
    """See `kvd.Watch`."""

    def __aiter__(self) -> AsyncIterator[Event]:
        return _Iteration(self._next_event, self._attend)

    def updates(self) -> AsyncIterator[Update]:
        return _Iteration(self._next_update, self._attend)

    async def __aenter__(self) -> Self:
        await self._start()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class Follower(BaseFollower, _Attended):
    """See `kvd.Follower`. A wait for the next event can be cancelled without losing one."""

    def __aiter__(self) -> AsyncIterator[LogEvent]:
        return _Iteration(self._next_event, self._attend, self._ready_event)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class Mirror(BaseMirror):
    """See `kvd.Mirror`. `await` or `async with` opens it."""

    async def sync(self, timeout: Seconds | None = None) -> None:
        await self._sync(timeout)

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        await self._open()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class Lock(BaseLock):
    """See `kvd.Lock`. A task renews it, so the loop must not be blocked for long."""

    async def acquire(self) -> bool:
        return await self._acquire()

    async def release(self) -> bool:
        return await self._release()

    async def wait_lost(self, timeout: Seconds = math.inf) -> bool:
        return await self._wait_lost(timeout)

    async def __aenter__(self) -> Self:
        await self._enter()
        return self

    async def __aexit__(self, kind: object, *exception: object) -> None:
        await self._exit(has_failed=kind is not None)


class Client(Operations):
    """See `kvd.Client`. It may be made outside of a loop, and serves one loop at a time.

    A write that is cancelled may still be applied. Callbacks may be async, except `on_attempt`.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        timeout: Seconds | None = None,
        tls: bool = False,
        ca_file: File | None = None,
        cert_file: File | None = None,
        key_file: File | None = None,
        insecure: bool = False,
        cluster_id: str | None = None,
        on_attempt: OnAttempt | None = None,
    ) -> None:
        files = ca_file, cert_file, key_file
        settings = Settings(endpoints, timeout, tls, files, insecure, cluster_id)
        self._tasks = Tasks()
        super().__init__(Caller(settings, self._tasks, on_attempt))
        _fork.survive(self._caller)

    async def transact[T](
        self, function: Callable[[Transaction], Awaitable[T]], *, timeout: Seconds | None = None
    ) -> T:
        refuse_generators(function=function)
        return await transact(self._caller, Transaction, function, timeout)

    def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        values: bool = True,
        stale: bool = False,
        atomic: bool | None = None,
        timeout: Seconds | None = None,
    ) -> AsyncIterator[Entry]:
        unchecked.check(self._caller, "scan", "scan", stale)
        keys = Range(prefix, start, end)
        scan = open_scan(self._caller, keys, values, stale, atomic, timeout, reverse, limit)
        return _entries(scan)

    def events(
        self,
        log: Data,
        after: int | None = None,
        limit: int | None = None,
        *,
        timeout: Seconds | None = None,
    ) -> AsyncIterator[LogEvent]:
        unchecked.check(self._caller, "events", None)
        return _entries(EventScan(self._caller, log, after, limit, timeout))

    def follow(
        self, log: Data, after: int | None = None, *, on_outage: OnError | None = None
    ) -> Follower:
        unchecked.check(self._caller, "follow", None)
        refuse_generators(on_outage=on_outage)
        return Follower(self._caller, log, after, on_outage)

    def snapshot(
        self, *ranges: Data | Range, token: bytes | None = None, timeout: Seconds | None = None
    ) -> Snapshot:
        return Snapshot(self._caller, ranges, token, timeout)

    def session(
        self,
        ttl: Seconds = 10,
        *,
        on_dropped: OnKey | None = None,
        on_restored: OnKey | None = None,
    ) -> Session:
        refuse_generators(on_dropped=on_dropped, on_restored=on_restored)
        return Session(self, ttl, on_dropped, on_restored)

    def watch(
        self,
        prefix: Data = b"",
        *,
        key: Data | None = None,
        from_now: bool = False,
        resume: bytes | None = None,
        values: bool = True,
        strict: bool = False,
        atomic: bool = False,
        restarts: bool = False,
        same_history: bool = False,
        on_outage: OnError | None = None,
    ) -> Watch:
        refuse_generators(on_outage=on_outage)
        request = watch_request(
            prefix, key, from_now, resume, values, strict or same_history, atomic
        )
        return Watch(self._caller, request, on_outage, strict=strict, restarts=restarts)

    def mirror(
        self,
        prefix: Data,
        *,
        atomic: bool | None = None,
        on_change: OnChange | None = None,
        on_update: OnUpdate | None = None,
        on_error: OnError | None = None,
    ) -> Mirror:
        refuse_generators(on_change=on_change, on_update=on_update, on_error=on_error)
        return Mirror(self._caller, prefix, atomic, on_change, on_update, on_error)

    def lock(
        self,
        key: Data,
        *,
        ttl: Seconds = 10,
        wait: Seconds = math.inf,
        holder: Data = "",
        on_lost: OnLost | None = None,
    ) -> Lock:
        refuse_generators(on_lost=on_lost)
        return Lock(self, key, ttl, wait, holder, on_lost)

    async def close(self) -> None:
        self._caller.close()
        await self._tasks.wait_closed()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


async def _entries[T](scan: Paged[T]) -> AsyncIterator[T]:
    while not scan.is_done:
        for entry in await scan.next_page():
            yield entry
