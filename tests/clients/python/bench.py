"""Measures the memory of the client over a long read."""

import asyncio
import json
import os
import sys
import time
from pathlib import Path

import kvd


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


def run(is_async: bool, kind: str, endpoints: str, prefix: str, seconds: str) -> object:
    memory = Memory(float(seconds))
    if is_async:
        asyncio.run(read_long_async(kind, kvd.aio.Client(endpoints), prefix, memory))
    else:
        read_long(kind, kvd.Client(endpoints), prefix, memory)
    return memory.report()


if __name__ == "__main__":
    words = [word for word in sys.argv[1:] if word != "--aio"]
    if len(words) != 5 or words[0] != "memory":
        sys.exit("bench: wrong arguments; the head of tests/clients/python/bench lists them")
    print(json.dumps(run("--aio" in sys.argv, *words[1:])))
