"""The measurements of tests/bench/undo: three nodes, 256 partitions, values of 100 letters."""

import os
import random
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from backup_costs import PROGRAMS, Trial
from cluster import Cluster, await_that


class Cost(NamedTuple):
    kvctl_seconds: float
    all_seconds: float  # Of kvctl and the nodes.
    kvctl_mebibytes: float


def cost_of(trial: Trial, *words: str) -> Cost:
    await_that("the nodes are idle", trial.is_at_rest, timeout=300)
    before = trial.cpu_seconds()
    # GNU time, because a child of this process would begin with its peak of memory.
    kvctl = (str(PROGRAMS / "kvctl"), "-e", trial.cluster.endpoints(), "-q", *words)
    said = subprocess.run(("/usr/bin/time", "-f", "%U %S %M", *kvctl), check=True, text=True,
                          stderr=subprocess.PIPE).stderr
    user, system, kibibytes = map(float, said.split()[-3:])
    return Cost(user + system, trial.cpu_seconds() - before, kibibytes / 1024)


def measure(trial: Trial, keys: int, rounds: int) -> None:
    trial.put(range(keys))
    trial.kvctl("backup", "create", str(trial.folder), "--rate", "0")
    restore = ("restore", str(trial.folder), "--exact", "--confirm", "undo")
    commands = {"restore": restore, "its undo": ("undo", "--yes"),
                "restore --no-undo": (*restore, "--no-undo")}
    costs: dict[str, list[Cost]] = {name: [] for name in commands}
    for _ in range(rounds):
        trial.put(random.sample(range(keys), max(keys // 10, 1)))
        for name, words in commands.items():
            costs[name].append(cost_of(trial, *words))
    print(f"{'medians':20}{'kvctl CPU/s':>14}{'with nodes':>14}{'kvctl MiB':>14}")
    for name, each in costs.items():
        print(f"{name:20}" + "".join(f"{statistics.median(column):14.2f}" for column in zip(*each)))


def main(keys: int, rounds: int) -> None:
    with tempfile.TemporaryDirectory(prefix="kvd-undo-") as folder:
        os.environ["XDG_STATE_HOME"] = folder
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "undo", 256)
        try:
            cluster.start_and_wait(PROGRAMS / "kvd")
            measure(Trial(cluster, Path(folder) / "backups"), keys, rounds)
        finally:
            cluster.end()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
