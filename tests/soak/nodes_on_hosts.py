"""The cluster of a soak test with a host for each node, whose links and files can fail."""

import contextlib
import os
import random
import subprocess
from functools import partial
from pathlib import Path
from typing import Iterator

from harness import KVCTL, KVD, ROOT
from isolation import SCRATCH, build
from network import Network, host_name, on_host
from nodes import EVERYONE, PARTITIONS, STORAGE, Effect, Fault, Identity, Nodes

CPUS = 16
CLIENT_PORT, HTTP_PORT, RESP_PORT = 7400, 7480, 6379
SHIMS = ("tests/support/cpu_count.c", "tests/soak/hung_files.c")

CLUSTER_FILE = f"""version: 1
cluster: {{ name: demo, partitions: {PARTITIONS} }}
defaults:
  data_dir: 'FOLDER/${{node}}'
  http_listen: "0.0.0.0:{HTTP_PORT}"
  resp_listen: "0.0.0.0:{RESP_PORT}"
timeouts: {{ drain_delay: 0s }}
tls:
  mode: mutual
  ca_file: 'FOLDER/kvd-certs/ca.pem'
  cert_file: 'FOLDER/kvd-certs/node/${{node}}/tls/node.pem'
  key_file: 'FOLDER/kvd-certs/node/${{node}}/tls/node.key'
{STORAGE}
nodes:
"""


class NodesOnHosts(Nodes):
    """Only for a function that run_isolated() runs."""

    def __init__(self, folder: Path) -> None:
        self._network = Network(EVERYONE)
        self._shims = " ".join(str(build(ROOT / shim, "-shared", "-fPIC", "-ldl"))
                               for shim in SHIMS)
        super().__init__(folder)

    def _set_up(self) -> Identity:
        entries = "".join(f'  - {{ name: {node}, address: "{self.endpoints(node)}" }}\n'
                          for node in EVERYONE)
        self.file.write_text(CLUSTER_FILE.replace("FOLDER", str(self._folder)) + entries,
                             encoding="utf-8")
        subprocess.run([KVCTL, "cert", "init", self.file, "--admin", "soak", "--quiet"],
                       cwd=self._folder, env={"HOME": str(SCRATCH)}, check=True,
                       stdout=subprocess.DEVNULL)
        return Identity(*(f"kvd-certs/admin/soak/{name}.pem" for name in ("ca", "cert", "key")))

    def endpoints(self, *nodes: str) -> str:
        return ",".join(f"{host_name(node)}:{CLIENT_PORT}" for node in nodes or self.nodes)

    def http(self, node: str) -> str:
        return f"{host_name(node)}:{HTTP_PORT}"

    def resp(self, node: str) -> str:
        return f"{host_name(node)}:{RESP_PORT}"

    def start(self, node: str, kvd: Path = KVD) -> None:
        """It finds out from the name of its host which node it is."""
        (SCRATCH / node).mkdir(exist_ok=True)
        shims = {"LD_PRELOAD": f"{self._shims} {os.environ.get('LD_PRELOAD', '')}",
                 "TEST_HANGS": str(SCRATCH / node),
                 "TEST_CPUS": os.environ.get("TEST_CPUS", str(CPUS))}
        with open(self._folder / f"{node}.log", "ab") as log:
            self._running[node] = subprocess.Popen([*on_host(node), kvd, "--config", self.file],
                                                   env=os.environ | shims, stdout=log, stderr=log)

    def faults(self) -> list[Fault]:
        return [Fault("cut link", self._cut_from_one),
                Fault("cut node", self._cut_from_all),
                Fault("hung log sync", partial(self._hung, "sync.segment")),
                Fault("hung table read", partial(self._hung, "read.sst")),
                *super().faults(),
                # It holds up writes only when the next write buffers are full too.
                Fault("hung table sync", partial(self._hung, "sync.sst"), stretch=12)]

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
    def _hung(self, calls: str, node: str) -> Iterator[Effect]:
        order = SCRATCH / node / calls
        order.touch()
        try:
            yield Effect("calls held", lambda: order.stat().st_size)
        finally:
            order.unlink()
