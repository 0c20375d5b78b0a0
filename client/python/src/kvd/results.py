"""What operations return."""

from dataclasses import dataclass, field
from typing import Any, Literal

from .errors import Error


@dataclass(slots=True)
class Entry:
    """A key that exists."""

    key: bytes
    value: bytes
    version: int
    expires_in: float | None = None
    """The seconds that the key had left when it was read. None: it does not expire."""
    has_parts: bool = False
    """The key is a large collection or string of the Redis port. `value` raises `RefusedError`."""


@dataclass(slots=True)
class Outcome:
    """The answer to a write. It is true if the write was applied."""

    written: bool
    version: int = 0
    """The version that the write created, or 0 if it wrote nothing.

    A transaction has no version. It reports a 0 that `if_version` refuses.
    """
    actual_version: int | None = None
    """If a condition failed: the version of the key, or 0 if it is absent."""
    failed_key: bytes | None = None
    """If a condition of a batch or a transaction failed: its key."""
    value: int = 0
    """The sum after an increment that was applied."""
    range_failed: bool = False
    """A `CheckEmpty` failed, and `failed_key` is the start of its range."""
    positions: dict[Any, int] = field(default_factory=dict)
    """If `Append` items were written: the last position of each log, by its name."""

    def __bool__(self) -> bool:
        return self.written


@dataclass(slots=True)
class Event:
    """A change of a key, or a key of the first state.

    Only a watch with `restarts` gets a "restart", when it was away for too long. Forget the keys of
    `partition` from `key` up to `end`. Those that still exist follow as puts. Other watches get
    deletions with the version 0 instead.
    """

    kind: Literal["put", "deleted", "expired", "restart"]
    key: bytes
    value: bytes
    version: int
    expires_at: float | None
    """The key's expiry time in Unix time. None: it does not expire."""
    partition: int
    catching_up: bool
    """The event is from the stored state or is merged, so earlier changes may be left out."""
    end: bytes
    """Only for "restart". Exclusive; empty: no bound."""
    has_parts: bool = False
    """The key is a large collection or string of the Redis port. `value` raises `RefusedError`."""
    renewal: bool = False
    """The put has changed only the expiry time. False may also mean that this is not known."""


@dataclass(slots=True)
class Update:
    """The events that arrive together, such as those of a batch. There may be none."""

    events: list[Event]
    resume: bytes
    """The token that continues behind these events. Save it after them."""
    caught_up: bool
    """Every write that was acknowledged before the watch last connected has been reported."""
    as_of: float
    """The cluster's Unix time up to which changes are reported. 0: not known yet."""
    times: dict[int, float] = field(default_factory=dict)
    """If atomic: the Unix time of each partition whose time has changed. It decides on expiry."""


@dataclass(slots=True)
class LogEvent:
    """An event of an event log."""

    position: int
    """The events of a log have the positions 1, 2, 3 and so on, without gaps."""
    value: bytes


@dataclass(slots=True)
class Page:
    """A part of a scan."""

    entries: list[Entry]
    cursor: bytes | None
    """Continues behind these entries, in any process. None: the scan has ended."""


@dataclass(slots=True)
class Settlement:
    """The outcome of a transaction function. If it is false, the function may run again."""

    committed: bool
    result: Any = None
    """What the function returned, if it is committed."""

    def __bool__(self) -> bool:
        return self.committed


@dataclass(slots=True)
class Attempt:
    """One attempt of an operation at one node, as `on_attempt` gets it."""

    operation: str
    """Such as "get", "put" or "transact"."""
    endpoint: str
    number: int
    """Counts the attempts of the operation from 1."""
    started_at: float
    """In seconds since 1970."""
    duration: float
    """In seconds."""
    error: Error | None
