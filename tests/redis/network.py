"""A cluster in which a node can be cut off from the others, while clients still reach it.

The nodes reach each other through relays in this process, so no root is needed. A relay holds back
the bytes of a link that is cut, as TCP does while packets are lost.
"""

import contextlib
import os
import socket
import threading
from collections import defaultdict
from pathlib import Path
from typing import Any, Iterator

from harness import Port, RespCluster


def _inodes_of_caller(accepted: socket.socket) -> set[str]:
    ends = [f":{address[1]:04X}" for address in (accepted.getpeername(), accepted.getsockname())]
    rows = (line.split() for table in Path("/proc/self/net").glob("tcp*")
            for line in table.read_text().splitlines())
    return {f"socket:[{row[9]}]" for row in rows if [row[1][-5:], row[2][-5:]] == ends}


def _open_files(pid: int) -> Iterator[str]:
    with contextlib.suppress(OSError):
        for link in Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                yield os.readlink(link)


def _in_thread(work: Any, *arguments: Any) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


class RelayedCluster(RespCluster):
    def __init__(self, *arguments: Any, **options: Any) -> None:
        self._relays: dict[str, socket.socket] = defaultdict(
            lambda: socket.create_server(("127.0.0.1", 0)))
        super().__init__(*arguments, **options)
        self._is_linked = {node: threading.Event() for node in self.nodes}
        for node in self.nodes:
            self._is_linked[node].set()
            _in_thread(self._accept, self._relays[node], node)

    def _entry(self, node: str) -> dict[str, str]:
        entry = super()._entry(node)
        return entry | {"peer_address": f"127.0.0.1:{self._relays[node].getsockname()[1]}",
                        "peer_listen": entry["peer_address"]}

    @contextlib.contextmanager
    def cut_off(self, node: str) -> Iterator[None]:
        self._is_linked[node].clear()
        try:
            yield
        finally:
            self._is_linked[node].set()
            self._await_return(node)

    def _accept(self, listener: socket.socket, node: str) -> None:
        while True:
            _in_thread(self._relay, listener.accept()[0], node)

    def _caller(self, accepted: socket.socket) -> str:
        inodes = _inodes_of_caller(accepted)
        for node, process in list(self._running.items()):
            if inodes.intersection(_open_files(process.pid)):
                return node
        raise ConnectionError("the calling node has left")

    def _relay(self, accepted: socket.socket, node: str) -> None:
        host, port = self._ports[node][1].address.split(":")
        with accepted, contextlib.suppress(OSError):
            with socket.create_connection((host, int(port))) as onward:
                ends = (self._caller(accepted), node)
                back = _in_thread(self._copy, onward, accepted, ends)
                self._copy(accepted, onward, ends)
                back.join()

    def _copy(self, source: socket.socket, sink: socket.socket, ends: tuple[str, str]) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while piece := source.recv(1 << 16):
                self._await_link(ends)
                sink.sendall(piece)
        self._await_link(ends)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def _await_link(self, ends: tuple[str, str]) -> None:
        for node in ends:
            self._is_linked[node].wait()


class SentinelCluster(RelayedCluster):
    """Its nodes have a sentinel_listen too."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self._sentinels: dict[str, Port] = defaultdict(Port)
        super().__init__(*arguments, **options)

    def _entry(self, node: str) -> dict[str, str]:
        return super()._entry(node) | {"sentinel_listen": self.sentinel(node)}

    def sentinel(self, node: str) -> str:
        return self._sentinels[node].address
