"""The cluster of a soak test, and what happens to it."""

import contextlib
import signal
import ssl
from functools import partial
from pathlib import Path
from typing import Callable, ContextManager, Iterator, NamedTuple

from base_nodes import BaseNodes
from harness import KVD, PATIENCE, Client
from harness.fixtures import TLS_FILES, issue

STEADY = "n1"  # It runs throughout, so its leaks add up. All clients talk to it.
FOUNDERS = (STEADY, "n2", "n3", "n4", "n5")
JOINER = "n6"
EVERYONE = (*FOUNDERS, JOINER)
PARTITIONS = 256
STORAGE = "storage: { block_cache: 16MiB, write_buffer: 8MiB }"


class Identity(NamedTuple):
    """The files of the clients, relative to the cluster's folder."""

    ca: str
    cert: str
    key: str


class Effect(NamedTuple):
    """What a fault has been seen to do so far."""

    what: str
    measure: Callable[[], int]


class Fault(NamedTuple):
    name: str
    at: Callable[[str], ContextManager[Effect]]  # The node has the fault within the context.
    stretch: int = 1  # It lasts so many times as long as others.


class Nodes(BaseNodes):
    TLS_FILES = TLS_FILES

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, EVERYONE, PARTITIONS,
                         f"tls: {{ mode: mutual, {self.TLS_FILES.format(folder)} }}\n{STORAGE}")
        self._identity = self._set_up()
        self._list(FOUNDERS)
        self._tls = ssl.create_default_context(cafile=folder / self._identity.ca)
        self._tls.load_cert_chain(folder / self._identity.cert, folder / self._identity.key)

    def _set_up(self) -> Identity:
        """Completes the files that the nodes and the clients start with."""
        issue(self._folder, "admin", "soak")
        for node in EVERYONE:
            issue(self._folder, "node", node)
        return Identity("ca.pem", "soak.pem", "soak.key")

    def _list(self, nodes: tuple[str, ...]) -> None:
        self.nodes = nodes
        self.write_file(dict.fromkeys(nodes, ""))

    def connect(self) -> Client:
        return Client(self.resp(STEADY), self._tls)

    def _kvctl_options(self) -> str:
        ca, cert, key = self._identity
        return f"-e {self.endpoints(STEADY)} --cacert {ca} --cert {cert} --key {key}"

    def replace_a_founder(self) -> None:
        self._list((*FOUNDERS, JOINER))
        self.start(JOINER, KVD)
        self.kvctl(f"wait --ready --nodes {len(self.nodes)} -t 10m")
        self.kvctl("jobs --watch -t 10m")
        *staying, leaving = FOUNDERS
        self.kvctl(f"leave {leaving} --yes --wait -t 10m")
        self._running[leaving].wait(PATIENCE)
        del self._running[leaving]
        self._list((*staying, JOINER))
        self.await_health(f"{JOINER} has joined, and {leaving} has left")

    def faults(self) -> list[Fault]:
        return [Fault("kill", partial(self._ended, self.kill)), Fault("freeze", self._frozen),
                Fault("stop", partial(self._ended, self.stop))]

    @contextlib.contextmanager
    def _ended(self, end: Callable[[str], None], node: str) -> Iterator[Effect]:
        process = self._running[node]
        assert process.poll() is None, f"{node} has ended by itself, with {process.returncode}"
        end(node)
        yield Effect("processes ended", lambda: int(process.returncode is not None))
        self.start(node, KVD)

    @contextlib.contextmanager
    def _frozen(self, node: str) -> Iterator[Effect]:
        status = Path(f"/proc/{self.pid(node)}/status")
        self.send_signal(node, signal.SIGSTOP)
        yield Effect("processes frozen", lambda: status.read_bytes().count(b"State:\tT"))
        self.send_signal(node, signal.SIGCONT)
