"""What a drill measures, and its report."""

import contextlib
import re
import subprocess
import threading
import time
from pathlib import Path
from typing import Callable, Iterator

from drill_nodes import NODES, DrillNodes
from harness.fixtures import meanwhile
from samples import disk_bytes, open_files
from units import MIB


def mib(size: float) -> str:
    return f"{size / MIB:.1f} MiB"


@contextlib.contextmanager
def sampling(sample: Callable[[], object]) -> Iterator[None]:
    """Takes a sample each second, and one at the end."""
    def repeat(stop: threading.Event) -> None:
        while not stop.wait(1):
            sample()

    with meanwhile(repeat):
        yield
    sample()


class Report:
    """A missed bound fails the drill only at its end, so that a long run yields all figures."""

    def __init__(self, file: Path) -> None:
        self.file = file
        self.part = ""
        self.failures: list[str] = []

    def add(self, text: str) -> None:
        line = f"{self.part:8} {text}"
        print(line, flush=True)
        with open(self.file, "a", encoding="utf-8") as file:
            print(line, file=file)

    def fail_if(self, failed: bool, text: str) -> None:
        if failed:
            self.failures.append(f"{self.part}: {text}")
            self.add(f"FAILED: {text}")

    @contextlib.contextmanager
    def timed(self, what: str, size: int = 0) -> Iterator[None]:
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
        rate = f" for {mib(size)}, {mib(size / seconds)}/s" if size else ""
        self.add(f"{what}: {seconds:.1f} s{rate}")


class Peaks:
    """The most that any one node has used, and the most that the whole folder has taken."""

    def __init__(self, nodes: DrillNodes, folder: Path) -> None:
        self._nodes, self._folder = nodes, folder
        self.memory = self.files = self.log = self.disk = self.total_disk = 0

    def sample(self) -> None:
        self.total_disk = max(self.total_disk, disk_bytes(self._folder))
        for node in NODES:
            self.disk = max(self.disk, disk_bytes(self._nodes.data_dir(node)))
            self.log = max(self.log, disk_bytes(self._nodes.data_dir(node) / "log"))
            with contextlib.suppress(KeyError, OSError, ValueError):  # It is down, or just ending.
                self.memory = max(self.memory, self._nodes.peak_bytes(node))
                self.files = max(self.files, open_files(self._nodes.pid(node)))

    def __str__(self) -> str:
        return (f"peaks of a node: memory {mib(self.memory)} since its start, {self.files} open "
                f"files, log {mib(self.log)}, disk {mib(self.disk)}; "
                f"disk in all {mib(self.total_disk)}")


class Traffic:
    """What a node receives from its peers from now on, by the kernel's TCP counters.

    A connection that closes counts as of its last sample.
    """

    def __init__(self, nodes: DrillNodes, node: str) -> None:
        self._nodes, self._node = nodes, node
        self._connections: dict[str, int] = {}
        self._before = self.received = 0
        self.sample()
        self._before, self.received = self.received, 0
        assert self._before, f"ss shows no link of {node}"

    def sample(self) -> None:
        try:
            pid = self._nodes.pid(self._node)
        except KeyError:  # The node is down.
            return
        links = " or ".join(f"sport = :{port} or dport = :{port}"
                            for port in self._nodes.peer_ports())
        table = subprocess.check_output(["ss", "-tinpeHO", links], text=True)
        for inode, count in re.findall(rf"pid={pid},.* ino:(\d+) .*bytes_received:(\d+)", table):
            self._connections[inode] = int(count)
        self.received = sum(self._connections.values()) - self._before
