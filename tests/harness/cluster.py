"""A cluster of real processes on loopback, for checks in Python.

Ports are of the kernel's choice. Each process may be of another build: whoever starts a node says
which.
"""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from collections import defaultdict
from pathlib import Path
from typing import Iterator

from .programs import KVD, cpu_seconds
from .resp import answers
from .waiting import PATIENCE, await_that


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


class Cluster:
    """Its processes end with the check: with end(), or when one is told to before.

    `settings` are sections of its file, such as `resp:` and `tls:`.
    """

    def __init__(self, folder: Path, nodes: tuple[str, ...], name: str, partitions: int,
                 first_index: int = 0, settings: str = "", drain_delay: str = "0s") -> None:
        self.nodes = nodes
        self.environment: dict[str, dict[str, str]] = {}  # Added when that node starts.
        self._folder = folder
        self._drain_delay = drain_delay
        self._settings = settings
        self.file = folder / "cluster.yaml"
        self._ports = {node: [self._reserve_port() for _ in range(3)] for node in nodes}
        self._running: dict[str, subprocess.Popen] = {}
        more = f", first_index: {first_index}" if first_index else ""
        self._head = ["version: 1", f"cluster: {{ name: {name}, partitions: {partitions}{more} }}"]
        self.write_file(dict.fromkeys(nodes, ""))

    def _reserve_port(self) -> Port:
        return Port()

    def _entry(self, node: str) -> dict[str, str]:
        """The node's keys in the file, except for its name."""
        client, peer, http = (port.address for port in self._ports[node])
        return {"address": client, "peer_address": peer, "http_listen": http}

    def _own_sections(self) -> list[str]:
        """The sections of the file that `settings` therefore cannot have."""
        return [f"defaults: {{ data_dir: '{self._folder}/${{node}}' }}",
                f"timeouts: {{ drain_delay: {self._drain_delay} }}"]

    def write_file(self, listed: dict[str, str]) -> None:
        """Lists these nodes, each with the address that it tells clients; "": where it listens."""
        self._listed = listed
        lines = [*self._head, "nodes:"]
        for node, address in listed.items():
            entry = self._entry(node)
            if address:
                entry |= {"address": address, "listen": entry["address"]}
            keys = ", ".join(f'{key}: "{value}"' for key, value in entry.items())
            lines.append(f"  - {{ name: {node}, {keys} }}")
        lines += [*self._own_sections(), self._settings]
        # The file is replaced atomically, because a node may be reading it to start or to reload.
        new_file = self.file.with_suffix(".new")
        new_file.write_text("\n".join(lines) + "\n", encoding="utf-8")
        new_file.replace(self.file)

    def reload(self, settings: str) -> None:
        """Replaces the settings. Running nodes apply them a moment later."""
        self._settings = settings
        self.write_file(self._listed)
        for node in self._running:
            self.send_signal(node, signal.SIGHUP)

    def endpoints(self, *nodes: str) -> str:
        """As kvctl's --endpoints: of these nodes, or of all."""
        return ",".join(self._ports[node][0].address for node in nodes or self.nodes)

    def peer_address(self, node: str) -> str:
        return self._ports[node][1].address

    def http(self, node: str) -> str:
        return self._ports[node][2].address

    def data_dir(self, node: str) -> Path:
        return self._folder / node

    def notes_dir(self, node: str) -> Path:
        """A node that is killed would leave its notes of pops in /dev/shm."""
        return self._folder / f"{node}.notes"

    def _command(self, node: str, kvd: Path) -> list[str | Path]:
        return [kvd, "--config", self.file, "--node", node]

    def start(self, node: str, kvd: Path = KVD) -> None:
        environment = os.environ | {"KVD_NOTES_DIR": str(self.notes_dir(node))}
        environment |= self.environment.get(node, {})
        with open(self._folder / f"{node}.log", "ab") as log:
            self._running[node] = subprocess.Popen(
                self._command(node, kvd), env=environment, stdout=log, stderr=log)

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

    def end(self) -> None:
        for node in list(self._running):
            self.kill(node)

    def log(self, node: str) -> str:
        return (self._folder / f"{node}.log").read_text(encoding="utf-8", errors="replace")

    def metric(self, node: str, name: str) -> float:
        """`name` includes the labels. NaN if the node does not show it."""
        page = fetch(self.http(node), "/metrics") or ""
        found = re.search(rf"^{name} (\S+)$", page, re.MULTILINE)
        return float(found[1] if found else "nan")

    def peak_bytes(self, node: str) -> int:
        """The most memory that the process has had."""
        status = Path(f"/proc/{self._running[node].pid}/status").read_text(encoding="utf-8")
        (kib,) = re.findall(r"^VmHWM:\s*(\d+) kB$", status, re.MULTILINE)
        return int(kib) << 10

    def cpu_seconds(self, *nodes: str) -> float:
        """Of these nodes, or of all that run, since they were started."""
        return cpu_seconds(*map(self.pid, nodes or self._running))

    def show_logs(self) -> None:
        """The end of each, for whoever reads why a check failed."""
        for log in sorted(self._folder.glob("*.log")):
            print(f"---- {log.name}\n{log.read_text(encoding='utf-8', errors='replace')[-5000:]}")


class RespCluster(Cluster):
    """The usual cluster. It has the name `demo`, and its nodes have the port for Redis clients."""

    def __init__(self, folder: Path, nodes: tuple[str, ...] = ("n1", "n2", "n3"),
                 partitions: int = 16, settings: str = "") -> None:
        self._resp: dict[str, Port] = defaultdict(Port)
        super().__init__(folder, nodes, "demo", partitions, settings=settings)

    def _entry(self, node: str) -> dict[str, str]:
        return {"resp_listen": self.resp(node)} | super()._entry(node)

    def resp(self, node: str) -> str:
        """As HOST:PORT."""
        return self._resp[node].address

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

    def stored_parts(self) -> float:
        """Of all replicas together, with those in drafts and in the trash."""
        return sum(self.metric(node, f"kvd_storage_{name}")
                   for node in self.nodes for name in ("parts", "trash_parts"))
