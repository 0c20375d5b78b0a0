"""The cluster of a soak test with a host for each node, whose links and files can fail."""

import contextlib
import os
import random
import subprocess
from functools import partial
from pathlib import Path
from typing import Iterator

from harness import KVCTL, ROOT
from harness.disk import LOG, READ, SYNC, TABLES, Disk
from harness.fixtures import KVCTL_TLS_FILES
from harness.hosts import ClusterOnHosts, Network, host_name, on_host
from harness.isolation import SCRATCH
from harness.programs import compile_c
from nodes import EVERYONE, Effect, Fault, Identity, Nodes

CPUS = 16
RESP_PORT = 6379


class NodesOnHosts(ClusterOnHosts, Nodes):
    """Only for a function that run_isolated() runs."""

    TLS_FILES = KVCTL_TLS_FILES

    def __init__(self, folder: Path) -> None:
        self._network = Network(EVERYONE)
        self._disks = {node: Disk(SCRATCH) for node in EVERYONE}
        super().__init__(folder)
        cpu_count = compile_c(ROOT / "tests/support/cpu_count.c", SCRATCH, "-shared", "-fPIC",
                              "-ldl")
        for node, disk in self._disks.items():
            self.environment[node] = disk.environment | {
                "LD_PRELOAD": f"{cpu_count} {disk.environment['LD_PRELOAD']}",
                "TEST_CPUS": os.environ.get("TEST_CPUS", str(CPUS))}

    def _set_up(self) -> Identity:
        subprocess.run([KVCTL, "cert", "init", self.file, "--admin", "soak", "--quiet"],
                       cwd=self._folder, env={"HOME": str(SCRATCH)}, check=True,
                       stdout=subprocess.DEVNULL)
        return Identity(*(f"kvd-certs/admin/soak/{name}.pem" for name in ("ca", "cert", "key")))

    def _entry(self, node: str) -> dict[str, str]:
        return super()._entry(node) | {"resp_listen": f"0.0.0.0:{RESP_PORT}"}

    def resp(self, node: str) -> str:
        return f"{host_name(node)}:{RESP_PORT}"

    def _command(self, node: str, kvd: Path) -> list[str | Path]:
        """The node finds out from the name of its host which node it is."""
        return [*on_host(node), kvd, "--config", self.file]

    def faults(self) -> list[Fault]:
        return [Fault("cut link", self._cut_from_one),
                Fault("cut node", self._cut_from_all),
                Fault("hung log sync", partial(self._hung, SYNC, LOG)),
                Fault("hung table read", partial(self._hung, READ, TABLES)),
                *super().faults(),
                # It holds up writes only when the next write buffers are full too.
                Fault("hung table sync", partial(self._hung, SYNC, TABLES), stretch=12)]

    @contextlib.contextmanager
    def _cut_from_one(self, node: str) -> Iterator[Effect]:
        peer = random.choice([other for other in self.nodes if other != node])
        with self._network.cut(node, [peer]) as dropped:
            yield Effect(f"packets dropped to and from {peer}", dropped)

    @contextlib.contextmanager
    def _cut_from_all(self, node: str) -> Iterator[Effect]:
        with self._network.cut(node, self._network.hosts) as dropped:
            yield Effect("packets dropped", dropped)

    @contextlib.contextmanager
    def _hung(self, kind: int, files: str, node: str) -> Iterator[Effect]:
        with self._disks[node].hung(kind, files):
            yield Effect("calls held", self._disks[node].affected_calls)
