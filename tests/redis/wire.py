"""A small client for RESP, and a cluster whose nodes have the port for Redis clients.

Needs tests/support in PYTHONPATH. The programs are KVD_BIN, and the kvctl beside it.
"""

import contextlib
import os
import re
import signal
import socket
import ssl
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator, NamedTuple

from cluster import PATIENCE, Cluster, Port, await_that, fetch

ROOT = Path(__file__).resolve().parents[2]
KVD = Path(os.environ.get("KVD_BIN", ROOT / "build/release/bin/kvd")).resolve()
KVCTL = Path(os.environ.get("KVCTL_BIN", KVD.with_name("kvctl")))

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


class RespCluster(Cluster):
    """Has the name `demo`. `settings` are sections of its file, such as `resp:` and `tls:`."""

    def __init__(self, folder: Path, nodes: tuple[str, ...] = ("n1", "n2", "n3"),
                 partitions: int = 16, settings: str = "") -> None:
        super().__init__(folder, nodes, "demo", partitions)
        self._resp = {node: Port() for node in nodes}
        self._base = self._file.read_text(encoding="utf-8")
        for node in nodes:
            entry = f"name: {node}, "
            self._base = self._base.replace(entry, f'{entry}resp_listen: "{self.resp(node)}", ')
        self._file.write_text(f"{self._base}{settings}\n", encoding="utf-8")

    def resp(self, node: str) -> str:
        """As HOST:PORT."""
        return self._resp[node].address

    def start_all(self, kvd: Path = KVD) -> None:
        """Waits until they are ready. If they do not get so, none is left running."""
        try:
            for node in self.nodes:
                self.start(node, kvd)
            await_that("all nodes are ready", self._is_ready_or_raises)
        except BaseException:
            self.end()
            raise

    def _is_ready_or_raises(self) -> bool:
        for node, process in self._running.items():
            if process.poll() is not None:
                raise RuntimeError(f"{node} has ended:\n{self.log(node)}")
        return self.is_ready()

    @contextlib.contextmanager
    def killed(self, node: str) -> Iterator[None]:
        self.kill(node)
        try:
            yield
        finally:
            self.start(node, KVD)
            self._await_return(node)

    def _await_return(self, node: str) -> None:
        await_that(f"{node} is back", lambda: self.is_ready() and answers(self.resp(node)))

    def reload(self, settings: str) -> None:
        """Replaces the settings. Running nodes apply them a moment later."""
        self._file.write_text(f"{self._base}{settings}\n", encoding="utf-8")
        for node in self._running:
            self.signal(node, signal.SIGHUP)

    def signal(self, node: str, number: int) -> None:
        self._running[node].send_signal(number)

    def log(self, node: str) -> str:
        return (self._folder / f"{node}.log").read_text(encoding="utf-8", errors="replace")

    def metric(self, node: str, name: str) -> float:
        """`name` includes the labels. NaN if the node does not show it."""
        page = fetch(self.http(node), "/metrics") or ""
        found = re.search(rf"^{name} (\S+)$", page, re.MULTILINE)
        return float(found[1] if found else "nan")

    def stored_parts(self) -> float:
        """Of all replicas together, with those in drafts and in the trash."""
        return sum(self.metric(node, f"kvd_storage_{name}")
                   for node in self.nodes for name in ("parts", "trash_parts"))

    def peak_bytes(self, node: str) -> int:
        """The most memory that the process has had."""
        status = Path(f"/proc/{self._running[node].pid}/status").read_text(encoding="utf-8")
        (kib,) = re.findall(r"^VmHWM:\s*(\d+) kB$", status, re.MULTILINE)
        return int(kib) << 10
