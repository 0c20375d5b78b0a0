"""Loads two clusters that differ in one thing, in turns.

The usual shape has three nodes, 256 partitions, and 100,000 values of 100 bytes, which fit the
cache. After a warm-up, each other shape is measured as a share of the usual one's rate.
"""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Any, Iterator, NamedTuple

from harness import KVCTL, KVD, RespCluster

LOADS = {"pipelined gets": "--mix read=100 --keys uniform --threads 2000 --pipeline",
         "short scans": "--workload e --threads 32",
         "pipelined puts": "--mix update=100 --keys uniform --threads 2000 --pipeline"}
CALLS = {"gets": "--mix read=100 --keys uniform --threads 64",
         "puts": "--mix update=100 --keys uniform --threads 64"}
# The loads of tests/bench/compare, with and without --ycsb.
MAIN = {"gets of one caller": "--mix read=100 --keys uniform --threads 1",
        "pipelined gets": LOADS["pipelined gets"],
        **CALLS,
        "puts of one caller": "--mix update=100 --keys uniform --threads 1",
        **{f"YCSB {letter.upper()}": f"--workload {letter} --threads 64" for letter in "abcfde"},
        "pipelined puts": LOADS["pipelined puts"]}

# Nanoseconds of CPU time, by node and name of the thread.
CpuTimes = Counter[tuple[str, str]]


class Shape(NamedTuple):
    nodes: int = 3
    partitions: int = 256
    settings: str = ""
    records: int = 100_000
    value_bytes: int = 100
    kvd: Path = KVD


LARGE = Shape(records=200_000, value_bytes=1000, settings="storage: { block_cache: 1GiB }")
PAIRS = {
    "five-nodes": (Shape(), Shape(nodes=5)),
    "beyond-cache": (LARGE, LARGE._replace(
        settings="storage: { block_cache: 16MiB, write_buffer: 8MiB }")),
    "many-partitions": (Shape(), Shape(partitions=2048)),
}


class Turn(NamedTuple):
    operations: int
    per_second: float
    cpu: CpuTimes


class Nodes(RespCluster):
    def __init__(self, folder: Path, shape: Shape) -> None:
        names = tuple(f"n{number + 1}" for number in range(shape.nodes))
        super().__init__(folder, names, shape.partitions, shape.settings)
        self._bench = f"bench --records {shape.records} --value-size {shape.value_bytes}"

    def kvctl(self, words: str) -> str:
        ran = subprocess.run([KVCTL, "-e", self.endpoints("n1"), "-t", "60s", *words.split()],
                             capture_output=True, text=True, check=False)
        if ran.returncode != 0:
            raise SystemExit(f"kvctl {words} ended with {ran.returncode}:\n{ran.stderr}")
        return ran.stdout

    def fill(self) -> None:
        self.kvctl(f"wait --ready --nodes {len(self.nodes)}")
        self.kvctl(f"{self._bench} --no-run")

    def bench(self, load: str, seconds: float) -> dict[str, Any]:
        words = f"{self._bench} {load} -o json --no-load --duration {seconds * 1000:.0f}ms"
        return json.loads(self.kvctl(words).splitlines()[-1])

    def cpu(self) -> CpuTimes:
        times: CpuTimes = Counter()
        for node in self.nodes:
            process = Path(f"/proc/{self.pid(node)}")
            ticks = (process / "stat").read_text().rsplit(")")[-1].split()[11:13]
            times[node, "all"] = sum(map(int, ticks)) * 10**9 // os.sysconf("SC_CLK_TCK")
            for thread in (process / "task").iterdir():
                with contextlib.suppress(OSError):  # It has ended.
                    name = (thread / "comm").read_text().strip()
                    times[node, name] += int((thread / "schedstat").read_text().split()[0])
        return times

    def await_idle(self) -> None:
        """Until each node takes less than an eighth of a core, and for 10 s at most."""
        for _ in range(50):
            before = self.cpu()
            time.sleep(0.2)
            if max((self.cpu() - before).values(), default=0) < 0.025e9:
                return

    def turn(self, load: str, seconds: float) -> Turn:
        before = self.cpu()
        result = self.bench(load, seconds)
        self.await_idle()
        answered = sum(kind["answered"] for kind in result["operations"].values())
        return Turn(answered, result["per_second"], self.cpu() - before)


