"""Backups that a release has made, and those of a cluster after its upgrade."""

import subprocess
import sys
from pathlib import Path

from features import read_kept
from harness import Cluster, await_that
from release import PARTITIONS, ask, compare, expected_of, unpack


def check_restored(kvctl: Path, source: Cluster, backup: Path, kvd: Path, folder: Path) -> None:
    """A new cluster that runs `kvd` gets the values and ends that `source` has."""
    folder.mkdir()
    target = Cluster(folder, ("n1",), "restored", PARTITIONS)
    try:
        target.start("n1", kvd)
        await_that(f"a node of the {folder.name} release awaits the restore", target.is_ready)
        ask(kvctl, target.endpoints(), "restore", str(backup), "--allow-lower-versions")
        expected, found = (read_kept(kvctl, each.endpoints()) for each in (source, target))
        if not found or found != expected:
            sys.exit(f"after the restore: expected {expected}, found {found}")
    finally:
        target.end()


def keep(kvctl: Path, cluster: Cluster, folder: Path) -> None:
    """Makes what backups.tar.xz contains."""
    ask(kvctl, cluster.endpoints(), "backup", "create", str(folder / "backups"))
    ask(kvctl, cluster.endpoints(), "export", str(folder / "export.jsonl"))
    with open(folder / "piped", "wb") as piped:
        subprocess.run([kvctl, "-e", cluster.endpoints(), "-q", "backup", "create", "-"],
                       stdout=piped, check=True)


def check_kept(release: Path, binaries: Path, folder: Path) -> None:
    """Each of the three copies gives a new cluster all keys, with new versions."""
    if not (release / "backups.tar.xz").exists():
        return
    unpack(release / "backups.tar.xz", folder)
    kvctl = binaries / "kvctl"
    expected = expected_of(release, "released")
    for each in expected:
        del each["version"]
    subprocess.run([kvctl, "-q", "backup", "verify", "backups"], cwd=folder, check=True)
    for words in ("restore backups", "restore -", "import export.jsonl"):
        target = Cluster(folder, ("n1",), "copy", PARTITIONS)
        try:
            target.start("n1", binaries / "kvd")
            await_that(f"a node awaits {words}", target.is_ready)
            with open(folder / "piped", "rb") as piped:
                subprocess.run([kvctl, "-e", target.endpoints(), "-q", "--yes", *words.split()],
                               cwd=folder, stdin=piped, check=True)
            compare(kvctl, target.endpoints(), expected)
        finally:
            target.wipe("n1")
