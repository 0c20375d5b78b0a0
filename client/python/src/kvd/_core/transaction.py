"""Runs a function that reads and writes keys, until it commits without a conflict."""

import contextlib
import inspect
import itertools
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Self

from ..errors import Error, LockLostError, RefusedError, TimedOutError
from ..results import Entry
from . import unchecked
from .arguments import (
    Data,
    Range,
    Seconds,
    quoted,
    to_amount,
    to_deleted_prefix,
    to_key,
    to_keys,
    to_limit,
    to_value,
    wrong_type,
)
from .caller import Caller
from .commit import Commit
from .lease import NO_HOLDER
from .lock import BaseLock
from .range_reads import read_range
from .reader import LEAST_TIME, Found, Reader, ScannedRange
from .retry import jitter
from .runtime import now
from .status import is_outage
from .workspace import Workspace
from .writes import MAX_ITEMS, AppendTerms, PutTerms, item_messages


@dataclass(slots=True)
class _Conflict:
    key: bytes
    at_commit: bool = False
    of_range: bool = False


class BaseTransaction:
    """One run of the function."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self._workspace = Workspace()
        self._error: Exception | None = None
        self._has_ended = False

    def put(
        self,
        key: Data,
        value: Data,
        *,
        ttl: Seconds | None = None,
        expires_at: datetime | float | None = None,
        keep_ttl: bool = False,
    ) -> None:
        """Gives a key a value when the transaction commits."""
        terms: PutTerms = {"ttl": ttl, "expires_at": expires_at, "keep_ttl": keep_ttl}
        self._running().write(to_key(key), to_value(value), terms)

    def delete(self, key: Data) -> None:
        """Deletes a key when the transaction commits."""
        self._running().write(to_key(key), None, {})

    def increment(self, key: Data, by: int = 1) -> None:
        """Adds to a number when the transaction commits. It reads nothing, so cannot conflict."""
        with self._fatal_errors():
            self._running().increment(to_key(key), to_amount(by))

    def append(
        self,
        log: Data,
        value: Data,
        *,
        ttl: Seconds | None = None,
        expires_at: datetime | float | None = None,
    ) -> None:
        """Appends an event when the transaction commits. It reads nothing, so cannot conflict.

        The reads of the run do not see the event. All logs of a transaction must have the same
        tag, and the events of one log the same expiry.
        """
        terms: AppendTerms = {"ttl": ttl, "expires_at": expires_at}
        self._running().append(to_key(log), to_value(value), terms)

    def require(self, lock: BaseLock) -> None:
        """Makes `transact` raise `LockLostError` and write nothing, unless the lock is held."""
        if not isinstance(lock, BaseLock):
            raise wrong_type("the lock", lock, "what client.lock() returned")
        guards, (key, value) = self._running().guards, lock._condition()
        if guards.setdefault(key, value) != value:  # Of two holders, one has lost the lock.
            guards[key] = NO_HOLDER

    def unchecked(self) -> contextlib.AbstractContextManager[None]:
        """In `with transaction.unchecked():` the function may read through the client.

        Such reads do not see the run's writes, and a change of their keys is not a conflict.
        """
        self._running()
        return unchecked.allowed()

    async def _get_many(self, keys: Iterable[Data]) -> list[bytes | None]:
        workspace, wanted = self._running(), to_keys(keys)
        with self._fatal_errors():
            if unknown := [key for key in dict.fromkeys(wanted) if not workspace.knows(key)]:
                found = await self._reader.read(unknown)
                self._running().learn(found)
            return [workspace.get(key) for key in wanted]

    async def _scan(self, keys: Range, reverse: bool, limit: int | None) -> list[Entry]:
        with self._fatal_errors():
            return await read_range(self._reader, self._running, keys, reverse, to_limit(limit))

    async def _delete_prefix(self, prefix: Data) -> int:
        keys = Range(to_deleted_prefix(prefix))
        with self._fatal_errors():
            entries = await read_range(self._reader, self._running, keys, to_delete=True)
        for entry in entries:
            self.delete(entry.key)
        return len(entries)

    def _running(self) -> Workspace:
        if self._has_ended:
            raise ValueError(
                "the function of this transaction has returned; read and write before it returns"
            )
        return self._workspace

    @contextlib.contextmanager
    def _fatal_errors(self) -> Iterator[None]:
        """After such an error the run must not commit, even if the function catches it."""
        try:
            yield
        except Error as error:
            self._error = error
            raise

    async def _prefetch(self, keys: list[bytes], ranges: list[ScannedRange]) -> None:
        keys = keys if len(keys) <= MAX_ITEMS else []
        found: Found = {}
        try:
            if ranges:
                found = await self._reader.reserve_with_ranges(keys, ranges)
            elif keys:
                found = await self._reader.read(keys)
        except RefusedError as error:
            if error.reason not in ("VALUE_TOO_LARGE", "BAD_REQUEST"):
                raise
        if found:
            self._workspace.learn(found)

    async def _run[T](self, function: Callable[[Self], Awaitable[T]]) -> T | _Conflict:
        try:
            result = await self._call(function)
            commit = self._prepare(result)
        except Exception as error:
            return await self._fail(error)
        if commit:
            return await self._commit(commit) or result
        conflict = await self._confirm()
        await self._check_guards()
        return conflict or result

    async def _call[T](self, function: Callable[[Self], Awaitable[T]]) -> T:
        try:
            with unchecked.refused(
                self._reader.caller, inspect.currentframe(), self._forbid_commit
            ):
                result = await function(self)
        finally:
            self._has_ended = True
        _refuse_unfinished(result, self)
        return result

    def _forbid_commit(self, error: Exception) -> None:
        self._error = error

    def _prepare(self, result: object) -> Commit | None:
        if self._error:
            raise self._error
        if not self._workspace.has_writes():
            return None
        return Commit(item_messages("transaction", self._workspace.items()), result)

    async def _commit(self, commit: Commit) -> _Conflict | None:
        reader = self._reader
        if now() >= reader.deadline:
            await self._release()
            raise TimedOutError(
                "the time of the transaction was up before its function returned; not written; "
                "allow it more time"
            )
        try:
            answer = await commit.send(reader.caller, reader.reservation, reader.time_left())
        except RefusedError as error:
            if is_outage(error):
                raise
            return await self._fail(error)
        if answer.written:
            await reader.release_after_commit(self._workspace.checked_ranges)
            return None
        key, guards = answer.failed_key, self._workspace.guards
        try:
            if key in guards and key not in self._workspace.versions and not answer.range_failed:
                raise _lock_lost(key)
            await self._check_guards()  # The answer names only one of the conditions that failed.
        except LockLostError:
            await self._release()
            raise
        return _Conflict(key, at_commit=True, of_range=answer.range_failed)

    async def _fail(self, error: Exception) -> _Conflict:
        """Raises the error, unless it may come from a state that never existed."""
        if error is self._error and isinstance(error, Error) and is_outage(error):
            await self._release()
            raise error
        try:
            conflict = await self._confirm()
        except Error as failure:
            raise failure from error
        if conflict is None:
            raise error
        return conflict

    async def _confirm(self) -> _Conflict | None:
        """Ends a run without a commit. Its reads must show one moment."""
        if self._workspace.stamps:
            return await self._confirm_ranges()
        if self._workspace.moments <= 1:
            await self._release()
            return None
        return await self._confirm_keys(self._workspace.keys_to_confirm_with_values())

    async def _confirm_ranges(self) -> _Conflict | None:
        """Keys that do not fit into the check are confirmed after it, by their versions."""
        workspace = self._workspace
        keys = list(workspace.fetched)
        items = [*workspace.key_checks(keys[:MAX_ITEMS]), *workspace.range_checks()]
        answer = await self._reader.check(item_messages("transaction", items))
        if not answer.written:
            return _Conflict(answer.failed_key, at_commit=True, of_range=answer.range_failed)
        if len(keys) > MAX_ITEMS:
            return await self._confirm_keys([])
        if self._reader.has_ranges_to_release():
            await self._release()
        return None

    async def _confirm_keys(self, with_values: list[bytes]) -> _Conflict | None:
        """Reads the values of some keys again, and then the versions of all others."""
        values: Found = {}
        try:
            if with_values:
                values = await self._reader.release(with_values, with_values=True)
        except RefusedError as error:
            if error.reason != "VALUE_TOO_LARGE":  # Values have grown, as their versions will show.
                raise
        others = [key for key in self._workspace.fetched if key not in values]
        changed = self._workspace.changed_key(values, await self._reader.release(others))
        return None if changed is None else _Conflict(changed)

    async def _release(self) -> None:
        if self._reader.reservation:
            with contextlib.suppress(Error, ValueError):  # A reservation lapses by itself.
                await self._reader.release(list(self._workspace.fetched))

    async def _check_guards(self) -> None:
        if guards := self._workspace.guards:
            for key, found in (await self._reader.peek(list(guards))).items():
                if found.value != guards[key]:
                    raise _lock_lost(key)


def _refuse_unfinished(result: object, run: BaseTransaction) -> None:
    """Raises if the result is code that holds the transaction, as it would miss the commit."""
    if not _holds(result, run):
        return
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError(
            "the transaction function has returned a coroutine, which has not run; not written; "
            "await it in an async function, and give that to kvd.aio.Client"
        )
    raise TypeError(
        "the transaction function has returned a generator, which has not run; not written; "
        "return a list instead"
    )


def _holds(code: object, run: BaseTransaction) -> bool:
    if inspect.isgenerator(code):
        frame = code.gi_frame
    elif inspect.isasyncgen(code):
        frame = code.ag_frame
    else:
        frame = code.cr_frame if inspect.iscoroutine(code) else None
    return frame is not None and any(each is run for each in frame.f_locals.values())


def _lock_lost(key: bytes) -> LockLostError:
    return LockLostError(
        f"the transaction requires the lock {quoted(key)}, which is lost or released; not written; "
        "acquire it again",
        reason="LOCK_LOST",
    )


async def transact[T, Run: BaseTransaction](
    caller: Caller,
    kind: type[Run],
    function: Callable[[Run], Awaitable[T]],
    timeout: Seconds | None,
) -> T:
    reader = Reader(caller, now() + caller.timeout(timeout))
    keys: list[bytes] = []  # The next run begins with one read of these keys and ranges.
    ranges: list[ScannedRange] = []
    for runs in itertools.count(1):
        run = kind(reader)
        reader.begin_run()
        if keys or ranges:
            await run._prefetch(keys, ranges)
        began = now()
        end = await run._run(function)
        if not isinstance(end, _Conflict):
            return end
        # Reads that could not be confirmed are repeated as one read, which needs no confirmation.
        # If that does not help, the function chooses keys by what it reads, and has to reserve.
        only_rereads = not end.at_commit and runs == 1
        may_reserve = reader.may_reserve_ranges if end.of_range else reader.may_reserve
        reserves = may_reserve and not only_rereads
        keys = list(run._workspace.versions) if reserves or not end.at_commit else []
        ranges = list(run._workspace.ranges) if reserves and end.of_range else []
        if reserves:
            caller.hot_keys.add(keys, now())
            caller.hot_ranges.add([each.first_key() for each in ranges], now())
        if only_rereads and now() + LEAST_TIME < reader.deadline:
            continue
        changed = f"{'the range from' if end.of_range else 'key'} {quoted(end.key)}"
        took = now() - began
        pause = 0 if reserves else jitter(0, min(took * 2 ** min(runs - 1, 3), 0.5))
        # A commit that is cut short would have an unknown outcome.
        gives_up = now() + pause + 2 * took + LEAST_TIME >= reader.deadline
        if end.at_commit and (gives_up or not reserves):  # Others must not wait during a pause.
            await run._release()
        if gives_up:
            break
        if ranges and reader.has_reserved(ranges):  # The other writer has not waited for its turn.
            reader.excludes_writers = True
        await caller.closed.wait(pause)
    often = "once, and" if runs == 1 else f"{runs} times, and each time"
    raise RefusedError(
        f"the transaction ran {often} another write came first, last of "
        f"{changed}; not written; allow it more time",
        reason="OVERLOADED",
        metadata={"conflicts": str(runs)},
    )
