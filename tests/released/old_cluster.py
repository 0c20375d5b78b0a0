"""This build stays out of a cluster that is below the lowest feature level.

The cluster runs a release of that level, and one member holds it at the level before. The other
member reports the lowest level, so only the topology shows that the cluster is too old.
"""

import sys
from pathlib import Path

from harness import Cluster, await_that
from release import LOWEST_LEVEL, PARTITIONS, ask, run


class Joiner(Cluster):
    def __init__(self, folder: Path, peer_address: str) -> None:
        super().__init__(folder, ("n3",), "old", PARTITIONS)
        self._peer_address = peer_address

    def _command(self, node: str, kvd: Path) -> list[str | Path]:
        return [*super()._command(node, kvd), "--join", self._peer_address]

    def names_the_guide(self) -> bool:
        return "manual/upgrade.md" in self.log("n3")


def check_old_cluster(old: Path, new: Path, folder: Path) -> None:
    cluster = Cluster(folder, ("n1", "n2"), "old", PARTITIONS)
    cluster.environment["n1"] = {"KVD_MAX_FEATURE_LEVEL": str(LOWEST_LEVEL - 1)}
    try:
        cluster.start_all(old / "kvd")
        for node in cluster.nodes:
            (folder / f"at-{node}").mkdir()
            joiner = Joiner(folder / f"at-{node}", cluster.peer_address(node))
            try:
                joiner.start("n3", new / "kvd")
                await_that("the new node says why it does not join", joiner.names_the_guide)
            finally:
                joiner.end()
            ran = run(new / "kvctl", cluster.endpoints(node), "put", "k", "v")
            if ran.returncode != 6 or "NODE_TOO_OLD" not in ran.stderr:
                sys.exit(f"a put through {node}: exit code {ran.returncode}, {ran.stderr}")
        if ask(old / "kvctl", cluster.endpoints(), "get", "k") is not None:
            sys.exit("a refused put has written its key")
        if "n3" in run(old / "kvctl", cluster.endpoints(), "nodes").stdout:
            sys.exit("the old cluster has admitted a node that will never join it")
        print("a cluster below the lowest level is refused by a new node and by kvctl")
    finally:
        cluster.end()
