"""Reads named keys at one moment. tests/clients/rules.md has the rules: "Reading many keys"."""

import copy
from collections.abc import Iterator
from typing import Any

from ..errors import RefusedError
from ..v1 import kv_pb2 as pb
from .caller import Caller
from .many import Convert
from .owned_snapshot import RestartBudget, is_lost

MAX_READ_KEYS = 16_384
_MAX_READ_KEY_BYTES = 4 << 20  # Of all keys together, so that the request fits into a message.


async def read_keys(
    caller: Caller,
    keys: list[bytes],
    convert: Convert,
    timeout: float,
    *,
    accepts_parts: bool,
    may_split: bool,
) -> list[Any]:
    """Returns a result for each key. With `may_split`, too many keys take several reads."""
    distinct = list(dict.fromkeys(keys))
    groups = list(_split(distinct))
    if len(groups) > 1 and not may_split:
        raise ValueError(
            f"the read has {len(distinct)} keys of {sum(map(len, distinct))} bytes, the limit is "
            f"{MAX_READ_KEYS} keys and 4 MiB of keys; read them from a snapshot"
        )
    results: list[Any] = []
    for group in groups:
        results += convert(group, await _read(caller, group, timeout, accepts_parts))
    if len(distinct) == len(keys) == len(results):
        return results
    by_key = dict(zip(distinct, results, strict=True))
    return [copy.copy(by_key[key]) for key in keys]  # A program may change one of its entries.


def needs_level_11(error: RefusedError) -> bool:
    """Whether a read was refused for its size, which only a cluster below that level does.

    The level of a connection's `Ping` cannot tell, because it rises while the connection lasts.
    """
    is_too_many = error.reason == "BAD_REQUEST" and error.metadata.get("field") == "keys"
    return is_too_many or error.reason in ("VALUE_TOO_LARGE", "NODE_TOO_OLD")


def _split(keys: list[bytes]) -> Iterator[list[bytes]]:
    if 0 < len(keys) <= MAX_READ_KEYS and sum(map(len, keys)) <= _MAX_READ_KEY_BYTES:
        yield keys
        return
    first = size = 0
    for position, key in enumerate(keys):
        size += len(key)
        if position - first == MAX_READ_KEYS or size > _MAX_READ_KEY_BYTES:
            yield keys[first:position]
            first, size = position, len(key)
    if keys:
        yield keys[first:]


async def _read(
    caller: Caller, keys: list[bytes], timeout: float, accepts_parts: bool
) -> list[pb.GetResponse]:
    restarts = RestartBudget(caller, timeout)
    while True:
        try:
            return await _read_pieces(caller, keys, timeout, accepts_parts)
        except RefusedError as error:
            if not (is_lost(error) and await restarts.await_restart()):
                raise


async def _read_pieces(
    caller: Caller, keys: list[bytes], timeout: float, accepts_parts: bool
) -> list[pb.GetResponse]:
    answers: list[pb.GetResponse] = []
    request = pb.ReadRequest(keys=keys, accepts_parts=accepts_parts, accepts_pieces=True)
    while True:
        piece = await caller.read("read", request, timeout)
        answers += piece.values
        if not piece.snapshot:
            return answers
        del request.keys[: len(piece.values)]
        request.snapshot = piece.snapshot
