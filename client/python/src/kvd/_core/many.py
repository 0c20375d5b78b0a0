"""Gets, puts or deletes many keys, each by itself, in one round after another."""

import itertools
import operator
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ..errors import Error, OutcomeUnknownError
from ..v1 import kv_pb2 as pb
from . import writes
from .arguments import Data, Seconds, list_keys, quoted, to_keys, to_values
from .caller import Caller
from .pipeline import MOST_OPERATIONS
from .rounds import Requests, Round, split_into_rounds

Convert = Callable[[list[bytes], Iterable[pb.GetResponse]], list[Any]]
"""Turns keys and their answers into what a call returns."""


async def get_each(
    caller: Caller, keys: list[bytes], template: pb.GetRequest, convert: Convert, timeout: float
) -> list[Any]:
    results: list[Any] = []
    for span in split_into_rounds(map(len, keys)):
        requests = _by_key("get", template, keys[span])
        results += convert(requests.keys, await _run(caller, requests, span, len(keys), timeout))
    return results


async def put_each(
    caller: Caller, given: Mapping[Any, Data], ttl: Seconds | None, timeout: float
) -> None:
    # A copy of the references lets the program change its mapping while this call waits.
    keys, values = list(given), list(given.values())
    sizes = map(operator.add, _sizes(to_keys, keys), _sizes(to_values, values), strict=True)
    spans = list(split_into_rounds(sizes))
    kind, template = writes.request("put", b"-", {} if ttl is None else {"ttl": ttl}, value=b"")
    for span in spans:
        # A str and its bytes are the same key, for which the last value wins.
        latest = dict(zip(to_keys(keys[span]), to_values(values[span]), strict=True))
        requests = _puts(kind, template, list(latest), list(latest.values()))
        await _run(caller, requests, span, len(keys), timeout)


async def delete_each(caller: Caller, given: Iterable[Data], timeout: float) -> int:
    """Returns how many of the keys existed."""
    keys, deleted = list_keys(given), 0
    for span in list(split_into_rounds(_sizes(to_keys, keys))):
        requests = _by_key("delete", pb.DeleteRequest(), to_keys(keys[span]))
        responses = await _run(caller, requests, span, len(keys), timeout)
        deleted += sum(response.written for response in responses)
    return deleted


def first_error(errors: Mapping[int, Error | ValueError], keys: list[bytes]) -> Exception:
    """Returns the error to report for a round, with its key. An unknown outcome comes first."""
    index = min(errors, key=lambda each: (not isinstance(errors[each], OutcomeUnknownError), each))
    cause = errors[index]
    if not isinstance(cause, Error):
        return cause
    # This is a copy, because several calls may share the error of a connection.
    error = type(cause)(
        f"key {quoted(keys[index])}: {cause}",
        reason=cause.reason,
        metadata=cause.metadata,
        retry_after=cause.retry_after,
    )
    error.key = keys[index]
    return error


async def _run(
    caller: Caller, requests: Requests, span: slice, total: int, timeout: float
) -> list[Any]:
    """Runs the round with the positions `span`, of a call with `total` keys."""
    round_ = Round(caller, requests, timeout)
    await round_.run()
    if round_.errors:
        error = first_error(round_.errors, requests.keys)
        error.add_note(f"{span.stop - len(round_.errors)} of {total} keys are done")
        raise error
    return round_.responses


def _sizes(convert: Callable[[Iterable[Data]], list[bytes]], given: list[Data]) -> Iterable[int]:
    """Checks and measures keys or values. It holds the encoded form of only a few at a time."""
    parts = itertools.batched(given, MOST_OPERATIONS // 10, strict=False)
    return map(len, itertools.chain.from_iterable(map(convert, parts)))


def _by_key(kind: str, template: Any, keys: list[bytes]) -> Requests:
    def fill(request: Any, index: int) -> None:
        request.key = keys[index]

    return Requests(kind, template, keys, fill)


def _puts(kind: str, template: Any, keys: list[bytes], values: list[bytes]) -> Requests:
    def fill(request: Any, index: int) -> None:
        request.key = keys[index]
        (request if kind == "put" else request.write.put).value = values[index]

    return Requests(kind, template, keys, fill)
