"""Measures event logs, and callers that share a range; versus/events/README.md has the method.

The part `python` repeats the first five parts with the client for asyncio, whose one thread may
limit the rates. All others run the C++ load, so build the target `versus` first. KVD_BIN names the
server, by default build/release/bin/kvd.
"""

import argparse
import asyncio
import contextlib
import itertools
import random
import statistics
import string
import subprocess
import sys
import time
from collections.abc import AsyncIterable, Awaitable, Callable
from typing import Any

import kvd
from harness import ROOT
from reads import Call, Contestant, Etcd, connect, cpu_of_one_call, medians
from stores import Store, await_idle, start_etcd, start_nodes

VERSUS = ROOT / "build/release/tests/bench/versus/versus"
PARTS = ("transactions", "appends", "latency", "catch-up", "range", "long", "python")
VALUE = "".join(random.choices(string.ascii_letters, k=100)).encode()

Measurement = Callable[[], Awaitable[float]]


def any_key() -> bytes:
    return b"key-%d" % random.randrange(1_000_000)


async def rate(call: Call, callers: int, seconds: float) -> float:
    began, calls = time.monotonic(), 0

    async def repeat() -> None:
        nonlocal calls
        while time.monotonic() < began + seconds:
            await call()
            calls += 1

    await asyncio.gather(*(repeat() for _ in range(callers)))
    return calls / (time.monotonic() - began)


async def latency(reader: Any, write: Call, seconds: float) -> float:
    """Returns the median time in microseconds from before a write until the reader has it."""
    async def arrival() -> float:
        await anext(events)
        return time.monotonic()

    async def deliver() -> float:
        arrived = asyncio.create_task(arrival())
        await asyncio.sleep(0.002)
        sent = time.monotonic()
        await write()
        return 1e6 * (await arrived - sent)

    async with contextlib.aclosing(aiter(reader)) as events:
        await deliver()
        until, times = time.monotonic() + seconds, [await deliver()]
        while time.monotonic() < until:
            times.append(await deliver())
    return statistics.median(times)


async def reading_rate(reader: AsyncIterable[object], count: int) -> float:
    began, left = time.monotonic(), count
    async for _ in reader:
        left -= 1
        if left == 0:
            return count / (time.monotonic() - began)
    sys.exit(f"events: a reader has ended with {left} of {count} events missing")


class PythonRows:
    def __init__(self, options: argparse.Namespace, client: Any, pids: list[int]) -> None:
        self.options, self.client, self.pids = options, client, pids

    async def print_row(self, name: str, ours: Measurement, theirs: Measurement) -> None:
        await_idle(Store(name, "", self.pids))
        first, second = medians([[await ours(), await theirs()]
                                 for _ in range(self.options.rounds)])
        print(f"{name:56}{first:9.0f}{second:9.0f}{first / second:7.2f}", flush=True)

    def rate_of(self, call: Call, callers: int) -> Measurement:
        return lambda: rate(call, callers, self.options.seconds)

    async def transactions(self) -> None:
        async def put_and_append(transaction: Any) -> None:
            transaction.put(any_key(), VALUE)
            transaction.append("{orders}/events", VALUE)

        async def two_puts(transaction: Any) -> None:
            transaction.put(any_key(), VALUE)
            transaction.put(any_key(), VALUE)

        await self.print_row("per s: put and append, against two puts",
                             self.rate_of(lambda: self.client.transact(put_and_append), 32),
                             self.rate_of(lambda: self.client.transact(two_puts), 32))

    async def appends(self) -> None:
        with contextlib.ExitStack() as stack:
            async with Etcd(start_etcd(stack).address).client as etcd:
                await self.print_row(
                    "per s: appends, against etcd's puts",
                    self.rate_of(lambda: self.client.append("{log}/appends", VALUE), 64),
                    self.rate_of(lambda: etcd.put(any_key(), VALUE), 64))

    async def delivery(self) -> None:
        client, seconds = self.client, self.options.seconds
        names = (f"{{log}}/{number}" for number in itertools.count())

        async def follow() -> float:
            log = next(names)
            return await latency(client.follow(log), lambda: client.append(log, VALUE), seconds)

        async def watch() -> float:
            key = next(names)
            return await latency(client.watch(key=key), lambda: client.put(key, VALUE), seconds)

        await self.print_row("us: to a follower, against a watch", follow, watch)

    async def catch_up(self, appends: int) -> None:
        log = "{log}/backlog"
        for _ in range(appends):
            await self.client.batch([kvd.Append(log, VALUE)] * 1000)
        await self.print_row(f"per s: catching up on {1000 * appends} events, against a scan",
                             lambda: reading_rate(self.client.follow(log), 1000 * appends),
                             lambda: reading_rate(self.client.scan(f"{log}/"), 1000 * appends))

    async def shared_range(self) -> None:
        keys = [f"members/{number}" for number in range(20)]
        await self.client.put_many(dict.fromkeys(keys, VALUE))

        async def change(transaction: Any) -> None:
            await transaction.scan("members/")
            transaction.put(random.choice(keys), VALUE)

        commits = Contestant(self.pids, lambda: self.client.transact(change, timeout=60))
        seconds = 4 * self.options.seconds  # As in the C++ load.
        await self.print_row("CPU/us: a commit of 16 callers on a range, against one",
                             lambda: cpu_of_one_call(commits, 16, seconds),
                             lambda: cpu_of_one_call(commits, 1, seconds))


async def measure_python(options: argparse.Namespace) -> None:
    print(f"\n{'Python':56}{'':9}{'against':>9}{'ratio':>7}")
    with contextlib.ExitStack() as stack:
        nodes = start_nodes(stack)
        async with contextlib.AsyncExitStack() as opened:
            rows = PythonRows(options, await connect(opened, nodes), nodes.pids())
            await rows.transactions()
            await rows.appends()
            await rows.delivery()
            await rows.catch_up(20 if options.quick else 200)
            await rows.shared_range()


def measure_cpp(options: argparse.Namespace, parts: list[str]) -> None:
    if not VERSUS.exists():
        sys.exit(f"events: {VERSUS} is missing; run cmake --build --preset release -t versus")
    sizes = ["--records", "20000", "--long-log", "100000"] if options.quick else []
    command = [str(VERSUS), "--event-logs", ",".join(parts), "--seconds", str(options.seconds),
               "--rounds", str(options.rounds), *sizes]
    if code := subprocess.run(command, check=False).returncode:
        sys.exit(f"events: {' '.join(command)} has failed with code {code}; see its output above")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/events", description=__doc__)
    parser.add_argument("--only", choices=PARTS, nargs="+", default=PARTS, metavar="PART",
                        help=f"some of: {', '.join(PARTS)}")
    parser.add_argument("--quick", action="store_true",
                        help="short turns and small logs, which only show that everything runs")
    parser.add_argument("--seconds", type=float, help="of one turn; default 1, or 0.3 if quick")
    parser.add_argument("--rounds", type=int, help="default 3, or 1 if quick")
    options = parser.parse_args()
    if options.seconds is None:
        options.seconds = 0.3 if options.quick else 1
    if options.rounds is None:
        options.rounds = 1 if options.quick else 3
    if min(options.seconds, options.rounds) <= 0:
        parser.error("--seconds and --rounds must be above 0")
    if parts := [part for part in options.only if part != "python"]:
        measure_cpp(options, parts)
    if "python" in options.only:
        asyncio.run(measure_python(options))


if __name__ == "__main__":
    main()
