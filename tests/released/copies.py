"""A copy that a release has begun goes on with this build, through the upgrade of its source. If
the source then returns to its data and its program from before the upgrade, the copy stops.
"""

import shutil
import subprocess
import sys
from pathlib import Path

from harness import Cluster, await_that
from release import PARTITIONS, ask, run


class Copy:
    def __init__(self, folder: Path) -> None:
        for name in ("source", "target"):
            (folder / name).mkdir()
        self.source = Cluster(folder / "source", ("n1",), "source", PARTITIONS)
        self.target = Cluster(folder / "target", ("n1",), "target", PARTITIONS)
        self.state = folder / "copy.json"
        self.words = ("replicate", "a/", "--to", self.target.endpoints(), f"--state={self.state}")

    def start_source(self, kvd: Path) -> None:
        self.source.start("n1", kvd)
        await_that("the source serves", self.source.is_ready)

    def copy_once(self, kvctl: Path, key: str, code: int = 0) -> None:
        ask(kvctl, self.source.endpoints(), "put", key, "v")
        ran = run(kvctl, self.source.endpoints(), *self.words, "--once")
        is_copied = ask(kvctl, self.target.endpoints(), "get", key) is not None
        if ran.returncode != code or is_copied != (code == 0):
            sys.exit(f"{kvctl} ended with {ran.returncode}, copied {key}: {is_copied}\n"
                     + ran.stderr)

    def check_needs_a_decision(self, kvctl: Path) -> None:
        """The target of a release's copy is writable, so clients may have moved there."""
        ran = run(kvctl, self.source.endpoints(), *self.words)
        if ran.returncode != 10 or "--writable" not in ran.stderr:
            sys.exit(f"a copy without a standby ended with {ran.returncode}\n{ran.stderr}")

    def await_copied(self, kvctl: Path, key: str) -> None:
        ask(kvctl, self.source.endpoints(), "put", key, "v")
        await_that(f"{key} is copied", lambda: ask(kvctl, self.target.endpoints(), "get", key))

    def upgrade_source(self, new: Path, snapshot: Path) -> None:
        """Beside a running copy."""
        command = [str(new / "kvctl"), "-q", "-e", self.source.endpoints(), *self.words,
                   "--writable"]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as copier:
            try:
                self.await_copied(new / "kvctl", "a/before")
                self.source.stop("n1")
                shutil.copytree(self.source.data_dir("n1"), snapshot)
                self.start_source(new / "kvd")
                self.await_copied(new / "kvctl", "a/after")
            finally:
                copier.kill()


def check_copies(old: Path, new: Path, folder: Path) -> None:
    copy = Copy(folder)
    try:
        copy.target.start("n1", old / "kvd")
        await_that("the target serves", copy.target.is_ready)
        copy.start_source(old / "kvd")
        copy.copy_once(old / "kvctl", "a/first")
        copy.check_needs_a_decision(new / "kvctl")
        copy.upgrade_source(new, folder / "snapshot")
        copy.copy_once(old / "kvctl", "a/by-the-release")
        copy.copy_once(new / "kvctl", "a/by-this-build")
        copy.source.wipe("n1")
        (folder / "snapshot").rename(copy.source.data_dir("n1"))
        copy.start_source(old / "kvd")
        copy.copy_once(new / "kvctl", "a/of-another-history", code=10)
    finally:
        copy.source.end()
        copy.target.end()
