"""A key with a TTL that one process holds at a time, and renews in the background."""

import contextlib
import math
import os
import threading
from collections.abc import Callable

from ..errors import Error, LockHeldError, LockLostError, OutcomeUnknownError, TimedOutError
from ..results import Outcome
from .arguments import (
    Data,
    Seconds,
    format_seconds,
    quoted,
    to_bytes,
    to_key,
    to_seconds,
    to_ttl_ms,
)
from .mirror import tell
from .operations import Operations
from .retry import jitter
from .runtime import now
from .status import is_outage
from .watch import Session, log, watch_request

OnLost = Callable[[str], object]

_VALID_PART = 0.9  # The rest of the TTL covers an early expiry.
_LONGEST_NAP = 0.25  # Timers stand still during a suspend, and the lease does not.
_MOST_LATE_ANSWERS = 3


class Lease:
    """One term as the holder, from the put that took the lock to its loss or release."""

    def __init__(
        self, operations: Operations, key: bytes, value: bytes, ttl: float, token: int, since: float
    ) -> None:
        self.token = self._version = token
        self._why_lost = "it was not renewed in time"
        self._operations, self._caller = operations, operations._caller
        self._key, self._value, self._ttl = key, value, ttl
        self._sent_at = since
        self._process = os.getpid()
        self._mutex = threading.Lock()
        self.is_released = False
        self._ended = self._caller.runtime.signal()
        self._renewed_last = self._caller.runtime.signal()

    def is_inherited(self) -> bool:
        """Whether this is the child of a fork. The lock stays with the parent."""
        return self._process != os.getpid()

    def time_left(self) -> float:
        if self._ended.is_set or self._caller.closed.is_set or self.is_inherited():
            return 0
        with self._mutex:
            return max(0, self._sent_at + _VALID_PART * self._ttl - now())

    async def wait_lost(self, seconds: float) -> bool:
        until = now() + seconds
        while left := self.time_left():
            if now() >= until:
                return False
            await self._ended.wait(min(left, until - now(), _LONGEST_NAP))
        return True

    async def keep(self, on_lost: OnLost | None) -> None:
        try:
            with contextlib.suppress(ValueError):  # The client is closed.
                while not await self.wait_lost(self._sent_at + self._ttl / 3 - now()):
                    await self._renew()
        finally:
            self._ended.set()
            self._renewed_last.set()
        if on_lost and not self.is_released:
            tell(on_lost, self.loss())

    def loss(self) -> str:
        why = "its client was closed" if self._caller.closed.is_set else self._why_lost
        return f"the lock {quoted(self._key)} is lost: {why}"

    async def release(self) -> bool:
        if not self.time_left():
            return False
        self.is_released = True
        self._ended.set()
        delete = self._operations.delete
        timeout = min(self._caller.settings.timeout, self._ttl)
        try:
            # A renewal in flight may change the version, but not the value.
            outcome = await delete(self._key, if_value=self._value, timeout=timeout)
        except Error as error:
            if error.reason != "PERMISSION_DENIED":
                raise
            await self._renewed_last.wait(timeout)
            outcome = await delete(self._key, if_version=self._version, timeout=timeout)
        self._why_lost = "its key has expired, or was changed by somebody else"
        return outcome.written

    async def _renew(self) -> None:
        request_id, sent_at = None, now()
        while left := self.time_left():
            sent_at = sent_at if request_id else now()
            try:
                touched = await self._operations.touch(
                    self._key,
                    ttl=self._ttl,
                    if_version=self._version,
                    request_id=request_id,
                    timeout=left,
                )
            except Error as error:
                self._why_lost = f"it was not renewed in time ({error})"
                if isinstance(error, OutcomeUnknownError):
                    request_id = request_id or error.request_id
                await self.wait_lost(0.05)
            else:
                return self._extend(touched, sent_at)

    def _extend(self, touched: Outcome, sent_at: float) -> None:
        if not touched:
            self._why_lost = "its key has expired, or was changed by somebody else"
            return self._ended.set()
        self._version, self._why_lost = touched.version, "it was not renewed in time"
        with self._mutex:
            if now() < self._sent_at + _VALID_PART * self._ttl:  # A lost lock stays lost.
                self._sent_at = sent_at


