"""What the core needs from a form of the client: connections, waiting, and concurrency."""

import functools
import time
from collections.abc import Callable, Coroutine, Iterable
from contextlib import AbstractContextManager
from typing import Any, Protocol

import grpc

type Steps[T] = Coroutine[Any, Any, T]

# Locks and bases must also age while the machine is suspended.
now: Callable[[], float] = (
    functools.partial(time.clock_gettime, time.CLOCK_BOOTTIME)
    if hasattr(time, "CLOCK_BOOTTIME")
    else time.monotonic
)

STATUS_CODES = {code.value[0]: code for code in grpc.StatusCode}

EXCHANGE_OVERRUN = 0.05
"""The seconds by which `Link.exchange` may wait longer than it is asked to."""

_CHANNEL_OPTIONS = (
    ("grpc.enable_http_proxy", 0),
    ("grpc.max_receive_message_length", 5 << 20),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    # This limits a handshake, which can outlive its channel and hold up a fork.
    ("grpc.min_reconnect_backoff_ms", 3_000),
    # A new channel must not inherit the connection of the one that it replaces.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.service_config_disable_resolution", 1),
    # Neither is used, and both cost time in every call.
    ("grpc.enable_retries", 0),
    ("grpc.enable_channelz", 0),
)


def open_channel(form: Any, address: str, credentials: grpc.ChannelCredentials | None) -> Any:
    """`form` is the module `grpc` or `grpc.aio`."""
    if credentials:
        return form.secure_channel(f"dns:///{address}", credentials, _CHANNEL_OPTIONS)
    return form.insecure_channel(f"dns:///{address}", _CHANNEL_OPTIONS)


class CallError(Exception):
    """The status of a failed gRPC call. `details` is a serialized google.rpc.Status."""

    def __init__(self, code: grpc.StatusCode, message: str, details: bytes = b"") -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.details = details

    def was_shed(self) -> bool:
        """Whether the node's gRPC has cancelled the call to free memory."""
        is_of_grpc = self.code == grpc.StatusCode.RESOURCE_EXHAUSTED and not self.details
        return is_of_grpc and "larger than max" not in self.message

    @classmethod
    def of(cls, error: Any) -> CallError:
        """Converts a `grpc.RpcError` of either form."""
        return cls.with_trailers(error.code(), error.details(), error.trailing_metadata())

    @classmethod
    def with_trailers(cls, code: grpc.StatusCode, message: str | None, trailers: Any) -> CallError:
        details = dict(tuple(trailers or ())).get("grpc-status-details-bin", b"")
        return cls(code, message or "", details)

    @classmethod
    def unreadable(cls) -> CallError:
        return cls(grpc.StatusCode.INTERNAL, "its answer cannot be read")

    @classmethod
    def closed(cls) -> CallError:
        return cls(grpc.StatusCode.UNAVAILABLE, "the connection was closed")


class DisconnectedError(CallError):
    """The call was not sent, because its link has lost the connection since the last call."""

    def __init__(self) -> None:
        super().__init__(grpc.StatusCode.UNAVAILABLE, "the connection was closed")


class Signal(Protocol):
    """A flag that is set once, for any number of waiters."""

    is_set: bool

    def set(self) -> None: ...

    async def wait(self, seconds: float) -> bool:
        """Returns `is_set`, as soon as it is true or the time is over."""


class Stream(Protocol):
    """The responses of one call. It reads no further than it is asked to."""

    async def read(self, seconds: float) -> bytes | None:
        """Returns None if the time is over. Any end of the stream raises `CallError`."""

    def cancel(self) -> None: ...


class Carried(Protocol):
    """What a link sees of a pipeline."""

    def is_batch_small(self) -> bool: ...

    def take(self) -> bytes: ...

    def on_response(self, message: bytes) -> None: ...

    def on_end(self, status: CallError) -> None: ...


class Link(Protocol):
    """A gRPC channel to one address. Calls on a closed link raise `CallError`.

    gRPC would replace a lost connection by itself, and the new one may lead to another cluster.
    After its first answer, a link therefore raises `DisconnectedError` instead of connecting.
    """

    @property
    def is_closed(self) -> bool: ...

    async def call(self, method: str, request: bytes, seconds: float) -> bytes: ...

    def exchange(self, encode: Callable[[], bytes], seconds: float, writes: bool) -> bytes | None:
        """Sends a `PipelineRequest` on a stream that no other call uses, and returns the response.

        Returns None, and sends nothing, if a unary call is the better way.
        """

    def stream(self, method: str, request: bytes) -> Stream: ...

    def carry(self, carried: Carried) -> Callable[[], None]:
        """Runs a pipeline's stream. Returns a function to call when there is more to send."""

    def close(self) -> None: ...

    def abandon(self) -> None:
        """Lets the link end by itself. Safe in a finalizer, on any thread."""


class Runtime(Protocol):
    @property
    def mutex(self) -> AbstractContextManager[object]:
        """Guards the connections of all clients. Reentrant, since finalizers take it too."""

    def notice_fork(self) -> None:
        """Call it before using a connection or a request id."""

    def link(self, address: str, credentials: grpc.ChannelCredentials | None) -> Link:
        """The caller holds the mutex."""

    def signal(self) -> Signal: ...

    def spawn(self, steps: Steps[None]) -> None:
        """Runs a coroutine in the background."""

    async def shield[T](self, steps: Steps[T]) -> T:
        """Runs a coroutine to its end. A cancelled caller waits for that, but only briefly."""

    async def gather[T](self, all_steps: Iterable[Steps[T]]) -> list[T]:
        """Runs coroutines concurrently, and returns their results in order."""
