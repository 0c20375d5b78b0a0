"""A TCP relay before a node, which can lose what passes it."""

import contextlib
import socket
import threading
from dataclasses import dataclass, field

from harness import Port


def _pair(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


def _shut(end: socket.socket) -> None:
    with contextlib.suppress(OSError):
        end.shutdown(socket.SHUT_RDWR)


@dataclass(frozen=True)
class Loss:
    """What a connection loses. Its receiver does not learn of a close either."""

    requests: bool = False
    answers: bool = False


NOTHING = Loss()
ANSWERS = Loss(answers=True)
EVERYTHING = Loss(requests=True, answers=True)


@dataclass(eq=False)
class _Link:
    loss: Loss
    flows: threading.Event
    ends: list[socket.socket] = field(default_factory=list)


class Relay:
    """The first `dead_connections` are accepted and never answered, as by a balancer."""

    def __init__(self, target: str, dead_connections: int = 0) -> None:
        self._port = Port()
        self.address = self._port.address
        self.connections = 0
        self.flows = threading.Event()  # While it is clear, bytes wait in the relay.
        self.flows.set()
        self._target = target
        self._dead_connections = dead_connections
        self._lock = threading.Lock()
        self._links: set[_Link] = set()
        self._loss = NOTHING  # Of new connections.
        self._listener: socket.socket | None = None
        self.heal()

    def lose(self, loss: Loss, new_connections_too: bool = True) -> None:
        with self._lock:
            self._loss = loss if new_connections_too else NOTHING
            for link in self._links:
                link.loss = loss

    def heal(self) -> None:
        """Listens, and closes the connections that have lost bytes."""
        with self._lock:
            self._loss = NOTHING
            for end in (end for link in self._links if link.loss != NOTHING for end in link.ends):
                _shut(end)
            if self._listener is None:
                self._listener = socket.create_server(_pair(self.address))
                threading.Thread(target=self._accept, args=[self._listener], daemon=True).start()

    def lead_to(self, target: str) -> None:
        """Ends all connections. New ones go to `target`."""
        with self._lock:
            self._target = target
            for end in (end for link in self._links for end in link.ends):
                _shut(end)

    def close(self) -> None:
        """Ends all connections, and refuses new ones until heal()."""
        with self._lock:
            if self._listener is not None:
                _shut(self._listener)
                self._listener = None
            for end in (end for link in self._links for end in link.ends):
                _shut(end)

    def _accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError), listener:
            while True:
                client, _ = listener.accept()
                with self._lock:
                    self.connections += 1
                    is_dead = self.connections <= self._dead_connections
                    link = _Link(EVERYTHING if is_dead else self._loss, self.flows, [client])
                    self._links.add(link)
                    if self._listener is not listener:
                        _shut(client)
                threading.Thread(target=self._serve, args=[link], daemon=True).start()

    def _serve(self, link: _Link) -> None:
        client = link.ends[0]
        with contextlib.suppress(OSError), client, \
                socket.create_connection(_pair(self._target)) as node:
            link.ends.append(node)
            for end in link.ends:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            back = threading.Thread(target=_pump, args=[link, node, client, "answers"], daemon=True)
            back.start()
            _pump(link, client, node, "requests")
            _shut(node)
            back.join()
        with self._lock:
            self._links.remove(link)


def _pump(link: _Link, source: socket.socket, sink: socket.socket, direction: str) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            link.flows.wait()
            if not getattr(link.loss, direction):
                sink.sendall(data)
    if not getattr(link.loss, direction):
        _shut(sink)
