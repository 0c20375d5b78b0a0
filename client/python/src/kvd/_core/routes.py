"""Guesses the owner of a key. A wrong guess costs only the hop that a right one saves."""

from xxhash import xxh3_64_intdigest

from ..v1 import cluster_pb2
from ..v1 import kv_pb2 as pb

_TAG_OPENING = ord("{")  # Searching bytes for a number is several times faster than for bytes.


def tag_of(key: bytes) -> bytes:
    """Returns b"" if the key has no tag."""
    tag, is_closed, _ = key.partition(b"{")[2].partition(b"}")
    return tag if is_closed else b""


class Routes:
    def __init__(self, ring: cluster_pb2.GetRingResponse) -> None:
        self.cluster_id = ring.cluster_id
        names = {position: node.name for position, node in enumerate(ring.nodes)}
        self._owners = [names.get(partition.owner, "") for partition in ring.partitions] or [""]
        self._has_tags = ring.key_tags

    def owner_of(self, key: bytes) -> str:
        """Returns the name of a node, which is empty if the owner is not known."""
        if _TAG_OPENING in key:
            return self._owners[self.partition_of(key)]
        return self._owners[xxh3_64_intdigest(key) * len(self._owners) >> 64]

    def partition_of(self, key: bytes) -> int:
        if self._has_tags and _TAG_OPENING in key:
            key = tag_of(key) or key
        return xxh3_64_intdigest(key) * len(self._owners) >> 64  # Its top bits.

    def learn(self, served: pb.Served) -> None:
        if (partition := served.partition) < len(self._owners):
            self._owners[partition] = served.owner
