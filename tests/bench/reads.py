"""Measures the default reads of many keys; README.md has the method.

The part `cpu` compares the servers' CPU time with that of plain scans and of KEYS, and a count
beside many other keys with etcd's. The part `writers` reads a range while it is being written.
KVD_BIN names the server, by default build/release/bin/kvd.
"""

import argparse
import asyncio
import contextlib
import functools
import json
import random
import statistics
import time
from collections.abc import Awaitable, Callable, Iterable
from pathlib import Path
from typing import Any, NamedTuple

import aetcd
import kvd.aio
from harness import KVCTL, KVD, Client, RespCluster, cpu_seconds
from stores import (KvdNodes, Store, await_idle, fill_etcd, fill_kvd, output_of, start_etcd,
                    start_nodes)

KEYS = [f"k/{number:05}" for number in range(10_000)]
WRITES_PER_SECOND = 2000
READS_PER_SECOND = 10

Call = Callable[[], Awaitable[object]]


class Contestant(NamedTuple):
    pids: list[int]
    call: Call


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

    def __init__(self, leader: str) -> None:
        host, port = leader.split(":")
        self.client = aetcd.Client(host, int(port), options={"grpc.enable_http_proxy": 0})

    async def count(self, prefix: str) -> None:
        start = prefix.encode()
        await self.client.kvstub.Range(
            aetcd.rpc.RangeRequest(key=start, range_end=start + b"\xff", count_only=True))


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


async def compare(options: argparse.Namespace, name: str, ours: Contestant,
                  theirs: Contestant) -> None:
    await_idle(Store(name, "", ours.pids + theirs.pids))
    print_row(name, [[await cpu_of_one_call(each, 1, options.seconds)
                      for each in (ours, theirs)] for _ in range(options.rounds)])


async def compare_with_etcd(options: argparse.Namespace, nodes: KvdNodes, client: Any) -> None:
    fill_kvd(nodes.endpoints(), KEYS + [f"other/{number}" for number in range(300_000)])
    with contextlib.ExitStack() as stack:
        members = start_etcd(stack)
        fill_etcd(members.address, KEYS)
        etcd = Etcd(members.address)
        async with etcd.client:
            await compare(options, "count of 10,000 keys beside 300,000, against etcd",
                          Contestant(nodes.pids(), lambda: client.count("k/")),
                          Contestant(members.pids, lambda: etcd.count("k/")))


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
        async with contextlib.AsyncExitStack() as opened:
            await compare_with_etcd(options, nodes, await connect(opened, nodes))
    with contextlib.ExitStack() as stack:
        programs = [KVD, options.previous] if options.previous else [KVD]
        clusters = [start_nodes(stack, program=program) for program in programs]
        async with contextlib.AsyncExitStack() as opened:
            await compare_with_plain(options, clusters,
                                     [await connect(opened, nodes) for nodes in clusters])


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
    parser.add_argument("--only", choices=("cpu", "writers"))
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
    if options.only in (None, "writers"):
        for count in (3, 5):
            asyncio.run(measure_writers(options, count))


if __name__ == "__main__":
    main()
