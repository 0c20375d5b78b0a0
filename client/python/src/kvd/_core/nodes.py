"""Chooses the node for a call, and keeps one connection to each. Thread-safe.

To use an open connection takes no lock. A thread that has waited for a lock holds it while it
waits for the interpreter, so once one thread waits, all others queue up at every call.
"""

import contextlib
import math
import weakref
from collections.abc import Container
from contextlib import AbstractContextManager

from google.protobuf.message import DecodeError
from grpc import StatusCode

from ..errors import RefusedError
from ..v1 import cluster_pb2
from ..v1 import kv_pb2 as pb
from .cluster_guard import ClusterGuard, ping
from .members import Members
from .pipeline import Pipeline
from .routes import Routes
from .runtime import CallError, DisconnectedError, Link, Runtime, Signal, now
from .settings import Settings
from .status import why_no_greeting
from .window import SendWindow

HANDSHAKE = 0.5

_LEFT_ALONE = 1.0  # How long an address that made no connection is skipped while another works.
_RING_GOOD_FOR = 60.0
_LOOK_EVERY = 5.0  # At an endpoint without a connection, which may be the owner of keys.
_LOOK_FOR = 1.0
_MOST_UNATTENDED_PATIENCE = 4  # A fork waits for a Ping.
_BUSY_USERS = 4
_BUSY_SILENCE = 0.03  # Calls also pile up at a node that hangs.


class NoGreetingError(Exception):
    """No node of the cluster answered the `Ping` on a connection. The message says why."""

    def __init__(self, why: RefusedError | str) -> None:
        super().__init__(str(why))
        self.refusal = why if isinstance(why, RefusedError) else None


class Connection:
    def __init__(
        self, address: str, link: Link, window: SendWindow, mutex: AbstractContextManager[object]
    ) -> None:
        self.address = address
        self.link = link
        self.window = window
        self.cluster_id = b""
        self.node: tuple[bytes, str] | None = None
        """The id of the cluster and the name of the node, if it is an endpoint."""
        self.users: list[None] = []
        """One item for each. Unlike a number, a list is changed in one step."""
        self.is_greeted = False
        self.greeting: Signal | None = None
        self.failure: RefusedError | str | None = None
        self.base = 0
        self.base_at = -math.inf
        self.owes_since = math.inf
        """When the oldest attempt began that has timed out since the node last served one."""
        self.is_silent = False
        self.shared_stream: Pipeline | None = None
        self._mutex = mutex
        weakref.finalize(self, link.abandon).atexit = False

    def on_status(self, status: CallError, began: float, limit: float, deadline: float) -> None:
        """Notes a failed attempt. The silence adds up over those with less time than `limit`."""
        if status.code == StatusCode.DEADLINE_EXCEEDED and not status.details:
            self.owes_since = min(self.owes_since, began)
            self.is_silent |= began + limit < deadline or self.owes_since + limit <= now()

    def pipeline(self) -> Pipeline:
        if (running := self.shared_stream) and not running.end:
            return running
        with self._mutex:
            if self.shared_stream is None or self.shared_stream.end:
                self.shared_stream = Pipeline(self.link)
            return self.shared_stream


