"""The members of a client's cluster, which all its connections learn together. Thread-safe."""

import contextlib

from ..v1 import cluster_pb2
from .settings import Settings


class Members:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._known: tuple[bytes, int, list[str]] = (b"", 0, [])  # Replaced in one step.

    def addresses(self) -> list[str]:
        """Those that may be dialled."""
        return self._known[2]

    def learn(self, ring: cluster_pb2.GetRingResponse) -> None:
        cluster_id, epoch, _ = self._known
        if ring.cluster_id == cluster_id and ring.epoch < epoch:
            return
        addresses = []
        for node in ring.nodes:
            with contextlib.suppress(ValueError):
                addresses.append(self._settings.check(node.address))
        self._known = ring.cluster_id, ring.epoch, addresses
