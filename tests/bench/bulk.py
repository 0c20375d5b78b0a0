#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Compares builds in imports, listings, restores and calls of the C++ Client.

Each folder has the kvd and kvctl of one build, and gets three nodes. The builds run in turns.
`listings` counts the CPU time of all nodes until they are idle. The export comes right after the
import, so its caches are cold. `calls` runs kvctl bench, whose threads block in one Client.
`restore` fills empty clusters from one backup, and counts until the merges rest.
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable

from stores import KvdNodes, Store, await_idle, cpu_seconds

LISTINGS = ("export -", "keys", "du --rate 10000000", "scan")
CALLS = ((64, "read=100"), (64, "read=50,update=50"), (4, "read=50,update=50"),
         (1, "read=100"), (1, "update=100"))


class Build:
    """A fresh cluster of the programs in one folder."""

    def __init__(self, stack: contextlib.ExitStack, programs: Path, nodes: int) -> None:
        self.programs = programs
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = KvdNodes(folder, tuple(f"n{number + 1}" for number in range(nodes)), 256)
        stack.callback(cluster.end)
        cluster.start_all(programs / "kvd")
        self._store = Store(str(programs), cluster.endpoints(), cluster.pids())
        self.kvctl("wait", "--ready", "--timeout", "60s")

    def kvctl(self, *words: str) -> bytes:
        """Returns when the nodes are idle again."""
        output = subprocess.check_output(
            [self.programs / "kvctl", "-q", "-e", self._store.address, *words])
        await_idle(self._store)
        return output

    def cost_of(self, *words: str) -> float:
        before = cpu_seconds(self._store)
        self.kvctl(*words)
        return cpu_seconds(self._store) - before

    def written_bytes(self) -> int:
        """By all nodes, to their disks."""
        return sum(int(Path(f"/proc/{pid}/io").read_text(encoding="utf-8")
                       .split("write_bytes:")[1].split()[0]) for pid in self._store.pids)

    def rate_of(self, bench: str) -> float:
        seconds = 2
        words = f"{bench} --no-load --duration {seconds}s --seed {random.getrandbits(30)} -o json"
        kinds = json.loads(self.kvctl(*words.split()))["operations"].values()
        return float(sum(kind["answered"] for kind in kinds)) / seconds


def compare(name: str, builds: list[Build], rounds: int, measure: Callable[[Build], float]) -> None:
    turns = [[measure(build) for build in builds] for _ in range(rounds)]
    print(f"{name:44}" + "".join(f"{statistics.median(each):10.2f}" for each in zip(*turns)),
          flush=True)


def listings(builds: list[Build], options: argparse.Namespace) -> None:
    with tempfile.NamedTemporaryFile("w", suffix=".jsonl") as file:
        for number in range(options.keys):
            print(json.dumps({"key": f"user:{number:09}", "value": os.urandom(20).hex()}),
                  file=file)
        file.flush()
        compare("import, CPU/s", builds, 1, lambda build: build.cost_of("import", file.name))
    for words in LISTINGS:
        compare(f"{words.split()[0]}, CPU/s", builds, options.rounds,
                lambda build: build.cost_of(*words.split()))


def calls(builds: list[Build], options: argparse.Namespace) -> None:
    bench = f"bench --records {options.keys} --value-size 100 --keys uniform"
    for each in builds:
        each.kvctl(*bench.split(), "--no-run")
    for threads, mix in CALLS:
        compare(f"{mix}, threads: {threads}, per s", builds, options.rounds,
                lambda build: build.rate_of(f"{bench} --mix {mix} --threads {threads}"))


def restore(builds: list[Build], options: argparse.Namespace) -> None:
    value_bytes = 1000
    builds[0].kvctl(*f"bench --records {options.keys} --value-size {value_bytes} --no-run".split())
    written: dict[Path, list[float]] = {build.programs: [] for build in builds}
    with tempfile.TemporaryDirectory() as backups:
        builds[0].kvctl("backup", "create", backups)

        def cost_of(build: Build) -> float:
            with contextlib.ExitStack() as stack:
                empty = Build(stack, build.programs, options.nodes)
                before = empty.written_bytes()
                cost = empty.cost_of("restore", backups, "--yes", "--timeout", "60s")
                stored = options.keys * value_bytes * min(options.nodes, 3)
                written[build.programs].append((empty.written_bytes() - before) / stored)
            return cost

        compare("restore, CPU/s", builds, options.rounds, cost_of)
    compare("bytes written per byte and replica", builds, 1,
            lambda build: statistics.median(written[build.programs]))


def main() -> None:
    parts = {part.__name__: part for part in (listings, calls, restore)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=parts)
    parser.add_argument("folders", nargs="+", type=Path, help="each with kvd and kvctl")
    parser.add_argument("--keys", type=int, default=200_000, help="(%(default)s)")
    parser.add_argument("--nodes", type=int, default=3, help="(%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="(%(default)s)")
    options = parser.parse_args()
    if min(options.keys, options.nodes, options.rounds) < 1:
        sys.exit("keys, nodes and rounds must be above 0")
    with contextlib.ExitStack() as stack:
        builds = [Build(stack, folder.resolve(), options.nodes) for folder in options.folders]
        parts[options.part](builds, options)


if __name__ == "__main__":
    main()
