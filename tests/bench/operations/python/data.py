"""The keys and values of the load for Python, and the form of its calls."""

import random
import string
from collections.abc import Callable
from typing import Any, NamedTuple

KEYS = [b"k/%05d" % number for number in range(10_000)]
MANY_KEYS = 100
WATCHED_KEYS = 2000
LARGE_BYTES = 100_000
_LETTERS = "".join(random.choices(string.ascii_lowercase, k=3 * LARGE_BYTES)).encode()
VALUE = _LETTERS[:100]


class Call(NamedTuple):
    """`run` takes the number of the call. `is_right` gets its result, awaited if need be."""

    run: Callable[[int], Any]
    is_right: Callable[[Any], bool] = lambda result: True


Calls = dict[str, Call]


def equals(expected: object) -> Callable[[Any], bool]:
    return lambda result: result == expected


def has_length(length: int) -> Callable[[Any], bool]:
    return lambda result: len(result) == length


def has_all_keys(results: list[object]) -> bool:
    return len(results) == MANY_KEYS and all(results)


def any_key() -> bytes:
    return KEYS[int(random.random() * len(KEYS))]


def any_keys() -> list[bytes]:
    first = random.randrange(len(KEYS) - MANY_KEYS)
    return KEYS[first:first + MANY_KEYS]


def two_keys() -> tuple[bytes, bytes]:
    half = len(KEYS) // 2
    return KEYS[random.randrange(half)], KEYS[half + random.randrange(half)]


def tagged_keys(number: int) -> list[bytes]:
    """Returns keys of one partition."""
    return [b"{b%d}/%d" % (number % 20, each) for each in range(MANY_KEYS)]


def prefix_of_ten() -> bytes:
    return any_key()[:-1]


def prefix_of_hundred() -> bytes:
    return any_key()[:-2]


def large_key(number: int) -> bytes:
    return b"big/%d" % (number % 10)


def large_value() -> bytes:
    first = random.randrange(2 * LARGE_BYTES)
    return _LETTERS[first:first + LARGE_BYTES]
