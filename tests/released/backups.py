"""Backups of a cluster during and after its upgrade."""

import sys
from pathlib import Path

from cluster import Cluster, await_that
from features import read_kept
from release import PARTITIONS, ask, run

BACKUP_LEVEL = 4


def check_refused(kvctl: Path, cluster: Cluster, backup: Path) -> None:
    """Whichever node is asked, nothing is written to a folder or a pipe."""
    for node in cluster.nodes:
        for place in (str(backup), "-"):
            ran = run(kvctl, cluster.endpoints(node), "backup", "create", place)
            if ran.returncode != 6 or "NODE_TOO_OLD" not in ran.stderr:
                sys.exit(f"{node}, backup create {place}: rc {ran.returncode}, {ran.stderr}")
            if ran.stdout or backup.exists():
                sys.exit(f"{node}: a refused backup has written to {place}")


def check_served(kvctl: Path, cluster: Cluster, backup: Path) -> None:
    await_that("every node serves backups", lambda: all(
        (ask(kvctl, cluster.endpoints(node), "ping") or {})["feature_level"] >= BACKUP_LEVEL
        for node in cluster.nodes))
    ask(kvctl, cluster.endpoints(), "backup", "create", str(backup))


def check_restored(kvctl: Path, source: Cluster, backup: Path, kvd: Path, folder: Path) -> None:
    """A new cluster that runs `kvd` gets the values and ends that `source` has."""
    folder.mkdir()
    target = Cluster(folder, ("n1",), "restored", PARTITIONS)
    try:
        target.start("n1", kvd)
        await_that(f"a node of the {folder.name} release awaits the restore", target.is_ready)
        ask(kvctl, target.endpoints(), "restore", str(backup))
        expected, found = (read_kept(kvctl, each.endpoints()) for each in (source, target))
        if not found or found != expected:
            sys.exit(f"after the restore: expected {expected}, found {found}")
    finally:
        target.end()
