"""The cluster of a recording. Its data names the nodes' addresses, so the ports are fixed."""

import itertools
from pathlib import Path

from harness import Cluster, Port

KVCTL_VOLUME = "kvctl"
# Small buffers and logs let a few MiB of writes cause flushes, merges and snapshots.
_SETTINGS = """tls: { allow_insecure: true }
topology: { remove_after: 0, handback_after: 1s }
storage: { write_buffer: 1MiB, log_retention: 1MiB }
log: { format: text }"""


def resp_port(node: str) -> int:
    return 6380 + int(node[1:])


class VolumeCluster(Cluster):
    """Each node has its data in a new folder of its volume, which is at `volumes`/NODE."""

    def __init__(self, folder: Path, nodes: tuple[str, ...], volumes: Path) -> None:
        self._numbers = itertools.count(7400)
        self._volumes = volumes
        super().__init__(folder, nodes, "cut", partitions=16, settings=_SETTINGS)

    def _reserve_port(self) -> Port:
        return Port(next(self._numbers))

    def _entry(self, node: str) -> dict[str, str]:
        return super()._entry(node) | {"resp_listen": f"0.0.0.0:{resp_port(node)}",
                                       "data_dir": f"{self._volumes}/{node}/kvd/data"}

    def _own_sections(self) -> list[str]:
        return ["timeouts: { drain_delay: 0s, request: 20s }"]

    def kvctl_environment(self) -> dict[str, str]:
        return {"HOME": f"{self._volumes}/{KVCTL_VOLUME}/home", "USER": "tester",
                "KVCTL_ENDPOINTS": self.endpoints("n1"), "KVCTL_TIMEOUT": "300s"}
