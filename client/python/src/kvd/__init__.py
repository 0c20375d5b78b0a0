"""The client of kvd, a replicated key-value store: `kvd.Client`, and `kvd.aio.Client`."""

from . import aio
from ._core.arguments import Range
from ._core.writes import Check, CheckEmpty, Delete, Increment, Item, Put, Touch
from .client import Client, Lock, Mirror, Session, Snapshot, Transaction, Watch
from .errors import (
    Error,
    LockHeldError,
    LockLostError,
    OutcomeUnknownError,
    RefusedError,
    TimedOutError,
    UnreachableError,
)
from .results import Attempt, Entry, Event, Outcome, Page, Settlement, Update

__version__ = "0.14.0"

__all__ = [
    "Attempt",
    "Check",
    "CheckEmpty",
    "Client",
    "Delete",
    "Entry",
    "Error",
    "Event",
    "Increment",
    "Item",
    "Lock",
    "LockHeldError",
    "LockLostError",
    "Mirror",
    "Outcome",
    "OutcomeUnknownError",
    "Page",
    "Put",
    "Range",
    "RefusedError",
    "Session",
    "Settlement",
    "Snapshot",
    "TimedOutError",
    "Touch",
    "Transaction",
    "UnreachableError",
    "Update",
    "Watch",
    "aio",
]
