"""Makes a fork safe for gRPC.

gRPC's C core has threads and locks that do not survive a fork, and it shuts down when its last
channel is closed. So a fork first closes all channels of the blocking clients, and waits for that
shutdown. To the parent this is a broken connection, after which calls and watches go on. The child
begins afresh. If something else kept gRPC running, the child refuses to connect, as it might hang.
"""

import gc
import os
import threading
import time
import weakref
from collections.abc import Callable
from typing import Protocol

from ._core.lease import least_time_left
from ._grpc_internals import has_grpc_stopped, has_open_channel


class Closable(Protocol):
    def close(self) -> None: ...


class Survivor(Protocol):
    def after_fork(self) -> None: ...


blocking_links: weakref.WeakSet[Closable] = weakref.WeakSet()
asyncio_links: weakref.WeakSet[Closable] = weakref.WeakSet()
_survivors: weakref.WeakValueDictionary[int, Survivor] = weakref.WeakValueDictionary()
gate = threading.RLock()  # Keeps a fork out while channels are opened or closed.
_has_used_grpc = False
_grpc_was_running = False
_is_unsafe = False
_process = os.getpid()


def survive(survivor: Survivor) -> None:
    """Calls `after_fork` in each child, in the order of these calls."""
    with gate:
        _survivors[id(survivor)] = survivor


def before_connecting() -> None:
    """Raises if gRPC cannot be used in this process. The caller holds the gate."""
    global _has_used_grpc
    if _is_unsafe:
        raise RuntimeError(
            "this process was forked while gRPC was in use, by an open client of kvd or another "
            "library, so it cannot connect; fork before their first call, close them first, or use "
            "multiprocessing's start method 'spawn'"
        )
    _has_used_grpc = True


def _close_links() -> bool:
    """Returns whether all are closed. A link stays open until its calls have ended."""
    for link in list(blocking_links):
        link.close()
    return not blocking_links


def _within(seconds: float, holds: Callable[[], bool]) -> bool:
    """No lock is renewed during the wait, so it ends well before one would be lost."""
    until = time.monotonic() + min(seconds, least_time_left() / 2)
    while not holds():
        if time.monotonic() >= until:
            return False
        time.sleep(0.001)
    return True


def _shut_down() -> bool:
    """Returns whether gRPC has stopped."""
    if not _has_used_grpc:
        return has_grpc_stopped()
    if asyncio_links or not _within(10, _close_links):
        return False
    if not os.path.isdir("/proc/self/task"):
        time.sleep(0.1)
    elif _within(0.05, has_grpc_stopped):
        return True
    gc.collect()  # The finished calls of grpc.aio keep it running, and are often in cycles.
    # A library that kept gRPC running through the last fork will hardly have stopped.
    return _within(0 if _grpc_was_running or has_open_channel() else 5, has_grpc_stopped)


def _before() -> None:
    global _grpc_was_running, _has_used_grpc
    gate.acquire()
    if not _is_unsafe:
        _grpc_was_running = not _shut_down()
        _has_used_grpc &= _grpc_was_running


def notice() -> None:
    """Catches up with a fork by C code, which runs no hooks of Python."""
    global _grpc_was_running
    if _process != os.getpid():
        with gate:
            if _process != os.getpid():
                _grpc_was_running = bool(blocking_links or asyncio_links)
                _begin_anew()


def _in_child() -> None:
    gate.release()
    with gate:  # Threads that survivors start wait in `notice`.
        _begin_anew()


def _begin_anew() -> None:
    global _is_unsafe, _process
    is_left_to_grpc = os.getenv("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("1", "true")
    _is_unsafe |= _grpc_was_running and (bool(asyncio_links) or not is_left_to_grpc)
    for survivor in list(_survivors.values()):
        survivor.after_fork()
    _process = os.getpid()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before, after_in_parent=gate.release, after_in_child=_in_child)
