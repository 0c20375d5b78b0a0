"""A small client for RESP, the protocol of the port for Redis clients."""

import contextlib
import re
import socket
import ssl
from dataclasses import dataclass
from typing import Any, NamedTuple

from .waiting import PATIENCE

Word = bytes | str | int


@dataclass(frozen=True)
class Error:
    """An error reply. It is returned like any other."""

    line: str

    @property
    def code(self) -> str:
        return self.line.split(" ", 1)[0]


class Typed(NamedTuple):
    """A reply that only RESP3 has. `kind` is its first byte. A map's value is a list of pairs."""

    kind: str
    value: Any


def encode(*words: Word) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%b\r\n" % (len(p), p) for p in parts)


class Client:
    """One connection. A status is a str, a bulk string is bytes. It never repeats a command."""

    def __init__(self, address: str, tls: ssl.SSLContext | None = None) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self._input = self.socket.makefile("rb")

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._input.close()
        self.socket.close()

    def __call__(self, *words: Word) -> Any:
        return self.pipeline(words)[0]

    def pipeline(self, *commands: tuple[Word, ...]) -> list[Any]:
        self.socket.sendall(b"".join(encode(*words) for words in commands))
        return [self.read() for _ in commands]

    def read(self) -> Any:
        """The next reply. Raises an OSError if the connection ends before it is whole."""
        line = self._input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the node has closed the connection")
        kind, text = line[:1], line[1:-2].decode(errors="replace")
        if kind in b"+-":
            return text if kind == b"+" else Error(text)
        if kind == b"_":
            return None
        if kind in b",#(":
            return Typed(kind.decode(), text)
        number = int(text)
        if kind == b":":
            return number
        if number < 0:
            return self.null(kind)
        if kind == b"%":
            return Typed("%", [[self.read(), self.read()] for _ in range(number)])
        if kind in b"*~>":
            items = [self.read() for _ in range(number)]
            return items if kind == b"*" else Typed(kind.decode(), items)
        bulk = self._input.read(number + 2)
        if len(bulk) < number + 2:
            raise ConnectionError("the node has closed the connection within a reply")
        return bulk[:-2]

    def null(self, kind: bytes) -> Any:
        """What stands for RESP2's null string and null array."""
        return None

    def info(self) -> dict[str, str]:
        return dict(re.findall(r"^(\w+):(.*)\r$", self("info", "everything").decode(), re.M))

    def read_to_end(self) -> list[Any]:
        """All replies until the node closes the connection."""
        replies = []
        try:
            while True:
                replies.append(self.read())
        except (ConnectionError, ssl.SSLError):
            return replies


def answers(address: str) -> bool:
    with contextlib.suppress(ConnectionError), Client(address) as client:
        return client("ping") == "PONG"
    return False
