"""The measurements of tests/bench/backups: three nodes, 256 partitions, values of 100 letters."""

import json
import os
import random
import resource
import statistics
import string
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from cluster import Cluster, await_that

PROGRAMS = Path(os.environ.get("KVD_BUILD", "build/release/bin")).resolve()
SECONDS_BETWEEN_CUTS = 5


class Cost(NamedTuple):
    cpu_seconds: float
    written_bytes: float


class Trial:
    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self.cluster, self.folder = cluster, folder

    def kvctl(self, *words: str, given: str = "") -> None:
        subprocess.run([str(PROGRAMS / "kvctl"), "-e", self.cluster.endpoints(), "-q", *words],
                       input=given, text=True, check=True, stdout=subprocess.DEVNULL)

    def put(self, numbers: Iterable[int]) -> None:
        records = ({"key": f"user:{number:019}",
                    "value": "".join(random.choices(string.ascii_letters, k=100))}
                   for number in numbers)
        self.kvctl("import", "-", given="".join(json.dumps(each) + "\n" for each in records))

    def cpu_seconds(self) -> float:
        """Of the nodes, and of each kvctl that has ended."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        ticks = 0
        for node in self.cluster.nodes:
            fields = Path(f"/proc/{self.cluster.pid(node)}/stat").read_text().split(")")[-1].split()
            ticks += int(fields[11]) + int(fields[12])
        return ended.ru_utime + ended.ru_stime + ticks / os.sysconf("SC_CLK_TCK")

    def stored_bytes(self) -> int:
        return sum(file.stat().st_size for file in self.folder.rglob("*") if file.is_file())

    def is_at_rest(self) -> bool:
        before = self.cpu_seconds()
        time.sleep(SECONDS_BETWEEN_CUTS)
        return self.cpu_seconds() - before < SECONDS_BETWEEN_CUTS / 10

    def back_up(self) -> Cost:
        await_that("the nodes are idle", self.is_at_rest, timeout=300)
        stored, cpu = self.stored_bytes(), self.cpu_seconds()
        self.kvctl("backup", "create", str(self.folder), "--frequent", "--cut", "--rate", "0")
        return Cost(self.cpu_seconds() - cpu, self.stored_bytes() - stored)


def show(name: str, costs: list[Cost], first: Cost) -> None:
    cpu, written = map(statistics.fmean, zip(*costs))
    print(f"{name:30}{cpu:8.2f}{cpu / first.cpu_seconds:8.3f}"
          f"{written:12.0f}{written / first.written_bytes:8.4f}", flush=True)


def measure(trial: Trial, keys: int, rounds: int) -> None:
    trial.put(range(keys))
    print(f"{'':30}{'CPU/s':>8}{'ratio':>8}{'bytes':>12}{'ratio':>8}")
    first = trial.back_up()
    show("first", [first], first)
    show("nothing changed", [trial.back_up() for _ in range(3)], first)
    costs = []
    for _ in range(rounds):
        trial.put(random.sample(range(keys), max(keys // 1000, 1)))
        costs.append(trial.back_up())
    show("one key in a thousand changed", costs, first)
    cpu = trial.cpu_seconds()
    trial.kvctl("backup", "prune", str(trial.folder), "--keep-within", "1d")
    show("a prune that keeps them all", [Cost(trial.cpu_seconds() - cpu, 0)], first)


def main(keys: int, rounds: int) -> None:
    with tempfile.TemporaryDirectory(prefix="kvd-backups-") as folder:
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "backups", 256)
        try:
            cluster.start_and_wait(PROGRAMS / "kvd")
            measure(Trial(cluster, Path(folder) / "backups"), keys, rounds)
        finally:
            cluster.end()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