@contextlib.contextmanager
def filled(shape: Shape) -> Iterator[Nodes]:
    with tempfile.TemporaryDirectory() as folder:
        nodes = Nodes(Path(folder), shape)
        try:
            for node in nodes.nodes:
                nodes.start(node, shape.kvd)
            nodes.fill()
            yield nodes
        finally:
            nodes.end()


def by_thread(turns: list[Turn]) -> dict[str, float]:
    """Microseconds for an operation, of all nodes together, the largest first."""
    times: Counter[str] = Counter()
    for turn in turns:
        for (_, thread), nanoseconds in turn.cpu.items():
            times[thread] += nanoseconds
    operations = sum(turn.operations for turn in turns)
    return {thread: spent / operations / 1000 for thread, spent in times.most_common()}


def describe(turns: list[Turn]) -> str:
    times = by_thread(turns)
    shown = ", ".join(f"{name} {us:.1f}" for name, us in times.items() if us > times["all"] / 50)
    return f"{statistics.median(turn.per_second for turn in turns):9.0f}/s  CPU/us: {shown}"


def compare(name: str, pair: tuple[Shape, Shape], loads: dict[str, str],
            options: argparse.Namespace) -> None:
    with filled(pair[0]) as usual, filled(pair[1]) as other:
        time.sleep(options.settle)
        for load, words in loads.items():
            _warm_up, *rounds = [[nodes.turn(words, options.seconds) for nodes in (usual, other)]
                                 for _ in range(1 + options.rounds)]
            share = statistics.median(b.per_second / a.per_second for a, b in rounds)
            print(f"{name}, {load}: {share:.2f}")
            for turns in zip(*rounds):
                print(describe(list(turns)), flush=True)


def first_page(options: argparse.Namespace) -> None:
    rounds = []
    for _ in range(options.rounds):
        with filled(Shape(records=150_000)) as nodes:
            # The pages right after the first still empty the write buffer, so they are no baseline.
            one, between, rest = (
                nodes.bench("--mix scan=100 --threads 1", seconds)["operations"]["scan"]
                for seconds in (0.01, options.seconds, options.seconds))
            rounds.append((one["max_ms"], rest["p50_ms"], between["max_ms"]))
    first, later, slowest = (float(statistics.median(column)) for column in zip(*rounds))
    print(f"first-page: {first / later:.0f} ({first:.1f} ms against {later:.2f} ms; "
          f"the slowest page in between took {slowest:.1f} ms)", flush=True)


def main() -> None:
    names = [*PAIRS, "first-page"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shapes", nargs="*", help=f"by default all: {' '.join(names)}")
    parser.add_argument("--seconds", type=float, default=3, help="of each turn; default 3")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    parser.add_argument("--settle", type=float, default=0, metavar="SECONDS",
                        help="wait so long after filling the clusters; default 0")
    parser.add_argument("--load", action="append", default=[], metavar="NAME",
                        help="compare only under this load, such as 'pipelined gets'; repeatable")
    parser.add_argument("--previous", type=Path, metavar="KVD",
                        help="compare with this program in the same shape; without a shape, "
                             "with the keys and loads of tests/bench/compare")
    options = parser.parse_args()
    known = list(PAIRS) if options.previous or options.load else names
    if not set(options.shapes) <= set(known):
        parser.error(f"the shapes are {', '.join(known)}")
    loads = MAIN if options.previous and not options.shapes else LOADS
    if not set(options.load) <= set(loads):
        parser.error(f"the loads are {', '.join(loads)}")
    loads = {load: loads[load] for load in options.load or loads}
    if min(options.seconds, options.rounds) <= 0:
        parser.error("seconds and rounds must be above 0")
    if options.settle < 0:
        parser.error("--settle must be 0 or more")
    if options.previous:
        if not options.previous.is_file():
            parser.error(f"--previous: there is no file {options.previous}; name a kvd program")
        shapes = {name: PAIRS[name][1] for name in options.shapes}
        for name, shape in (shapes or {"main": Shape(records=1_000_000)}).items():
            pair = (shape._replace(kvd=options.previous), shape)
            compare(name, pair, loads, options)
        return
    for name in options.shapes or known:
        if name in PAIRS:
            compare(name, PAIRS[name], loads, options)
        else:
            first_page(options)


if __name__ == "__main__":
    main()
