"""The keys of a drill. Their values cannot be compressed, and follow from their numbers."""

import itertools
import math
import random
import time

from harness import Client
from loads import ask
from units import MIB

BLOCK_KEYS = 100
VALUE_BYTES = 356  # 4 GiB are then 12 million keys.
BLOCKS_AT_ONCE = 64
STEADY_PUTS_PER_SECOND = 20


def blocks_of(size: int) -> int:
    return math.ceil(size / (BLOCK_KEYS * VALUE_BYTES))


def slices(numbers: range, length: int) -> list[range]:
    return [numbers[at:at + length] for at in range(0, len(numbers), length)]


def _block(number: int) -> dict[bytes, bytes]:
    """Its keys share a tag, so they are written with one log entry."""
    noise = random.Random(f"block {number}").randbytes(BLOCK_KEYS * VALUE_BYTES)
    return {b"fill/{%09d}/%02d" % (number, at): noise[at * VALUE_BYTES:(at + 1) * VALUE_BYTES]
            for at in range(BLOCK_KEYS)}


def _check(client: Client, groups: list[dict[bytes, bytes]]) -> None:
    for group, values in zip(groups, client.pipeline(*((b"MGET", *group) for group in groups))):
        assert isinstance(values, list), f"reading {min(group)!r}: {values}"
        for (key, written), value in zip(group.items(), values, strict=True):
            assert value == written, f"{key!r} is {'lost' if value is None else 'changed'}"


def write_blocks(client: Client, numbers: range) -> None:
    ask(client, *((b"MSET", *itertools.chain(*_block(number).items())) for number in numbers))


def check_blocks(client: Client, count: int) -> None:
    for numbers in slices(range(count), BLOCKS_AT_ONCE):
        _check(client, [_block(number) for number in numbers])


class Puts:
    """Single puts, spread over all partitions. Each has a new key, so none can hide a lost one."""

    def __init__(self, size: int, acknowledged: int) -> None:
        self._size = size
        self._at_once = min(max(MIB // size, 1), 256)
        self.acknowledged = acknowledged
        self.burst(0, 0)

    def _entry(self, number: int) -> tuple[bytes, bytes]:
        return b"put/%012d" % number, random.Random(number).randbytes(self._size)

    def acknowledged_bytes(self) -> int:
        """Of keys and values."""
        return self.acknowledged * sum(map(len, self._entry(0)))

    def burst(self, size: int, seconds: float) -> None:
        """Lets the next steps write so many bytes, evenly over that time."""
        self._burst = (time.monotonic(), seconds, self.acknowledged, size // self._size)

    def is_bursting(self) -> bool:
        began, seconds, first, count = self._burst
        return time.monotonic() < began + seconds or self.acknowledged < first + count

    def put(self, client: Client) -> None:
        """One step of the load. After an outage it repeats the same keys."""
        began, seconds, first, count = self._burst
        share = min((time.monotonic() - began) / seconds, 1) if seconds else 1
        due = max(first + int(count * share), self.acknowledged + 1)
        numbers = range(self.acknowledged, due)[:self._at_once]
        ask(client, *(("SET", *self._entry(number)) for number in numbers))
        self.acknowledged = numbers.stop

    def check(self, client: Client, numbers: range) -> None:
        for some in slices(numbers, self._at_once):
            _check(client, [dict([self._entry(number)]) for number in some])
