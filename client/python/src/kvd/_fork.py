"""Makes a fork safe for gRPC.

gRPC's C core has threads and locks that do not survive a fork, and it shuts down when its last
channel is closed. So a fork first closes all channels of the blocking clients, and waits for that
shutdown. To the parent this is a broken connection, after which calls and watches go on. The child
begins afresh. If something else kept gRPC running, the child refuses to connect, as it might hang.
"""

import contextlib
import gc
import os
import threading
import time
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Protocol

_GRPC_THREADS = (
    "grpc_",
    "event_engine",
    "lifeguard",
    "timer_manager",
    "default-exec",
    "resolver-e",
)


class Closable(Protocol):
    def close(self) -> None: ...


class Survivor(Protocol):
    def after_fork(self) -> None: ...


blocking_links: weakref.WeakSet[Closable] = weakref.WeakSet()
asyncio_links: weakref.WeakSet[Closable] = weakref.WeakSet()
_survivors: weakref.WeakValueDictionary[int, Survivor] = weakref.WeakValueDictionary()
_gate = threading.RLock()
_has_used_grpc = False
_grpc_was_running = False
_is_unsafe = False


def survive(survivor: Survivor) -> None:
    """Calls `after_fork` in each child, in the order of these calls."""
    with _gate:
        _survivors[id(survivor)] = survivor


@contextlib.contextmanager
def excluded(*, opens: bool = False) -> Iterator[None]:
    """Keeps a fork out while a channel is opened or closed."""
    global _has_used_grpc
    if opens and _is_unsafe:
        raise RuntimeError(
            "this process was forked while gRPC was in use, by an open kvd.aio.Client or another "
            "library, so it cannot connect; fork before their first call, close them first, or use "
            "multiprocessing's start method 'spawn'"
        )
    with _gate:
        _has_used_grpc |= opens
        yield


def _is_grpc_running() -> bool:
    for name in Path("/proc/self/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # The thread has ended.
            if name.read_text(errors="replace").startswith(_GRPC_THREADS):
                return True
    return False


def _stops_within(seconds: float) -> bool:
    until = time.monotonic() + seconds
    while _is_grpc_running():
        if time.monotonic() >= until:
            return False
        time.sleep(0.001)
    return True


def _shut_down() -> bool:
    """Returns whether gRPC has stopped."""
    if not _has_used_grpc:
        return not _is_grpc_running()
    for link in list(blocking_links):
        link.close()
    if asyncio_links:
        return False
    if not os.path.isdir("/proc/self/task"):
        time.sleep(0.1)
    elif _stops_within(0.05):
        return True
    gc.collect()  # The finished calls of grpc.aio keep it running, and are often in cycles.
    # A library that kept gRPC running through the last fork will hardly have stopped.
    return _stops_within(0 if _grpc_was_running else 3)


def _before() -> None:
    global _grpc_was_running, _has_used_grpc
    _gate.acquire()
    if not _is_unsafe:
        _grpc_was_running = not _shut_down()
        _has_used_grpc &= _grpc_was_running


def _in_child() -> None:
    global _gate, _is_unsafe
    _gate = threading.RLock()
    is_left_to_grpc = os.getenv("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("1", "true")
    _is_unsafe |= _grpc_was_running and (bool(asyncio_links) or not is_left_to_grpc)
    for survivor in list(_survivors.values()):
        survivor.after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=_before, after_in_parent=lambda: _gate.release(), after_in_child=_in_child
    )
