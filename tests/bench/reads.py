"""Measures the default reads of many keys; README.md has the method.

The part `cpu` compares the servers' CPU time with that of etcd, of plain scans and of KEYS. The
part `redis` compares rates with Valkey, and needs redis-benchmark. The part `writers` reads a range
while it is being written. KVD_BIN names the server, by default build/release/bin/kvd.
"""

import argparse
import asyncio
import contextlib
import csv
import functools
import json
import random
import statistics
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterable
from pathlib import Path
from typing import Any, NamedTuple

import aetcd
import kvd.aio
from clients import fill_etcd, fill_kvd, start_etcd
from harness import KVCTL, KVD, Client, RespCluster, cpu_seconds
from redis_port import KvdNodes, Store, await_idle, fill, output_of, start_valkey

KEYS = [f"k/{number:05}" for number in range(10_000)]
WRITES_PER_SECOND = 2000
READS_PER_SECOND = 10

Call = Callable[[], Awaitable[object]]


class Contestant(NamedTuple):
    pids: list[int]
    call: Call


def start_nodes(stack: contextlib.ExitStack, count: int = 3, program: Path = KVD) -> KvdNodes:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvd-reads-")))
    nodes = KvdNodes(folder, tuple(f"n{number + 1}" for number in range(count)), partitions=256)
    stack.callback(nodes.end)
    nodes.start_all(program)
    return nodes


async def connect(stack: contextlib.AsyncExitStack, nodes: RespCluster) -> Any:
    return await stack.enter_async_context(kvd.aio.Client(nodes.endpoints()))


def hundred_of(keys: list[str]) -> list[str]:
    first = random.randrange(len(keys) - 100)
    return keys[first:first + 100]


def prefix_of_ten() -> str:
    return random.choice(KEYS)[:-1]


async def scan(client: Any, prefix: str, atomic: bool | None = None) -> int:
    return len([entry async for entry in client.scan(prefix, atomic=atomic)])


async def open_mirror(client: Any, atomic: bool | None = None) -> None:
    async with client.mirror(prefix_of_ten(), atomic=atomic):
        pass


class Etcd:
    """Does at etcd's leader what its users do in place of kvd's calls."""

    def __init__(self, endpoints: str) -> None:
        host, port = endpoints.split(",")[0].split(":")
        self.client = aetcd.Client(host, int(port), options={"grpc.enable_http_proxy": 0})

    async def read(self) -> None:
        gets = [self.client.transactions.get(key.encode()) for key in hundred_of(KEYS)]
        await self.client.transaction([], gets, [])

    async def count(self, prefix: str) -> None:
        start = prefix.encode()
        await self.client.kvstub.Range(
            aetcd.rpc.RangeRequest(key=start, range_end=start + b"\xff", count_only=True))

    async def open_mirror(self) -> None:
        prefix = prefix_of_ten().encode()
        await self.client.get_prefix(prefix)
        await (await self.client.watch_prefix(prefix)).cancel()


def children_named(name: str) -> list[int]:
    pids = Path("/proc/thread-self/children").read_text(encoding="utf-8").split()
    return [int(pid) for pid in pids
            if Path(f"/proc/{pid}/comm").read_text(encoding="utf-8").strip() == name]


async def cpu_of_one_call(contestant: Contestant, callers: int, seconds: float) -> float:
    """Returns the servers' CPU time in microseconds, less what they use while they are idle."""
    calls = 0

    async def repeat(until: float) -> None:
        nonlocal calls
        while time.monotonic() < until:
            await contestant.call()
            calls += 1

    await contestant.call()
    await asyncio.sleep(0.1)
    before = cpu_seconds(*contestant.pids)
    await asyncio.sleep(0.3)
    began, used = time.monotonic(), cpu_seconds(*contestant.pids)
    idle = (used - before) / 0.3
    await asyncio.gather(*(repeat(began + seconds) for _ in range(callers)))
    used = cpu_seconds(*contestant.pids) - used - idle * (time.monotonic() - began)
    return 1e6 * used / calls


def medians(rounds: Iterable[list[float]]) -> list[float]:
    return [statistics.median(figures) for figures in zip(*rounds)]


def print_row(name: str, rounds: list[list[float]]) -> None:
    ours, theirs = medians(rounds)
    print(f"{name:52}{ours:9.0f}{theirs:9.0f}{ours / theirs:7.2f}", flush=True)


