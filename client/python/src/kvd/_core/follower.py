"""Follows an event log: it reads pages until it has caught up, and then waits with a watch."""

from collections.abc import Callable, Iterator

from ..errors import Error, TimedOutError
from ..results import LogEvent
from ..v1 import kv_pb2 as pb
from . import callbacks
from .arguments import Data, quoted, to_key, to_position
from .caller import Caller
from .event_log import EventPages
from .log_cursor import LogCursor
from .retry import jitter
from .runtime import Runtime, now
from .watch import Session, report_interval, watch_request

_SLOW_READ = 5.0  # A read gets up to so long, even if the client's timeout is shorter.
_LONGEST_READ = 60.0


class _PageRead:
    """Reads one page in the background.

    The follower can therefore read ahead and be closed at once, and a program that cancels its
    wait for the next event does not cancel the read.
    """

    def __init__(self, runtime: Runtime, pages: EventPages, after: int | None, timeout: float):
        self.ended = runtime.signal()
        self.result: pb.ReadEventsResponse | Exception | None = None
        self.duration = 0.0
        runtime.spawn(self._run(pages, after, timeout))

    async def _run(self, pages: EventPages, after: int | None, timeout: float) -> None:
        began = now()
        try:
            self.result = await pages.read(after, timeout)
        except Exception as error:
            self.result = error
        finally:
            self.duration = now() - began
            self.ended.set()


class BaseFollower:
    """For one reader. Any thread may `close` it."""

    def __init__(
        self,
        caller: Caller,
        log: Data,
        after: int | None,
        on_outage: Callable[[Error], object] | None,
    ) -> None:
        self._caller = caller
        self._log = to_key(log)
        self._cursor = LogCursor(self._log, None if after is None else to_position(after, "after"))
        self._on_outage = on_outage
        self._pages = EventPages(caller, self._log)
        self._report_interval = self._read_timeout = report_interval(caller)
        request = watch_request(key=self._log)
        request.with_events = True
        self._session = Session(caller, request, self._report_interval)
        self._events: Iterator[LogEvent] = iter(())  # The program has not taken these yet.
        self._read: _PageRead | None = None
        self._unreported_outage = 0.0  # The seconds for which reads have failed.
        self._pause = 0.0

    def close(self) -> None:
        """Ends the follower, and the loop over it."""
        self._session.close()
        if read := self._read:
            read.ended.set()

    def _ready_event(self) -> LogEvent | None:
        """Returns the next event if it has arrived already."""
        return None if self._session.closed.is_set else next(self._events, None)

    async def _next_event(self) -> LogEvent | None:
        while not (event := self._ready_event()) and not self._session.closed.is_set:
            await self._fetch()
        return event

    async def _fetch(self) -> None:
        """Waits for the next page or update, and puts its events, if any, into `_events`."""
        try:
            if self._cursor.must_read:
                await self._take_page()
            elif update := await self._session.next():
                self._events = iter(self._cursor.take_update(update))
        except Error as error:
            if not self._session.may_pass(error):
                self._session.hang_up()
                raise
            await callbacks.call(self._on_outage or self._log_outage, error)

    def _log_outage(self, error: Error) -> None:
        callbacks.log.warning(
            "the event log %s cannot be read, and its follower goes on trying: %s",
            quoted(self._log),
            error,
        )

    def _begin_read(self) -> _PageRead:
        return _PageRead(self._caller.runtime, self._pages, self._cursor.after, self._read_timeout)

    async def _take_page(self) -> None:
        read = self._read = self._read or self._begin_read()
        if not self._session.closed.is_set:
            # A read that is lost in a fork, or with its event loop, has no result and is repeated.
            await read.ended.wait(self._read_timeout + 1)
        self._read = None
        if read.result is None or self._session.closed.is_set:
            return
        if isinstance(read.result, Exception):
            return await self._outlast(read.result, read.duration)
        self._unreported_outage = self._pause = 0
        self._events = self._cursor.take_page(read.result)
        if self._cursor.must_read:
            self._read = self._begin_read()

    async def _outlast(self, error: Exception, duration: float) -> None:
        """Pauses after a failed read. It raises like a watch: a refusal, or a lasting outage."""
        if not isinstance(error, Error) or not self._session.may_pass(error):
            raise error
        if isinstance(error, TimedOutError):  # A page may need more time on a slow link.
            longest = min(max(self._caller.settings.timeout, _SLOW_READ), _LONGEST_READ)
            self._read_timeout = min(2 * self._read_timeout, longest)
        self._pause = min(max(2 * self._pause, 0.05), 1)
        pause = self._pause * jitter(0.5, 1)
        self._unreported_outage += duration + pause
        await self._session.closed.wait(pause)
        if self._unreported_outage >= self._report_interval and not self._session.closed.is_set:
            self._unreported_outage = 0
            raise error
