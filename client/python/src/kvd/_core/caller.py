"""Runs an operation to its end: attempts at one node after another, under one deadline."""

import time
from collections.abc import Callable
from typing import Any

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..errors import Error, OutcomeUnknownError, RefusedError, UnreachableError
from ..results import Attempt
from ..v1 import cluster_pb2
from ..v1 import kv_pb2 as pb
from .arguments import Seconds, to_timeout
from .callbacks import log, refuse_async, tell
from .cluster_guard import ClusterGuard
from .discovery import Discovery
from .hot_keys import HotKeys
from .lock_queues import LockQueues
from .members import Members
from .nodes import HANDSHAKE, Connection, Nodes, NoGreetingError
from .request_ids import RequestId, RequestIds
from .retry import Retry
from .runtime import CallError, DisconnectedError, Runtime, Steps, now
from .settings import Settings
from .snapshot_keeper import SnapshotKeeper
from .status import CANNOT_SERVE, translate
from .window import SMALL_WRITE_BYTES, Feedback, Slot

OnAttempt = Callable[[Attempt], object]

_SILENCE = 0.3
_PAGE_FACTOR = 5
_PAGE_KEYS = 1000  # A read of more keys takes as long as a page.
_RESERVATION_FACTOR = 10
_BASE_GOOD_FOR = 10.0
_WATCHES_PER_CONNECTION = 1000  # A node takes 1024 calls at a time on one.

_CALLS: dict[str, tuple[str, Callable[[bytes], Any]]] = {
    name.lower(): (f"/kvd.v1.KV/{name}", getattr(pb, f"{name}Response").FromString)
    for name in ("Get", "Put", "Delete", "Increment", "Write", "Batch", "Transact", "Read", "Scan")
}
_CALLS["snapshot"] = "/kvd.v1.KV/Snapshot", pb.SnapshotResponse.FromString
_CALLS["read_events"] = "/kvd.v1.KV/ReadEvents", pb.ReadEventsResponse.FromString
_CALLS["trim_events"] = "/kvd.v1.KV/TrimEvents", pb.TrimEventsResponse.FromString
_CALLS["get_ring"] = "/kvd.v1.Cluster/GetRing", cluster_pb2.GetRingResponse.FromString
_OF_ONE_LOG = frozenset({"read_events", "trim_events"})
_AS_SLOW_AS_A_PAGE = _OF_ONE_LOG | {"scan", "snapshot"}
_NEVER_PIPELINED = _AS_SLOW_AS_A_PAGE | {"get_ring"}  # A page would hold up others.
_OF_ONE_KEY = frozenset({"get", "put", "delete", "increment", "write"})
_NO_ID_YET = RequestId(0, 0)  # Of a write until its first attempt.


class Operation:
    """A request on its way. `kind` names its field in a `Pipeline` operation."""

    __slots__ = (
        "alone",
        "attempts",
        "deadline",
        "is_repeated",
        "kind",
        "request",
        "retry",
        "shared",
        "timeout",
        "write",
        "write_bytes",
    )

    def __init__(self, kind: str, request: Any, timeout: float, shared: bool) -> None:
        self.kind = kind
        self.request = request
        self.timeout = timeout
        self.deadline = now() + timeout
        self.shared = shared
        self.alone = kind in _NEVER_PIPELINED
        self.attempts = 0
        self.write: RequestId | None = None
        self.write_bytes = 0
        self.is_repeated = False
        self.retry: Retry | None = None

    def failed(self) -> Retry:
        if self.retry is None:
            self.retry = Retry(self.timeout, self.write, sent_before=self.is_repeated)
        return self.retry

    def count_attempt(self, address: str, began: float, error: Error | None) -> Attempt:
        self.attempts += 1
        name = self.request.write.WhichOneof("action") if self.kind == "write" else self.kind
        took = now() - began
        return Attempt(name, address, self.attempts, time.time() - took, took, error)

    def slowness(self) -> int:
        """The factor on the silence that ends an attempt."""
        if self.kind == "read" and self.request.reserve:
            return _RESERVATION_FACTOR
        if self.kind == "read" and (self.request.snapshot or len(self.request.keys) > _PAGE_KEYS):
            return _PAGE_FACTOR
        return _PAGE_FACTOR if self.kind in _AS_SLOW_AS_A_PAGE else 1

    def writes(self) -> bool:
        """A trim is repeated like a read and has no request id, but its outcome can be unknown."""
        return self.write is not None or self.kind == "trim_events"

    def needs_majority(self) -> bool:
        if self.kind in ("get", "scan"):
            return bool(self.request.consistency != pb.CONSISTENCY_STALE)
        return self.kind != "get_ring"

    def needs_base(self) -> bool:
        if self.write is None or self.write.base or self.is_repeated:
            return False
        return not (self.retry and self.retry.is_unanswered)