async def compare(options: argparse.Namespace, name: str, ours: Contestant, theirs: Contestant,
                  callers: int = 1) -> None:
    await_idle(Store(name, "", ours.pids + theirs.pids))
    print_row(name, [[await cpu_of_one_call(each, callers, options.seconds)
                      for each in (ours, theirs)] for _ in range(options.rounds)])


async def compare_with_etcd(options: argparse.Namespace, nodes: KvdNodes, client: Any) -> None:
    with contextlib.ExitStack() as stack:
        endpoints = start_etcd(Path(stack.enter_context(tempfile.TemporaryDirectory())), stack)
        fill_etcd(endpoints, KEYS)
        etcd, pids = Etcd(endpoints), children_named("etcd")

        async def row(name: str, ours: Call, theirs: Call, callers: int = 1) -> None:
            await compare(options, f"{name}, against etcd", Contestant(nodes.pids(), ours),
                          Contestant(pids, theirs), callers)

        async with etcd.client:
            for name, callers in (("16 callers", 16), ("1 caller", 1)):
                await row(f"read of 100 keys, {name}", lambda: client.get_many(hundred_of(KEYS)),
                          etcd.read, callers)
            await row("count of ten keys", lambda: client.count(prefix_of_ten()),
                      lambda: etcd.count(prefix_of_ten()))
            await row("count of 10,000 keys", lambda: client.count("k/"), lambda: etcd.count("k/"))
            await row("mirror of ten keys", lambda: open_mirror(client), etcd.open_mirror)
            fill_kvd(nodes.endpoints(), [f"other/{number}" for number in range(300_000)])
            await row("the same beside 300,000 keys in kvd", lambda: client.count("k/"),
                      lambda: etcd.count("k/"))


async def compare_with_plain(options: argparse.Namespace, clusters: list[KvdNodes],
                             clients: list[Any]) -> None:
    """The last cluster serves the plain reads."""
    for nodes in clusters:
        fill_kvd(nodes.endpoints(), KEYS + [f"long/{number:05}" for number in range(50_000)])
    ours, theirs = clusters[0].pids(), clusters[-1].pids()
    await compare(options, "scan of 50,000 keys, against a plain one",
                  Contestant(ours, lambda: scan(clients[0], "long/")),
                  Contestant(theirs, lambda: scan(clients[-1], "long/", atomic=False)))
    await compare(options, "mirror of ten keys, against a plain one",
                  Contestant(ours, lambda: open_mirror(clients[0])),
                  Contestant(theirs, lambda: open_mirror(clients[-1], atomic=False)))


async def compare_dbsize(options: argparse.Namespace, nodes: KvdNodes) -> None:
    fill_kvd(nodes.endpoints(), KEYS[:1500])
    with Client(nodes.resp("n1")) as port:
        async def ask(*words: str) -> None:
            port(*words)

        await compare(options, "DBSIZE of 1,500 keys, against KEYS *",
                      Contestant(nodes.pids(), lambda: ask("DBSIZE")),
                      Contestant(nodes.pids(), lambda: ask("KEYS", "*")))


async def measure_cpu(options: argparse.Namespace) -> None:
    print(f"\n{'CPU/us':52}{'kvd':>9}{'other':>9}{'ratio':>7}")
    with contextlib.ExitStack() as stack:
        nodes = start_nodes(stack)
        await compare_dbsize(options, nodes)
        fill_kvd(nodes.endpoints(), KEYS)
        async with contextlib.AsyncExitStack() as opened:
            await compare_with_etcd(options, nodes, await connect(opened, nodes))
    with contextlib.ExitStack() as stack:
        programs = [KVD, options.previous] if options.previous else [KVD]
        clusters = [start_nodes(stack, program=program) for program in programs]
        async with contextlib.AsyncExitStack() as opened:
            await compare_with_plain(options, clusters,
                                     [await connect(opened, nodes) for nodes in clusters])


def redis_rate(address: str, callers: int, requests: int, pipeline: int, keys: int) -> float:
    host, port = address.split(":")
    command = ["MGET" if keys > 1 else "GET", *["key:__rand_int__"] * keys]
    (row,) = csv.DictReader(output_of(
        "redis-benchmark", "-h", host, "-p", port, "-c", callers, "-n", requests, "-P", pipeline,
        "-r", len(KEYS), "--csv", *command).splitlines())
    return float(row["rps"])


