"""Follows a prefix or a key from node to node, without a gap."""

import itertools
import math
from collections import deque
from collections.abc import Callable
from typing import Any

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..errors import Error, RefusedError, UnreachableError
from ..results import Event, Update
from ..v1 import kv_pb2 as pb
from . import callbacks
from .arguments import Data, to_bytes, to_key
from .callbacks import log
from .caller import Caller
from .large import LargeEvent, large_value
from .nodes import Connection, Nodes, NoGreetingError
from .open_update import OpenUpdate
from .retry import jitter
from .runtime import CallError, DisconnectedError, Stream, now
from .status import translate
from .watch_filter import WatchFilter, node_token

_SILENCE = 3.0
_LATE = 2.0  # A call that is silent for a second longer than its `progress_ms` does not work.
_HANDSHAKE = 1.0
_REPORT_WITHIN = 5.0
_STEADY_AFTER = 5.0  # A call that lasts so long ends an outage, even if it is still catching up.
_KINDS: dict[int, Any] = {1: "put", 2: "deleted", 3: "expired", 4: "restart"}

next_ticket = itertools.count(1).__next__
"""Returns rising numbers, on any thread. They tell whether a call began after some other step."""


def watch_request(
    prefix: Data = b"",
    key: Data | None = None,
    from_now: bool = False,
    resume: bytes | None = None,
    values: bool = True,
    same_history: bool = False,
    atomic: bool = False,
) -> pb.WatchRequest:
    if key is not None and prefix:
        raise ValueError("watch a prefix or a key, not both")
    request = pb.WatchRequest(
        prefix=to_bytes(prefix, "the prefix"),
        key=None if key is None else to_key(key),
        resume=None if resume is None else to_bytes(resume, "resume"),
        omit_values=not values,
        progress_ms=1000,
        accepts_parts=True,
        strict=same_history,
        atomic=atomic,
    )
    setattr(request, "from", request.FROM_NOW if from_now else request.FROM_STATE)
    return request


def report_interval(caller: Caller) -> float:
    """Returns how long an outage lasts before it is reported, and between two reports."""
    return min(caller.settings.timeout, _REPORT_WITHIN)


def log_error(error: Error) -> None:
    log.warning("a watch cannot follow, and goes on trying: %s", error)


class _Call:
    """One `Watch` call at one node."""

    def __init__(
        self,
        ticket: int,
        nodes: Nodes,
        connection: Connection,
        stream: Stream,
        has_values: bool,
        merges: bool,
    ) -> None:
        self.ticket = ticket
        self.nodes = nodes
        self.connection = connection
        self.stream = stream
        self.began = now()
        self.silence = 0.0  # Only time spent waiting counts, since the consumer may be slow.
        self.late_since = math.inf  # When a silence began that was too long for a working call.
        self.has_caught_up = False
        self._update = OpenUpdate()
        self._has_values = has_values
        self._merges = merges

    async def read(self, seconds: float) -> Update | None:
        began = now()
        try:
            message = await self.stream.read(seconds)
        finally:
            self.silence += now() - began  # Also if the consumer's own timeout ends the wait.
        if self.silence >= _LATE:
            self.late_since = min(self.late_since, now() - self.silence)
        if message is None:
            return None
        self.silence = 0
        try:
            response = pb.WatchResponse.FromString(message)
            self._update.events += _events_of(response, self._has_values)
        except DecodeError, KeyError:
            raise CallError(StatusCode.INTERNAL, "its update cannot be read") from None
        if response.more:
            if self._merges:
                self._update.merge_if_large(len(message))
            return None
        events, self._update = self._update.events, OpenUpdate()
        times_ms = response.times_ms  # Its `items` is written in Python, and is slower.
        times = {partition: times_ms[partition] / 1000 for partition in times_ms}
        return Update(events, response.resume, response.caught_up, response.as_of_ms / 1000, times)


