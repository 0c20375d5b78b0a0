"""The runtime of the asyncio client, on `grpc.aio`."""

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, ClassVar

import grpc

from . import _fork
from ._core import pipeline
from ._core.runtime import CallError, Carried, DisconnectedError, Steps, now, open_channel

_LONGEST_SHIELD = 1.0  # For how many seconds a release may delay a cancellation.
_GATHER_FOR = 0.002  # For how many seconds a busy pipeline may wait for further calls.
_TIMER_SLACK = 0.003  # By how many seconds a wait may be longer, so that it can share a timer.

_running: set[asyncio.Task[Any]] = set()  # A loop keeps only weak references to its tasks.


def _start[T](steps: Steps[T]) -> asyncio.Task[T]:
    task = asyncio.create_task(steps, name="kvd")
    _running.add(task)
    task.add_done_callback(_running.discard)
    return task


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


async def _outcome(step: Awaitable[Any]) -> Any:
    """Awaits a step of a gRPC call, and turns its failure into a `CallError`."""
    try:
        return await step
    except grpc.RpcError as error:
        raise CallError.of(error) from None
    except grpc.aio.BaseError, asyncio.InvalidStateError:
        raise CallError.closed() from None
    except asyncio.CancelledError:
        task = asyncio.current_task()
        if task is None or task.cancelling():
            raise
        raise CallError.closed() from None  # Only the call was cancelled, with its channel.


async def _read(call: Any) -> bytes | CallError:
    try:
        message = await _outcome(call.read())
    except CallError as status:
        return status
    return message if isinstance(message, bytes) else CallError.closed()


class _Timer:
    """Ends several waits, because a timer of the loop costs more than the rest of a wait."""

    __slots__ = ("_handle", "at", "loop", "waiters")
    newest: ClassVar[_Timer | None] = None

    def __init__(self, loop: asyncio.AbstractEventLoop, at: float) -> None:
        self.loop = loop
        self.at = at
        self.waiters: set[asyncio.Future[None]] = set()
        self._handle = loop.call_at(at, self._ring)

    @classmethod
    def after(cls, loop: asyncio.AbstractEventLoop, seconds: float) -> _Timer:
        """Returns a timer that rings after so many seconds, or slightly later."""
        earliest = loop.time() + seconds
        latest = earliest + (_TIMER_SLACK if seconds > 100 * _TIMER_SLACK else seconds / 100)
        timer = cls.newest
        if timer is None or timer.loop is not loop or not earliest <= timer.at <= latest:
            timer = cls.newest = cls(loop, latest)
        return timer

    def cancel(self) -> None:
        self._handle.cancel()
        self._retire()

    def _ring(self) -> None:
        self._retire()
        for waiter in self.waiters:
            _wake(waiter)

    def _retire(self) -> None:
        self.at = -math.inf  # No further wait can join it.
        if _Timer.newest is self:
            _Timer.newest = None


