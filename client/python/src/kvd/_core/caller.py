"""Runs an operation to its end: attempts at one node after another, under one deadline."""

import math
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..errors import Error, OutcomeUnknownError, RefusedError, UnreachableError
from ..results import Attempt
from ..v1 import cluster_pb2
from ..v1 import kv_pb2 as pb
from . import pipeline
from .arguments import Seconds, to_timeout
from .callbacks import log, refuse_async, tell
from .cluster_guard import ClusterGuard
from .discovery import Discovery
from .hot_keys import HotKeys
from .lock_queues import LockQueues
from .members import Members
from .nodes import HANDSHAKE, Connection, Nodes, NoGreetingError
from .operation import OF_ONE_KEY, OF_ONE_LOG, Operation
from .request_ids import RequestId, RequestIds
from .runtime import EXCHANGE_OVERRUN, CallError, DisconnectedError, Runtime, Steps, now
from .settings import Settings
from .snapshot_keeper import SnapshotKeeper
from .status import CANNOT_SERVE, translate
from .window import SMALL_WRITE_BYTES, Feedback, Slot

OnAttempt = Callable[[Attempt], object]

SILENCE = 0.3

_BASE_GOOD_FOR = 10.0
_WATCHES_PER_CONNECTION = 1000  # A node takes 1024 calls at a time on one.
_MOST_EXCHANGED_BYTES = 128 << 10  # To copy a larger write costs more than a stream saves.

_CALLS: dict[str, tuple[str, Callable[[bytes], Any]]] = {
    name.lower(): (f"/kvd.v1.KV/{name}", getattr(pb, f"{name}Response").FromString)
    for name in ("Get", "Put", "Delete", "Increment", "Write", "Batch", "Transact", "Read", "Scan")
}
_CALLS["snapshot"] = "/kvd.v1.KV/Snapshot", pb.SnapshotResponse.FromString
_CALLS["read_events"] = "/kvd.v1.KV/ReadEvents", pb.ReadEventsResponse.FromString
_CALLS["trim_events"] = "/kvd.v1.KV/TrimEvents", pb.TrimEventsResponse.FromString
_CALLS["get_ring"] = "/kvd.v1.Cluster/GetRing", cluster_pb2.GetRingResponse.FromString
_ONLY_UNARY = frozenset({"snapshot", "get_ring"})
_NO_ID_YET = RequestId(0, 0)  # Of a write until its first attempt.


class Verdict(NamedTuple):
    """What follows from the end of an attempt."""

    error: Error | None = None
    """None if the attempt was answered, or if nothing was sent and no node has failed."""
    pause: float = 0
    """The seconds before the next attempt."""
    is_broken: bool = False
    """The connection must be replaced."""
    feedback: Feedback = "none"


_ANSWERED, _NOT_SENT = Verdict(feedback="answered"), Verdict()


