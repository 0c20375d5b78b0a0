"""Chooses the node for a call, and keeps one connection to each. Thread-safe."""

import contextlib
import math
import weakref
from collections.abc import Container
from contextlib import AbstractContextManager

from google.protobuf.message import DecodeError

from ..v1 import cluster_pb2
from .pipeline import Pipeline
from .routes import Routes
from .runtime import CallError, Link, Runtime, Signal, now
from .settings import Settings
from .status import why_no_greeting

_LEFT_ALONE = 1.0  # How long an address that made no connection is skipped while another works.
_RING_GOOD_FOR = 60.0
_LOOK_EVERY = 5.0  # At an endpoint without a connection, which may be the owner of keys.
_LOOK_FOR = 1.0
_LEVEL_OF_BASES = 5


class NoGreetingError(Exception):
    """No node answered the `Ping` on a connection. The message says why."""


class Connection:
    def __init__(self, address: str, link: Link, mutex: AbstractContextManager[object]) -> None:
        self.address = address
        self.link = link
        self.node: tuple[bytes, str] | None = None
        """The id of the cluster and the name of the node, if it is an endpoint."""
        self.users = 0
        self.is_greeted = False
        self.greeting: Signal | None = None
        self.failure: str | None = None
        self.base = 0
        self.base_at = -math.inf
        self._pipeline: Pipeline | None = None
        self._mutex = mutex
        weakref.finalize(self, link.abandon).atexit = False

    def pipeline(self) -> Pipeline:
        with self._mutex:
            if self._pipeline is None or self._pipeline.end:
                self._pipeline = Pipeline(self.link)
            return self._pipeline


class Nodes:
    def __init__(self, settings: Settings, runtime: Runtime, most_users: float = math.inf) -> None:
        self.has_connected = False
        self.learned: tuple[bytes, list[str]] = (b"", [])
        """The id of the cluster, and the addresses of its nodes."""
        self.routes = Routes(cluster_pb2.GetRingResponse())
        self._settings = settings
        self._runtime = runtime
        self._most_users = most_users
        self._mutex = runtime.mutex
        self._current = settings.endpoints[0]
        self._open: dict[str, Connection] = {}
        self._retired: set[Connection] = set()
        self._failed_at: dict[str, float] = {}
        self._learned_at = -math.inf
        self._look_at = -math.inf
        self._is_closed = False

    def acquire(self, passed_over: Container[str], key: bytes = b"") -> Connection | None:
        """Returns a connection to give to `release`, or None if all nodes are passed over.

        It leads to the owner of `key`, if that is an endpoint that is connected.
        """
        with self._mutex:
            if self._is_closed:
                raise ValueError("the client is closed; open a new one")
            address = (key and self._find_owner(key)) or self._choose(passed_over)
            if address is None:
                return None
            connection = self._open.get(address)
            if connection and (connection.link.is_closed or connection.users >= self._most_users):
                self._retire(connection)
                connection = None
            if connection is None:
                connection = self._open[address] = self._connect(address)
            connection.users += 1
            return connection

    def release(self, connection: Connection, *, is_broken: bool = False) -> None:
        """A broken connection gets no further users, and is closed when its last one is done."""
        with self._mutex:
            connection.users -= 1
            if is_broken or connection in self._retired:
                self._retire(connection)

    async def greet(self, connection: Connection, seconds: float) -> None:
        """Makes sure that a node is there, and fetches a base. Concurrent callers share one Ping.

        A failure proves that nothing else was sent, which the failure of a write could not.
        """
        with self._mutex:
            greeting, is_mine = connection.greeting, connection.greeting is None
            if greeting is None:
                greeting = connection.greeting = self._runtime.signal()
        if is_mine:
            try:
                connection.failure = connection.failure or await self._ping(connection, seconds)
            finally:
                connection.greeting = None
                greeting.set()
        elif not await greeting.wait(seconds):
            raise NoGreetingError("no answer")
        if connection.failure:
            self._failed_at[connection.address] = now()
            raise NoGreetingError(connection.failure)
        if not connection.is_greeted:  # The caller that sent the Ping was cancelled.
            await self.greet(connection, seconds)

    def close(self) -> None:
        with self._mutex:
            self._is_closed = True
            for connection in [*self._open.values(), *self._retired]:
                connection.link.close()

    def _connect(self, address: str) -> Connection:
        link = self._runtime.link(address, self._settings.credentials())
        return Connection(address, link, self._mutex)

    def _find_owner(self, key: bytes) -> str | None:
        """Never waits, but connects to the other endpoints for later calls."""
        if len(self._settings.endpoints) == 1 or not (owner := self.routes.owner_of(key)):
            return None
        for connection in self._open.values():
            if connection.node == (self.learned[0], owner):
                return connection.address
        if now() >= self._look_at:
            self._look_at = now() + _LOOK_EVERY
            for address in self._settings.endpoints:
                if address not in self._open:
                    self._runtime.spawn(self._look(address))
        return None

    async def _look(self, address: str) -> None:
        """Callers get the connection only after a node of this cluster has answered on it."""
        with self._mutex:
            if self._is_closed:
                return
            connection = self._connect(address)
            connection.users = 1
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
        if self._current in self._open and self._current not in passed_over:
            return self._current
        working = [address for address, each in self._open.items() if each.is_greeted]
        others = [*self._settings.endpoints, *self.learned[1]]
        others.sort(key=lambda address: self._failed_at.get(address, -math.inf))
        if working:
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
    ) -> str | None:
        """Returns why the connection is of no use, if so. A spare one must not change the ring."""
        began = now()
        try:
            answer = await connection.link.call("/kvd.v1.Cluster/Ping", b"", seconds)
            node = cluster_pb2.PingResponse.FromString(answer)
        except CallError as status:
            return why_no_greeting(status, tls=self._settings.tls)
        except DecodeError:
            return "does not answer like kvd"
        is_endpoint = connection.address in self._settings.endpoints
        if (is_spare or not is_endpoint) and node.cluster_id != self.learned[0]:
            return "is a node of another cluster"  # The ring's addresses may be those of elsewhere.
        is_ring_old = now() - self._learned_at > _RING_GOOD_FOR
        if not is_spare and (is_ring_old or not connection.is_greeted):
            await self._learn(connection.link, began + seconds - now())
        if node.base or node.feature_level < _LEVEL_OF_BASES:  # Otherwise it is still joining.
            connection.base, connection.base_at = node.base, began
        self._failed_at.pop(connection.address, None)
        connection.node = (node.cluster_id, node.node) if is_endpoint else None
        connection.is_greeted = self.has_connected = True
        return None

    async def _learn(self, link: Link, seconds: float) -> None:
        try:
            answer = await link.call("/kvd.v1.Cluster/GetRing", b"", seconds)
            ring = cluster_pb2.GetRingResponse.FromString(answer)
        except (CallError, DecodeError):
            return  # The endpoints will do.
        addresses = []
        for node in ring.nodes:
            with contextlib.suppress(ValueError):
                addresses.append(self._settings.check(node.address))
        self.learned, self._learned_at = (ring.cluster_id, addresses), now()
        self.routes = Routes(ring)
