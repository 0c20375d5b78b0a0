"""The client of kvd, a replicated key-value store: `kvd.Client`, and `kvd.aio.Client`."""

from . import aio
from ._core.writes import Check, Delete, Item, Put, Touch
from .client import Client, Lock, Mirror, Transaction, Watch
from .errors import (
    Error,
    LockHeldError,
    LockLostError,
    OutcomeUnknownError,
    RefusedError,
    TimedOutError,
    UnreachableError,
)
from .results import Entry, Event, Outcome, Update

__version__ = "0.10.0"

__all__ = [
    "Check",
    "Client",
    "Delete",
    "Entry",
    "Error",
    "Event",
    "Item",
    "Lock",
    "LockHeldError",
    "LockLostError",
    "Mirror",
    "Outcome",
    "OutcomeUnknownError",
    "Put",
    "RefusedError",
    "TimedOutError",
    "Touch",
    "Transaction",
    "UnreachableError",
    "Update",
    "Watch",
    "aio",
]