class Caller:
    def __init__(self, settings: Settings, runtime: Runtime, on_attempt: OnAttempt | None) -> None:
        refuse_async("give a plain function", on_attempt=on_attempt)
        self.settings = settings
        self.runtime = runtime
        self.closed = runtime.signal()
        self.guard = ClusterGuard(settings, runtime)
        self.hot_keys = HotKeys()
        self.hot_ranges = HotKeys()
        self._members = Members(settings)
        self._on_attempt = on_attempt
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

    async def read(
        self,
        kind: str,
        request: Any,
        timeout: Seconds | None,
        *,
        shared: bool = False,
        alone: bool = False,
    ) -> Any:
        """`shared` says that more operations follow, so that even the first takes the pipeline.

        An operation that goes `alone` takes no pipeline.
        """
        self.runtime.notice_fork()
        operation = Operation(kind, request, self.timeout(timeout), shared)
        operation.alone |= alone
        return await self._run(operation)

    async def write(
        self,
        kind: str,
        request: Any,
        timeout: Seconds | None,
        request_id: str | None = None,
        *,
        shared: bool = False,
        alone: bool = False,
    ) -> Any:
        """`shared` and `alone` are as in `read`."""
        self.runtime.notice_fork()
        operation = Operation(kind, request, self.timeout(timeout), shared)
        operation.write_bytes, operation.alone = request.ByteSize(), alone
        if request_id is not None:
            operation.write, operation.is_repeated = RequestId.parse(request_id), True
            return await self._run(operation)
        ids = self._ids
        operation.write = _NO_ID_YET
        try:
            response = await self._run(operation)
        except BaseException as error:
            is_known = isinstance(error, Error) and not isinstance(error, OutcomeUnknownError)
            (ids.finish if is_known else ids.abandon)(operation.write)
            raise
        ids.finish(operation.write)
        return response

    def _begin(self) -> None:
        shared = self.settings, self.runtime, self.guard, self._members
        self.nodes = Nodes(*shared)
        self.watch_nodes = Nodes(*shared, _WATCHES_PER_CONNECTION)
        self.discovery = Discovery(self.nodes, self.runtime, self.closed)
        self.watch_discovery = Discovery(self.watch_nodes, self.runtime, self.closed)
        self.lock_queues = LockQueues()
        self.snapshot_keeper = SnapshotKeeper(self.runtime, self.closed)
        self._ids = RequestIds()

    async def _run(self, operation: Operation) -> Any:
        key = operation.request.key if operation.kind in _OF_ONE_KEY else b""
        if not operation.shared and self.nodes.is_busy():
            key = b""  # One stream of large messages saves Python more than the hop to the owner.
        route = operation.request.log if operation.kind in _OF_ONE_LOG else key
        while True:
            nodes, retry = self.nodes, operation.retry
            try:
                connection = nodes.acquire(retry.passed_over) if retry else nodes.acquire((), route)
            except ValueError:  # The client was closed meanwhile.
                if retry is None or not retry.is_unanswered:
                    raise
                retry.is_over = True
                raise retry.conclude() from None
            if connection is None:
                pause = operation.failed().begin_again(has_connected=nodes.has_connected)
            else:
                response, pause = await self._try_at(nodes, connection, operation)
                if response is not None:
                    if operation.needs_majority():
                        nodes.on_served(connection, response.served if key else None)
                    return response
            await self._pause_or_give_up(operation, pause)

    async def _try_at(
        self, nodes: Nodes, connection: Connection, operation: Operation
    ) -> tuple[Any, float]:
        """Returns the response, or None and the pause before the next attempt."""
        response, pause, is_broken, slot = None, 0.0, False, None
        feedback: Feedback = "none"
        error: Error | None = None
        began = now()
        try:
            if operation.write_bytes > SMALL_WRITE_BYTES:
                slot = Slot(operation.write_bytes, operation.deadline, self.runtime.signal())
                if not await self._await_slot(operation, connection, slot):
                    return None, 0
                began = now()
            response, feedback = await self._attempt(operation, connection), "answered"
        except DisconnectedError:
            is_broken = True
            return None, 0
        except NoGreetingError as why:
            error = why.refusal or UnreachableError(f"{connection.address} {why}")
            is_broken = connection.failure is not None
            operation.failed().on_unreachable(connection.address, str(why), why.refusal)
        except CallError as status:
            error = translate(status, connection.address, writes=operation.writes())
            pause, is_broken, feedback = self._on_status(operation, connection, status, error)
        finally:
            nodes.release(connection, is_broken=is_broken)  # Before a waiting write can use it.
            if slot:
                connection.window.leave(slot, feedback, now())
        if self._on_attempt:
            await tell(self._on_attempt, operation.count_attempt(connection.address, began, error))
        return response, pause

    async def _await_slot(self, operation: Operation, connection: Connection, slot: Slot) -> bool:
        """Returns whether to send the write. Its time may run out, or its node may fail."""
        if not connection.is_greeted:
            await self._greet(operation, connection)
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

    async def _greet(self, operation: Operation, connection: Connection) -> None:
        patience = operation.retry.patience if operation.retry else 1
        await self.nodes.greet(connection, HANDSHAKE * patience, operation.deadline)

    async def _attempt(self, operation: Operation, connection: Connection) -> Any:
        patience = operation.retry.patience if operation.retry else 1
        needs_base = operation.needs_base()
        if not connection.is_greeted or (needs_base and _is_base_old(connection)):
            await self._greet(operation, connection)
        if operation.write is _NO_ID_YET:
            operation.write = self._ids.begin()
            if operation.retry:
                operation.retry.write = operation.write
        if write := operation.write:
            if needs_base:
                write.base = connection.base
            sent = operation.request.request_id
            sent.client, sent.sequence = write.client, write.sequence
            sent.done_below, sent.base = write.done_below, write.base
        usual = max(self._answer_time, connection.window.delay())
        slowness = operation.slowness()
        began, limit = now(), _SILENCE * slowness * patience + 2 * usual
        try:
            response = await self._send(operation, connection, limit)
        except CallError as status:
            if status.code == StatusCode.DEADLINE_EXCEEDED and not status.details:
                connection.on_timeout(began, limit, operation.deadline)
            raise
        if slowness == 1:
            took, known = now() - began, self._answer_time
            self._answer_time = min(took, known + (took - known) / 16)
        return response

    def _send(self, operation: Operation, connection: Connection, limit: float) -> Steps[Any]:
        if operation.alone or (len(connection.users) == 1 and not operation.shared):
            return _call_alone(operation, connection, limit)
        return connection.pipeline().call(
            operation.kind, operation.request, self.runtime.signal(), limit, operation.deadline
        )

    def _on_status(
        self, operation: Operation, connection: Connection, status: CallError, error: Error
    ) -> tuple[float, bool, Feedback]:
        """Returns the next pause, whether the connection is broken, and what the window learns."""
        if isinstance(error, RefusedError) and error.reason == "BASE_TOO_OLD":
            connection.base_at -= _BASE_GOOD_FOR
        timed_out = status.code == StatusCode.DEADLINE_EXCEEDED
        pause = operation.failed().on_error(error, connection.address, timed_out=timed_out)
        if status.was_shed():
            return operation.failed().back_off(), False, "congested"
        if connection.is_silent or error.reason in CANNOT_SERVE:
            self.nodes.avoid(connection.address)
        is_broken = connection.is_silent if timed_out else error.reason is None
        is_congested = isinstance(error, OutcomeUnknownError) or error.reason == "OVERLOADED"
        return pause, is_broken, "congested" if is_congested else "none"

    async def _pause_or_give_up(self, operation: Operation, pause: float) -> None:
        retry = operation.failed()
        if pause and retry.may_go_on(operation.deadline - now() - pause):
            await self.closed.wait(pause)
            pause = 0
        if not retry.may_go_on(operation.deadline - now() - pause):
            raise retry.conclude()
        if self.closed.is_set and retry.is_unanswered:
            retry.is_over = True
            raise retry.conclude()


def _is_base_old(connection: Connection) -> bool:
    return now() - connection.base_at > _BASE_GOOD_FOR


async def _call_alone(operation: Operation, connection: Connection, limit: float) -> Any:
    method, parse = _CALLS[operation.kind]
    seconds = min(limit, operation.deadline - now())
    answer = await connection.link.call(method, operation.request.SerializeToString(), seconds)
    try:
        return parse(answer)
    except DecodeError:
        raise CallError(StatusCode.INTERNAL, "its answer cannot be read") from None
