#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Measures the port for Redis clients beside Valkey; README.md has the method.

Needs Go, redis-benchmark, and micromamba unless VALKEY_BIN names a valkey-server. kvd is KVD_BIN,
by default build/release/bin/kvd. The stores keep their data in TMPDIR.
"""

import argparse
import contextlib
import csv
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
from base64 import b64encode
from pathlib import Path
from typing import NamedTuple

from harness import KVD, ROOT, Client, Port, RespCluster, await_that
from harness.reference import find_valkey

HERE = Path(__file__).resolve().parent
MADE = ROOT / "build/redis"
CONNECTIONS = 64
WRITES = {"set": b"set key:<random> <text>", "incr": b"incr counter"}
Cycle = list[list[list[bytes]]]  # As in redis_cycles.go.


class Store(NamedTuple):
    name: str
    address: str
    pids: list[int]
    waits: bool = False  # A write is on two disks only after WAIT 1.


class Case(NamedTuple):
    name: str
    command: str
    pipeline: int = 1
    clusters: tuple[str, ...] = ("strict", "preferred")


class Figure(NamedTuple):
    per_second: float
    p50_ms: float
    p99_ms: float
    cpu_us: float
    load_cpu_us: float


CASES = (Case("GET", "get"), Case("SET", "set"),
         Case("SET, pipelines of 16", "set", 16, ("per_key", "strict", "preferred")),
         Case("INCR of one key", "incr"))


class KvdNodes(RespCluster):
    def pids(self) -> list[int]:
        return [process.pid for process in self._running.values()]

    def prefer(self, node: str) -> None:
        output_of(KVD.with_name("kvctl"), "-e", self.endpoints(), "prefer", node)


def start_kvd(stack: contextlib.ExitStack, folder: Path, order: str, program: Path = KVD,
              prefer: bool = False) -> Store:
    folder.mkdir()
    nodes = KvdNodes(folder, partitions=256, settings=f"resp: {{ order: {order} }}")
    stack.callback(nodes.end)
    nodes.start_all(program)
    if prefer:
        nodes.prefer("n1")
    return Store("kvd, prefer" if prefer else f"kvd, {order}", nodes.resp("n1"), nodes.pids())


def start_valkey(stack: contextlib.ExitStack, folder: Path) -> Store:
    server = find_valkey()
    subprocess.run([server, "--version"], check=True)
    ports, pids = [Port() for _ in range(3)], []
    primary = ports[0].address
    for port in ports:
        host, number = port.address.split(":")
        (folder / number).mkdir(parents=True)
        follows = [] if port is ports[0] else ["--replicaof", *primary.split(":")]
        process = stack.enter_context(subprocess.Popen(
            [server, "--bind", host, "--port", number, "--dir", folder / number, "--logfile", "log",
             "--appendonly", "yes", "--appendfsync", "always", "--save", "",
             "--repl-diskless-sync-delay", "0", *follows]))
        stack.callback(process.kill)
        pids.append(process.pid)

    def both_follow() -> bool:
        with contextlib.suppress(ConnectionRefusedError), Client(primary) as client:
            return client.pipeline(("SET", "counter", 0), ("WAIT", 2, 100)) == ["OK", 2]
        return False

    await_that("both replicas of Valkey follow", both_follow)
    return Store("Valkey", primary, pids, waits=True)


def cpu_seconds(store: Store) -> float:
    """Of its servers, and of their children that have ended, such as rewrites of the AOF."""
    stats = [Path(f"/proc/{pid}/stat").read_text(encoding="utf-8") for pid in store.pids]
    ticks = sum(int(field) for stat in stats for field in stat.rsplit(")")[-1].split()[11:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def await_idle(store: Store) -> None:
    """Until it takes less than a fifth of a core, and for 20 s at most."""
    for _ in range(80):
        before = cpu_seconds(store)
        time.sleep(0.25)
        if cpu_seconds(store) - before < 0.05:
            return


def output_of(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, text=True,
                          stdout=subprocess.PIPE).stdout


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
                        help="compare with this program, in place of Valkey")
    options = parser.parse_args()
    if min(options.seconds, options.rounds, options.keys) <= 0:
        parser.error("seconds, rounds and keys must be above 0")
    build_cycles()
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        if options.previous:
            other = start_kvd(stack, folder / "previous", "strict", options.previous)
            other = other._replace(name="previous")
        else:
            other = start_valkey(stack, folder / "valkey")
        kvd = {order: start_kvd(stack, folder / order, order) for order in ("strict", "per_key")}
        kvd["preferred"] = start_kvd(stack, folder / "preferred", "strict", prefer=True)
        for store in (other, *kvd.values()):
            fill(store, options.keys)
            await_idle(store)
        print(f"{'':35}   ops/s  ratio  p50/ms  p99/ms  CPU/us  load/us", flush=True)
        for case in CASES:
            compare(case, [kvd[name] for name in case.clusters] + [other], options)


if __name__ == "__main__":
    main()