class _Acquisition:
    def __init__(
        self, operations: Operations, key: bytes, holder: bytes, ttl: float, wait: float
    ) -> None:
        self._operations = operations
        self._key, self._ttl = key, ttl
        self._value = holder + b" " + os.urandom(8).hex().encode()
        self._until = now() + wait
        self._timeout = operations._caller.settings.timeout if wait < 1 else None
        self._polls = False  # The cluster has no watches yet, or too many.
        self._outage: Error | None = None
        self._late_answers = 0

    async def run(self) -> Lease | None:
        """Returns None if another holder still has the lock at the end of the wait."""
        try:
            return await self._acquire()
        except BaseException as error:
            # A put may have been applied, and its key would block others for a whole TTL.
            if isinstance(error, OutcomeUnknownError) or not isinstance(error, Error):
                with contextlib.suppress(RuntimeError):  # The event loop has ended.
                    self._operations._caller.runtime.spawn(self._withdraw())
            raise

    async def _withdraw(self) -> None:
        with contextlib.suppress(Error, ValueError):
            await self._operations.delete(self._key, if_value=self._value)

    async def _acquire(self) -> Lease | None:
        is_free = True
        while is_free or now() < self._until:
            try:
                if not is_free:
                    is_free = await (self._poll() if self._polls else self._watch())
                elif lease := await self._take():
                    return lease
                else:
                    is_free, self._outage = False, None
            except Error as error:
                if not is_outage(error) or self._late_answers == _MOST_LATE_ANSWERS:
                    raise
                is_free, self._outage = False, error
                await self._pause()
        if self._outage:
            raise self._outage
        return None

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
        session = Session(self._operations._caller, watch_request(key=self._key), timeout=1)
        holder = None
        try:
            while update := await session.next(self._until):
                for event in update.events:
                    holder = event if event.kind == "put" else None
                if update.caught_up:
                    self._outage = None
                    if holder is None or (holder.expires_at or math.inf) <= update.as_of:
                        return True
                    if holder.value == self._value:
                        return await self._give_back(holder.version)
        except Error as error:
            self._polls = error.reason in ("NODE_TOO_OLD", "OVERLOADED")
            if not self._polls:
                raise
        finally:
            session.close()
        return False

    async def _poll(self) -> bool:
        await self._pause()
        holder = await self._operations.get_entry(self._key, timeout=self._call_timeout())
        self._outage = None
        if holder and holder.value == self._value:
            return await self._give_back(holder.version)
        return holder is None

    async def _give_back(self, version: int) -> bool:
        """Deletes the key of a put whose answer was late or lost."""
        await self._operations.delete(self._key, if_version=version, timeout=self._call_timeout())
        return True

    async def _pause(self) -> None:
        await self._operations._caller.closed.wait(min(jitter(0.02, 0.1), self._until - now()))

    def _call_timeout(self) -> float:
        return self._timeout or min(max(self._until - now(), 1), 5)


class BaseLock:
    def __init__(
        self,
        operations: Operations,
        key: Data,
        ttl: Seconds,
        wait: Seconds,
        holder: Data,
        on_lost: OnLost | None,
    ) -> None:
        self._operations = operations
        self._key = to_key(key)
        self._ttl = to_ttl_ms(ttl) / 1000
        self._wait = to_seconds(wait, "wait")
        self._holder = to_bytes(holder, "the holder")
        self._on_lost = on_lost
        self._lease: Lease | None = None
        if len(self._holder) > 1024:
            size = len(self._holder)
            raise ValueError(f"the name of the holder is {size} bytes, the limit is 1 KiB")

    @property
    def token(self) -> int:
        """The fencing token, which is higher than those of all earlier holders."""
        if self._lease is None:
            raise ValueError(f"the lock {quoted(self._key)} has no token; acquire it first")
        return self._lease.token

    @property
    def time_left(self) -> float:
        """The seconds for which the lock is held without another renewal."""
        return self._lease.time_left() if self._lease else 0

    @property
    def held(self) -> bool:
        """Whether the lock is still held. It never waits for a node."""
        return self.time_left > 0

    async def _acquire(self) -> bool:
        if self.held:
            raise ValueError(
                f"this object holds the lock {quoted(self._key)} already; "
                "call client.lock() for each holder"
            )
        arguments = self._operations, self._key, self._holder, self._ttl, self._wait
        if lease := await _Acquisition(*arguments).run():
            self._lease = lease
            self._operations._caller.runtime.spawn(lease.keep(self._on_lost))
        return lease is not None

    async def _release(self) -> bool:
        return self._lease is not None and await self._lease.release()

    async def _wait_lost(self, timeout: Seconds) -> bool:
        return not self._lease or await self._lease.wait_lost(to_seconds(timeout, "the timeout"))

    async def _enter(self) -> None:
        if not await self._acquire():
            raise LockHeldError(
                f"somebody else holds the lock {quoted(self._key)}; give it a longer wait",
                reason="LOCK_HELD",
            )

    async def _exit(self, *, has_failed: bool) -> None:
        lease = self._lease
        if lease is None or lease.is_inherited() or lease.is_released:
            return
        try:
            was_held = await lease.release()
        except (Error, ValueError) as error:
            return log.warning("the lock %s stays until it expires: %s", quoted(self._key), error)
        if not was_held and not has_failed:
            raise LockLostError(lease.loss(), reason="LOCK_LOST")
