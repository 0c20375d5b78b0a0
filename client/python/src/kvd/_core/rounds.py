"""Runs up to 1000 independent operations with one deadline, and one message for each node.

tests/clients/rules.md has the rules, under "Calls with many keys".
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from ..errors import Error, OutcomeUnknownError
from ..v1 import kv_pb2 as pb
from .caller import Caller
from .nodes import Connection, NoGreetingError
from .operation import Operation
from .pipeline import MOST_OPERATIONS, Group, Pipeline, refusal_of, timeout_ms
from .request_ids import RequestId
from .routes import Routes
from .runtime import CallError, now
from .window import SMALL_WRITE_BYTES

_ROUND_BYTES = 1 << 20
# For so few gets, a message to each owner costs more than the forwarding that it saves.
_MOST_UNROUTED_GETS = 128


def split_into_rounds(sizes: Iterable[int]) -> Iterator[slice]:
    """Takes the bytes of each operation, and yields the positions of each round."""
    first = end = total = 0
    for end, size in enumerate(sizes, 1):
        total += size
        if total >= _ROUND_BYTES or end - first == MOST_OPERATIONS:
            yield slice(first, end)
            first, total = end, 0
    if end > first:
        yield slice(first, end)


@dataclass(slots=True)
class Requests:
    """The operations of a round. They have no messages of their own, because those are costly."""

    kind: str
    template: Any
    """A request with the fields that all have in common."""
    keys: list[bytes]
    """For each operation, the key that chooses its node."""
    fill: Callable[[Any, int], None]
    """Makes the request with an index out of the template, or out of any other of the requests."""


@dataclass(slots=True)
class _Share:
    """The operations of a round that go to one node."""

    connection: Connection
    indexes: list[int]
    is_owner: bool
    """The node was chosen as the owner of all their keys."""
    sent: tuple[Pipeline, Group] | None = None
    base: int = 0
    is_broken: bool = False


def _is_worth_routing(requests: Requests, routes: Routes) -> bool:
    """A few gets are routed only if they seem to have one partition, as the keys of a tag do."""
    keys = requests.keys
    if requests.kind != "get" or len(keys) > _MOST_UNROUTED_GETS:
        return True
    return routes.partition_of(keys[0]) == routes.partition_of(keys[-1])


class Round:
    def __init__(self, caller: Caller, requests: Requests, timeout: float) -> None:
        caller.runtime.notice_fork()
        self.responses: list[Any] = [None] * len(requests.keys)
        """After `run`, each operation has either a response or an entry in `errors`."""
        self.errors: dict[int, Error | ValueError] = {}
        self._caller = caller
        self._nodes = caller.nodes
        self._requests = requests
        self._is_routed = _is_worth_routing(requests, self._nodes.routes)
        self._first_id: RequestId | None = None  # The others follow it in their sequence.
        # It has the round's deadline, and answers the questions that are the same for all.
        self._sample = Operation(requests.kind, requests.template, timeout)
        self._shares: list[_Share] = []
        # The operations that go on as single calls, each with the pause before its next attempt.
        self._singles: dict[int, tuple[Operation, float]] = {}

    async def run(self) -> None:
        if self._requests.kind == "get":
            return await self._run()
        ids, count, is_known = self._caller.ids, len(self.responses), False
        first_id = self._first_id = self._sample.write = ids.begin(count)
        try:
            await self._run()
            is_known = not any(isinstance(e, OutcomeUnknownError) for e in self.errors.values())
        finally:
            if is_known:
                ids.finish(first_id, count)
            else:
                ids.abandon(first_id)

    async def _run(self) -> None:
        try:
            self._choose_nodes()
            for share in self._shares:
                await self._send(share)
            for share in self._shares:
                if share.sent:
                    await self._collect(share, *share.sent)
        finally:
            for share in self._shares:
                if share.sent:
                    pipeline, group = share.sent
                    pipeline.withdraw(group)
                self._nodes.release(share.connection, is_broken=share.is_broken)
        if self._singles:
            await self._caller.runtime.gather(map(self._go_on_alone, self._singles))

    def _choose_nodes(self) -> None:
        keys = self._requests.keys
        by_owner: defaultdict[str, list[int]] = defaultdict(list)
        if self._is_routed:
            for index, owner in enumerate(map(self._nodes.routes.owner_of, keys)):
                by_owner[owner].append(index)
        else:
            by_owner[""] += range(len(keys))
        for owner, indexes in by_owner.items():
            try:
                connection = self._nodes.acquire((), keys[indexes[0]] if owner else b"")
            except ValueError:  # The client is closed, as the single calls will report.
                connection = None
            if connection is None:
                self._leave_unsent(indexes)
            elif share := next((s for s in self._shares if s.connection is connection), None):
                share.indexes += indexes
                share.is_owner = False
                self._nodes.release(connection)
            else:
                is_owner = connection.node is not None and connection.node[1] == owner
                self._shares.append(_Share(connection, indexes, is_owner))

    async def _send(self, share: _Share) -> None:
        connection, began = share.connection, now()
        try:
            if self._caller.needs_greeting(self._sample, connection):
                await self._caller.greet(self._sample, connection)
            pipeline = connection.pipeline()
        except (NoGreetingError, CallError) as cause:
            for index in share.indexes:
                await self._on_failure(share, index, cause, began)
            return
        if now() >= self._sample.deadline:  # The outcome of a write would be unknown for nothing.
            return self._leave_unsent(share.indexes)
        group = Group(pipeline.next_first_tag(), self._caller.runtime.signal())
        share.base = connection.base
        if parts := self._encode(share, group.first_tag):
            share.sent = pipeline, group
            pipeline.submit(group, b"".join(parts), len(parts))

    def _encode(self, share: _Share, first_tag: int) -> list[bytes]:
        """Returns a `PipelineRequest` for each operation. Large writes leave the share."""
        message = pb.PipelineRequest()
        operation = message.operations.add(timeout_ms=timeout_ms(self._sample.deadline - now()))
        request = getattr(operation, self._requests.kind)
        request.CopyFrom(self._requests.template)
        fill, serialize = self._requests.fill, message.SerializeToString
        if first_id := self._first_id:
            request_id = request.request_id
            request_id.client, request_id.done_below = first_id.client, first_id.done_below
            request_id.base = share.base
        parts: list[bytes] = []
        small: list[int] = []
        for index in share.indexes:
            operation.tag = first_tag + index
            fill(request, index)
            if first_id:
                request_id.sequence = first_id.sequence + index
            part = serialize()
            if first_id and len(part) > SMALL_WRITE_BYTES:
                self._leave_unsent([index])
            else:
                parts.append(part)
                small.append(index)
        share.indexes = small
        return parts

    async def _collect(self, share: _Share, pipeline: Pipeline, group: Group) -> None:
        caller, connection, kind = self._caller, share.connection, self._requests.kind
        limit, deadline = caller.silence_limit(connection), self._sample.deadline
        await pipeline.wait(group, limit, deadline)
        pipeline.withdraw(group)
        failures: dict[int, CallError] = {}
        answers, responses = group.answers, []
        for index in share.indexes:
            if (answer := answers.get(index)) is None:
                failures[index] = pipeline.why_unanswered()
                connection.on_status(failures[index], group.sent_at, limit, deadline)
            elif answer.HasField(kind):
                response = self.responses[index] = getattr(answer, kind)
                responses.append(response)
            else:
                failures[index] = refusal_of(answer)
        if responses and self._sample.needs_majority():
            self._nodes.on_served(connection, None)
            for response in responses if self._is_routed else ():
                served = response.served
                if served.hops or not share.is_owner:  # Otherwise it only confirms the route.
                    self._nodes.on_served(connection, served)
        if not failures:
            caller.note_answer_time(now() - group.sent_at)
        for index, status in failures.items():
            await self._on_failure(share, index, status, group.sent_at)
        if caller.on_attempt:
            for _ in range(len(share.indexes) - len(failures)):
                self._sample.attempts = 0
                await caller.report(self._sample, connection, group.sent_at, None)

    async def _on_failure(
        self, share: _Share, index: int, cause: NoGreetingError | CallError, began: float
    ) -> None:
        operation = self._operation(index, share.base)
        failure = self._caller.judge(operation, share.connection, cause)
        share.is_broken |= failure.is_broken
        self._singles[index] = operation, failure.pause
        if failure.error:
            await self._caller.report(operation, share.connection, began, failure.error)

    def _leave_unsent(self, indexes: list[int]) -> None:
        for index in indexes:
            self._singles[index] = self._operation(index, base=0), 0

    def _operation(self, index: int, base: int) -> Operation:
        request = type(self._requests.template)()
        request.CopyFrom(self._requests.template)
        self._requests.fill(request, index)
        operation = Operation(self._requests.kind, request, self._sample.timeout)
        operation.deadline, operation.shared = self._sample.deadline, True
        if first := self._first_id:
            operation.write = RequestId(
                first.client, first.sequence + index, first.done_below, base
            )
            operation.write_bytes = request.ByteSize()
        return operation

    async def _go_on_alone(self, index: int) -> None:
        operation, pause = self._singles[index]
        try:
            if operation.retry or now() >= operation.deadline:
                await self._caller.pause_or_give_up(operation, pause)
            self.responses[index] = await self._caller.run(operation)
        except (Error, ValueError) as error:
            self.errors[index] = error
