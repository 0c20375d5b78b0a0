"""A cluster of real processes on loopback, for checks in Python.

Ports are of the kernel's choice. Each process may be of another build: whoever starts a node says
which.
"""

import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Callable

PATIENCE = 120  # Seconds. Machines that run checks are busy.


class Port:
    """Nobody else gets it while this lives, and whoever sets SO_REUSEADDR can listen on it."""

    def __init__(self, number: int = 0) -> None:
        self._socket = socket.socket()
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._socket.bind(("127.0.0.1", number))
        self.number: int = self._socket.getsockname()[1]
        self.address = f"127.0.0.1:{self.number}"


def fetch(address: str, path: str) -> str | None:
    """None: nobody answers with 200."""
    try:
        with urllib.request.urlopen(f"http://{address}{path}", timeout=10) as answer:
            return answer.read().decode()
    except (urllib.error.URLError, ConnectionError, TimeoutError):
        return None


def await_that(what: str, holds: Callable[[], Any], timeout: float = PATIENCE) -> None:
    """Asks until it is so."""
    started = time.monotonic()
    while not holds():
        if time.monotonic() - started > timeout:
            sys.exit(f"not so after {timeout} s: {what}")
        time.sleep(0.1)
    print(f"{time.monotonic() - started:5.1f} s  {what}", flush=True)


class Cluster:
    """Its processes end with the check: with end(), or when one is told to before."""

    def __init__(self, folder: Path, nodes: tuple[str, ...], name: str, partitions: int,
                 first_index: int = 0, settings: str = "", drain_delay: str = "0s") -> None:
        self.nodes = nodes
        self._folder = folder
        self._drain_delay = drain_delay
        self._file = folder / "cluster.yaml"
        self._ports = {node: [self._reserve_port() for _ in range(3)] for node in nodes}
        self._running: dict[str, subprocess.Popen] = {}
        more = f", first_index: {first_index}" if first_index else ""
        self._head = ["version: 1", f"cluster: {{ name: {name}, partitions: {partitions}{more} }}",
                      settings, "nodes:"]
        self.write_file(dict.fromkeys(nodes, ""))

    def _reserve_port(self) -> Port:
        return Port()

    def write_file(self, listed: dict[str, str]) -> None:
        """Lists these nodes, each with the address that it tells clients; "": where it listens."""
        lines = list(self._head)
        for node, address in listed.items():
            client, peer, http = self._ports[node]
            listen = f', listen: "{client.address}"' if address else ""
            lines.append(f'  - {{ name: {node}, address: "{address or client.address}"{listen}, '
                         f'peer_address: "{peer.address}", http_listen: "{http.address}" }}')
        lines.append(f"defaults: {{ data_dir: '{self._folder}/${{node}}' }}")
        lines.append(f"timeouts: {{ drain_delay: {self._drain_delay} }}")
        self._file.write_text("\n".join(lines) + "\n", encoding="utf-8")

    def endpoints(self, *nodes: str) -> str:
        """As kvctl's --endpoints: of these nodes, or of all."""
        return ",".join(self._ports[node][0].address for node in nodes or self.nodes)

    def http(self, node: str) -> str:
        return self._ports[node][2].address

    def data_dir(self, node: str) -> Path:
        return self._folder / node

    def start(self, node: str, kvd: Path) -> None:
        with open(self._folder / f"{node}.log", "ab") as log:
            self._running[node] = subprocess.Popen(
                [kvd, "--config", self._file, "--node", node], stdout=log, stderr=log)

    def stop(self, node: str) -> None:
        """As an operator does; whoever does not end with 0 fails the check."""
        process = self._running.pop(node)
        process.terminate()
        if process.wait(PATIENCE) != 0:
            sys.exit(f"{node} was told to stop, and ended with {process.returncode}")

    def kill(self, node: str) -> None:
        process = self._running.pop(node)
        process.send_signal(signal.SIGKILL)
        process.wait()

    def is_running(self, node: str) -> bool:
        return node in self._running

    def pid(self, node: str) -> int:
        return self._running[node].pid

    def send_signal(self, node: str, number: int) -> None:
        self._running[node].send_signal(number)

    def wipe(self, node: str) -> None:
        """Its machine gets a new disk."""
        self.kill(node)
        shutil.rmtree(self.data_dir(node))

    def is_ready(self) -> bool:
        """Every node says that the next one of a rolling restart may be stopped."""
        return all(fetch(self.http(node), "/readyz") for node in self.nodes)

    def start_and_wait(self, kvd: Path) -> None:
        """Starts all nodes, and waits until they are ready."""
        for node in self.nodes:
            self.start(node, kvd)
        await_that("all nodes are ready", self.is_ready)

    def end(self) -> None:
        for node in list(self._running):
            self.kill(node)

    def show_logs(self) -> None:
        """The end of each, for whoever reads why a check failed."""
        for log in sorted(self._folder.glob("*.log")):
            print(f"---- {log.name}\n{log.read_text(encoding='utf-8', errors='replace')[-5000:]}")