class Caller:
    def __init__(self, settings: Settings, runtime: Runtime, on_attempt: OnAttempt | None) -> None:
        refuse_async("give a plain function", on_attempt=on_attempt)
        self.settings = settings
        self.runtime = runtime
        self.closed = runtime.signal()
        self.guard = ClusterGuard(settings, runtime)
        self.hot_keys = HotKeys()
        self.hot_ranges = HotKeys()
        self.long_first_pages_until = -math.inf
        self._members = Members(settings)
        self.on_attempt = on_attempt
        self._has_warned = False
        self._answer_time = 0.5  # The shortest recent one, which tells how far away the nodes are.
        self._begin()

    def after_fork(self) -> None:
        """A shared client number would answer one process with the results of another."""
        nodes, was_closed = self.nodes, self.closed.is_set
        self.closed = self.runtime.signal()
        self._begin()
        self.nodes.has_connected = nodes.has_connected
        if was_closed:
            self.close()

    def close(self) -> None:
        self.closed.set()
        self.nodes.close()
        self.watch_nodes.close()

    def timeout(self, given: Seconds | None) -> float:
        return self.settings.timeout if given is None else to_timeout(given)

    def warn_if_never_connected(self, waiter: str, cause: Error) -> None:
        """A wrong endpoint looks like an outage, so a long wait must not be silent about it."""
        if not (self._has_warned or self.nodes.has_connected or self.watch_nodes.has_connected):
            self._has_warned = True
            log.warning(
                "%s waits, and has never reached a node: %s; check the endpoints", waiter, cause
            )

    def read(
        self, kind: str, request: Any, timeout: Seconds | None, *, alone: bool = False
    ) -> Steps[Any]:
        """An operation that goes `alone` does not take the shared pipeline."""
        self.runtime.notice_fork()
        return self.run(Operation(kind, request, self.timeout(timeout), alone))

    async def write(
        self,
        kind: str,
        request: Any,
        timeout: Seconds | None,
        request_id: str | None = None,
        *,
        alone: bool = False,
    ) -> Any:
        """`alone` is as in `read`."""
        self.runtime.notice_fork()
        operation = Operation(kind, request, self.timeout(timeout), alone)
        operation.write_bytes = request.ByteSize()
        if request_id is not None:
            operation.write, operation.is_repeated = RequestId.parse(request_id), True
            return await self.run(operation)
        ids = self.ids
        operation.write = _NO_ID_YET
        try:
            response = await self.run(operation)
        except BaseException as error:
            is_known = isinstance(error, Error) and not isinstance(error, OutcomeUnknownError)
            (ids.finish if is_known else ids.abandon)(operation.write)
            raise
        ids.finish(operation.write)
        return response

    async def run(self, operation: Operation) -> Any:
        """Makes attempts until one is answered, and returns its response."""
        # One stream of large messages saves Python more than the hop to the owner.
        is_routed = operation.kind in OF_ONE_KEY and (operation.shared or not self.nodes.is_busy())
        route = operation.request.key if is_routed else b""
        if operation.kind in OF_ONE_LOG:
            route = operation.request.log
        while True:
            nodes = self.nodes
            connection = self._next_node(operation) if operation.retry else nodes.acquire((), route)
            if connection is None:
                pause = operation.failed().begin_again(has_connected=nodes.has_connected)
                await self.pause_or_give_up(operation, pause)
                continue
            response: Any = None
            verdict, slot, began = _NOT_SENT, None, now()
            try:
                if operation.write_bytes > SMALL_WRITE_BYTES:
                    slot = Slot(operation.write_bytes, operation.deadline, self.runtime.signal())
                if slot is None or await self._await_slot(operation, connection, slot):
                    began = now() if slot else began
                    if self.needs_greeting(operation, connection):
                        await self.greet(operation, connection)
                    response, verdict = await self._attempt(operation, connection), _ANSWERED
            except (NoGreetingError, CallError) as cause:
                verdict = self.judge(operation, connection, cause)
            finally:
                # This comes first, so that a waiting write cannot use a broken connection.
                nodes.release(connection, is_broken=verdict.is_broken)
                if slot:
                    connection.window.leave(slot, verdict.feedback, now())
            if self.on_attempt and (verdict.error or verdict is _ANSWERED):
                await self.report(operation, connection, began, verdict.error)
            if verdict is _ANSWERED:
                if operation.needs_majority():
                    nodes.on_served(connection, response.served if is_routed else None)
                return response
            await self.pause_or_give_up(operation, verdict.pause)

    def needs_greeting(self, operation: Operation, connection: Connection) -> bool:
        """Whether a `Ping` must come first, to check the node or to fetch a recent base."""
        if not connection.is_greeted:
            return True
        return operation.needs_base() and now() - connection.base_at > _BASE_GOOD_FOR

    async def greet(self, operation: Operation, connection: Connection) -> None:
        patience = operation.retry.patience if operation.retry else 1
        await self.nodes.greet(connection, HANDSHAKE * patience, operation.deadline)

    def silence_limit(self, connection: Connection, factor: int = 1) -> float:
        """Returns for how long the node may be silent before an attempt is given up."""
        usual, delay = self._answer_time, connection.window.delay()
        return SILENCE * factor + 2 * (usual if usual > delay else delay)

    def note_answer_time(self, took: float) -> None:
        known = self._answer_time
        self._answer_time = took if took < known else known + (took - known) / 16

    def judge(
        self, operation: Operation, connection: Connection, cause: NoGreetingError | CallError
    ) -> Verdict:
        """Records a failed attempt in the operation, and avoids its node if that is called for."""
        if isinstance(cause, DisconnectedError):
            return Verdict(is_broken=True)
        retry, address = operation.failed(), connection.address
        if isinstance(cause, NoGreetingError):
            retry.on_unreachable(address, str(cause), cause.refusal)
            why = cause.refusal or UnreachableError(f"{address} {cause}")
            return Verdict(why, is_broken=connection.failure is not None)
        error = translate(cause, address, writes=operation.writes())
        if isinstance(error, RefusedError) and error.reason == "BASE_TOO_OLD":
            connection.base_at -= _BASE_GOOD_FOR
        timed_out = cause.code == StatusCode.DEADLINE_EXCEEDED
        pause = retry.on_error(error, address, timed_out=timed_out)
        if cause.was_shed():
            return Verdict(error, retry.back_off(), feedback="congested")
        if connection.is_silent or error.reason in CANNOT_SERVE:
            self.nodes.avoid(address)
        is_broken = connection.is_silent if timed_out else error.reason is None
        is_congested = isinstance(error, OutcomeUnknownError) or error.reason == "OVERLOADED"
        return Verdict(error, pause, is_broken, "congested" if is_congested else "none")

    async def report(
        self, operation: Operation, connection: Connection, began: float, error: Error | None
    ) -> None:
        """Tells the program's hook of an attempt that has ended."""
        if self.on_attempt:
            await tell(self.on_attempt, operation.count_attempt(connection.address, began, error))

    async def pause_or_give_up(self, operation: Operation, pause: float) -> None:
        retry = operation.failed()
        if pause and retry.may_go_on(operation.deadline - now() - pause):
            await self.closed.wait(pause)
            pause = 0
        if not retry.may_go_on(operation.deadline - now() - pause):
            raise retry.conclude()
        if self.closed.is_set and retry.is_unanswered:
            retry.is_over = True
            raise retry.conclude()

    def _begin(self) -> None:
        shared = self.settings, self.runtime, self.guard, self._members
        self.nodes = Nodes(*shared)
        self.watch_nodes = Nodes(*shared, _WATCHES_PER_CONNECTION)
        self.discovery = Discovery(self.nodes, self.runtime, self.closed)
        self.watch_discovery = Discovery(self.watch_nodes, self.runtime, self.closed)
        self.lock_queues = LockQueues()
        self.snapshot_keeper = SnapshotKeeper(self.runtime, self.closed)
        self.ids = RequestIds()

    def _next_node(self, operation: Operation) -> Connection | None:
        retry = operation.failed()
        try:
            return self.nodes.acquire(retry.passed_over)
        except ValueError:  # The client was closed meanwhile.
            if not retry.is_unanswered:
                raise
            retry.is_over = True
            raise retry.conclude() from None

    async def _await_slot(self, operation: Operation, connection: Connection, slot: Slot) -> bool:
        """Returns whether to send the write. Its time may run out, or its node may fail."""
        if not connection.is_greeted:
            await self.greet(operation, connection)
        is_unanswered = operation.retry is not None and operation.retry.is_unanswered
        connection.window.enter(slot, now(), is_unanswered=is_unanswered)
        if slot.admitted_at is not None:
            return True
        while not slot.admitted.is_set and (left := operation.deadline - now()) > 0:
            await slot.admitted.wait(min(left, 3600))
        retry = operation.failed()
        if retry.may_go_on(operation.deadline - now()):
            return self.nodes.is_open(connection)
        retry.not_sent_to = connection.address
        return False

    async def _attempt(self, operation: Operation, connection: Connection) -> Any:
        if operation.write:
            self._identify(operation, operation.write, connection)
        slowness, patience = (
            operation.slowness(),
            operation.retry.patience if operation.retry else 1,
        )
        began, limit = now(), self.silence_limit(connection, slowness * patience)
        try:
            if operation.alone or (len(connection.users) == 1 and not operation.shared):
                response = await _call_alone(operation, connection, limit)
            else:
                answered = self.runtime.signal()
                response = await connection.pipeline().call(
                    operation.kind, operation.request, answered, limit, operation.deadline
                )
        except CallError as status:
            connection.on_status(status, began, limit, operation.deadline)
            raise
        if slowness == 1:
            self.note_answer_time(now() - began)
        return response

    def _identify(self, operation: Operation, write: RequestId, connection: Connection) -> None:
        """Puts the id of a write into its request. The first attempt draws it."""
        needs_base = operation.needs_base()
        if write is _NO_ID_YET:
            write = operation.write = self.ids.begin()
            if operation.retry:
                operation.retry.write = write
        if needs_base:
            write.base = connection.base
        sent = operation.request.request_id
        sent.client, sent.sequence = write.client, write.sequence
        sent.done_below, sent.base = write.done_below, write.base


async def _call_alone(operation: Operation, connection: Connection, limit: float) -> Any:
    kind, request, link = operation.kind, operation.request, connection.link
    left = operation.deadline - now()
    try:
        if left > limit + EXCHANGE_OVERRUN and _may_take_a_stream(operation):
            encode = partial(pipeline.encode, kind, request, 0, limit)
            message = link.exchange(encode, limit, operation.writes())
            if message is not None:
                answer = pb.PipelineResponse.FromString(message).answers[0]
                return pipeline.response_of(kind, answer)
        method, parse = _CALLS[kind]
        return parse(await link.call(method, request.SerializeToString(), min(limit, left)))
    except DecodeError, IndexError:
        raise CallError.unreadable() from None


def _may_take_a_stream(operation: Operation) -> bool:
    """After a failure, an operation makes unary calls, which ask the least of a proxy."""
    if operation.retry or operation.kind in _ONLY_UNARY:
        return False
    return operation.write_bytes <= _MOST_EXCHANGED_BYTES
