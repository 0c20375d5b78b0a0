"""Writes the keys that a session has in one partition, one batch at a time."""

import contextlib
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass

from ..errors import Error, OutcomeUnknownError, TimedOutError
from ..results import Entry
from ..v1 import kv_pb2 as pb
from . import unchecked
from .operations import Operations
from .reader import LEAST_TIME
from .request_ids import RequestId
from .runtime import Signal, now
from .session_keys import Changes, SessionKeys
from .status import is_outage
from .writes import Item, item_messages

_NOT_SENT = "not sent, because the session's last write has no answer yet"


@dataclass(slots=True)
class _Batch:
    changes: Changes
    request: pb.BatchRequest
    sent_at: float
    is_claim: bool

    def request_id(self) -> str | None:
        """Sending puts it into the request, so a batch that was cancelled has one too."""
        sent = self.request.request_id
        return str(RequestId(sent.client, sent.sequence, base=sent.base)) if sent.sequence else None


class SessionWriter:
    """`put`, `renew` and `delete` need the `turn`."""

    def __init__(self, operations: Operations, ttl: float) -> None:
        self.keys = SessionKeys(ttl)
        self.unsettled: _Batch | None = None
        self._operations, self._caller = operations, operations._caller
        self._queue: list[Signal] = []  # The first has the turn. Each step on a list is atomic.

    @contextlib.asynccontextmanager
    async def turn(self, deadline: float, *, is_urgent: bool = False) -> AsyncIterator[None]:
        """Excludes other writes. It begins by settling the last one, so the versions are known.

        An urgent caller gets the next turn, so that many puts cannot delay a renewal.
        """
        mine = self._caller.runtime.signal()
        if is_urgent:
            self._queue.insert(1, mine)
        else:
            self._queue.append(mine)
        try:
            while self._queue[0] is not mine:
                if not await mine.wait(min(deadline - now(), 3600)) and now() >= deadline:
                    raise TimedOutError(_NOT_SENT)
            if self.unsettled:
                await self._settle(self.unsettled, deadline)
            yield
        finally:
            self._queue.remove(mine)
            for first in self._queue[:1]:
                first.set()

    async def put(self, key: bytes, value: bytes, deadline: float, *, is_claim: bool) -> bool:
        """Returns False if a claim finds that the key exists."""
        item = self.keys.put(key, value, is_claim=is_claim)
        return await self._write([item], {key: value}, deadline, is_claim=is_claim)

    async def renew(self, deadline: float) -> None:
        await self._write_own_keys(self.keys.renewals, deadline)

    async def delete(self, keys: list[bytes], deadline: float) -> None:
        await self._write_own_keys(lambda: self.keys.deletions(keys), deadline)

    async def _write_own_keys(self, plan: Callable[[], list[Item]], deadline: float) -> None:
        """Each batch that is not written corrects what the next one assumes."""
        may_read = True
        while items := plan():
            if await self._write(items, self.keys.changes_of(items), deadline):
                return
            if may_read and len(items) > 1:  # The answer names only one of the failed conditions.
                may_read = await self._judge_all_keys(deadline)

    async def _judge_all_keys(self, deadline: float) -> bool:
        """Returns False if the client may not read them."""
        keys = list(self.keys.own)
        request = pb.ReadRequest(keys=keys, omit_values=True, accepts_parts=True)
        try:
            answer = await self._caller.read("read", request, _time_left(deadline), alone=True)
        except Error as error:
            if is_outage(error):
                raise
            return False
        at = now()
        for key, found in zip(keys, answer.values, strict=True):
            self.keys.judge(key, found.version, at)
        return True

    async def _write(
        self, items: list[Item], changes: Changes, deadline: float, *, is_claim: bool = False
    ) -> bool:
        request = pb.BatchRequest(items=item_messages("batch", items))
        self.unsettled = _Batch(changes, request, now(), is_claim)
        try:
            return await self._send(self.unsettled, deadline)
        except Error as error:
            if not isinstance(error, OutcomeUnknownError):
                self.unsettled = None
                raise
            advice = "the session goes on trying"
            if is_claim:
                advice += ", and may get the key; call session.delete before you claim it again"
            raise OutcomeUnknownError(
                f"{str(error).rpartition('; ')[0]}; {advice}", reason=error.reason
            ) from None

    async def _send(self, batch: _Batch, deadline: float) -> bool:
        """The batch takes no pipeline, where it would wait behind the program's calls."""
        left, request_id = _time_left(deadline), batch.request_id()
        answer = await self._caller.write("batch", batch.request, left, request_id, alone=True)
        self.unsettled = None
        if answer.written:
            self.keys.on_written(
                batch.changes, answer.version, batch.sent_at, is_claim=batch.is_claim
            )
        elif not batch.is_claim:
            self.keys.on_failed(answer.failed_key, answer.actual_version, now())
        return bool(answer.written)

    async def _settle(self, batch: _Batch, deadline: float) -> None:
        try:
            await self._send(batch, deadline)
            return
        except Error as error:
            is_unknown = isinstance(error, OutcomeUnknownError)
            if is_unknown and "request_id" in error.metadata:
                raise TimedOutError(_NOT_SENT) from error
            if not is_unknown and is_outage(error):
                raise
        # The id is forgotten, or refused. Another client may have claimed a key with equal value.
        if not batch.is_claim:
            entries = await self._read_written(batch.changes, deadline)
            self.keys.adopt(batch.changes, entries, batch.sent_at)
        self.unsettled = None

    async def _read_written(self, changes: Changes, deadline: float) -> list[Entry | None]:
        keys = [key for key, value in changes.items() if value is not None]
        try:
            with unchecked.allowed():
                return await self._operations.read(keys, timeout=_time_left(deadline))
        except Error as error:
            if is_outage(error):
                raise
            return []  # Without the right to read, the next batch drops what has changed.


def _time_left(deadline: float) -> float:
    return max(deadline - now(), LEAST_TIME)
