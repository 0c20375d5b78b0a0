#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Measures large collections and job queues at the Redis port.

  sizes    a million elements beside fewer; then DEL, until the parts and their space are gone
  backlog  each node's peak memory while 2 GiB of jobs are pushed, and a quarter is popped
  due      the time of Laravel's script to move due jobs into a long queue, beside a producer
  pops     pushes and pops beside those of the program that --baseline names
  valkey   cycles of commands beside Valkey; README.md has the method

Needs Go, and for `valkey` also Node, and micromamba unless VALKEY_BIN names a valkey-server. kvd is
KVD_BIN, by default build/release/bin/kvd. The stores keep their data in TMPDIR.
"""

import argparse
import contextlib
import json
import os
import statistics
import sys
import tempfile
import time
from base64 import b64decode
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, NamedTuple

import due_jobs
import libraries
from harness import KVD, Client, Error, Word
from redis_port import Cycle, build_cycles, run_cycles
from stores import KvdNodes, Store, await_idle, cpu_seconds, output_of, start_valkey

MIB = 1 << 20

# For each type: the command that adds elements, and the words of one.
FILLING: dict[str, tuple[str, Callable[[int], tuple[Word, ...]]]] = {
    "list": ("rpush", lambda _: (os.urandom(50).hex(),)),
    "set": ("sadd", lambda number: (f"{number:012}",)),
    "zset": ("zadd", lambda number: (number, f"{number:012}")),
    "hash": ("hset", lambda number: (f"{number:012}", os.urandom(10).hex()))}
PUSH_AND_POP = "lpush {} <text>; rpop {}"
ZADD = "zadd {} <random> <random>"
CELERY = """lpush celery <text>; brpop celery 0;
    multi, zadd unacked_index 1 <own>, hset unacked <own> <text>, exec;
    multi, zrem unacked_index <own>, hdel unacked <own>, exec; exists result-<own>;
    multi, setex result-<own> 86400 <own>, publish result-<own> <own>, exec"""


class Load(NamedTuple):
    name: str
    store: Store
    cycle: Cycle
    numbers: int = 1
    text_bytes: int = 100


def cycle_of(text: str, key: str = "") -> Cycle:
    """A semicolon ends a step, and a comma a command."""
    return [[command.encode().split() for command in step.split(",")]
            for step in text.replace("{}", key).split(";")]


def say(address: str, *words: Word) -> Any:
    with Client(address) as client:
        if isinstance(reply := client(*words), Error):
            sys.exit(f"{words[:2]}: {reply.line}")
        return reply


def filled(store: Store, kind: str, size: int) -> str:
    """The key of such a collection, which is made if it is absent."""
    key, (command, words_of) = f"{kind}{size}", FILLING[kind]
    if not say(store.address, "exists", key):
        began = time.monotonic()
        for first in range(0, size, 5000):
            numbers = range(first, min(first + 5000, size))
            say(store.address, command, key, *(word for each in numbers for word in words_of(each)))
        print(f"{time.monotonic() - began:5.1f} s  {key} is filled", file=sys.stderr)
        await_idle(store)
    return key


def measure(load: Load, seconds: float) -> tuple[float, float]:
    """Cycles per second, and the servers' microseconds of CPU for each."""
    before = cpu_seconds(load.store)
    count, took, _, _ = run_cycles(load.store, load.cycle, seconds=seconds, range=load.numbers,
                                   text=load.text_bytes)
    await_idle(load.store)
    return count / took, (cpu_seconds(load.store) - before) / count * 1e6


def bullmq_cycle(queue: str, valkey: Store, nodes: list[str]) -> Cycle:
    """BullMQ itself sets the queue up in Valkey, and at the first and the last node."""
    for address in (valkey.address, nodes[0], nodes[-1]):
        recorded = output_of("node", libraries.MADE / "node/queues/record.js", address, queue)
    cycle = []
    for source, *words in (map(b64decode, script) for script in json.loads(recorded)):
        (digest,) = {say(each, "script", "load", source) for each in (valkey.address, *nodes)}
        cycle.append([[b"evalsha", digest, *words]])
    return cycle


def data_mib(nodes: KvdNodes) -> int:
    """Of the fullest node, without its log."""
    def size(file: Path) -> int:
        with contextlib.suppress(FileNotFoundError):
            return file.stat().st_size
        return 0

    return max(sum(map(size, nodes.data_dir(node).rglob("*.sst"))) for node in nodes.nodes) // MIB