def measure_redis(options: argparse.Namespace) -> None:
    print(f"\n{'commands per s':52}{'kvd':>9}{'Valkey':>9}{'ratio':>7}")
    with contextlib.ExitStack() as stack:
        valkey = start_valkey(stack, Path(stack.enter_context(tempfile.TemporaryDirectory())))
        stores = [Store("kvd", start_nodes(stack).resp("n1"), []), valkey]
        for store in stores:
            fill(store, len(KEYS))
        for name, callers, requests, pipeline, keys in (
                ("MGET of 100 keys, 16 callers", 16, 8000, 1, 100),
                ("MGET of 100 keys, 1 caller", 1, 3000, 1, 100),
                ("GET, 64 callers with pipelines of 16", 64, 400_000, 16, 1)):
            print_row(name, [[redis_rate(store.address, callers, requests, pipeline, keys)
                              for store in stores] for _ in range(options.rounds)])


def bench_command(nodes: KvdNodes, *more: str) -> list[str]:
    return [str(KVCTL), "-e", nodes.endpoints(), "-q", "-o", "json", "bench", "--records",
            str(len(KEYS)), "--value-size", "100", "--mix", "update=100", "--keys", "uniform",
            *more]


async def write_beside(nodes: KvdNodes, read: Call | None, seconds: float) -> list[float]:
    """Returns the writes per second and their p99, and the median and the longest time of a read.

    Reads begin on time, even if earlier ones have not ended. A read that fails ends the benchmark.
    """
    async def timed(call: Call) -> float:
        began = time.monotonic()
        await call()
        return 1000 * (time.monotonic() - began)

    writers = asyncio.create_task(asyncio.to_thread(output_of, *bench_command(
        nodes, "--no-load", "--pipeline", "--threads", "64", "--rate", str(WRITES_PER_SECOND),
        "--duration", f"{1000 * seconds:.0f}ms")))
    reads = []
    while not writers.done():
        await asyncio.sleep(1 / READS_PER_SECOND)
        if read:
            reads.append(asyncio.create_task(timed(read)))
    times = await asyncio.gather(*reads) or [0.0]
    updates = json.loads(writers.result())["operations"]["update"]
    return [updates["per_second"], updates["p99_ms"], statistics.median(times), max(times)]


async def measure_writers(options: argparse.Namespace, count: int) -> None:
    print(f"\n{f'{count} nodes':24}{'writes/s':>9}{'ratio':>7}{'p99/ms':>8}"
          f"{'read, p50/ms':>14}{'max/ms':>8}")
    with contextlib.ExitStack() as stack:
        nodes = start_nodes(stack, count)
        output_of(*bench_command(nodes, "--no-run"))
        async with contextlib.AsyncExitStack() as opened:
            client = await connect(opened, nodes)
            keys = [entry.key async for entry in client.scan("bench/")]
            reads: dict[str, Call | None] = {
                "no reads": None,
                "get_many of 100 keys": lambda: client.get_many(hundred_of(keys)),
                "page of 100 keys": functools.partial(client.scan_page, "bench/", limit=100),
                "count of all keys": lambda: client.count("bench/"),
                "scan of all keys": lambda: scan(client, "bench/")}
            rounds = [[await write_beside(nodes, read, 4 * options.seconds)
                       for read in reads.values()] for _ in range(options.rounds)]
    alone = statistics.median(turns[0][0] for turns in rounds)
    for name, turns in zip(reads, zip(*rounds)):
        rate, p99, p50, _ = medians(turns)
        print(f"{name:24}{rate:9.0f}{rate / alone:7.2f}{p99:8.0f}{p50:14.0f}"
              f"{max(turn[3] for turn in turns):8.0f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/reads", description=__doc__)
    parser.add_argument("--only", choices=("cpu", "redis", "writers"))
    parser.add_argument("--previous", type=Path, metavar="KVD",
                        help="another kvd, which serves the plain scans and mirrors")
    parser.add_argument("--seconds", type=float, default=0.7,
                        help="of one turn, or a quarter of one beside writers; default 0.7")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    options = parser.parse_args()
    if min(options.seconds, options.rounds) <= 0:
        parser.error("--seconds and --rounds must be above 0")
    if options.only in (None, "cpu"):
        asyncio.run(measure_cpu(options))
    if options.only in (None, "redis"):
        measure_redis(options)
    if options.only in (None, "writers"):
        for count in (3, 5):
            asyncio.run(measure_writers(options, count))


if __name__ == "__main__":
    main()
