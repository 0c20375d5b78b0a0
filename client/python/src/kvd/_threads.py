"""The runtime of the blocking client. It runs the core's coroutines on the caller's thread.

A coroutine blocks where it waits. Only a `Signal` suspends it once before, so that `gather` can
run other coroutines until the signal is set.
"""

import contextlib
import importlib
import queue  # gevent may replace its classes after this import.
import sys
import threading
import time
import types
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any

import grpc

from . import _fork
from ._core import pipeline
from ._core.runtime import CallError, Carried, DisconnectedError, Steps, now, open_channel
from ._grpc_internals import is_connected
from ._standing import StandingStreams

_GATHER_FOR = 0.005
_GATHER_STEP = 0.001
_LOOK_AT_ALL_EVERY = 0.005


def finish[T](steps: Steps[T]) -> T:
    """Runs a coroutine of the core to its end."""
    try:
        while True:
            steps.send(None)
    except StopIteration as end:
        result: T = end.value
        return result


@types.coroutine
def _take_turns(signal: Signal, until: float) -> Generator[tuple[Signal, float]]:
    yield signal, until


def _start(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, name="kvd", daemon=True).start()


def _cooperate_with_gevent() -> bool:
    """Returns whether threads are greenlets. One that waits in gRPC must not stop all others."""
    monkey = sys.modules.get("gevent.monkey")
    if not (monkey and monkey.is_module_patched("threading")):
        return False
    importlib.import_module("grpc.experimental.gevent").init_gevent()
    return True


