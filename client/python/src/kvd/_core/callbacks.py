"""Calls the functions that a program has handed to the client."""

import inspect
import logging
from collections.abc import Callable

from . import unchecked

log = logging.getLogger("kvd")


def refuse_generators(**callbacks: object) -> None:
    for name, callback in callbacks.items():
        if inspect.isgeneratorfunction(callback) or inspect.isasyncgenfunction(callback):
            raise TypeError(f"{name} is a generator, whose body would not run; remove its yield")


def refuse_async(advice: str, **callbacks: object) -> None:
    """Also refuses generators."""
    refuse_generators(**callbacks)
    for name, callback in callbacks.items():
        if inspect.iscoroutinefunction(callback):
            raise TypeError(f"{name} is async; {advice}")


async def call(callback: Callable[..., object], *arguments: object) -> None:
    """Awaits an async callback, but not a task that a plain one has started."""
    with unchecked.allowed():
        if inspect.iscoroutine(result := callback(*arguments)):
            await result


async def tell(callback: Callable[..., object], *arguments: object) -> None:
    """Like `call`, but an exception is logged, so that the client's work goes on."""
    try:
        await call(callback, *arguments)
    except Exception:
        log.exception("the callback %r has failed", callback)