class Session:
    """For one reader. Any thread may call `close` and `replace_call`."""

    def __init__(
        self, caller: Caller, request: pb.WatchRequest, timeout: float, *, strict: bool = False
    ) -> None:
        self.closed = caller.runtime.signal()
        self.ticket = 0
        """The ticket of the call that has delivered the last update."""
        self.downtime = 0.0
        """For how long no call had worked when the last update came. `caught_up` ends that time."""
        self.down_since = math.inf
        self._caller = caller
        self._request = request
        self._merges = request.atomic and not strict
        # A message keeps the memory of every value that it had.
        self._resume = node_token(request.resume)
        self._timeout = timeout
        self._calls: list[_Call] = []  # At most one. Whoever pops it ends it.
        self._call_at = 0.0
        self._most_silence = _SILENCE
        self._end_outage()

    async def next(self, until: float = math.inf) -> Update | None:
        """Returns None at `until`, or when closed.

        Raises a refusal at once, and the cause of an outage each time it has lasted `timeout`.
        The next call goes on behind the last update.
        """
        while not self.closed.is_set and now() < until:
            if call := next(iter(self._calls), None):
                if not self._caller.guard.is_current(call.connection.cluster_id):
                    self.hang_up(is_broken=True)
                elif update := await self._read(call, until):
                    return update
            elif now() < self._call_at:
                await self.closed.wait(min(self._call_at, until) - now())
            else:
                await self._connect(until)
        if self.closed.is_set:
            self.close()  # The first `close` may have come while the call began.
        return None

    def may_pass(self, error: Error) -> bool:
        """Whether another node, or the same one later, may serve the watch."""
        return self._caller.guard.is_worth_waiting(error) or error.reason == "DATA_DAMAGED"

    def hang_up(self, *, is_broken: bool = False) -> None:
        try:
            call = self._calls.pop()
        except IndexError:
            return
        self.down_since = min(self.down_since, call.late_since, now())
        call.stream.cancel()
        call.nodes.release(call.connection, is_broken=is_broken)

    def replace_call(self, ticket: int) -> None:
        """Ends a call that began before the ticket was drawn, so that the reader makes a new one.

        A call that has not caught up goes on, or frequent requests would let no call catch up.
        """
        if any(call.has_caught_up and call.ticket < ticket for call in self._calls.copy()):
            self.hang_up()

    def close(self) -> None:
        self.closed.set()
        self._caller.watch_discovery.discard(self)
        self.hang_up()

    def _end_outage(self) -> None:
        self._outage_since = math.inf
        self._cause: Error | None = None
        self._wrong_cluster: Error | None = None
        self._too_old: Error | None = None
        self._has_called = False  # Whether a call has failed in this round over the nodes.
        self._passed_over: set[str] = set()
        self._pause = 0.0

    def _end_round(self) -> None:
        self._passed_over.clear()
        self._pause = min(max(2 * self._pause, 0.05), 1)
        self._call_at = now() + self._pause * jitter(0.5, 1)
        refusal = (None if self._has_called else self._too_old) or self._wrong_cluster
        self._too_old, self._wrong_cluster, self._has_called = None, None, False
        if refusal and not self.may_pass(refusal):
            raise refusal
        if self._cause and self._timeout > _REPORT_WITHIN:
            self._caller.warn_if_never_connected("a watch", self._cause)

    def _encode_request(self) -> bytes:
        request = pb.WatchRequest()
        request.CopyFrom(self._request)
        request.resume = self._resume
        return request.SerializeToString()

    async def _connect(self, until: float) -> None:
        self._caller.runtime.notice_fork()
        nodes = self._caller.watch_nodes
        connection = nodes.acquire(self._passed_over)
        if connection is None:
            return self._end_round()
        try:
            if not connection.is_greeted:
                seconds = _HANDSHAKE * nodes.patience_with(connection.address)
                await nodes.greet(connection, max(min(seconds, until - now()), _HANDSHAKE))
            ticket = next_ticket()
            stream = connection.link.stream("/kvd.v1.KV/Watch", self._encode_request())
        except BaseException as why:
            is_lost = isinstance(why, DisconnectedError)
            nodes.release(connection, is_broken=is_lost or connection.failure is not None)
            if is_lost:
                return None
            if not isinstance(why, (NoGreetingError, CallError)):
                raise
            refusal = why.refusal if isinstance(why, NoGreetingError) else None
            if refusal and refusal.reason == "NODE_TOO_OLD":  # Another node may be upgraded.
                self._too_old = refusal
                return self._passed_over.add(connection.address)
            error = refusal or UnreachableError(f"no endpoint answered: {connection.address} {why}")
        else:
            has_values = not self._request.omit_values
            call = _Call(ticket, nodes, connection, stream, has_values, self._merges)
            self._calls.append(call)
            return self._caller.watch_discovery.add(self)
        self._on_failure(error, connection.address, silence=0)

    async def _read(self, call: _Call, until: float) -> Update | None:
        try:
            update = await call.read(min(until - now(), self._most_silence - call.silence))
            if call.silence >= self._most_silence:
                # The limit doubles, because a large update on a slow link looks like silence too.
                self._most_silence = min(2 * self._most_silence, 16 * _SILENCE)
                raise CallError(StatusCode.DEADLINE_EXCEEDED, "no answer")
        except CallError as status:
            error = translate(status, call.connection.address, writes=False)
        else:
            if update:
                self._on_update(call, update)
            return update
        if call in self._calls:  # Otherwise it was ended on purpose, and its node has not failed.
            self.hang_up(is_broken=error.reason is None)
            self._has_called = True
            if not self.closed.is_set:
                self._on_failure(error, call.connection.address, call.silence)
        return None

    def _on_update(self, call: _Call, update: Update) -> None:
        self._resume, self._most_silence, self.ticket = update.resume, _SILENCE, call.ticket
        self.downtime = max(0, now() - min(self.down_since, call.late_since))
        if update.caught_up:
            self.down_since = call.late_since = math.inf
            call.has_caught_up = True
        if update.caught_up or now() - call.began > _STEADY_AFTER:
            self._end_outage()

    def _on_failure(self, error: Error, address: str, silence: float) -> None:
        self._passed_over.add(address)
        if error.reason == "WRONG_CLUSTER":
            self._wrong_cluster = error  # Other nodes are still to be tried.
        elif not self.may_pass(error):
            raise error
        self._outage_since = min(self._outage_since, now() - silence)
        if error.reason or not self._cause or not self._cause.reason:
            self._cause = error
        if now() - self._outage_since >= self._timeout:
            cause, self._cause, self._outage_since = self._cause, None, now()
            raise cause


