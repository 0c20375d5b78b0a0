"""The client of kvd, a replicated key-value store: `kvd.Client`, and `kvd.aio.Client`."""

from . import aio
from ._core.arguments import Range
from ._core.writes import Append, Check, CheckEmpty, Delete, Increment, Item, Put, Touch
from .client import Client, Follower, Lock, Mirror, Session, Snapshot, Transaction, Watch
from .errors import (
    Error,
    LockHeldError,
    LockLostError,
    OutcomeUnknownError,
    RefusedError,
    TimedOutError,
    UnreachableError,
)
from .results import Attempt, Entry, Event, LogEvent, Outcome, Page, Settlement, Update

__version__ = "0.15.0"

__all__ = [
    "Append",
    "Attempt",
    "Check",
    "CheckEmpty",
    "Client",
    "Delete",
    "Entry",
    "Error",
    "Event",
    "Follower",
    "Increment",
    "Item",
    "Lock",
    "LockHeldError",
    "LockLostError",
    "LogEvent",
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
