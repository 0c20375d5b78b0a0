"""Why an operation failed. The type says what is known about its effect.

A wrong argument raises `TypeError` or `ValueError` instead, before anything is sent.
"""

from collections.abc import Mapping


class Error(Exception):
    """The base of all errors of this package. By itself: an endpoint does not answer like kvd."""

    def __init__(
        self,
        message: str,
        *,
        reason: str | None = None,
        metadata: Mapping[str, str] | None = None,
        retry_after: float | None = None,
    ) -> None:
        super().__init__(message)
        self.reason = reason
        """A reason of errors.md, such as "NO_MAJORITY", if a node gave one."""
        self.metadata = dict(metadata or {})
        """The details that errors.md lists for the reason."""
        self.retry_after = retry_after
        """The seconds that the node asks to wait before a retry."""
        self.key: bytes | None = None
        """If a call with many keys handles each by itself: the key that this error is about."""


class RefusedError(Error):
    """The operation was refused, and `reason` says why. Nothing was applied."""

    @property
    def next_position(self) -> int | None:
        """After HISTORY_LOST in an event log: the position of the next event that can be read.

        To accept the loss, read again with `after=next_position - 1`.
        """
        position = self.metadata.get("next_position", "")
        return int(position) if position.isdecimal() else None


class UnreachableError(Error):
    """No node could be reached. Nothing was applied."""


class TimedOutError(Error):
    """A read got no answer in time, or a write was not begun in time. Nothing was applied."""


class OutcomeUnknownError(Error):
    """The write may or may not have been applied, or may still be applied."""

    @property
    def request_id(self) -> str | None:
        """Repeat the write with this id, and it counts once. None: only a read can tell.

        After `transact`, give the error to `settle` instead. A `trim` needs no id.
        """
        return self.metadata.get("request_id")


class LockHeldError(Error):
    """Another holder still has the lock at the end of the wait."""


class LockLostError(Error):
    """The lock was lost before its `with` block ended, or a transaction requires a lost lock."""