class BaseWatch:
    """A session that reports outages instead of raising them, and filters its updates."""

    def __init__(
        self,
        caller: Caller,
        request: pb.WatchRequest,
        on_outage: Callable[[Error], object] | None,
        *,
        strict: bool,
        restarts: bool,
    ) -> None:
        self._session = Session(caller, request, report_interval(caller), strict=strict)
        self._filter = WatchFilter(request, strict=strict, restarts=restarts)
        self._refusal: RefusedError | None = None  # The filter's error, which ends the watch.
        self._on_outage = on_outage or log_error
        self._needs_start = getattr(request, "from") == request.FROM_NOW and not request.resume
        self._updates: deque[Update] = deque()
        self._events: deque[Event] = deque()

    def close(self) -> None:
        """Ends the watch, and the loop over it."""
        self._session.close()

    async def _start(self) -> None:
        try:
            while update := await self._fetch():
                self._updates.append(update)
                if update.caught_up or not self._needs_start:
                    return
        except BaseException:
            self._session.hang_up()
            raise

    async def _next_update(self) -> Update | None:
        if self._updates and not self._session.closed.is_set:
            return self._updates.popleft()
        return await self._fetch()

    async def _next_event(self) -> Event | None:
        while not self._events and (update := await self._next_update()):
            self._events += update.events
        return None if self._session.closed.is_set else self._events.popleft()

    async def _fetch(self) -> Update | None:
        if self._refusal and not self._session.closed.is_set:
            raise self._refusal  # The session is behind the refused update, and would skip it.
        update = await self._outlast_outages()
        try:
            if update:
                self._filter.apply(update)
        except RefusedError as refusal:
            self._refusal = refusal
            self._session.hang_up()
            raise
        return update

    async def _outlast_outages(self) -> Update | None:
        while True:
            try:
                return await self._session.next()
            except Error as error:
                if not self._session.may_pass(error):
                    raise
                await callbacks.call(self._on_outage, error)


def _events_of(response: pb.WatchResponse, has_values: bool) -> list[Event]:
    events = []
    for event in response.events:
        kind, has_parts = _KINDS[event.kind], event.has_parts
        is_large = has_parts and has_values
        events.append(
            (LargeEvent if is_large else Event)(
                kind,
                event.key,
                large_value(event.key, event.version) if is_large else event.value,
                event.version,
                event.expires_at_ms / 1000 or None,
                event.partition,
                event.catching_up,
                event.end if kind == "restart" else b"",
                has_parts,
                event.renewal,
            )
        )
    return events
