#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Compares settings of the port for Redis clients with its default, by rates and latencies.

All 64 connections go to one node. In the rows `prefer`, that node owns all partitions. `strict` and
`per_key` are the values of resp.order. tests/bench/width compares the default with Valkey.

Needs Go and redis-benchmark. kvd is KVD_BIN, by default build/release/bin/kvd.
"""

import argparse
import contextlib
import csv
import json
import random
import resource
import statistics
import string
import subprocess
import sys
from base64 import b64encode
from pathlib import Path
from typing import NamedTuple

from harness import KVD, ROOT, Client
from stores import Store, await_idle, cpu_seconds, output_of, start_nodes

HERE = Path(__file__).resolve().parent
MADE = ROOT / "build/redis"
CONNECTIONS = 64
WRITES = {"set": b"set key:<random> <text>", "incr": b"incr counter"}
Cycle = list[list[list[bytes]]]  # As in redis_cycles.go.


class Case(NamedTuple):
    name: str
    command: str
    pipeline: int = 1
    clusters: tuple[str, ...] = ("preferred", "strict")


class Figure(NamedTuple):
    per_second: float
    p50_ms: float
    p99_ms: float
    cpu_us: float
    load_cpu_us: float


CASES = (Case("GET", "get"), Case("SET", "set"),
         Case("SET, pipelines of 16", "set", 16, ("per_key", "preferred", "strict")),
         Case("INCR of one key", "incr"))


def start_kvd(stack: contextlib.ExitStack, order: str, program: Path = KVD,
              prefer: bool = False) -> Store:
    nodes = start_nodes(stack, program=program, settings=f"resp: {{ order: {order} }}")
    if prefer:
        nodes.prefer("n1")
    return Store("kvd, prefer" if prefer else f"kvd, {order}", nodes.resp("n1"), nodes.pids())


def build_cycles() -> None:
    subprocess.run(["go", "build", "-o", MADE / "cycles", HERE / "redis_cycles.go"], check=True)


def run_cycles(store: Store, cycle: Cycle, **flags: float) -> list[float]:
    """Returns cycles, seconds, p50 and p99. `flags` are those of redis_cycles.go."""
    cycle = [step + [[b"wait", b"1", b"0"]] * (store.waits and step[0][0] != b"exists")
             for step in cycle]
    arguments = [f"-{name}={value}" for name, value in flags.items()]
    return list(map(float, subprocess.check_output(
        [MADE / "cycles", f"-addresses={store.address}", *arguments], text=True,
        input=json.dumps(cycle, default=lambda word: b64encode(word).decode())).split()))


def fill(store: Store, keys: int) -> None:
    """Sets every key that redis-benchmark reads."""
    with Client(store.address) as client:
        for first in range(0, keys, 1000):
            replies = client.pipeline(*(
                ("SET", f"key:{number:012}", "".join(random.choices(string.ascii_lowercase, k=100)))
                for number in range(first, min(first + 1000, keys))))
            assert all(reply == "OK" for reply in replies), replies


def write(store: Store, command: str, pipeline: int, options: argparse.Namespace) -> list[float]:
    """Operations, seconds, p50 and p99."""
    cycles, *times = run_cycles(store, [[WRITES[command].split()] * pipeline],
                                connections=CONNECTIONS, range=options.keys,
                                seconds=options.seconds)
    return [cycles * pipeline, *times]


def read(store: Store, count: int, options: argparse.Namespace) -> list[float]:
    """Likewise."""
    host, port = store.address.split(":")
    (row,) = csv.DictReader(output_of(
        "redis-benchmark", "-h", host, "-p", port, "-t", "get", "-c", CONNECTIONS, "-n", count,
        "-r", options.keys, "--csv").splitlines())
    return [count, count / float(row["rps"]), float(row["p50_latency_ms"]),
            float(row["p99_latency_ms"])]


def load_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(store: Store, case: Case, options: argparse.Namespace) -> Figure:
    with Client(store.address) as client:
        assert client("SET", "counter", 0) == "OK"
        if case.command == "get":  # redis-benchmark takes a count, not a time.
            count, seconds, _, _ = read(store, 20_000, options)
            gets = int(count / seconds * options.seconds)
        servers, load = cpu_seconds(store), load_cpu_seconds()
        count, seconds, p50, p99 = (read(store, gets, options) if case.command == "get" else
                                    write(store, case.command, case.pipeline, options))
        await_idle(store)
        servers, load = cpu_seconds(store) - servers, load_cpu_seconds() - load
        if case.command == "incr" and (counted := int(client("GET", "counter"))) != count:
            sys.exit(f"{store.name} has answered {count:.0f} INCRs, and counted {counted}")
    return Figure(count / seconds, p50, p99, servers / count * 1e6, load / count * 1e6)


def compare(case: Case, stores: list[Store], options: argparse.Namespace) -> None:
    """Prints a row for each store. Its ratio is to the last one."""
    rounds = [[measure(store, case, options) for store in stores] for _ in range(options.rounds)]
    medians = [Figure._make(map(statistics.median, zip(*figures))) for figures in zip(*rounds)]
    for store, figure in zip(stores, medians):
        print(f"{case.name if store is stores[0] else '':22}{store.name:13}{figure.per_second:8.0f}"
              f"{figure.per_second / medians[-1].per_second:7.2f}{figure.p50_ms:8.2f}"
              f"{figure.p99_ms:8.2f}{figure.cpu_us:8.1f}{figure.load_cpu_us:9.1f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=5, help="of each turn; default 5")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    parser.add_argument("--keys", type=int, default=100_000, help="default 100000")
    parser.add_argument("--previous", type=Path, metavar="KVD",
                        help="add a row for this program, and give the ratios to it")
    options = parser.parse_args()
    if min(options.seconds, options.rounds, options.keys) <= 0:
        parser.error("seconds, rounds and keys must be above 0")
    build_cycles()
    with contextlib.ExitStack() as stack:
        kvd = {order: start_kvd(stack, order) for order in ("strict", "per_key")}
        kvd["preferred"] = start_kvd(stack, "strict", prefer=True)
        previous = []
        if options.previous:
            previous = [start_kvd(stack, "strict", options.previous)._replace(name="previous")]
        for store in (*kvd.values(), *previous):
            fill(store, options.keys)
            await_idle(store)
        print(f"{'':35}   ops/s  ratio  p50/ms  p99/ms  CPU/us  load/us", flush=True)
        for case in CASES:
            compare(case, [kvd[name] for name in case.clusters] + previous, options)


if __name__ == "__main__":
    main()
