"""Lets concurrent operations share one `Pipeline` stream.

Threads share a pipeline without a lock, because each step on its containers is atomic.
"""

import itertools
from collections import deque
from typing import Any

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..v1 import kv_pb2 as pb
from .runtime import STATUS_CODES, CallError, Link, Signal, now

METHOD = "/kvd.v1.KV/Pipeline"
MOST_OPERATIONS = 1000

_FEW_GROUPS = 8
_MOST_BYTES = 1 << 20  # A larger group gets a message of its own.
_TAGS_PER_GROUP = 1024
_NOT_ADMITTED = StatusCode.UNAUTHENTICATED, StatusCode.PERMISSION_DENIED, StatusCode.UNIMPLEMENTED


def timeout_ms(seconds: float) -> int:
    """Returns the field of an operation that has so much time left. Nodes allow 30 s at most."""
    return max(1, int(seconds * 1000)) if seconds < 30 else 30_000


def encode(kind: str, request: Any, tag: int, seconds: float) -> bytes:
    """Returns a `PipelineRequest` with one operation. Serialized requests add up when joined."""
    message = pb.PipelineRequest()
    operation = message.operations.add()
    operation.tag = tag
    operation.timeout_ms = timeout_ms(seconds)
    getattr(operation, kind).CopyFrom(request)
    return message.SerializeToString()


def response_of(kind: str, answer: Any) -> Any:
    """Raises `CallError` if the answer is a refusal."""
    if answer.HasField(kind):
        return getattr(answer, kind)
    raise refusal_of(answer)


def refusal_of(answer: Any) -> CallError:
    refusal = answer.refusal
    code = STATUS_CODES.get(refusal.code, StatusCode.UNKNOWN)
    return CallError(code, refusal.message, refusal.SerializeToString())


def status_at_end(status: CallError, *, has_answered: bool) -> CallError:
    """Returns what the end of a stream means for its unanswered operations.

    A refusal of the stream says nothing about the operations that the node has already read.
    """
    is_kept = (status.code in _NOT_ADMITTED and not has_answered) or status.was_shed()
    return status if is_kept else CallError(StatusCode.UNAVAILABLE, status.message)


class Group:
    """Operations that are sent together, and whose caller waits once for all their answers.

    The tag of each is `first_tag` plus an index below `MOST_OPERATIONS`.
    """

    __slots__ = ("answered", "answers", "first_tag", "sent_at", "size")

    def __init__(self, first_tag: int, answered: Signal) -> None:
        self.first_tag = first_tag
        self.answered = answered
        self.answers: dict[int, Any] = {}
        """The answers that have come, by the index of their operation."""
        self.size = 0
        self.sent_at = now()


class Pipeline:
    def __init__(self, link: Link) -> None:
        self.end: CallError | None = None
        self.next_first_tag = itertools.count(_TAGS_PER_GROUP, _TAGS_PER_GROUP).__next__
        self._pending: dict[int, Group] = {}
        self._unsent: deque[tuple[int, bytes]] = deque()
        self.heard_at = 0.0
        self._newest_answered = 0.0  # When that operation was sent.
        self._is_excused = False
        self._wake = link.carry(self)

    async def call(
        self, kind: str, request: Any, answered: Signal, limit: float, deadline: float
    ) -> Any:
        """Returns the response, or raises `CallError`. `limit` is the silence that ends it."""
        group = Group(self.next_first_tag(), answered)
        try:
            self.submit(group, encode(kind, request, group.first_tag, deadline - group.sent_at), 1)
            await self.wait(group, limit, deadline)
        finally:
            self.withdraw(group)
        if (answer := group.answers.get(0)) is None:
            raise self.why_unanswered()
        return response_of(kind, answer)

    def submit(self, group: Group, message: bytes, size: int) -> None:
        """Queues a message with `size` operations. The caller must `withdraw` the group later."""
        group.size = size
        self._pending[group.first_tag] = group
        self._unsent.append((group.first_tag, message))
        self._wake()

    async def wait(self, group: Group, limit: float, deadline: float) -> None:
        """Returns when all operations of the group are answered, or the others count as lost."""
        until = min(group.sent_at + limit, deadline)
        while not self.end and not await group.answered.wait(until - now()):
            until = min(self._lost_at(group, limit, until), deadline)
            if until <= now():
                return

    def withdraw(self, group: Group) -> None:
        """The group is not sent after this, unless gRPC has it already."""
        self._pending.pop(group.first_tag, None)

    def why_unanswered(self) -> CallError:
        """Returns the status of an operation that has no answer after `wait`."""
        if end := self.end:
            return CallError(end.code, end.message, end.details)
        return CallError(StatusCode.DEADLINE_EXCEEDED, "no answer")

    def is_batch_small(self) -> bool:
        """Whether many callers wait for their answers, and fewer wait to be sent.

        A message costs gRPC as much as several operations cost their callers. Small requests get
        small responses, whose few callers make the next small request, so they never grow unaided.
        """
        unsent = len(self._unsent)
        if unsent == 0 or unsent * len(self._unsent[0][1]) > _MOST_BYTES // 2:
            return False
        return len(self._pending) - unsent > max(unsent, _FEW_GROUPS)

    def take(self) -> bytes:
        """Returns the next message to send, or nothing."""
        parts: list[bytes] = []
        size = operations = 0
        while self._unsent:
            first_tag, part = self._unsent[0]
            if group := self._pending.get(first_tag):
                size += len(part)
                operations += group.size
                if parts and (size > _MOST_BYTES or operations > MOST_OPERATIONS):
                    break
                parts.append(part)
            self._unsent.popleft()
        return b"".join(parts)

    def on_response(self, message: bytes) -> None:
        try:
            answers = pb.PipelineResponse.FromString(message).answers
        except DecodeError:
            return  # Its operations count as lost.
        self.heard_at, self._is_excused = now(), False
        for answer in answers:
            tag = answer.tag
            index = tag % _TAGS_PER_GROUP
            if group := self._pending.get(tag - index):
                if group.sent_at > self._newest_answered:
                    self._newest_answered = group.sent_at
                group.answers[index] = answer
                if len(group.answers) == group.size:
                    group.answered.set()

    def on_end(self, status: CallError) -> None:
        self.end = status_at_end(status, has_answered=self.heard_at != 0)
        for group in self._pending.copy().values():
            group.answered.set()

    def _lost_at(self, group: Group, limit: float, due: float) -> float:
        if now() - due > 0.1 and not self._is_excused:
            # This process was busy or paused, so it may not have listened.
            self.heard_at, self._is_excused = now(), True
        if self._newest_answered - group.sent_at >= limit:
            return 0
        return max(group.sent_at, self.heard_at) + limit
