"""Takes a lock: first in turn among the waiters of its client, then in a race with others."""

import contextlib
import math

from ..errors import (
    Error,
    OutcomeUnknownError,
    TimedOutError,
    UnreachableError,
)
from . import unchecked
from .arguments import (
    format_seconds,
    quoted,
)
from .large import held_value
from .lease import Lease
from .lock_queues import LockQueue
from .lock_value import new_lock_value
from .operations import Operations
from .retry import jitter
from .runtime import now
from .watch import Session, watch_request

_MOST_LATE_ANSWERS = 3
_LONGEST_BACKOFF = 0.1
_LONGEST_CALL = 40.0
_YIELD_EVERY = 0.5  # A busy queue would win every race against the waiters of other clients.
_WATCH_AFTER = 0.5  # The key of a local holder may be deleted long before that holder notices.


class Acquisition:
    def __init__(
        self, operations: Operations, key: bytes, holder: bytes, ttl: float, wait: float
    ) -> None:
        self._operations, self._caller = operations, operations._caller
        self._key, self._ttl = key, ttl
        self._value = new_lock_value(holder)
        self._until = now() + wait
        self._timeout = operations._caller.settings.timeout if wait < 1 else None
        self._polls = False  # The cluster has no watches yet, or too many.
        self._outage: Error | None = None
        self._late_answers = 0
        self._lost_races = 0
        self._longest_call = 5.0

    async def run(self) -> Lease | None:
        """Returns None if another holder still has the lock at the end of the wait."""
        turn = self._caller.runtime.signal()
        with self._caller.lock_queues.join(self._key, turn) as queue:
            while not turn.is_set and now() < self._until:
                await turn.wait(min(self._until - now(), 3600))
            # A waiter whose time is over tries once, since only the cluster knows the answer.
            is_free = await self._await_local_holder(queue) or now() >= self._until
            if lease := await self._acquire_or_withdraw(is_free):
                queue.freed = lease.freed
            return lease

    async def _await_local_holder(self, queue: LockQueue) -> bool:
        """Returns whether the lock may be free."""
        if queue.freed is None or now() >= self._until:
            return True
        if not await queue.freed.wait(min(self._until - now(), _WATCH_AFTER)):
            return False
        if now() - queue.yielded_at >= _YIELD_EVERY:
            await self._pause()
            queue.yielded_at = now()
        return True

    async def _acquire_or_withdraw(self, is_free: bool) -> Lease | None:
        try:
            with self._caller.discovery.used_by(self):
                return await self._acquire(is_free)
        except BaseException as error:
            # A put may have been applied, and its key would block others for a whole TTL.
            if isinstance(error, OutcomeUnknownError) or not isinstance(error, Error):
                with contextlib.suppress(RuntimeError):  # The event loop has ended.
                    self._caller.runtime.spawn(self._withdraw())
            raise

    async def _withdraw(self) -> None:
        with contextlib.suppress(Error, ValueError):
            await self._operations.delete(self._key, if_value=self._value)

    async def _acquire(self, is_free: bool) -> Lease | None:
        is_race = False
        while is_free or now() < self._until:
            began = now()
            try:
                if not is_free:
                    is_race = is_free = await (self._poll() if self._polls else self._watch())
                elif lease := await self._take():
                    return lease
                else:
                    is_free, self._outage = False, None
                    if is_race:
                        await self._back_off(now() - began)
            except Error as error:
                is_too_slow = self._late_answers == _MOST_LATE_ANSWERS
                if is_too_slow or not self._caller.guard.is_worth_waiting(error):
                    raise
                is_free = False
                await self._on_outage(error)
        if self._outage:
            raise self._outage
        return None

    async def _back_off(self, put_time: float) -> None:
        self._lost_races += 1
        await self._pause(0, min(put_time * 2 ** min(self._lost_races, 20), _LONGEST_BACKOFF))

    async def _on_outage(self, error: Error) -> None:
        self._outage = error
        if isinstance(error, UnreachableError):  # A name may be slow to resolve.
            self._longest_call = min(2 * self._longest_call, _LONGEST_CALL)
        if now() < self._until:
            self._caller.warn_if_never_connected(f"the lock {quoted(self._key)}", error)
        await self._pause()

    async def _take(self) -> Lease | None:
        for late_answers in range(1, _MOST_LATE_ANSWERS + 1):
            sent_at = now()
            put = await self._operations.put(
                self._key, self._value, if_exists=False, ttl=self._ttl, timeout=self._call_timeout()
            )
            if not put:
                return None
            if now() - sent_at < self._ttl / 2:
                return Lease(
                    self._operations, self._key, self._value, self._ttl, put.version, sent_at
                )
            await self._give_back(put.version)
            self._late_answers = late_answers
        raise TimedOutError(
            f"the cluster answers too slowly to keep the lock {quoted(self._key)} with a TTL of "
            f"{format_seconds(self._ttl)}; choose a longer TTL"
        )

    async def _watch(self) -> bool:
        """Returns whether the key is absent before the end of the wait."""
        session = Session(self._caller, watch_request(key=self._key), timeout=1)
        holder = None
        try:
            while update := await session.next(self._until):
                for event in update.events:
                    holder = event if event.kind == "put" else None
                if update.caught_up:
                    self._outage = None
                    if holder is None or (holder.expires_at or math.inf) <= update.as_of:
                        return True
                    if held_value(holder) == self._value:
                        return await self._give_back(holder.version)
        except Error as error:
            self._polls = error.reason == "OVERLOADED"
            if not self._polls:
                raise
        finally:
            session.close()
        return False

    async def _poll(self) -> bool:
        await self._pause()
        with unchecked.allowed():
            holder = await self._operations.get_entry(self._key, timeout=self._call_timeout())
        self._outage = None
        if holder and held_value(holder) == self._value:
            return await self._give_back(holder.version)
        return holder is None

    async def _give_back(self, version: int) -> bool:
        """Deletes the key of a put whose answer was late or lost."""
        await self._operations.delete(self._key, if_version=version, timeout=self._call_timeout())
        return True

    async def _pause(self, least: float = 0.02, most: float = 0.1) -> None:
        await self._caller.closed.wait(min(jitter(least, most), self._until - now()))

    def _call_timeout(self) -> float:
        return self._timeout or min(max(self._until - now(), 1), self._longest_call)
