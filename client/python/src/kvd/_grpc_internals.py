"""Everything that this package needs of grpcio beyond its public interface.

A new release of grpcio can break this file. Each part therefore has a safe answer for the case that
it does not find what it expects.
"""

import contextlib
import gc
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Self

import grpc

from ._core.runtime import STATUS_CODES, CallError

_cygrpc: Any = sys.modules.get("grpc._cython.cygrpc")
_OK = grpc.StatusCode.OK.value[0]
_READY = grpc.ChannelConnectivity.READY.value[0]
# The whole names, as Linux shortens them. A thread of the program may have one that begins alike.
_GRPC_THREADS = frozenset({"event_engine", "grpc_global_tim", "grpc_shutdown", "lifeguard"})


def has_grpc_stopped() -> bool:
    return _GRPC_THREADS.isdisjoint(_thread_names())


def _thread_names() -> Iterator[str]:
    for file in Path("/proc/self/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # The thread has ended.
            yield file.read_text(errors="replace").removesuffix("\n")


def has_open_channel() -> bool:
    """Whether any library of this process has a blocking channel that is not closed."""
    channel_type = getattr(_cygrpc, "Channel", None)
    for each in gc.get_objects():
        if type(each) is channel_type:
            with contextlib.suppress(ValueError):  # It is closed.
                each.check_connectivity_state(False)
                return True
    return False


def is_connected(channel: object) -> bool:
    """Reads the state of a blocking channel from its `cygrpc.Channel`, behind any interceptors.

    The public `subscribe` reports late, from a thread that would hold up a fork.
    """
    while channel := getattr(channel, "_channel", None):
        if check := getattr(channel, "check_connectivity_state", None):
            return bool(check(False) == _READY)
    return True


class DirectStream:
    """A call that streams both ways, and runs on the thread of its user. One user at a time.

    The public interface passes each message through two further threads, which doubles its cost.
    This class makes the "segregated call" that grpcio itself uses for a unary call.
    """

    def __init__(self, call: Any) -> None:
        self._call = call
        self._due = 2  # The batches of operations that gRPC has not completed.
        self._status = CallError.closed()

    @classmethod
    def open(cls, channel: Any, method: str, seconds: float) -> Self | None:
        """gRPC ends the call after `seconds`.

        Returns None if the channel has interceptors, which must see each call, or if grpcio has
        changed.
        """
        try:
            begin = _cygrpc.SendInitialMetadataOperation(None, 0)
            batches = (
                ((begin, _cygrpc.ReceiveStatusOnClientOperation(0)), "status"),
                ((_cygrpc.ReceiveInitialMetadataOperation(0),), "headers"),
            )
            flags = _cygrpc.PropagationConstants.GRPC_PROPAGATE_DEFAULTS
            deadline = time.time() + seconds
            call = channel._channel.segregated_call(
                flags, method.encode(), None, deadline, None, None, batches, None, None
            )
        except AttributeError, TypeError:
            return None
        return cls(call)

    def exchange(self, message: bytes) -> bytes:
        """Sends a message, and returns the next one. The end of the call raises `CallError`."""
        operations = _cygrpc.SendMessageOperation(message, 0), _cygrpc.ReceiveMessageOperation(0)
        if self._call.operate(operations, "exchange"):
            self._due += 1
            while self._await_event() != "exchange":
                pass
            response: bytes | None = operations[1].message()
            if response is not None:
                return response
        self._drain()
        raise self._status

    def end(self) -> None:
        """gRPC frees the call, and can shut down before a fork, only after this."""
        self._call.cancel(_cygrpc.StatusCode.cancelled, "the stream is no longer needed")
        self._drain()

    def _drain(self) -> None:
        while self._due:
            self._await_event()

    def _await_event(self) -> object:
        """Returns the tag of the batch that gRPC has completed."""
        # If Ctrl-C interrupts the wait, grpcio destroys the queue, so nothing may use it again.
        due, self._due = self._due, 0
        event = self._call.next_event()
        self._due = due - 1
        if event.tag == "status" and (end := event.batch_operations[-1]).code() != _OK:
            code = STATUS_CODES.get(end.code(), grpc.StatusCode.UNKNOWN)
            self._status = CallError.with_trailers(code, end.details(), end.trailing_metadata())
        return event.tag
