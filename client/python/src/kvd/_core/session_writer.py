"""Writes the keys that a session has in one partition, one batch at a time."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass

from ..errors import Error, OutcomeUnknownError, TimedOutError
from ..v1 import kv_pb2 as pb
from . import unchecked
from .operations import Operations
from .reader import LEAST_TIME
from .request_ids import RequestId
from .runtime import Signal, now
from .session_keys import Changes, SessionKeys
from .status import is_outage
from .writes import item_messages


@dataclass(slots=True)
class _Batch:
    changes: Changes
    request: pb.BatchRequest
    sent_at: float

    def request_id(self) -> str | None:
        """Sending puts it into the request, so a batch that was cancelled has one too."""
        sent = self.request.request_id
        return str(RequestId(sent.client, sent.sequence, base=sent.base)) if sent.sequence else None


class SessionWriter:
    def __init__(self, operations: Operations, ttl: float) -> None:
        self.keys = SessionKeys(ttl)
        self.unsettled: _Batch | None = None
        self._operations, self._caller = operations, operations._caller
        self._turns: dict[None, Signal] = {}  # At most one. `setdefault` takes it atomically.

    @contextlib.asynccontextmanager
    async def turn(self, deadline: float) -> AsyncIterator[None]:
        """Excludes other writes. It begins by settling the last one, so the versions are known."""
        mine = self._caller.runtime.signal()
        while (other := self._turns.setdefault(None, mine)) is not mine:
            if not await other.wait(min(deadline - now(), 3600)) and now() >= deadline:
                raise TimedOutError("not sent, because the session's last write has no answer yet")
        try:
            if self.unsettled:
                await self._settle(self.unsettled, deadline)
            yield
        finally:
            del self._turns[None]
            mine.set()

    async def write(self, changes: Changes, deadline: float) -> None:
        """Needs the turn. Each batch that is not written corrects what the next one assumes."""
        while items := self.keys.items(changes):
            request = pb.BatchRequest(items=item_messages("batch", items))
            self.unsettled = _Batch(changes, request, now())
            try:
                if await self._send(self.unsettled, deadline):
                    return
            except Error as error:
                if not isinstance(error, OutcomeUnknownError):
                    self.unsettled = None
                    raise
                raise OutcomeUnknownError(
                    f"{str(error).rpartition('; ')[0]}; the session goes on trying",
                    reason=error.reason,
                ) from None
        self.keys.adopt(changes, [])

    async def _send(self, batch: _Batch, deadline: float) -> bool:
        """The batch takes no pipeline, where it would wait behind the program's calls."""
        left, request_id = max(deadline - now(), LEAST_TIME), batch.request_id()
        answer = await self._caller.write("batch", batch.request, left, request_id, alone=True)
        self.unsettled = None
        if answer.written:
            self.keys.on_written(batch.changes, answer.version, batch.sent_at)
        else:
            self.keys.on_failed(answer.failed_key, answer.actual_version, now())
        return bool(answer.written)

    async def _settle(self, batch: _Batch, deadline: float) -> None:
        try:
            await self._send(batch, deadline)
            return
        except Error as error:
            is_unknown = isinstance(error, OutcomeUnknownError)
            if is_unknown and "request_id" in error.metadata:
                raise TimedOutError(
                    "not sent, because the session's last write has no answer yet"
                ) from error
            if not is_unknown and is_outage(error):
                raise
        keys = list(self.keys.values_after(batch.changes))  # The id is forgotten, or refused.
        try:
            with unchecked.allowed():
                entries = await self._operations.read(
                    keys, timeout=max(deadline - now(), LEAST_TIME)
                )
        except Error as error:
            if is_outage(error):
                raise
            entries = []  # Without the right to read, the next batch drops what has changed.
        self.keys.adopt(batch.changes, entries)
        self.unsettled = None
