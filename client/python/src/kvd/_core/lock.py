"""A key with a TTL that one process holds at a time, and renews in the background."""

from ..errors import Error, LockHeldError, LockLostError
from .acquisition import Acquisition
from .arguments import (
    Data,
    Seconds,
    quoted,
    to_bytes,
    to_key,
    to_seconds,
    to_ttl_ms,
)
from .callbacks import log
from .holders import Holders
from .lease import NO_HOLDER, Lease, OnLost
from .operations import Operations
from .writes import Check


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
        self._holders = Holders()
        if len(self._holder) > 1024:
            size = len(self._holder)
            raise ValueError(f"the name of the holder is {size} bytes, the limit is 1 KiB")

    @property
    def token(self) -> int:
        """The fencing token, which is higher than those of all earlier holders."""
        return self._acquired("token").token

    @property
    def time_left(self) -> float:
        """The seconds for which the lock is held without another renewal."""
        lease = self._holders.meant()
        return lease.time_left() if lease else 0

    @property
    def held(self) -> bool:
        """Whether the lock is still held. It never waits for a node."""
        return self.time_left > 0

    def guard(self) -> Check:
        """Returns an item for `transact_items` or `batch` that fails unless the lock is held."""
        key, value = self._condition()
        return Check(key, if_value=value)

    def _condition(self) -> tuple[bytes, bytes]:
        """The key, and the value that it must have. A renewal changes only its version."""
        lease = self._acquired("guard")
        return self._key, lease.value if lease.time_left() else NO_HOLDER

    def _acquired(self, wanted: str) -> Lease:
        if lease := self._holders.meant():
            return lease
        raise ValueError(f"the lock {quoted(self._key)} has no {wanted}; acquire it first")

    async def _acquire(self) -> bool:
        if self.held:
            raise ValueError(
                f"this object holds the lock {quoted(self._key)} already; "
                "call client.lock() for each holder"
            )
        arguments = self._operations, self._key, self._holder, self._ttl, self._wait
        if lease := await Acquisition(*arguments).run():
            self._holders.add(lease)
            self._operations._caller.runtime.spawn(lease.keep(self._on_lost))
        return lease is not None

    async def _release(self) -> bool:
        lease = self._holders.meant()
        return lease is not None and await lease.release()

    async def _wait_lost(self, timeout: Seconds) -> bool:
        lease = self._holders.meant()
        return not lease or await lease.wait_lost(to_seconds(timeout, "the timeout"))

    async def _enter(self) -> None:
        if not await self._acquire():
            raise LockHeldError(
                f"somebody else holds the lock {quoted(self._key)}; give it a longer wait",
                reason="LOCK_HELD",
            )
        self._holders.enter_block()

    async def _exit(self, *, has_failed: bool) -> None:
        lease = self._holders.leave_block()
        if lease is None or lease.is_inherited() or lease.is_released:
            return
        try:
            was_held = await lease.release()
        except (Error, ValueError) as error:
            return log.warning("the lock %s stays until it expires: %s", quoted(self._key), error)
        if not was_held and not has_failed:
            raise LockLostError(lease.loss(), reason="LOCK_LOST")
