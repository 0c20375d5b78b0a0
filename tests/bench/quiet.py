"""Measures an import or a mass expiry at three nodes on this machine, alone and beside a reader.

The reader sends gets to the first node at a steady rate. The variants run in turns, and each figure
is the median of the rounds. Errors are those of the reader, in all rounds.
"""

import argparse
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Callable, Iterator

from wire import ROOT, Client, Error, RespCluster

ROW = "{:>7} {:>7} {:>8} {:>9} {:>7} {:>7} {:>7}"


@dataclass
class Turn:
    keys_per_second: float = 0
    p50_ms: float = 0
    p99_ms: float = 0
    errors: int = 0


class Stage:
    """A running cluster, and its clients."""

    def __init__(self, cluster: RespCluster, programs: Path) -> None:
        self._cluster = cluster
        self.kvctl = [str(programs / "kvctl"), "-e", cluster.endpoints("n1"), "-o", "json"]

    def import_rate(self, keys: int, **fields: int) -> float:
        lines = "".join(json.dumps({"key": f"k/{number}", "value": "v" * 100, **fields}) + "\n"
                        for number in range(keys)).encode()
        started = time.monotonic()
        subprocess.run([*self.kvctl, "import", "-"], input=lines, stdout=subprocess.DEVNULL,
                       check=True)
        return keys / (time.monotonic() - started)

    def begin_expiry(self, keys: int) -> None:
        # The sample has no expiry times and causes no compaction, so it is much faster.
        due = time.time() + 5 * keys / self.import_rate(keys // 8)
        self.import_rate(keys, expires_at_ms=int(due * 1000))
        if time.time() > due:
            sys.exit("the keys expired during their import; try again on a quieter machine")
        time.sleep(due + 2 - time.time())  # Followers begin to sweep that much later.

    def expiry_rate(self, keys: int) -> float:
        name = "kvd_partition_expired_keys_total"
        before, started = self._cluster.metric("n1", name), time.monotonic()
        time.sleep(1.5)
        after = self._cluster.metric("n1", name)
        if after > 0.9 * keys:
            sys.exit("too few expired keys are left to measure; raise --keys")
        return (after - before) / (time.monotonic() - started)

    @contextlib.contextmanager
    def grpc_reader(self, rate: int, turn: Turn) -> Iterator[None]:
        words = f"bench --no-load --mix=read=100 --keys=uniform --duration=1h --rate={rate}"
        with subprocess.Popen([*self.kvctl, *words.split()], stdout=subprocess.PIPE) as process:
            try:
                yield
            finally:
                process.send_signal(signal.SIGINT)
            [reads] = json.loads(process.communicate()[0].splitlines()[0])["operations"].values()
        turn.p50_ms, turn.p99_ms, turn.errors = reads["p50_ms"], reads["p99_ms"], reads["errors"]

    @contextlib.contextmanager
    def redis_reader(self, rate: int, turn: Turn) -> Iterator[None]:
        stop = threading.Event()

        def read(client: Client) -> None:
            took: list[float] = []
            while not took or not stop.wait(1 / rate - took[-1]):
                started = time.monotonic()
                turn.errors += isinstance(client("GET", f"quiet/{len(took)}"), Error)
                took.append(time.monotonic() - started)
            turn.p50_ms = 1000 * median(took)
            turn.p99_ms = 1000 * sorted(took)[len(took) * 99 // 100]

        with Client(self._cluster.resp("n1")) as client, ThreadPoolExecutor(1) as pool:
            reading = pool.submit(read, client)
            try:
                yield
            finally:
                stop.set()
            reading.result()

    def run_turn(self, protocol: str, rate: int, work: Callable[[], float]) -> Turn:
        turn = Turn()
        reader = self.redis_reader if protocol == "Redis" else self.grpc_reader
        with reader(rate, turn) if rate else contextlib.nullcontext():
            time.sleep(1)  # The nodes forget the previous reader.
            turn.keys_per_second = work()
        print(f"reader {protocol} at {rate}/s: {turn.keys_per_second:.0f} keys/s", file=sys.stderr)
        return turn

    def compare(self, readers: list[tuple[str, int]], work: Callable[[], float],
                rounds: int) -> None:
        readers = [("none", 0), *readers]
        results = [[self.run_turn(*reader, work) for reader in readers] for _ in range(rounds)]
        alone = median(turns[0].keys_per_second for turns in results)
        print(ROW.format("reader", "gets/s", "keys/s", "of alone", "p50 ms", "p99 ms", "errors"))
        for reader, turns in zip(readers, zip(*results)):
            rate = median(turn.keys_per_second for turn in turns)
            print(ROW.format(*reader, round(rate), f"{rate / alone:.2f}",
                             f"{median(turn.p50_ms for turn in turns):.1f}",
                             f"{median(turn.p99_ms for turn in turns):.1f}",
                             sum(turn.errors for turn in turns)), flush=True)


@contextlib.contextmanager
def running(programs: Path) -> Iterator[Stage]:
    with tempfile.TemporaryDirectory(prefix="kvd-quiet-") as folder:
        cluster = RespCluster(Path(folder), partitions=256)
        cluster.start_all(programs / "kvd")
        try:
            stage = Stage(cluster, programs)
            subprocess.run([*stage.kvctl, "wait", "--ready", "--timeout=60s"],
                           stdout=subprocess.DEVNULL, check=True)
            yield stage
        finally:
            cluster.end()


def measure_import(stage: Stage, keys: int, rounds: int) -> None:
    stage.import_rate(keys)  # Every turn then overwrites.
    stage.compare([("gRPC", 5), ("Redis", 5)], lambda: stage.import_rate(keys), rounds)


def measure_expiry(stage: Stage, keys: int, rounds: int) -> None:
    stage.begin_expiry(keys)
    stage.compare([("gRPC", 50), ("Redis", 50), ("gRPC", 2000)], lambda: stage.expiry_rate(keys),
                  rounds)


def main() -> None:
    works = {"import": (measure_import, 150_000), "expiry": (measure_expiry, 1_600_000)}
    parser = argparse.ArgumentParser(prog="tests/bench/quiet", description=__doc__)
    parser.add_argument("work", choices=works)
    parser.add_argument("folders", type=Path, nargs="*", metavar="FOLDER", help="has kvd and kvctl",
                        default=[Path(os.environ.get("KVD_BUILD", ROOT / "build/release/bin"))])
    parser.add_argument("--keys", type=int, help="default 150000 to import, 1600000 to expire")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    arguments = parser.parse_args()
    measure, default_keys = works[arguments.work]
    keys = default_keys if arguments.keys is None else arguments.keys
    if keys < 1000 or arguments.rounds < 1:
        parser.error("give at least 1000 keys and one round")
    for folder in arguments.folders:
        if not all((folder / name).exists() for name in ("kvd", "kvctl")):
            parser.error(f"{folder} lacks kvd or kvctl; ./tests/run builds them")
    # A background job ignores SIGINT, and the reader would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for folder in arguments.folders:
        print(folder)
        with running(folder.resolve()) as stage:
            measure(stage, keys, arguments.rounds)


if __name__ == "__main__":
    main()