class Signal:
    __slots__ = ("_token", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._token: queue.SimpleQueue[None] = queue.SimpleQueue()  # Much cheaper than an Event.

    def set(self) -> None:
        self.is_set = True
        self._token.put(None)

    async def wait(self, seconds: float) -> bool:
        until = now() + seconds
        await _take_turns(self, until)
        if not self.is_set:
            try:
                self._token.get(timeout=max(0, until - now()))
            except queue.Empty:
                return self.is_set
            self._token.put(None)
        return self.is_set


class Stream:
    """gRPC cannot read with a timeout, so a thread reads each message that is asked for."""

    def __init__(self, call: Any) -> None:
        self._call = call
        self._wanted: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._read: queue.SimpleQueue[bytes | CallError] = queue.SimpleQueue()
        self._has_asked = False
        _start(self._serve)

    async def read(self, seconds: float) -> bytes | None:
        if not self._has_asked:
            self._has_asked = True
            self._wanted.put(True)
        try:
            message = self._read.get(timeout=max(0, seconds))
        except queue.Empty:
            return None
        self._has_asked = False
        if isinstance(message, CallError):
            raise message
        return message

    def cancel(self) -> None:
        self._wanted.put(False)
        self._call.cancel()

    def _serve(self) -> None:
        self._read.put(_read_all(self._call, self._read.put, self._wanted.get))


def _read_all(call: Any, deliver: Callable[[bytes], None], go_on: Callable[[], bool]) -> CallError:
    try:
        while go_on():
            deliver(next(call))
    except grpc.RpcError as error:
        return CallError.of(error)
    except StopIteration, ValueError:
        pass  # The node has ended the stream, or the channel was closed.
    return CallError.closed()


def _gather(carried: Carried) -> bytes:
    """Returns the next message, for which a busy pipeline waits a little."""
    until = now() + _GATHER_FOR
    while carried.is_batch_small() and now() < until:
        time.sleep(_GATHER_STEP)
    return carried.take()


class Link:
    def __init__(self, address: str, credentials: grpc.ChannelCredentials | None) -> None:
        self.is_closed = False
        self._was_answered = False
        self._methods: dict[str, Any] = {}
        self._calls: list[str] = []  # Those in flight. Each step on a list is atomic.
        self._wakes: queue.SimpleQueue[bool] = queue.SimpleQueue()
        has_gevent = _cooperate_with_gevent()
        _fork.before_connecting()
        self._channel = open_channel(grpc, address, credentials)
        # To end a standing stream, `abandon` waits briefly, which gevent forbids in a finalizer.
        self._standing = None if has_gevent else StandingStreams(self._channel)
        _fork.blocking_links.add(self)

    async def call(self, method: str, request: bytes, seconds: float) -> bytes:
        self._calls.append(method)
        try:
            self._check_open()
            if method not in self._methods:
                self._methods[method] = self._channel.unary_unary(method)
            response: bytes = self._methods[method](request, seconds)
        except grpc.RpcError as error:
            raise CallError.of(error) from None
        finally:
            self._end_call()
        self._was_answered = True
        return response

    def exchange(self, encode: Callable[[], bytes], seconds: float, writes: bool) -> bytes | None:
        if self._standing is None:
            return None
        self._calls.append(pipeline.METHOD)
        try:
            # A read may simply fail on an open stream. The outcome of a write would be unknown.
            if writes or self.is_closed:
                self._check_open()
            return self._standing.exchange(encode, seconds, self._check_open)
        finally:
            self._end_call()

    def stream(self, method: str, request: bytes) -> Stream:
        with self._beginning():
            return Stream(self._channel.unary_stream(method)(request))

    def carry(self, carried: Carried) -> Callable[[], None]:
        wakes = self._wakes = queue.SimpleQueue()

        def requests() -> Iterator[bytes]:
            while wakes.get():
                yield from iter(lambda: _gather(carried), b"")

        def wake() -> None:
            if wakes.empty():
                wakes.put(True)

        def receive(call: Any) -> None:
            carried.on_end(_read_all(call, carried.on_response, lambda: True))
            wakes.put(False)

        with self._beginning():
            _start(receive, self._channel.stream_stream(pipeline.METHOD)(requests()))
        return wake

    def close(self) -> None:
        """The last call closes the channel, so that gRPC does not shut down under a call."""
        self.is_closed = True
        with _fork.gate:
            if not self._calls and self in _fork.blocking_links:
                _fork.blocking_links.remove(self)
                self.abandon()
                self._channel.close()

    def abandon(self) -> None:
        self._wakes.put(False)
        if self._standing:
            self._standing.end_idle()

    def _end_call(self) -> None:
        self._calls.pop()
        if self.is_closed:
            self.close()

    def _check_open(self) -> None:
        if self.is_closed:
            raise CallError.closed()
        if self._was_answered and not is_connected(self._channel):
            raise DisconnectedError

    @contextlib.contextmanager
    def _beginning(self) -> Iterator[None]:
        with _fork.gate:
            self._check_open()
            yield


def _await_any(waits: dict[int, tuple[Signal, float]]) -> list[int]:
    """Returns the waits that are over. One may depend on another, as in a `SendWindow`."""
    while True:
        at = now()
        if over := [i for i, (signal, until) in waits.items() if signal.is_set or until <= at]:
            return over
        first, _ = next(iter(waits.values()))
        finish(first.wait(_LOOK_AT_ALL_EVERY))


class Threads:
    mutex = _fork.gate
    notice_fork = staticmethod(_fork.notice)
    link = Link
    signal = Signal

    def spawn(self, steps: Steps[None]) -> None:
        _start(finish, steps)

    async def shield[T](self, steps: Steps[T]) -> T:
        return await steps

    async def gather[T](self, all_steps: Iterable[Steps[T]]) -> list[T]:
        running = dict(enumerate(all_steps))
        results: list[Any] = [None] * len(running)
        waits = dict.fromkeys(running, (Signal(), 0.0))
        try:
            while running:
                for index in _await_any(waits):
                    try:
                        waits[index] = running[index].send(None)
                    except StopIteration as end:
                        results[index] = end.value
                        del running[index], waits[index]
        finally:
            for steps in running.values():
                steps.close()
        return results
