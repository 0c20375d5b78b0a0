"""The short path of a get: its first attempt, on a connection that is ready.

Most of the CPU time of a get goes to calls of Python functions, so this path makes few of them and
builds no `Operation`. If the attempt fails, it counts as the first one, and `Caller` goes on.
"""

from functools import partial

from google.protobuf.message import DecodeError

from ..v1 import kv_pb2 as pb
from .arguments import Seconds, to_timeout
from .caller import SILENCE, Caller
from .operation import Operation
from .pipeline import Group, encode, refusal_of, timeout_ms
from .runtime import EXCHANGE_OVERRUN, CallError, now

_MOST_USES = 200  # A message keeps the memory of every key that it has had.


class _SpareMessage:
    """A `PipelineRequest` with one get, and its parts."""

    __slots__ = ("message", "operation", "request", "uses")

    def __init__(self) -> None:
        self.message = pb.PipelineRequest()
        self.operation = self.message.operations.add()
        self.request = self.operation.get
        self.uses = 0


_spare_messages: list[_SpareMessage] = []  # Threads share it, because each step on it is atomic.


def get_options(
    stale: bool, *, accepts_parts: bool = False, omit_value: bool = False
) -> pb.GetRequest:
    """Returns a request that lacks only its key."""
    consistency = pb.CONSISTENCY_STALE if stale else None
    return pb.GetRequest(
        consistency=consistency, accepts_parts=accepts_parts, omit_value=omit_value
    )


async def get(
    caller: Caller, key: bytes, options: pb.GetRequest | None, timeout: Seconds | None
) -> pb.GetResponse:
    """`options` is None for a plain get."""
    caller.runtime.notice_fork()
    seconds = caller.settings.timeout if timeout is None else to_timeout(timeout)
    nodes = caller.nodes
    route = b"" if nodes.is_busy() else key
    if caller.on_attempt or (connection := nodes.acquire_ready(route)) is None:
        found: pb.GetResponse = await caller.run(Operation("get", _request(key, options), seconds))
        return found
    began, limit, is_broken = now(), caller.silence_limit(connection), False
    try:
        answer = None
        if len(connection.users) > 1:
            pipeline = connection.pipeline()
            group = Group(pipeline.next_first_tag(), caller.runtime.signal())
            try:
                pipeline.submit(group, _encode(key, options, group.first_tag, seconds), 1)
                # Unlike `limit`, the first wait does not vary, so that tasks can share its timer.
                if pipeline.end or not await group.answered.wait(min(SILENCE, seconds)):
                    await pipeline.wait(group, limit, began + seconds)
            finally:
                pipeline.withdraw(group)
            if (answer := group.answers.get(0)) is None:
                raise pipeline.why_unanswered()
        elif seconds > limit + EXCHANGE_OVERRUN:
            encoder = partial(_encode, key, options, 0, limit)
            message = connection.link.exchange(encoder, limit, False)
            if message is not None:
                answer = pb.PipelineResponse.FromString(message).answers[0]
        if answer is None:
            request = _request(key, options).SerializeToString()
            message = await connection.link.call("/kvd.v1.KV/Get", request, min(limit, seconds))
            found = pb.GetResponse.FromString(message)
        elif answer.HasField("get"):
            found = answer.get
        else:
            raise refusal_of(answer)
    except (CallError, DecodeError, IndexError) as cause:
        status = cause if isinstance(cause, CallError) else CallError.unreadable()
        operation = Operation("get", _request(key, options), seconds)
        operation.deadline = began + seconds
        connection.on_status(status, began, limit, operation.deadline)
        verdict = caller.judge(operation, connection, status)
        is_broken = verdict.is_broken
    else:
        caller.note_answer_time(now() - began)
        if options is None or options.consistency != pb.CONSISTENCY_STALE:
            nodes.on_served(connection, found.served if route else None)
        return found
    finally:
        nodes.release(connection, is_broken=is_broken)
    await caller.pause_or_give_up(operation, verdict.pause)
    later: pb.GetResponse = await caller.run(operation)
    return later


def _request(key: bytes, options: pb.GetRequest | None) -> pb.GetRequest:
    request = pb.GetRequest()
    if options is not None:
        request.CopyFrom(options)
    request.key = key
    return request


def _encode(key: bytes, options: pb.GetRequest | None, tag: int, seconds: float) -> bytes:
    """Like `pipeline.encode`. A plain get reuses a message, which costs less than a new one."""
    if options is not None:
        return encode("get", _request(key, options), tag, seconds)
    try:
        spare = _spare_messages.pop()
    except IndexError:
        spare = _SpareMessage()
    spare.operation.tag = tag
    spare.operation.timeout_ms = timeout_ms(seconds)
    spare.request.key = key
    encoded = spare.message.SerializeToString()
    spare.uses += 1
    if spare.uses < _MOST_USES:
        _spare_messages.append(spare)
    return encoded
