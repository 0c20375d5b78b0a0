"""Refuses the client's own reads in a transaction function, because no commit would check them.

A task inherits the context of its creator, so a run also notes the thread or task that it is on.
"""

import asyncio
import contextlib
import inspect
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from contextvars import ContextVar
from dataclasses import dataclass
from types import FrameType
from typing import Any

Worker = threading.Thread | asyncio.Task[Any]


@dataclass(slots=True)
class _Run:
    caller: object
    worker: Worker | None
    frame: FrameType | None
    fail: Callable[[Exception], None]


_runs: ContextVar[tuple[_Run, ...]] = ContextVar("kvd transaction functions", default=())


def current_worker() -> Worker:
    with contextlib.suppress(RuntimeError):  # No event loop runs.
        if task := asyncio.current_task():
            return task
    return threading.current_thread()


@contextlib.contextmanager
def refused(
    caller: object, frame: FrameType | None, fail: Callable[[Exception], None]
) -> Iterator[None]:
    """Encloses the run of a function that `frame` calls. `fail` gets each refused read's error."""
    run = _Run(caller, current_worker(), frame, fail)
    try:
        with _within((run, *_runs.get())):
            yield
    finally:
        run.worker = run.frame = None  # A copy of the context may outlive the function.


def allowed() -> AbstractContextManager[None]:
    """Encloses the library's own reads, callbacks, and reads that are unchecked on purpose."""
    return _within(())


def check(caller: object, call: str, instead: str | None, stale: bool = False) -> None:
    """Raises if a transaction function of this client makes the call.

    `instead` is the method of the transaction that reads the same keys, if there is one.
    """
    for run in _runs.get():
        if not stale and run.caller is caller and _is_called_by(run):
            advice = f"use transaction.{instead}" if instead else "read before the function"
            error = RuntimeError(
                f"client.{call} is called in a transaction function, whose commit would not check "
                f"it; {advice}, or call it in `with transaction.unchecked():`"
            )
            run.fail(error)
            raise error


def _is_called_by(run: _Run) -> bool:
    """A signal handler runs on the function's thread, but is not a part of the function."""
    if run.worker is not current_worker():
        return False
    frame = inspect.currentframe()
    while frame and frame is not run.frame and not _is_signal_handler(frame):
        frame = frame.f_back
    return frame is run.frame


def _is_signal_handler(frame: FrameType) -> bool:
    """The last argument of a handler is the frame that it has interrupted."""
    names, rest, _, values = inspect.getargvalues(frame)
    arguments = [values.get(name) for name in names]
    if rest and isinstance(values.get(rest), tuple):
        arguments += values[rest]
    return frame.f_back is not None and any(each is frame.f_back for each in arguments)


@contextlib.contextmanager
def _within(runs: tuple[_Run, ...]) -> Iterator[None]:
    outer = _runs.get()
    _runs.set(runs)
    try:
        yield
    finally:
        _runs.set(outer)  # `reset` fails if the garbage collector closes a coroutine.