def delete(nodes: KvdNodes, keys: list[str]) -> None:
    """They must be all keys with parts. Waits ten minutes at most."""
    before, began = data_mib(nodes), time.monotonic()
    say(nodes.resp("n1"), "del", *keys)
    print(f"DEL answers in {(time.monotonic() - began) * 1e3:.1f} ms; {before} MiB of data")
    for is_over in (lambda: nodes.stored_parts() == 0,
                    lambda: data_mib(nodes) <= max(before // 10, 64)):
        while not is_over() and time.monotonic() - began < 600:
            time.sleep(0.5)
        print(f"  after {time.monotonic() - began:.0f} s: {nodes.stored_parts():.0f} parts, "
              f"{data_mib(nodes)} MiB", flush=True)


class Bench(contextlib.ExitStack):
    """One part of the benchmark, with stores of its own."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self._options = options

    def sizes(self) -> None:
        (nodes, store), large = self._start_kvd(), self._options.elements
        for name, kind, text, small in (
                ("push and pop", "list", PUSH_AND_POP, 1000), ("ZADD", "zset", ZADD, large // 10),
                ("ZRANK", "zset", "zrank {} <random>", large // 10),
                ("SISMEMBER", "set", "sismember {} <random>", large // 10),
                ("HGET", "hash", "hget {} <random>", large // 10)):
            self._compare(name, [
                Load(f"{size} elements", store, cycle_of(text, filled(store, kind, size)), size)
                for size in (large, small)])
        delete(nodes, say(store.address, "keys", "*"))

    def backlog(self) -> None:
        (nodes, store), size = self._start_kvd(), self._options.backlog

        def report(what: str, mib: int, began: float) -> None:
            print(f"{what} {mib} MiB at {mib / (time.monotonic() - began):.0f} MiB/s; peak memory "
                  f"{[nodes.peak_bytes(node) // MIB for node in nodes.nodes]} MiB", flush=True)

        def numbers(mib: int) -> list[bytes]:
            return [b"%012d" % number for number in range(mib * 128, (mib + 1) * 128)]

        began = time.monotonic()
        for mib in range(size):
            say(store.address, "rpush", "jobs", *(each + os.urandom(8180) for each in numbers(mib)))
        report("pushed", size, began)
        began = time.monotonic()
        for mib in range(size // 4):
            if [job[:12] for job in say(nodes.resp("n2"), "lpop", "jobs", 128)] != numbers(mib):
                sys.exit(f"other jobs come out than went in, after {mib} MiB")
        report("popped", size // 4, began)
        delete(nodes, ["jobs"])

    def due(self) -> None:
        count, waiting = self._options.due, self._options.elements
        raised = "resp: { max_command_bytes: 256MiB, script_time: 5s }" if count > 10_000 else ""
        (nodes, store), jobs = self._start_kvd(settings=raised), due_jobs.new_jobs(count)
        for first in range(0, waiting, 1000):
            some = due_jobs.new_jobs(min(1000, waiting - first))
            say(store.address, "rpush", "queue", *some)
            say(store.address, "rpush", "notify", *[1] * len(some))
        with Client(store.address) as client:
            due_jobs.delay(client, jobs)
        await_idle(store)
        producer, worker = (self.enter_context(Client(nodes.resp(node))) for node in ("n2", "n3"))
        began, refused = time.monotonic(), 0
        moving = self.enter_context(ThreadPoolExecutor(1)).submit(due_jobs.move_due, worker)
        waits: list[float] = []
        while not moving.done():
            sent = time.monotonic()
            if isinstance(reply := due_jobs.push(producer), Error):
                refused += 1
                print(f"a push got {reply.line}")
            waits.append(time.monotonic() - sent)
        if moving.result() != jobs:
            sys.exit(f"the jobs did not move: {str(moving.result())[:300]}")
        print(f"{count} due jobs joined {waiting} in {time.monotonic() - began:.1f} s; of "
              f"{len(waits)} pushes {refused} were refused, the slowest took {max(waits):.1f} s")
        if say(store.address, "llen", "queue") != waiting + count + len(waits) - refused:
            sys.exit("the queue has lost or gained jobs")

    def valkey(self) -> None:
        libraries.node()
        (nodes, one), size = self._start_kvd(), self._options.elements
        addresses, valkey = list(map(nodes.resp, nodes.nodes)), start_valkey(self)
        three = one._replace(address=",".join(addresses))
        preferring, preferred = self._start_kvd()
        preferring.prefer("n1")
        addresses.append(preferred.address)
        stores = {"kvd, at one node": one, "kvd, at three": three, "kvd, preferred": preferred,
                  "Valkey": valkey}

        def compare(name: str, cycle: Cycle, **more: int) -> None:
            self._compare(name, [Load(at, store, cycle, **more) for at, store in stores.items()])

        (key,) = {filled(store, "list", 1000) for store in (one, preferred, valkey)}
        compare("push and pop", cycle_of(PUSH_AND_POP, key))
        compare("Celery", cycle_of(CELERY), text_bytes=1000)
        compare("BullMQ, a tag", bullmq_cycle("{jobs}", valkey, addresses))
        compare("BullMQ, no tag", bullmq_cycle("jobs", valkey, addresses))
        (key,) = {filled(store, "zset", size) for store in (one, preferred, valkey)}
        compare("ZADD", cycle_of(ZADD, key), numbers=size)

    def pops(self) -> None:
        stores = {"this build": self._start_kvd()[1],
                  "baseline": self._start_kvd(self._options.baseline)[1]}
        for name, text, size in (("push and pop", PUSH_AND_POP, 1000),
                                 ("the same, paged", PUSH_AND_POP, 100_000),
                                 ("push and BRPOP", "lpush {} <text>; brpop {} 0", 1)):
            self._compare(name, [Load(at, store, cycle_of(text, filled(store, "list", size)))
                                 for at, store in stores.items()], times=3)

    def puts(self) -> None:
        (_, beside), (_, alone) = self._start_kvd(), self._start_kvd(self._options.baseline)
        for number in range(1500):  # So that almost every partition has a key with parts.
            say(beside.address, "rpush", f"list{number}", *["v" * 1000] * 10)
            say(alone.address, "set", f"list{number}", "v" * 10_000)
        self._compare("SET", [Load(name, store, cycle_of("set key:<random> <text>"), 100_000)
                              for name, store in (("beside 1500 lists", beside), ("alone", alone))],
                      times=3)  # A few percent need more rounds.

    def _folder(self) -> Path:
        return Path(self.enter_context(tempfile.TemporaryDirectory()))

    def _start_kvd(self, program: Path = KVD, settings: str = "") -> tuple[KvdNodes, Store]:
        nodes = KvdNodes(self._folder(), partitions=256, settings=settings)
        self.callback(nodes.end)
        nodes.start_all(program)
        return nodes, Store("kvd", nodes.resp("n1"), nodes.pids())

    def _compare(self, name: str, loads: list[Load], times: int = 1) -> None:
        """Prints a row for each load. Its ratios are to the last one."""
        rounds = [[measure(load, self._options.seconds) for load in loads]
                  for _ in range(times * self._options.rounds)]
        medians = [[statistics.median(each) for each in zip(*figures)] for figures in zip(*rounds)]
        for load, (rate, cpu) in zip(loads, medians):
            print(f"{name if load is loads[0] else '':16}{load.name:18}{rate:7.0f}/s"
                  f"{rate / medians[-1][0]:6.2f}{cpu:9.1f} us{cpu / medians[-1][1]:6.2f}",
                  flush=True)


def main() -> None:
    parts = {part.__name__: part
             for part in (Bench.sizes, Bench.backlog, Bench.due, Bench.pops, Bench.valkey,
                          Bench.puts)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=parts, metavar="PART", help=", ".join(parts))
    parser.add_argument("--seconds", type=float, default=1.5, help="of each turn (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="(%(default)s)")
    parser.add_argument("--elements", type=int, default=1_000_000, help="(%(default)s)")
    parser.add_argument("--backlog", type=int, default=2048, metavar="MIB", help="(%(default)s)")
    parser.add_argument("--due", type=int, default=10_000, metavar="JOBS", help="(%(default)s)")
    parser.add_argument("--baseline", type=Path, default=KVD, metavar="KVD",
                        help="the program that serves the puts without collections, and the "
                             "pops to compare with")
    options = parser.parse_args()
    if not set(options.parts) <= set(parts):
        parser.error(f"the parts are: {', '.join(parts)}")
    if min(options.seconds, options.rounds, options.elements // 10, options.backlog) <= 0:
        parser.error("seconds, rounds and the backlog must be above 0, and the elements above 9")
    if set(options.parts) - {"backlog", "due"}:
        build_cycles()
    for name in options.parts:
        print(f"== {name}", flush=True)
        with Bench(options) as bench:
            parts[name](bench)


if __name__ == "__main__":
    main()
