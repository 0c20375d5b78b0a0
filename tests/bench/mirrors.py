"""Plain and atomic watches of one prefix of 1000 keys, at three nodes with 256 partitions.

A change is a transaction of two keys. Its delay lasts from sending it until a watcher has both.
Plain and atomic watches run in turns, and each figure is the median of the rounds.
"""

import argparse
import asyncio
import contextlib
import random
import tempfile
import time
from collections import Counter
from pathlib import Path
from statistics import median
from typing import NamedTuple

import grpc
from harness import Cluster
from kvd.v1 import kv_pb2 as kv

PREFIX = b"settings/"
KEYS = [PREFIX + b"%d" % number for number in range(1000)]
CHANGES_PER_SECOND = 10
ROW = "{:8} {:>9} {:>7} {:>7} {:>8}"


class Turn(NamedTuple):
    cpu_ms_per_second: float
    p50_ms: float
    p99_ms: float
    in_parts: float  # The share of changes that a watcher got in two updates.


async def write(channel: grpc.aio.Channel, keys: list[bytes]) -> None:
    """The values begin with the present time."""
    put = kv.BatchItem.Put(value=(b"%r" % time.monotonic()).ljust(100))
    request = kv.TransactRequest(items=[kv.BatchItem(key=key, put=put) for key in keys])
    await channel.unary_unary("/kvd.v1.KV/Transact")(request.SerializeToString())


async def follow(channel: grpc.aio.Channel, atomic: bool, caught_up: asyncio.Event,
                 seen: list[tuple[float, bool]]) -> None:
    """Adds to `seen` the delay of each change, and whether it came in parts."""
    request = kv.WatchRequest(prefix=PREFIX, atomic=atomic).SerializeToString()
    watch = channel.unary_stream("/kvd.v1.KV/Watch", None, kv.WatchResponse.FromString)
    update: Counter[bytes] = Counter()
    halves: set[bytes] = set()
    async for response in watch(request):
        if caught_up.is_set():
            update.update(event.value for event in response.events)
        if response.more:
            continue
        assert response.atomic == atomic, "this release has no atomic watches"
        for value, keys in update.items():
            if keys == 2 or value in halves:
                seen.append((time.monotonic() - float(value), keys == 1))
            halves.add(value)
        update.clear()
        if response.caught_up:
            caught_up.set()


async def run_turn(cluster: Cluster, channels: list[grpc.aio.Channel], atomic: bool, watchers: int,
                   seconds: int) -> Turn:
    seen: list[tuple[float, bool]] = []
    caught_up = [asyncio.Event() for _ in range(watchers)]
    tasks = [asyncio.create_task(follow(channels[number % len(channels)], atomic, event, seen))
             for number, event in enumerate(caught_up)]
    await asyncio.wait_for(asyncio.gather(*(event.wait() for event in caught_up)), 60)
    await asyncio.sleep(1)
    changes = seconds * CHANGES_PER_SECOND
    cpu, began = cluster.cpu_seconds(), time.monotonic()
    for number in range(1, changes + 1):
        await write(random.choice(channels), random.sample(KEYS, 2))
        await asyncio.sleep(began + number / CHANGES_PER_SECOND - time.monotonic())
    while len(seen) < changes * watchers:
        assert not any(task.done() for task in tasks), "a watch has ended"
        await asyncio.sleep(0.01)
    cpu = (cluster.cpu_seconds() - cpu) / (time.monotonic() - began)
    for task in tasks:
        task.cancel()
    delays = sorted(delay for delay, _ in seen)
    return Turn(1000 * cpu, 1000 * median(delays), 1000 * delays[len(delays) * 99 // 100],
                sum(in_parts for _, in_parts in seen) / len(seen))


async def compare(cluster: Cluster, watchers: int, seconds: int, rounds: int) -> None:
    async with contextlib.AsyncExitStack() as stack:
        channels = [await stack.enter_async_context(grpc.aio.insecure_channel(endpoint))
                    for endpoint in cluster.endpoints().split(",")]
        await write(channels[0], KEYS)
        results = [[await run_turn(cluster, channels, atomic, watchers, seconds)
                    for atomic in (False, True)] for _ in range(rounds)]
    plain, atomic = (Turn._make(map(median, zip(*turns))) for turns in zip(*results))
    print(ROW.format("", "CPU ms/s", "p50/ms", "p99/ms", "in parts"))
    for name, turn in (("plain", plain), ("atomic", atomic)):
        print(ROW.format(name, f"{turn.cpu_ms_per_second:.0f}", f"{turn.p50_ms:.1f}",
                         f"{turn.p99_ms:.1f}", f"{100 * turn.in_parts:.0f} %"))
    print(f"{atomic.cpu_ms_per_second / plain.cpu_ms_per_second:.2f} times the CPU time, "
          f"{atomic.p50_ms - plain.p50_ms:.1f} ms of further delay")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/mirrors", description=__doc__)
    parser.add_argument("--watchers", type=int, default=200, help="default 200")
    parser.add_argument("--seconds", type=int, default=10, help="of one turn; default 10")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    arguments = parser.parse_args()
    if min(arguments.watchers, arguments.seconds, arguments.rounds) < 1:
        parser.error("give at least one watcher, one second and one round")
    with tempfile.TemporaryDirectory(prefix="kvd-mirrors-") as folder:
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "bench", 256)
        try:
            cluster.start_all()
            asyncio.run(compare(cluster, arguments.watchers, arguments.seconds, arguments.rounds))
        finally:
            cluster.end()


if __name__ == "__main__":
    main()
