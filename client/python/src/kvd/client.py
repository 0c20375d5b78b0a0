"""The blocking client."""

import functools
import math
from collections.abc import Callable, Iterable, Iterator
from types import EllipsisType
from typing import Concatenate, Self

from . import _fork
from ._core import unchecked
from ._core.arguments import Data, Range, Seconds
from ._core.atomic_scan import open_scan
from ._core.callbacks import refuse_async
from ._core.caller import Caller, OnAttempt
from ._core.event_log import EventScan
from ._core.follower import BaseFollower
from ._core.lease import OnLost
from ._core.lock import BaseLock
from ._core.mirror import BaseMirror, OnChange, OnError, OnUpdate
from ._core.operations import Operations
from ._core.runtime import Steps
from ._core.scan import Paged
from ._core.session import BaseSession, OnKey
from ._core.settings import File, Settings
from ._core.snapshot import BaseSnapshot
from ._core.transaction import BaseTransaction, transact
from ._core.watch import BaseWatch, watch_request
from ._threads import Threads, finish
from .results import Entry, Event, LogEvent, Page, Update

_refuse_async = functools.partial(refuse_async, "use kvd.aio.Client")


class Transaction(BaseTransaction):
    """What the function of `Client.transact` reads and writes through."""

    def get(self, key: Data) -> bytes | None:
        """Returns the value that this run has written or read before, or else the latest."""
        return self.get_many([key])[0]

    def get_many(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Like `get`, with one call for all keys."""
        return finish(self._get_many(keys))

    def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
    ) -> list[Entry]:
        """Reads a range, which the commit checks. The run's own writes have the version 0."""
        return finish(self._scan(Range(prefix, start, end), reverse, limit))

    def delete_prefix(self, prefix: Data) -> int:
        """Deletes all keys of a prefix, at most 1000, and counts them. The commit checks it."""
        return finish(self._delete_prefix(prefix))


class Snapshot(BaseSnapshot):
    """Reads as the client does, but at one moment. Without a range it reads its only one."""

    def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        values: bool = True,
    ) -> Iterator[Entry]:
        return _entries(self._scan(Range(prefix, start, end), values, reverse, limit))

    def scan_page(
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
        return finish(self._scan(Range(prefix, start, end), values, reverse, limit).collect(cursor))

    def count(self, prefix: Data = b"", *, start: Data = b"", end: Data = b"") -> int:
        return finish(self._scan(Range(prefix, start, end)).count())

    def close(self) -> None:
        """Releases the snapshot, unless it was opened by a token or is detached. Never fails."""
        finish(self._close())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Session(BaseSession):
    """Keys that are renewed in the background, and deleted at the end of `with`."""

    def put(
        self,
        key: Data,
        value: Data,
        *,
        if_exists: bool | EllipsisType = ...,
        timeout: Seconds | None = None,
    ) -> bool:
        """Writes a key and keeps it. After `OutcomeUnknownError` the session repeats the write.

        With `if_exists=False` it claims the key, and returns False if the key exists, even as one
        of this session. A claim can be lost in an outage, so it does not replace a lock.
        """
        return finish(self._put(key, value, if_exists, timeout))

    def delete(self, key: Data, *, timeout: Seconds | None = None) -> None:
        """Deletes a key, if it is still the session's."""
        finish(self._delete(key, timeout))

    def close(self) -> None:
        """Deletes the keys. After an error, which `with` only logs, they expire."""
        finish(self._close())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        finish(self._exit())


class Watch(BaseWatch):
    """The events of a prefix or a key. `with` waits until the watch is served, and closes it."""

    def __iter__(self) -> Iterator[Event]:
        return self._each(self._next_event)

    def updates(self) -> Iterator[Update]:
        """Yields the events in groups, with the token to resume from. One comes each second."""
        return self._each(self._next_update)

    def __enter__(self) -> Self:
        finish(self._start())
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _each[T](self, fetch: Callable[[], Steps[T | None]]) -> Iterator[T]:
        try:
            while item := finish(fetch()):
                yield item
        finally:
            self._session.hang_up()


class Follower(BaseFollower):
    """The events of a log, without end. A second loop goes on where the first one has stopped."""

    def __iter__(self) -> Iterator[LogEvent]:
        closed = self._session.closed
        try:
            while not closed.is_set:
                for event in self._events:
                    yield event
                    if closed.is_set:
                        return
                finish(self._fetch())
        finally:
            self._session.hang_up()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Mirror(BaseMirror):
    """A read-only map that a thread keeps up to date. Reading it never waits for a node."""

    def sync(self, timeout: Seconds | None = None) -> None:
        """Waits until the map has every write that was acknowledged before this call.

        The callbacks for those writes have returned by then. It raises `TimedOutError` otherwise.
        """
        finish(self._sync(timeout))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Lock(BaseLock):
    """`with` raises `LockHeldError` if the wait is in vain, and `LockLostError` after a loss."""

    def acquire(self) -> bool:
        """Returns False if another holder still has the lock at the end of the wait."""
        return finish(self._acquire())

    def release(self) -> bool:
        """Returns False if the lock was lost or released before."""
        return finish(self._release())

    def wait_lost(self, timeout: Seconds = math.inf) -> bool:
        """Waits until the lock is no longer held. Returns False if the time is over first."""
        return finish(self._wait_lost(timeout))

    def __enter__(self) -> Self:
        finish(self._enter())
        return self

    def __exit__(self, kind: object, *exception: object) -> None:
        finish(self._exit(has_failed=kind is not None))


def _blocking[**P, T](
    operation: Callable[Concatenate[Operations, P], Steps[T]],
) -> Callable[Concatenate[Client, P], T]:
    @functools.wraps(operation)
    def method(client: Client, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return finish(operation(client._operations, *arguments, **keywords))

    return method


class Client:
    """A client for any number of threads, which survives a fork. It connects at its first call.

    `endpoints` is "host:port", or several with commas or in a list. Without it, the client reads
    KVCTL_ENDPOINTS, KVCTL_CACERT, KVCTL_CERT, KVCTL_KEY and KVCTL_TIMEOUT. `timeout` limits each
    operation with all its attempts, and is 5 s by default. `tls` alone trusts gRPC's default
    authorities. `insecure` allows plaintext to other addresses than loopback. `on_attempt` is
    called with each `Attempt` when it has ended, in the context of its caller.

    The client keeps to the cluster that it reaches first. `cluster_id` pins the cluster instead.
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
        self._caller = Caller(settings, Threads(), on_attempt)
        self._operations = Operations(self._caller)
        _fork.survive(self._caller)

    get = _blocking(Operations.get)
    get_entry = _blocking(Operations.get_entry)
    exists = _blocking(Operations.exists)
    put = _blocking(Operations.put)
    delete = _blocking(Operations.delete)
    increment = _blocking(Operations.increment)
    touch = _blocking(Operations.touch)
    append = _blocking(Operations.append)
    trim = _blocking(Operations.trim)
    lock_holder = _blocking(Operations.lock_holder)
    batch = _blocking(Operations.batch)
    transact_items = _blocking(Operations.transact_items)
    read = _blocking(Operations.read)
    get_many = _blocking(Operations.get_many)
    get_entries = _blocking(Operations.get_entries)
    put_many = _blocking(Operations.put_many)
    delete_many = _blocking(Operations.delete_many)
    count = _blocking(Operations.count)
    scan_page = _blocking(Operations.scan_page)
    delete_prefix = _blocking(Operations.delete_prefix)
    settle = _blocking(Operations.settle)
    wait_ready = _blocking(Operations.wait_ready)

    def transact[T](
        self, function: Callable[[Transaction], T], *, timeout: Seconds | None = None
    ) -> T:
        """Runs `function`, commits its writes, and returns its result.

        If a key or range that it read through the transaction has changed, it runs again, so it
        must have no other effects. That includes a run that raises an exception after reads from
        several moments. It does not run again after any other exception. Give an
        `OutcomeUnknownError` to `settle`.

        A read through the client raises `RuntimeError` in the function, unless it is stale or in
        `with transaction.unchecked():`.
        """
        _refuse_async(function=function)

        async def run(transaction: Transaction) -> T:
            return function(transaction)

        return finish(transact(self._caller, Transaction, run, timeout))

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
    ) -> Iterator[Entry]:
        """Yields the keys of a prefix, from `start` to before `end`. The timeout is per page.

        `reverse` yields the same range from its last key. `limit` ends it after so many keys.

        All keys are of one moment, unless the scan is `stale` or has `atomic=False`. A cluster
        below feature level 11 needs `atomic=True` for that. A long scan that loses its snapshot
        is refused with NOT_FOUND.
        """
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
    ) -> Iterator[LogEvent]:
        """Yields the events that a log has now, behind the position `after`, up to `limit` of them.

        Without `after` it begins at the oldest event that exists, and with 0 at the first one ever.
        It never skips an event. If the next one is gone, or the log ends before `after`, it raises
        `RefusedError` with the reason HISTORY_LOST and a `next_position`. The timeout is per page.
        """
        unchecked.check(self._caller, "events", None)
        return _entries(EventScan(self._caller, log, after, limit, timeout))

    def follow(
        self, log: Data, after: int | None = None, *, on_outage: OnError | None = None
    ) -> Follower:
        """Like `events`, but it also waits for new events, until it is closed.

        The follower goes on through any outage, and reports one that lasts as `watch` does.
        """
        unchecked.check(self._caller, "follow", None)
        _refuse_async(on_outage=on_outage)
        return Follower(self._caller, log, after, on_outage)

    def snapshot(
        self, *ranges: Data | Range, token: bytes | None = None, timeout: Seconds | None = None
    ) -> Snapshot:
        """Keeps 1 to 16 prefixes or ranges as they are now. The timeout is also for each page.

        The snapshot is renewed until it is closed or detached. With `token`, it opens an existing
        snapshot, which it does not renew. One that is lost is refused with NOT_FOUND.
        """
        snapshot = Snapshot(self._caller, ranges, token, timeout)
        finish(snapshot._open())
        return snapshot

    def session(
        self,
        ttl: Seconds = 10,
        *,
        on_dropped: OnKey | None = None,
        on_restored: OnKey | None = None,
    ) -> Session:
        """Returns a session, whose keys outlive a dead process by `ttl`.

        `on_dropped(key)` is called if somebody else has written or deleted a key, and
        `on_restored(key)` if the session has put it again after an outage.
        """
        _refuse_async(on_dropped=on_dropped, on_restored=on_restored)
        return Session(self._operations, ttl, on_dropped, on_restored)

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
        """Follows a prefix or a key: first what exists, unless `from_now`, and then the changes.

        The watch goes on through any outage. One that lasts is reported to `on_outage`, which may
        raise to end the loop, or else to the logger "kvd".

        A watch reports every deletion, or raises `RefusedError` with the reason HISTORY_LOST. That
        can happen after a long absence, if the watch of a prefix has `resume`, `from_now`, or more
        than 4 MiB of names. With `restarts` the loop gets "restart" events instead, and must handle
        them.

        A `strict` watch delivers every change once it has caught up, or raises HISTORY_LOST. With
        `same_history` changes may be merged, but the watch raises that error if the cluster may
        lack changes that it has seen. `strict` implies `same_history`.

        An `atomic` watch ends each of its `updates` at a state that the keys have had. Unless it is
        `strict`, an update of more than 4 MiB may have only the last event of a key.
        """
        _refuse_async(on_outage=on_outage)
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
        """Returns a map of a prefix, once it has every write that was acknowledged before.

        The map shows only states that the prefix has had, and may skip some. `copy` reads one of
        them. With `atomic=False` it follows each partition by itself. It then updates sooner, and
        goes on while a partition has no majority, but can show a part of a transaction.

        After an outage the map keeps its state for up to 5 s, until sessions have put their expired
        keys again. `sync` ends that wait.

        `on_change(key, value)` is called for each key at the start, and then for each change, with
        None if the key is gone. `on_update(changes)` is called once for each update, with a dict of
        the keys that differ, so not for renewals. `on_error` is called while the map cannot follow.
        """
        _refuse_async(on_change=on_change, on_update=on_update, on_error=on_error)
        mirror = Mirror(self._caller, prefix, atomic, on_change, on_update, on_error)
        finish(mirror._open())
        _fork.survive(mirror)
        return mirror

    def lock(
        self,
        key: Data,
        *,
        ttl: Seconds = 10,
        wait: Seconds = math.inf,
        holder: Data = "",
        on_lost: OnLost | None = None,
    ) -> Lock:
        """Returns a lock to acquire, which outlives a dead holder by `ttl`.

        `lock_holder` tells others the `holder`. `on_lost(why)` is called as soon as it is lost.
        """
        _refuse_async(on_lost=on_lost)
        return Lock(self._operations, key, ttl, wait, holder, on_lost)

    def close(self) -> None:
        """Closes the connections. Calls and watches fail, mirrors stop, and locks are lost."""
        self._caller.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _entries[T](scan: Paged[T]) -> Iterator[T]:
    while not scan.is_done:
        yield from finish(scan.next_page())
