"""The operations on keys. `kvd.aio.Client` inherits them, and `kvd.Client` waits for them."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Unpack

from ..errors import OutcomeUnknownError, RefusedError
from ..results import Entry, Outcome, Page, Settlement
from ..v1 import kv_pb2 as pb
from . import commit, event_log, many, quick_get, readiness, unchecked, writes
from .arguments import (
    Data,
    Range,
    Seconds,
    to_amount,
    to_atomic,
    to_deleted_prefix,
    to_key,
    to_keys,
    to_value,
)
from .atomic_scan import open_scan
from .caller import Caller
from .key_dict import KeyDict
from .key_reads import needs_level_11, read_keys
from .lock_value import holder_of
from .prefix_deletion import PrefixDeletion
from .quick_get import get_options
from .scan import entry_of
from .writes import NO_VERSION, Conditions, Item, PutTerms, TouchTerms, names_its_terms


class Operations:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    async def get(
        self, key: Data, *, stale: bool = False, timeout: Seconds | None = None
    ) -> bytes | None:
        """Returns the latest value, or None if the key is absent.

        With `stale`, any replica answers from what it has, even without a majority.
        """
        unchecked.check(self._caller, "get", "get", stale)
        options = get_options(stale) if stale else None
        found = await quick_get.get(self._caller, to_key(key), options, timeout)
        return found.value or (b"" if found.found else None)

    async def get_entry(
        self, key: Data, *, stale: bool = False, timeout: Seconds | None = None
    ) -> Entry | None:
        """Like `get`, with the version and the time left."""
        unchecked.check(self._caller, "get_entry", "get", stale)
        key = to_key(key)
        found = await quick_get.get(
            self._caller, key, get_options(stale, accepts_parts=True), timeout
        )
        return entry_of(key, found) if found.found else None

    async def exists(
        self, key: Data, *, stale: bool = False, timeout: Seconds | None = None
    ) -> bool:
        """Like `get`, but does not transfer the value."""
        unchecked.check(self._caller, "exists", "get", stale)
        options = get_options(stale, omit_value=True)
        return (await quick_get.get(self._caller, to_key(key), options, timeout)).found

    @names_its_terms
    async def put(
        self,
        key: Data,
        value: Data,
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
        **terms: Unpack[PutTerms],
    ) -> Outcome:
        """Gives a key a value. Without an expiry among the terms, the key no longer expires.

        Conditions: `if_version` (0: absent), `if_value`, `if_exists`. Expiry, at most one: `ttl` or
        `ttl_if_new` in seconds, `expires_at` as a datetime or in seconds since 1970, `keep_ttl`.
        """
        kind, request = writes.request("put", key, terms, value=to_value(value))
        return _outcome(await self._caller.write(kind, request, timeout, request_id))

    @names_its_terms
    async def delete(
        self,
        key: Data,
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
        **conditions: Unpack[Conditions],
    ) -> Outcome:
        """Deletes a key. The outcome is false if the key was absent.

        Conditions: `if_version`, `if_value`, `if_exists`.
        """
        kind, request = writes.request("delete", key, conditions)
        return _outcome(await self._caller.write(kind, request, timeout, request_id))

    @names_its_terms
    async def increment(
        self,
        key: Data,
        by: int = 1,
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
        **terms: Unpack[PutTerms],
    ) -> Outcome:
        """Adds to a decimal number, where absent is 0. The outcome's `value` is the sum.

        The terms are those of `put`.
        """
        kind, request = writes.request("increment", key, terms, by=to_amount(by))
        response = await self._caller.write(kind, request, timeout, request_id)
        if kind == "increment":
            return Outcome(True, response.version, value=response.value)
        return _outcome(response, value=response.sum)

    @names_its_terms
    async def touch(
        self,
        key: Data,
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
        **terms: Unpack[TouchTerms],
    ) -> Outcome:
        """Sets the expiry time of a key, or removes it. The outcome is false if it is absent.

        Expiry: `ttl` in seconds, or `expires_at`. Conditions: those of `put`, and `if_end`, which
        is "none", "set", "before" or "after".
        """
        kind, request = writes.request("touch", key, terms)
        return _outcome(await self._caller.write(kind, request, timeout, request_id))

    async def append(
        self,
        log: Data,
        value: Data,
        *,
        ttl: Seconds | None = None,
        expires_at: datetime | float | None = None,
        request_id: str | None = None,
        timeout: Seconds | None = None,
    ) -> int:
        """Appends an event to an event log, and returns its position: 1, 2, 3 and so on.

        The name of the log must contain a key tag, as in "{orders}/events". The expiry is that of
        the event.
        """
        terms = {"ttl": ttl, "expires_at": expires_at}
        kind, request = writes.request("append", log, terms, values=[to_value(value)])
        position: int = (await self._caller.write(kind, request, timeout, request_id)).position
        return position

    async def trim(self, log: Data, through: int, *, timeout: Seconds | None = None) -> int:
        """Deletes the events of a log up to and including a position, and counts them.

        The log keeps its counter. The timeout is for each request, which deletes up to 2000 events.
        The call is safe to repeat. Its count lacks the events of a request whose answer was lost.
        """
        return await event_log.trim(self._caller, log, through, timeout)

    async def lock_holder(self, key: Data, *, timeout: Seconds | None = None) -> bytes | None:
        """Returns the `holder` of a lock, which may be empty, or None if the lock is free."""
        unchecked.check(self._caller, "lock_holder", "get")
        return holder_of(await self.get(key, timeout=timeout))

    async def batch(
        self,
        items: Iterable[Item],
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
    ) -> Outcome:
        """Writes all items or none. Their keys must be in one partition, so give them one tag."""
        request = pb.BatchRequest(items=writes.item_messages("batch", items))
        response = await self._caller.write("batch", request, timeout, request_id)
        outcome = _outcome(response, failed_key=response.failed_key or None)
        outcome.positions = _positions(request, response)
        return outcome

    async def transact_items(
        self,
        items: Iterable[Item],
        *,
        request_id: str | None = None,
        timeout: Seconds | None = None,
    ) -> Outcome:
        """Like `batch`, but the keys may be in any partitions, and `CheckEmpty` is allowed."""
        request = pb.TransactRequest(items=writes.item_messages("transaction", items))
        response = await self._caller.write("transact", request, timeout, request_id)
        if response.range_failed:
            return Outcome(False, NO_VERSION, failed_key=response.failed_key, range_failed=True)
        failed_key = response.failed_key or None
        outcome = Outcome(response.written, NO_VERSION, _actual_version(response), failed_key)
        outcome.positions = _positions(request, response)
        return outcome

    async def settle(
        self, error: OutcomeUnknownError, *, timeout: Seconds | None = None
    ) -> Settlement:
        """Decides the unknown outcome of `transact`, by sending its commit again under the same id.

        If that fails, it raises `OutcomeUnknownError`. Either error can be settled later.
        """
        return await commit.settle(self._caller, error, timeout)

    async def read(
        self, keys: Iterable[Data], *, timeout: Seconds | None = None
    ) -> list[Entry | None]:
        """The same as `get_entries` with `atomic=True`."""
        unchecked.check(self._caller, "read", "get_many")
        return await self.get_entries(keys, atomic=True, timeout=timeout)

    async def get_many(
        self,
        keys: Iterable[Data],
        *,
        stale: bool = False,
        atomic: bool | None = None,
        timeout: Seconds | None = None,
    ) -> list[bytes | None]:
        """Gets any number of keys, in their order. Up to 16,384 are read at one moment.

        With `atomic=True` the call fails rather than read at several moments. With `atomic=False`
        or `stale`, each key is read by itself.
        """
        unchecked.check(self._caller, "get_many", "get_many", stale)
        return await self._get_all(keys, stale, atomic, timeout, as_entries=False)

    async def get_entries(
        self,
        keys: Iterable[Data],
        *,
        stale: bool = False,
        atomic: bool | None = None,
        timeout: Seconds | None = None,
    ) -> list[Entry | None]:
        """Like `get_many`, with the versions and the times left."""
        unchecked.check(self._caller, "get_entries", "get_many", stale)
        return await self._get_all(keys, stale, atomic, timeout, as_entries=True)

    async def put_many(
        self,
        values: Mapping[Any, Data],
        *,
        ttl: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> None:
        """Puts any number of keys, each by itself. The timeout is for each round of 1000 keys.

        After an error, which names its `key`, some of the other keys may be written.
        """
        await many.put_each(self._caller, values, ttl, self._caller.timeout(timeout))

    async def delete_many(self, keys: Iterable[Data], *, timeout: Seconds | None = None) -> int:
        """Deletes keys, each by itself, and counts those that existed. See `put_many`."""
        return await many.delete_each(self._caller, keys, self._caller.timeout(timeout))

    async def delete_prefix(
        self, prefix: Data, *, atomic: bool | None = None, timeout: Seconds | None = None
    ) -> int:
        """Deletes the keys of a prefix, and counts them. The timeout is for each request.

        Up to 1000 keys are deleted in one transaction. A larger or a busy prefix is deleted in up
        to three passes, so a key that is written meanwhile may stay. With `atomic=True` the call
        fails instead, and with `atomic=False` it makes one pass and no transaction.
        """
        seconds = self._caller.timeout(timeout)
        deletion = PrefixDeletion(self._caller, to_deleted_prefix(prefix), seconds)
        return await deletion.run(to_atomic(atomic))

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
        stale: bool = False,
        atomic: bool | None = None,
        timeout: Seconds | None = None,
    ) -> Page:
        """Returns `limit` entries of a `scan`, or fewer at its end.

        `cursor` is that of the previous page, which had the same range and direction. Each page
        shows one state, but two pages may show different ones.
        """
        unchecked.check(self._caller, "scan_page", "scan", stale)
        keys = Range(prefix, start, end)
        scan = open_scan(self._caller, keys, values, stale, atomic, timeout, reverse, limit)
        return await scan.collect(cursor)

    async def count(
        self,
        prefix: Data = b"",
        *,
        stale: bool = False,
        atomic: bool | None = None,
        timeout: Seconds | None = None,
    ) -> int:
        """Counts the keys that a prefix has at one moment. The options are those of `scan`."""
        unchecked.check(self._caller, "count", "scan", stale)
        return await open_scan(self._caller, Range(prefix), False, stale, atomic, timeout).count()

    async def wait_ready(self, timeout: Seconds | None = None) -> None:
        """Waits until every partition has an owner with a majority, even if no node is up yet.

        At the timeout it raises the last cause. A refused identity or an untrusted node fails at
        once. A node that rejects the client's certificate only closes the connection, as a balancer
        without targets does, so that fails at the timeout.
        """
        await readiness.wait_ready(self._caller, self._caller.timeout(timeout))

    async def _get_all(
        self,
        given: Iterable[Data],
        stale: bool,
        atomic: bool | None,
        timeout: Seconds | None,
        as_entries: bool,
    ) -> list[Any]:
        keys, seconds = to_keys(given), self._caller.timeout(timeout)
        convert = _entries_of if as_entries else _values_of
        if to_atomic(atomic, stale) is not False:
            try:
                return await read_keys(
                    self._caller,
                    keys,
                    convert,
                    seconds,
                    accepts_parts=as_entries,
                    may_split=not atomic,
                )
            except RefusedError as error:
                if atomic or not needs_level_11(error):
                    raise
        template = get_options(stale, accepts_parts=as_entries)
        return await many.get_each(self._caller, keys, template, convert, seconds)


def _values_of(_: list[bytes], answers: Iterable[pb.GetResponse]) -> list[bytes | None]:
    return [found.value or (b"" if found.found else None) for found in answers]


def _entries_of(keys: list[bytes], answers: Iterable[pb.GetResponse]) -> list[Entry | None]:
    pairs = zip(keys, answers, strict=True)
    return [entry_of(key, found) if found.found else None for key, found in pairs]


def _actual_version(response: Any) -> int | None:
    return response.actual_version if response.HasField("actual_version") else None


def _positions(request: Any, response: Any) -> dict[Any, int]:
    """The appends are the first items of the request, and each has a position if it is written."""
    pairs = zip(response.positions, request.items, strict=False)
    return KeyDict((item.key, position) for position, item in pairs)


def _outcome(response: Any, failed_key: bytes | None = None, value: int = 0) -> Outcome:
    return Outcome(response.written, response.version, _actual_version(response), failed_key, value)
