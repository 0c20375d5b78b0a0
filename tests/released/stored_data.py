"""The data directories of a release open, whole, also after a crash and with nodes lost for good.

Data below the lowest feature level needs a cold start: see server/daemon/data/cold_start.h.
"""

import contextlib
import subprocess
import sys
from pathlib import Path
from typing import Iterator

from features import check_key_tags
from harness import Cluster, await_that, fetch
from release import (CLUSTERS, PARTITIONS, ask, compare, expected_of, level_of, needs_cold_start,
                     this_level, unpack)

ALL_STOPPED = {"KVD_ALL_NODES_STOPPED": "1"}
FIRST_LEVEL_WITH_TAGS = 3


@contextlib.contextmanager
def stored(release: Path, name: str, folder: Path) -> Iterator[Cluster]:
    """The cluster with the release's data directories and today's ports. No node runs yet."""
    unpack(release / ("single.tar.xz" if name == "single" else "cluster.tar.xz"), folder)
    cluster = Cluster(folder, CLUSTERS[name], name, PARTITIONS)
    try:
        yield cluster
    except (SystemExit, AssertionError):
        cluster.show_logs()
        raise
    finally:
        cluster.end()


def allow_cold_start(release: Path, cluster: Cluster) -> None:
    if needs_cold_start(release):
        cluster.environment = dict.fromkeys(cluster.nodes, ALL_STOPPED)


def serve(cluster: Cluster, kvd: Path, nodes: tuple[str, ...]) -> str:
    """Starts some of the nodes, and returns their endpoints."""
    for node in nodes:
        cluster.start(node, kvd)
    await_that(f"{nodes} serve",
               lambda: all(fetch(cluster.http(node), "/servez") for node in nodes))
    return cluster.endpoints(*nodes)


def files_of(folder: Path) -> dict[Path, tuple[int, bytes]]:
    return {path: (path.stat().st_mtime_ns, path.read_bytes() if path.is_file() else b"")
            for path in (folder, *folder.rglob("*"))}


def check_refused(cluster: Cluster, kvd: Path, options: list[str], *remedies: str) -> None:
    node = cluster.nodes[0]
    before = files_of(cluster.data_dir(node))
    ran = subprocess.run([kvd, "--config", cluster.file, "--node", node, *options],
                         capture_output=True, text=True, check=False, timeout=60)
    if ran.returncode != 78 or not all(remedy in ran.stderr for remedy in remedies):
        sys.exit(f"a start on old data with {options}: exit code {ran.returncode}, {ran.stderr}")
    checked = subprocess.run([*ran.args, "--check-config"], capture_output=True, text=True,
                             check=True)
    if not all(remedy in checked.stderr for remedy in remedies):
        sys.exit(f"--check-config with {options} does not warn of old data: {checked.stderr}")
    if files_of(cluster.data_dir(node)) != before:
        sys.exit(f"a refused start with {options} has changed {cluster.data_dir(node)}")


def crash_in_first_start(cluster: Cluster, kvd: Path, node: str) -> None:
    """Kills the node once it has stored the lifted topology. It gets no flag afterwards."""
    topology = cluster.data_dir(node) / "TOPOLOGY"
    before = topology.read_bytes()
    cluster.start(node, kvd)
    await_that("the topology is lifted", lambda: topology.read_bytes() != before)
    cluster.kill(node)
    del cluster.environment[node]


def has_verified(kvctl: Path, endpoints: str) -> bool:
    """False if a replica could not be compared, as while a stored job still moves replicas."""
    incomplete = 12
    ran = subprocess.run([kvctl, "-e", endpoints, "verify"], capture_output=True, text=True,
                         check=False)
    if ran.returncode not in (0, incomplete):
        sys.exit(f"verify: exit code {ran.returncode}\n{ran.stdout}{ran.stderr}")
    return ran.returncode == 0


def check_sound(release: Path, kvctl: Path, endpoints: str, name: str = "released") -> None:
    """The upgrade ends by itself, the keys are as they were, and the replicas agree."""
    newest = this_level()
    await_that(f"the feature level rises to {newest}",
               lambda: (ask(kvctl, endpoints, "ping") or {})["feature_level"] == newest)
    compare(kvctl, endpoints, expected_of(release, name))
    ask(kvctl, endpoints, "put", "k1", "written by a later release")
    await_that("all replicas are compared", lambda: has_verified(kvctl, endpoints))


def check_all_nodes(release: Path, binaries: Path, folder: Path) -> None:
    kvd, kvctl = binaries / "kvd", binaries / "kvctl"
    with stored(release, "released", folder) as cluster:
        allow_cold_start(release, cluster)
        if needs_cold_start(release):
            check_refused(cluster, kvd, [], "0.13.0", "--all-nodes-stopped")
            crash_in_first_start(cluster, kvd, "n1")
        cluster.start_all(kvd)
        check_sound(release, kvctl, cluster.endpoints())
        check_key_tags(kvctl, cluster, level_of(release) >= FIRST_LEVEL_WITH_TAGS)
        for node in cluster.nodes:
            cluster.stop(node)
    print("all nodes: the keys are as they were")


def check_single_node(release: Path, binaries: Path, folder: Path) -> None:
    """It needs no flag, but it does not end an upgrade that is held below the lowest level."""
    with stored(release, "single", folder) as cluster:
        if needs_cold_start(release):
            check_refused(cluster, binaries / "kvd", [f"--max-feature-level={level_of(release)}"],
                          "Remove that setting")
        cluster.start_all(binaries / "kvd")
        check_sound(release, binaries / "kvctl", cluster.endpoints(), "single")
        cluster.stop(cluster.nodes[0])
    print("a single node: the keys are as they were")


def check_lost_node(release: Path, binaries: Path, folder: Path) -> None:
    """The others serve at once, and the level rises when the lost node is removed."""
    kvctl = binaries / "kvctl"
    with stored(release, "released", folder) as cluster:
        allow_cold_start(release, cluster)
        endpoints = serve(cluster, binaries / "kvd", ("n2", "n3", "n4"))
        compare(kvctl, endpoints, expected_of(release, "released"))
        remove = [str(kvctl), "-e", endpoints, "-q", "remove", "n1", "--confirm=n1", "--wait"]
        await_that("the lost node is removed",
                   lambda: subprocess.run(remove, capture_output=True, check=False).returncode == 0)
        check_sound(release, kvctl, endpoints)
    print("one node lost and removed: the keys are as they were")


def check_recovery(release: Path, binaries: Path, folder: Path) -> None:
    """Two of the four nodes have a replica of every key. Their new cluster needs no flag."""
    survivors = ("n1", "n2")
    with stored(release, "released", folder) as cluster:
        subprocess.run([binaries / "kvd", "recover", "--accept-data-loss",
                        f"--config={cluster.file}",
                        *(f"--data-dir={cluster.data_dir(node)}" for node in survivors)],
                       check=True, stdout=subprocess.DEVNULL)
        endpoints = serve(cluster, binaries / "kvd", survivors)
        compare(binaries / "kvctl", endpoints, expected_of(release, "released"))
    print("kvd recover: the keys are as they were")


CHECKS = (check_all_nodes, check_single_node, check_lost_node, check_recovery)
