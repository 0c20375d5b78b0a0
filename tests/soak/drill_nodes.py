"""The cluster of a drill."""

import contextlib
import os
from pathlib import Path
from typing import Callable, Iterator

from base_nodes import BaseNodes
from harness import KVD, PATIENCE, Client, Port, answers, await_that
from units import MIB

NODES = ("n1", "n2", "n3")
PARTITIONS = 16


def write_buffer(size: int) -> int:
    """Below 4 GiB it is less than the default, so that an absence still outlasts many flushes."""
    return min(max(size // 128, MIB), 32 * MIB)


def _settings(size: int, log_retention: int) -> str:
    return (f"storage: {{ write_buffer: {write_buffer(size)}, log_retention: {log_retention} }}\n"
            "rebalance: { max_bytes_per_second: 1GiB }\n"
            "topology: { handback_after: 1s }\n"  # The wait doubles with each outage.
            "resp: { order: per_key }")


class DrillNodes(BaseNodes):
    def __init__(self, folder: Path, size: int, log_retention: int, ports: list[int]) -> None:
        """Data directories remember addresses, so pass the `ports` of an earlier run, if any."""
        self._earlier_ports = iter(ports)
        self.ports: list[int] = []
        self.timeout = 5 * PATIENCE + size // MIB  # Enough to copy everything at 1 MiB/s.
        super().__init__(folder, NODES, PARTITIONS, _settings(size, log_retention))

    def _reserve_port(self) -> Port:
        port = Port(next(self._earlier_ports, 0))
        self.ports.append(port.number)
        return port

    def _kvctl_options(self) -> str:
        return f"-e {self.endpoints()} -t {self.timeout}s"

    def connect(self) -> Client:
        """To the first node that answers."""
        for node in NODES:
            if self.is_running(node) and answers(self.resp(node)):
                return Client(self.resp(node))
        raise ConnectionError("no node answers")

    def peer_ports(self) -> list[int]:
        return [peer.number for _, peer, _ in self._ports.values()]

    def sum_of_others(self, node: str, metric: str) -> float:
        return sum(self.metric(other, metric) for other in NODES if other != node)

    def await_that(self, what: str, holds: Callable[[], bool]) -> None:
        """Raises if a node has ended by itself."""
        def holds_or_raises() -> bool:
            for node, process in self._running.items():
                assert process.poll() is None, f"{node} has ended:\n{self.log(node)[-5000:]}"
            return holds()

        await_that(what, holds_or_raises, self.timeout)

    def await_ready(self) -> None:
        self.await_health("all nodes are ready", self.timeout)
        self.kvctl(f"wait --ready --nodes {len(NODES)}")

    def await_handback(self, node: str) -> None:
        """Asks the others, because a node that has hung may not know what it has lost."""
        self.await_that(f"{node} owns partitions",
                        lambda: self.sum_of_others(node, "kvd_partition_owned") < PARTITIONS)

    def drop_page_cache(self, node: str) -> None:
        """Of a stopped node's files, as a reboot does."""
        for path in filter(Path.is_file, self.data_dir(node).rglob("*")):
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        try:
            for node in NODES:
                self.start(node, KVD)
            self.await_ready()
            yield
            for node in NODES:
                self.stop(node)
        finally:
            self.end()