class Nodes:
    def __init__(
        self,
        settings: Settings,
        runtime: Runtime,
        guard: ClusterGuard,
        members: Members,
        most_users: float = math.inf,
    ) -> None:
        self.has_connected = False
        self.routes = Routes(cluster_pb2.GetRingResponse())
        self._settings = settings
        self._runtime = runtime
        self._guard = guard
        self._members = members
        self._most_users = most_users
        self._mutex = runtime.mutex
        self._current = settings.endpoints[0]
        self._open: dict[str, Connection] = {}
        self._windows: dict[str, SendWindow] = {}
        self._retired: set[Connection] = set()
        self._failed_at: dict[str, float] = {}
        # tests/clients/rules.md has the rule, under "Avoiding a node".
        self._avoided: dict[str, float] = {}
        self._silent_greetings: dict[str, int] = {}
        self._learned_at = -math.inf
        self._looked_at = -math.inf
        self._is_closed = False

    def is_busy(self) -> bool:
        """Whether calls that name no key share a stream that is answering."""
        current = self._open.get(self._current)
        if current is None or len(current.users) < _BUSY_USERS or current.shared_stream is None:
            return False
        return now() - current.shared_stream.heard_at < _BUSY_SILENCE

    def acquire_ready(self, key: bytes, passed_over: Container[str] = ()) -> Connection | None:
        """Like `acquire`, but only if the first choice is connected, greeted and not avoided."""
        usual = (key and self._find_owner(key)) or self._open.get(self._current)
        if usual is None or not usual.is_greeted:
            return None
        if usual.address in passed_over or usual.address in self._avoided:
            return None
        return usual if self._join(usual) else None

    def acquire(self, passed_over: Container[str], key: bytes = b"") -> Connection | None:
        """Returns a connection to give to `release`, or None if all nodes are passed over.

        It leads to the owner of `key`, if that is an endpoint that is connected.
        """
        if usual := self.acquire_ready(key, passed_over):
            return usual
        with self._mutex:
            while not self._is_closed:
                address = self._choose(passed_over)
                if address is None:
                    return None
                if address not in self._open:
                    self._open[address] = self._connect(address)
                if self._join(connection := self._open[address]):
                    return connection
            raise ValueError("the client is closed; open a new one")

    def avoid(self, address: str) -> None:
        self._avoided[address] = self._failed_at[address] = now()

    def on_served(self, connection: Connection, served: pb.Served | None) -> None:
        """Not for a stale read, which any replica answers in its own name."""
        connection.owes_since = math.inf
        if served:
            self.routes.learn(served)
        if self._avoided:
            self._avoided.pop(connection.address, None)
            if served and (owner := self._connection_to(served.owner)):
                self._avoided.pop(owner.address, None)

    def patience_with(self, address: str) -> int:
        """Doubles with each greeting in a row that timed out. A name may be slow to resolve."""
        return 1 << min(self._silent_greetings.get(address, 0), 4)

    def is_open(self, connection: Connection) -> bool:
        return (
            self._open.get(connection.address) is connection
            and not connection.link.is_closed
            and self._guard.is_current(connection.cluster_id)
        )

    def release(self, connection: Connection, *, is_broken: bool = False) -> None:
        """A broken connection gets no further users, and is closed when its last one is done."""
        connection.users.pop()
        if is_broken or self._open.get(connection.address) is not connection:
            with self._mutex:
                self._retire(connection)

    async def greet(self, connection: Connection, seconds: float, until: float = math.inf) -> None:
        """Makes sure that a node is there, and fetches a base. Concurrent callers share one Ping.

        A failure proves that nothing else was sent, which the failure of a write could not.
        The Ping goes on after `until`, or callers with short timeouts could never connect.
        """
        left = until - now()
        with self._mutex:
            greeting, is_mine = connection.greeting, connection.greeting is None
            if greeting is None:
                greeting = connection.greeting = self._runtime.signal()
        if is_mine and seconds <= left:
            await self._greet(connection, seconds, greeting)
        elif is_mine:
            connection.users.append(None)
            self._runtime.spawn(self._greet_unattended(connection, seconds, greeting))
        if not (greeting.is_set or await greeting.wait(min(seconds, left))) or connection.failure:
            self._failed_at[connection.address] = now()
            raise NoGreetingError(connection.failure or "no answer")
        if not connection.is_greeted:  # The caller that sent the Ping was cancelled.
            await self.greet(connection, seconds, until)

    async def learn(self, link: Link, seconds: float) -> None:
        """Asks for the ring. Raises only `DisconnectedError`."""
        try:
            answer = await link.call("/kvd.v1.Cluster/GetRing", b"", seconds)
            ring = cluster_pb2.GetRingResponse.FromString(answer)
        except DisconnectedError:
            raise
        except CallError, DecodeError:
            return  # The known addresses will do.
        self._members.learn(ring)
        self.routes, self._learned_at = Routes(ring), now()

    def close(self) -> None:
        with self._mutex:
            self._is_closed = True
            for connection in [*self._open.values(), *self._retired]:
                connection.link.close()

    async def _greet(self, connection: Connection, seconds: float, greeting: Signal) -> None:
        try:
            connection.failure = connection.failure or await self._ping(connection, seconds)
            before = self._silent_greetings.pop(connection.address, 0)
            if connection.failure == "no answer":
                self._silent_greetings[connection.address] = before + 1
        finally:
            connection.greeting = None
            greeting.set()

    async def _greet_unattended(
        self, connection: Connection, seconds: float, greeting: Signal
    ) -> None:
        patience = min(self.patience_with(connection.address), _MOST_UNATTENDED_PATIENCE)
        is_broken = True
        try:
            with contextlib.suppress(DisconnectedError):
                await self._greet(connection, max(seconds, patience * HANDSHAKE), greeting)
                is_broken = connection.failure is not None
        finally:
            self.release(connection, is_broken=is_broken)

    def _forget_former_members(self) -> None:
        """A node that has left keeps its connection for as long as that is in use."""
        wanted = {self._current, *self._settings.endpoints, *self._members.addresses()}
        for connection in self._open.copy().values():
            if connection.users:
                wanted.add(connection.address)
            elif connection.address not in wanted:
                self._retire(connection)
        for by_address in self._windows, self._failed_at, self._avoided, self._silent_greetings:
            for address in by_address.copy().keys() - wanted:
                by_address.pop(address, None)

    def _connect(self, address: str) -> Connection:
        self._forget_former_members()
        link = self._runtime.link(address, self._settings.credentials())
        window = self._windows.setdefault(address, SendWindow())
        return Connection(address, link, window, self._mutex)

    def _join(self, connection: Connection) -> bool:
        """The user is counted before the look at `_open`: `_retire` sees it, or is seen by it."""
        is_closed = self._is_closed or connection.link.is_closed
        connection.users.append(None)
        is_open = not is_closed and self._open.get(connection.address) is connection
        is_open = is_open and self._guard.is_current(connection.cluster_id)
        if is_open and len(connection.users) <= self._most_users:
            return True
        self.release(connection, is_broken=True)
        self._looked_at = -math.inf
        return False

    def _find_owner(self, key: bytes) -> Connection | None:
        """Never waits, but connects to the other endpoints for later calls."""
        if len(self._settings.endpoints) == 1 or not (owner := self.routes.owner_of(key)):
            return None
        if connection := self._connection_to(owner):
            return connection
        self._look_at(self._settings.endpoints, _LOOK_EVERY)
        return None

    def _connection_to(self, name: str) -> Connection | None:
        node = self.routes.cluster_id, name
        for connection in self._open.copy().values():
            if connection.node == node:
                return connection
        return None

    def _look_at(self, addresses: list[str], every: float) -> None:
        if now() >= self._looked_at + every and not self._is_closed:
            self._looked_at = now()
            for address in dict.fromkeys(addresses):
                if address not in self._open:
                    self._runtime.spawn(self._look(address))

    async def _look(self, address: str) -> None:
        """Callers get the connection only after a node of this cluster has answered on it."""
        with self._mutex:
            if self._is_closed:
                return
            connection = self._connect(address)
            connection.users.append(None)
            self._retired.add(connection)
        try:
            await self._ping(connection, _LOOK_FOR, is_spare=True)
        finally:
            with self._mutex:
                if connection.is_greeted and address not in self._open:
                    self._retired.remove(connection)
                    self._open[address] = connection
                self.release(connection)

    def _choose(self, passed_over: Container[str]) -> str | None:
        """If all connected nodes are avoided, it connects to the others for later calls."""
        working = [address for address, each in self._open.items() if each.is_greeted]
        working.sort(key=lambda each: (self._avoided.get(each, -math.inf), each != self._current))
        others = [*self._settings.endpoints, *self._members.addresses()]
        others.sort(key=lambda address: self._failed_at.get(address, -math.inf))
        if working:
            if working[0] in self._avoided:
                self._look_at(others, _LOOK_FOR)
            others = [a for a in others if now() - self._failed_at.get(a, -math.inf) > _LEFT_ALONE]
        for address in working + others:
            if address not in passed_over:
                self._current = address
                return address
        return None

    def _retire(self, connection: Connection) -> None:
        if self._open.get(connection.address) is connection:
            del self._open[connection.address]
        if connection.users:
            self._retired.add(connection)
        else:
            self._retired.discard(connection)
            connection.link.close()

    async def _ping(
        self, connection: Connection, seconds: float, *, is_spare: bool = False
    ) -> RefusedError | str | None:
        """Returns why the connection is of no use, if so. A spare one must not change the ring."""
        began = now()
        try:
            node = await ping(connection.link, seconds)
        except DisconnectedError:
            raise  # The node has not failed, so a new connection may work at once.
        except CallError as status:
            return why_no_greeting(status, tls=self._settings.tls)
        except DecodeError:
            return "does not answer like kvd"
        if why := self._guard.why_not(connection.address, node, may_follow=not is_spare):
            self.has_connected |= not node.cluster_id  # Calls wait for the founding.
            return why
        connection.cluster_id = node.cluster_id
        is_ring_old = now() - self._learned_at > _RING_GOOD_FOR
        if not is_spare and (is_ring_old or not connection.is_greeted):
            with contextlib.suppress(DisconnectedError):
                await self.learn(connection.link, began + seconds - now())
        if node.base:  # Otherwise it is still joining.
            connection.base, connection.base_at = node.base, began
        self._failed_at.pop(connection.address, None)
        is_endpoint = connection.address in self._settings.endpoints
        connection.node = (node.cluster_id, node.node) if is_endpoint else None
        connection.is_greeted = self.has_connected = True
        return None