class Signal:
    __slots__ = ("_waiters", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._waiters: set[asyncio.Future[None]] = set()

    def set(self) -> None:
        self.is_set = True
        for waiter in self._waiters:
            _wake(waiter)

    async def wait(self, seconds: float) -> bool:
        if not self.is_set:
            loop = asyncio.get_running_loop()
            waiter: asyncio.Future[None] = asyncio.Future(loop=loop)
            timer = _Timer.after(loop, seconds)
            timer.waiters.add(waiter)
            self._waiters.add(waiter)
            try:
                await waiter
            finally:
                self._waiters.remove(waiter)
                timer.waiters.remove(waiter)
                if not timer.waiters:
                    timer.cancel()
        return self.is_set


class Stream:
    """A read outlives its timeout, because cancelling it would cancel the call."""

    def __init__(self, call: Any) -> None:
        self._call = call
        self._reading: asyncio.Task[bytes | CallError] | None = None

    async def read(self, seconds: float) -> bytes | None:
        reading = self._reading = self._reading or _start(_read(self._call))
        await asyncio.wait([reading], timeout=seconds)
        if not reading.done():
            return None
        self._reading = None
        message = CallError.closed() if reading.cancelled() else reading.result()
        if isinstance(message, CallError):
            raise message
        return message

    def cancel(self) -> None:
        self._call.cancel()


class Link:
    """A task closes the channel, also when the loop ends. A later loop gets a new link."""

    def __init__(self, address: str, credentials: grpc.ChannelCredentials | None) -> None:
        self._loop = asyncio.get_running_loop()
        self._methods: dict[str, Any] = {}
        self._was_answered = False
        self._closing = self._loop.create_future()
        _fork.before_connecting()
        self._channel = open_channel(grpc.aio, address, credentials)
        _fork.asyncio_links.add(self)
        self.lifetime = _start(self._live())

    @property
    def is_closed(self) -> bool:
        if self._closing.done() or self._loop.is_closed():
            return True
        if self._loop is not asyncio.get_running_loop():
            raise RuntimeError("the client is in use on another event loop; open one for each loop")
        return False

    async def call(self, method: str, request: bytes, seconds: float) -> bytes:
        self._check_open()
        if method not in self._methods:
            self._methods[method] = self._channel.unary_unary(method)
        call = self._begin(self._methods[method], request, timeout=max(seconds, 1e-3))
        response: bytes = await _outcome(call)
        self._was_answered = True
        return response

    def exchange(self, encode: Callable[[], bytes], seconds: float, writes: bool) -> None:
        """In `grpc.aio`, a message on a stream costs about as much as a unary call."""

    def stream(self, method: str, request: bytes) -> Stream:
        self._check_open()
        return Stream(self._begin(self._channel.unary_stream(method), request))

    def carry(self, carried: Carried) -> Callable[[], None]:
        self._check_open()
        has_more = asyncio.Event()
        call = self._begin(self._channel.stream_stream(pipeline.METHOD))
        _start(_receive(call, carried, has_more))
        return has_more.set

    def close(self) -> None:
        if not self._loop.is_closed():
            _wake(self._closing)

    def abandon(self) -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(self.close)

    def _check_open(self) -> None:
        if self._closing.done():
            raise CallError.closed()
        if self._was_answered and self._channel.get_state() != grpc.ChannelConnectivity.READY:
            raise DisconnectedError

    def _begin(self, method: Any, *request: bytes, timeout: float | None = None) -> Any:
        """gRPC starts a call in a new task, and the connection may end before that task runs.

        The loop keeps the order of its callbacks, so a second check runs directly before the task.
        """
        call: Any = None

        def check_again() -> None:
            try:
                self._check_open()
            except CallError:
                if call is not None:
                    call.cancel()

        self._loop.call_soon(check_again)
        call = method(*request, timeout=timeout)
        return call

    async def _live(self) -> None:
        try:
            await self._closing
        finally:
            await self._channel.close()
            self._channel, self._methods = None, {}  # gRPC runs for as long as these objects live.
            _fork.asyncio_links.discard(self)


async def _receive(call: Any, carried: Carried, has_more: asyncio.Event) -> None:
    sending = _start(_send(call, carried, has_more))
    message: bytes | CallError = b""
    try:
        while isinstance(message := await _read(call), bytes):
            carried.on_response(message)
            has_more.set()  # With fewer operations in flight, `_gather` may be done.
    finally:
        sending.cancel()
        carried.on_end(message if isinstance(message, CallError) else CallError.closed())


async def _send(call: Any, carried: Carried, has_more: asyncio.Event) -> None:
    with contextlib.suppress(CallError):  # The reading task reports it.
        while await has_more.wait():
            while message := await _gather(carried, has_more):
                await _outcome(call.write(message))


async def _gather(carried: Carried, has_more: asyncio.Event) -> bytes:
    """Returns the next message, for which a busy pipeline waits a little."""
    has_more.clear()
    if carried.is_batch_small():
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_GATHER_FOR):
                while await has_more.wait() and carried.is_batch_small():
                    has_more.clear()
    return carried.take()


class Tasks:
    mutex = _fork.gate
    notice_fork = staticmethod(_fork.notice)
    signal = Signal

    def __init__(self) -> None:
        self._lifetimes: set[asyncio.Task[None]] = set()

    def link(self, address: str, credentials: grpc.ChannelCredentials | None) -> Link:
        link = Link(address, credentials)
        self._lifetimes.add(link.lifetime)
        link.lifetime.add_done_callback(self._lifetimes.discard)
        return link

    def spawn(self, steps: Steps[None]) -> None:
        _start(steps)

    async def shield[T](self, steps: Steps[T]) -> T:
        """`asyncio.shield` would not wait, so the caller could close the client or end the loop.

        anyio cancels a task again at each `await`, until the task has left the cancelled scope.
        That keeps the loop busy, which is one more reason to limit the wait.
        """
        task = _start(steps)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            task.add_done_callback(lambda _: task.cancelled() or task.exception())  # Not logged.
            until = now() + _LONGEST_SHIELD
            while not task.done() and now() < until:
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([task], timeout=until - now())
            raise
        return task.result()

    async def gather[T](self, all_steps: Iterable[Steps[T]]) -> list[T]:
        return await asyncio.gather(*all_steps)

    async def wait_closed(self) -> None:
        loop = asyncio.get_running_loop()
        if lifetimes := [task for task in self._lifetimes if task.get_loop() is loop]:
            await self.shield(asyncio.wait(lifetimes))
