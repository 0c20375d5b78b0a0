"""Runs a function that reads and writes keys, until it commits without a conflict."""

import itertools
from collections.abc import Awaitable, Callable, Iterable
from datetime import datetime
from typing import TypeVar

from ..errors import Error, RefusedError, TimedOutError
from .arguments import Data, Seconds, quoted, to_key, to_keys, to_value
from .operations import Operations
from .retry import jitter
from .runtime import now
from .writes import Check, Delete, Item, Put, PutTerms

T = TypeVar("T")
Run = TypeVar("Run", bound="BaseTransaction")

_LEAST_TIME = 0.05


class BaseTransaction:
    """One run of the function: the keys that it has read, and the writes that wait for its end."""

    def __init__(self, operations: Operations, deadline: float) -> None:
        self._operations = operations
        self._deadline = deadline
        self._values: dict[bytes, bytes | None] = {}
        self._versions: dict[bytes, int] = {}
        self._written: dict[bytes, PutTerms] = {}
        self._reads = 0
        self._error: Error | None = None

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
        key = to_key(key)
        self._values[key] = to_value(value)
        self._written[key] = {"ttl": ttl, "expires_at": expires_at, "keep_ttl": keep_ttl}

    def delete(self, key: Data) -> None:
        """Deletes a key when the transaction commits."""
        key = to_key(key)
        self._values[key], self._written[key] = None, {}

    async def _get_many(self, keys: Iterable[Data]) -> list[bytes | None]:
        wanted = to_keys(keys)
        if unknown := [key for key in wanted if key not in self._values]:
            try:
                entries = await self._operations.read(unknown, timeout=self._time_left())
            except Error as error:
                self._error = error  # The run must not commit, even if the function catches it.
                raise
            self._reads += 1
            for key, entry in zip(unknown, entries, strict=True):
                self._values.setdefault(key, entry.value if entry else None)
                self._versions.setdefault(key, entry.version if entry else 0)
        return [self._values[key] for key in wanted]

    async def _commit(self) -> bytes | None:
        """Returns a key that has changed since it was read, or None if the run counts."""
        if self._error:
            raise self._error
        if not self._written:
            return await self._changed_key() if self._reads > 1 else None
        if now() >= self._deadline:
            raise TimedOutError(
                "the time of the transaction was up before its function returned; not written; "
                "allow it more time"
            )
        items = [self._item(key) for key in self._values]
        outcome = await self._operations.transact_items(items, timeout=self._time_left())
        return None if outcome else outcome.failed_key or items[0].key

    async def _changed_key(self) -> bytes | None:
        entries = await self._operations.read(self._versions, timeout=self._time_left())
        for (key, version), entry in zip(self._versions.items(), entries, strict=True):
            if version != (entry.version if entry else 0):
                return key
        return None

    def _item(self, key: bytes) -> Item:
        value, version = self._values[key], self._versions.get(key)
        if key not in self._written:
            return Check(key, if_version=version)
        if value is None:
            return Delete(key, if_version=version)
        return Put(key, value, **(self._written[key] | {"if_version": version}))

    def _time_left(self) -> float:
        return max(self._deadline - now(), _LEAST_TIME)


async def transact(
    operations: Operations,
    kind: type[Run],
    function: Callable[[Run], Awaitable[T]],
    timeout: Seconds | None,
) -> T:
    caller = operations._caller
    deadline = now() + caller.timeout(timeout)
    for runs in itertools.count(1):
        began, run = now(), kind(operations, deadline)
        result = await function(run)
        changed = await run._commit()
        if changed is None:
            return result
        took = now() - began
        pause = jitter(0, min(took * 2 ** min(runs - 1, 3), 0.5))
        if now() + pause + 2 * took + _LEAST_TIME >= deadline:
            break  # A commit that is cut short would have an unknown outcome.
        await caller.closed.wait(pause)
    raise RefusedError(
        f"the transaction ran {runs} times, and each time another write came first, last of key "
        f"{quoted(changed or b'')}; not written; allow it more time",
        reason="OVERLOADED",
        metadata={"conflicts": str(runs)},
    )
