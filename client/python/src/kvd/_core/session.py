"""Keys that live as long as their process. Each partition is renewed independently."""

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator, Callable
from types import EllipsisType

from ..errors import Error, OutcomeUnknownError
from ..v1 import cluster_pb2
from .arguments import MAX_VALUE_BYTES, Data, Seconds, to_key, to_ttl_ms, to_value, wrong_type
from .callbacks import log, tell
from .operations import Operations
from .routes import Routes
from .runtime import Signal, now
from .session_keys import News
from .session_writer import SessionWriter
from .writes import MAX_ITEMS

OnKey = Callable[[bytes], object]

_LONGEST_NAP = 1.0  # Timers stand still during a suspend, and the TTL does not.


class BaseSession:
    def __init__(
        self,
        operations: Operations,
        ttl: Seconds,
        on_dropped: OnKey | None,
        on_restored: OnKey | None,
    ) -> None:
        self._operations, self._caller = operations, operations._caller
        self._ttl = to_ttl_ms(ttl) / 1000
        self._callbacks = {"dropped": on_dropped or _log_dropped, "restored": on_restored}
        self._process = os.getpid()
        self._routes: Routes | None = None
        self._writers: dict[int, SessionWriter] = {}
        self._sizes: dict[bytes, int] = {}  # Of the keys that it has or may have.
        self._closed = self._caller.runtime.signal()
        self._ends: list[Signal] = []
        self._errors: list[Error] = []

    async def _put(
        self, key: Data, value: Data, if_exists: bool | EllipsisType, timeout: Seconds | None
    ) -> bool:
        key, value, is_claim = to_key(key), to_value(value), _is_claim(if_exists)
        sizes = self._sizes | {key: len(key) + len(value)}
        if len(sizes) > MAX_ITEMS or sum(sizes.values()) > MAX_VALUE_BYTES:
            raise ValueError(f"a session has at most {MAX_ITEMS} keys and 4 MiB; open another")
        is_new, self._sizes[key] = key not in self._sizes, max(self._sizes.get(key, 0), sizes[key])
        try:
            async with self._turn(key, timeout) as (writer, deadline):
                is_written = await writer.put(key, value, deadline, is_claim=is_claim)
                if own := writer.keys.own.get(key):  # Until now, it may have had either value.
                    self._sizes[key] = len(key) + len(own.value)
                else:
                    self._sizes.pop(key, None)
                return is_written
        except Error as error:
            if is_new and not isinstance(error, OutcomeUnknownError):
                self._sizes.pop(key, None)
            raise

    async def _delete(self, key: Data, timeout: Seconds | None) -> None:
        key = to_key(key)
        async with self._turn(key, timeout) as (writer, deadline):
            await writer.delete([key], deadline)
            self._sizes.pop(key, None)

    async def _close(self) -> None:
        self._closed.set()
        if self._process == os.getpid():
            await self._caller.runtime.shield(self._wait_for_deletions())
        if self._errors:
            error, self._errors = self._errors[0], []
            raise error

    async def _wait_for_deletions(self) -> None:
        for end in self._ends.copy():
            await end.wait(2 * self._patience())

    async def _exit(self) -> None:
        try:
            await self._close()
        except Error as error:
            log.warning("keys of a session stay until they expire: %s", error)

    def _patience(self) -> float:
        return min(self._caller.settings.timeout, self._ttl, 3600)

    def _check_open(self) -> None:
        if self._closed.is_set or self._process != os.getpid():
            raise ValueError("the session is closed, or is of the parent process; open a new one")

    @contextlib.asynccontextmanager
    async def _turn(
        self, key: bytes, timeout: Seconds | None
    ) -> AsyncIterator[tuple[SessionWriter, float]]:
        """Waits for the turn in the key's partition. It gives the writer and the deadline."""
        self._check_open()
        deadline = now() + self._caller.timeout(timeout)
        if self._routes is None:
            ring = await self._caller.read("get_ring", cluster_pb2.GetRingRequest(), timeout)
            self._routes = Routes(ring)
        new = SessionWriter(self._operations, self._ttl)
        writer = self._writers.setdefault(self._routes.partition_of(key), new)
        if writer is new:
            self._ends.append(end := self._caller.runtime.signal())
            self._caller.runtime.spawn(self._keep(writer, end))
        async with writer.turn(deadline):
            self._check_open()
            yield writer, deadline

    async def _keep(self, writer: SessionWriter, end: Signal) -> None:
        try:
            # ValueError: the client is closed.
            with self._caller.discovery.used_by(writer), contextlib.suppress(ValueError):
                await self._renew_until_closed(writer)
                if self._process == os.getpid():  # A greenlet outlives a fork.
                    async with writer.turn(deadline := now() + self._patience()):
                        await writer.delete(list(writer.keys.own), deadline)
        except Error as error:
            self._errors.append(error)
        except asyncio.CancelledError:
            log.warning("the keys of a session expire, because its event loop has ended")
            raise
        finally:
            self._closed.set()
            end.set()

    async def _renew_until_closed(self, writer: SessionWriter) -> None:
        keys, period, nap, has_warned = writer.keys, self._ttl / 3, 0.0, False
        while not await self._closed.wait(min(nap, period, _LONGEST_NAP)):
            if self._caller.closed.is_set or self._process != os.getpid():
                return
            try:
                if writer.unsettled or now() >= keys.oldest_write() + period:
                    async with writer.turn(deadline := now() + self._patience(), is_urgent=True):
                        if now() >= keys.oldest_write() + period:
                            await writer.renew(deadline)
                nap, has_warned = keys.oldest_write() + period - now(), False
            except Error as error:
                nap = 0.05
                if not has_warned and now() >= keys.oldest_write() + 2 * period:
                    log.warning("a session cannot renew its keys, and goes on trying: %s", error)
                    has_warned = True
            if news := [keys.news.pop(0) for _ in range(len(keys.news))]:
                for key in {key for _, key in news} - keys.own.keys():
                    self._sizes.pop(key, None)
                self._caller.runtime.spawn(self._tell(news))  # A callback may be slow, or put.

    async def _tell(self, news: News) -> None:
        for what, key in news:
            if (callback := self._callbacks[what]) and not self._closed.is_set:
                await tell(callback, key)


def _is_claim(if_exists: object) -> bool:
    if if_exists is True:
        raise ValueError(
            "a session's put cannot require that the key exists; give if_exists=False to claim "
            "the key, or leave it out"
        )
    if if_exists is not False and if_exists is not ...:
        raise wrong_type("the condition if_exists", if_exists, "False, or leave it out")
    return if_exists is False


def _log_dropped(key: bytes) -> None:
    log.warning("a session drops the key %r, which somebody else has written or deleted", key)
