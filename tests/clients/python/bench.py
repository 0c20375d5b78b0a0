"""Ordinary calls through this client or the usual one of etcd, and the memory of long reads."""

import asyncio
import json
import os
import random
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import kvd

KEYS = [f"bench/{number}".encode() for number in range(10_000)]
VALUE = b"v" * 100


def connect(store: str, endpoints: str, is_async: bool) -> Any:
    if store == "kvd":
        return (kvd.aio.Client if is_async else kvd.Client)(endpoints)
    # These clients take one endpoint. The first is the leader, so etcd forwards nothing either.
    host, _, port = endpoints.split(",")[0].rpartition(":")
    import aetcd

    if is_async:
        return aetcd.Client(host, int(port), options={"grpc.enable_http_proxy": 0})
    # The generated code of etcd3 needs a protobuf that runs only as pure Python, which is unfair.
    sys.modules["etcd3.etcdrpc"] = aetcd.rpc
    import etcd3

    return etcd3.client(host, int(port), grpc_options=[("grpc.enable_http_proxy", 0)])


def call_of(client: Any, operation: str) -> Callable[[], Any]:
    if operation == "put":
        return lambda: client.put(random.choice(KEYS), VALUE)
    return lambda: client.get(random.choice(KEYS))


def measure(call: Callable[[], object], callers: int, seconds: float) -> dict[str, float]:
    def work(_: int) -> int:
        done = 0
        while time.monotonic() < began + seconds:
            call()
            done += 1
        return done

    call()
    began = time.monotonic()
    with ThreadPoolExecutor(callers) as pool:
        operations = sum(pool.map(work, range(callers)))
    return {"operations": operations, "seconds": time.monotonic() - began}


async def measure_async(
    call: Callable[[], Awaitable[object]], callers: int, seconds: float
) -> dict[str, float]:
    async def work() -> int:
        done = 0
        while time.monotonic() < began + seconds:
            await call()
            done += 1
        return done

    await call()
    began = time.monotonic()
    operations = sum(await asyncio.gather(*(work() for _ in range(callers))))
    return {"operations": operations, "seconds": time.monotonic() - began}


class Memory:
    """Counts items, and samples the resident memory."""

    def __init__(self, seconds: float) -> None:
        self._until = time.monotonic() + seconds
        self._items = 0
        self._samples: list[float] = []

    def add(self, items: int) -> bool:
        """Returns whether there is time for more."""
        self._items += items
        pages = int(Path("/proc/self/statm").read_text().split()[1])
        self._samples.append(round(pages * os.sysconf("SC_PAGESIZE") / 2**20, 1))
        return time.monotonic() < self._until

    def report(self) -> dict[str, object]:
        last = len(self._samples) - 1
        tenths = [self._samples[last * tenth // 10] for tenth in range(1, 11)]
        return {"items": self._items, "rss_mib": tenths}


def read_long(kind: str, client: kvd.Client, prefix: str, memory: Memory) -> None:
    count = 0
    if kind == "scan":
        for count, _ in enumerate(client.scan(prefix), 1):
            if count % 1000 == 0 and not memory.add(1000):
                break
    else:
        for update in client.watch(prefix).updates():
            time.sleep(0.1)
            if not memory.add(len(update.events)):
                break
    memory.add(count % 1000)


async def read_long_async(kind: str, client: kvd.aio.Client, prefix: str, memory: Memory) -> None:
    count = 0
    if kind == "scan":
        async for _ in client.scan(prefix):
            count += 1
            if count % 1000 == 0 and not memory.add(1000):
                break
    else:
        async for update in client.watch(prefix).updates():
            await asyncio.sleep(0.1)
            if not memory.add(len(update.events)):
                break
    memory.add(count % 1000)


def run(is_async: bool, store: str, *words: str) -> object:
    if store == "memory":
        kind, endpoints, prefix, seconds = words
        client, memory = connect("kvd", endpoints, is_async), Memory(float(seconds))
        if is_async:
            asyncio.run(read_long_async(kind, client, prefix, memory))
        else:
            read_long(kind, client, prefix, memory)
        return memory.report()
    endpoints, operation, callers, seconds = words
    call = call_of(connect(store, endpoints, is_async), operation)
    if is_async:
        return asyncio.run(measure_async(call, int(callers), float(seconds)))
    return measure(call, int(callers), float(seconds))


if __name__ == "__main__":
    print(json.dumps(run("--aio" in sys.argv, *(w for w in sys.argv[1:] if w != "--aio"))))
