"""The cluster of a soak test, and what happens to it."""

import itertools
import random
import re
import signal
import ssl
import threading
from pathlib import Path

from cluster import PATIENCE
from fixtures import TLS_FILES, issue
from harness import Harness
from wire import KVD, Client

STEADY = "n1"  # It has no faults, so its leaks add up. All clients talk to it.
FOUNDERS = (STEADY, "n2", "n3", "n4", "n5")
JOINER = "n6"


class Nodes(Harness):
    def __init__(self, folder: Path) -> None:
        everyone = (*FOUNDERS, JOINER)
        issue(folder, "admin", "soak")
        for node in everyone:
            issue(folder, "node", node)
        super().__init__(folder, everyone, 256,
                         f"tls: {{ mode: mutual, {TLS_FILES.format(folder)} }}\n"
                         "storage: { block_cache: 16MiB, write_buffer: 8MiB }")
        self._with_everyone = self._file.read_text(encoding="utf-8")
        self._list(FOUNDERS)
        self._tls = ssl.create_default_context(cafile=folder / "ca.pem")
        self._tls.load_cert_chain(folder / "soak.pem", folder / "soak.key")

    def _list(self, nodes: tuple[str, ...]) -> None:
        self.nodes = nodes
        text = re.sub(r"  - \{ name: (\w+),.*\n", lambda line: line[0] if line[1] in nodes else "",
                      self._with_everyone)
        self._file.write_text(text, encoding="utf-8")

    def connect(self) -> Client:
        return Client(self.resp(STEADY), self._tls)

    def _kvctl_options(self) -> str:
        return f"-e {self.endpoints(STEADY)} --cacert ca.pem --cert soak.pem --key soak.key"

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

    def disturb(self, every: float, stop: threading.Event) -> None:
        """The members change first, so that the later quarters of a run can be compared."""
        self.replace_a_founder()
        for node, fault in zip(itertools.cycle(self.nodes[1:]),
                               itertools.cycle(("kill", "freeze", "stop"))):
            if stop.wait(every):
                return
            outage = random.uniform(0, every / 3)
            if fault == "freeze":
                self.send_signal(node, signal.SIGSTOP)
                stop.wait(outage)
                self.send_signal(node, signal.SIGCONT)
            else:
                (self.kill if fault == "kill" else self.stop)(node)
                stop.wait(outage)
                self.start(node, KVD)
            self.await_health(f"{node} is back from a {fault} of {outage:.1f} s")
