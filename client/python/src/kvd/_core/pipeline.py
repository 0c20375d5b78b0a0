"""Lets concurrent operations share one `Pipeline` stream.

Threads share a pipeline without a lock, because each step on its containers is atomic.
"""

import itertools
from collections import deque
from typing import Any

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..v1 import kv_pb2 as pb
from .runtime import CallError, Link, Signal, now

METHOD = "/kvd.v1.KV/Pipeline"

_FEW_OPERATIONS = 8
_MOST_OPERATIONS = 1000
_MOST_BYTES = 1 << 20  # A larger operation gets a message of its own.
_CODES = {code.value[0]: code for code in StatusCode}
_NOT_ADMITTED = StatusCode.UNAUTHENTICATED, StatusCode.PERMISSION_DENIED, StatusCode.UNIMPLEMENTED


class _Pending:
    __slots__ = ("answer", "answered", "sent_at")

    def __init__(self, answered: Signal) -> None:
        self.answered = answered
        self.answer: Any = None
        self.sent_at = now()


class Pipeline:
    def __init__(self, link: Link) -> None:
        self.end: CallError | None = None
        self._tags = itertools.count(1)
        self._pending: dict[int, _Pending] = {}
        self._unsent: deque[tuple[int, bytes]] = deque()
        self.heard_at = 0.0
        self._newest_answered = 0.0  # When that operation was sent.
        self._is_excused = False
        self._wake = link.carry(self)

    async def call(
        self, kind: str, request: Any, answered: Signal, limit: float, deadline: float
    ) -> Any:
        """Returns the response, or raises `CallError`. `limit` is the silence that ends it."""
        tag, pending = next(self._tags), _Pending(answered)
        message = pb.PipelineRequest()
        operation = message.operations.add()
        operation.tag = tag
        operation.timeout_ms = max(1, int(min(deadline - pending.sent_at, 30) * 1000))
        getattr(operation, kind).CopyFrom(request)
        self._pending[tag] = pending
        try:
            self._unsent.append((tag, message.SerializeToString()))
            self._wake()
            until = min(pending.sent_at + limit, deadline)
            while not self.end and not await answered.wait(until - now()):
                until = min(self._lost_at(pending, limit, until), deadline)
                if until <= now():
                    raise CallError(StatusCode.DEADLINE_EXCEEDED, "no answer")
        finally:
            del self._pending[tag]
        return self._response(kind, pending.answer)

    def is_batch_small(self) -> bool:
        """Whether many operations wait for their answers, and fewer wait to be sent."""
        unsent = len(self._unsent)
        if unsent == 0 or unsent * len(self._unsent[0][1]) > _MOST_BYTES // 2:
            return False
        return len(self._pending) - unsent > max(unsent, _FEW_OPERATIONS)

    def take(self) -> bytes:
        """Returns the next message to send, or nothing. Serialized requests add up when joined."""
        parts: list[bytes] = []
        size = 0
        while self._unsent and len(parts) < _MOST_OPERATIONS:
            tag, part = self._unsent[0]
            size += len(part)
            if parts and size > _MOST_BYTES:
                break
            self._unsent.popleft()
            if tag in self._pending:
                parts.append(part)
        return b"".join(parts)

    def on_response(self, message: bytes) -> None:
        try:
            answers = pb.PipelineResponse.FromString(message).answers
        except DecodeError:
            return  # Its operations count as lost.
        self.heard_at, self._is_excused = now(), False
        for answer in answers:
            if pending := self._pending.get(answer.tag):
                self._newest_answered = max(self._newest_answered, pending.sent_at)
                pending.answer = answer
                pending.answered.set()

    def on_end(self, status: CallError) -> None:
        # A refusal of the stream says nothing about the operations that the node has read.
        is_final = status.code in _NOT_ADMITTED and self.heard_at == 0
        is_kept = is_final or status.was_shed()
        self.end = status if is_kept else CallError(StatusCode.UNAVAILABLE, status.message)
        for pending in self._pending.copy().values():
            pending.answered.set()

    def _lost_at(self, pending: _Pending, limit: float, due: float) -> float:
        if now() - due > 0.1 and not self._is_excused:
            # This process was busy or paused, so it may not have listened.
            self.heard_at, self._is_excused = now(), True
        if self._newest_answered - pending.sent_at >= limit:
            return 0
        return max(pending.sent_at, self.heard_at) + limit

    def _response(self, kind: str, answer: Any) -> Any:
        if answer is None:
            end = self.end or CallError.closed()
            raise CallError(end.code, end.message, end.details)
        if answer.HasField(kind):
            return getattr(answer, kind)
        refusal = answer.refusal
        code = _CODES.get(refusal.code, StatusCode.UNKNOWN)
        raise CallError(code, refusal.message, refusal.SerializeToString())
