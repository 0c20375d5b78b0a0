"""Calls with many keys. The conformance suite has their faults."""

import asyncio
import pickle
import tracemalloc
from typing import Any
from unittest.mock import Mock

import pytest

import kvd
from kvd import _threads
from kvd._core.pipeline import Group, Pipeline
from kvd._core.request_ids import RequestIds
from kvd._core.rounds import split_into_rounds


@pytest.mark.parametrize(
    ("sizes", "lengths"),
    [
        ([], []),
        ([1] * 1000, [1000]),
        ([1] * 2001, [1000, 1000, 1]),
        ([400_000] * 4, [3, 1]),
        ([1, 4 << 20, 1], [2, 1]),
    ],
)
def test_a_round_ends_at_1000_keys_or_a_mebibyte(sizes: list[int], lengths: list[int]) -> None:
    assert [len(sizes[span]) for span in split_into_rounds(sizes)] == lengths


def test_the_ids_of_a_round_are_open_until_it_ends() -> None:
    ids = RequestIds()
    first = ids.begin(600)
    single = ids.begin()
    assert (single.client, single.sequence, single.done_below) == (first.client, 601, 1)
    ids.finish(single)
    ids.finish(first, 600)
    whole = ids.begin(1000)
    assert (whole.client, whole.sequence, whole.done_below) == (first.client, 602, 602)
    assert ids.begin(24).client != first.client


def test_concurrent_rounds_use_their_client_numbers_again() -> None:
    ids = RequestIds()
    first, second = ids.begin(1000), ids.begin(1000)
    ids.finish(first, 1000)
    ids.finish(second, 1000)
    again = [ids.begin(1000), ids.begin(1000)]
    assert [(each.client, each.done_below) for each in again] == [
        (first.client, 1001),
        (second.client, 1001),
    ]
    ids.abandon(again[0])
    ids.finish(again[1], 1000)
    assert ids.begin(1000).client == second.client
    assert ids.begin().client not in (first.client, second.client)


def test_a_message_has_at_most_1000_operations_and_none_that_has_ended() -> None:
    pipeline = Pipeline(Mock())
    groups = [Group(pipeline.next_first_tag(), _threads.Signal()) for _ in range(4)]
    for group, message in zip(groups, [b"a", b"b", b"c", b"d"], strict=True):
        pipeline.submit(group, message, 500)
    pipeline.withdraw(groups[1])
    assert list(iter(pipeline.take, b"")) == [b"ac", b"d"]


def test_an_error_names_its_key_and_no_further_round_begins(client: kvd.Client, key: str) -> None:
    values = {f"{key}/before": b"", f"{key}/large": bytes(2 << 20), f"{key}/behind": b""}
    with pytest.raises(kvd.RefusedError, match=f"^key '{key}/large': ") as raised:
        client.put_many(values)
    error = pickle.loads(pickle.dumps(raised.value))
    assert (error.key, error.reason) == (f"{key}/large".encode(), "VALUE_TOO_LARGE")
    assert client.get_many(values, atomic=False) == [b"", None, None]


def test_a_wrong_value_in_a_later_round_is_found_first(client: kvd.Client, key: str) -> None:
    values: dict[str, Any] = {f"{key}/{number}": "" for number in range(1500)} | {key: 7}
    with pytest.raises(TypeError, match="the value is of type int"):
        client.put_many(values)
    assert client.count(key) == 0


def test_only_one_round_is_encoded_at_a_time(dead: str) -> None:
    values = dict.fromkeys(map(str, range(20_000)), "v" * 5000)  # Encoded, these are 100 MB.
    tracemalloc.start()
    try:
        with kvd.Client(dead) as client, pytest.raises(kvd.UnreachableError):
            client.put_many(values)
        assert tracemalloc.get_traced_memory()[1] < 20_000_000
    finally:
        tracemalloc.stop()


def test_the_program_may_change_its_mapping_while_the_call_waits(key: str) -> None:
    async def main() -> None:
        values = {f"{key}/{number}": "" for number in range(1100)}
        async with kvd.aio.Client() as client:
            asyncio.get_running_loop().call_soon(values.clear)
            await client.put_many(values)
            assert await client.count(key) == 1100

    asyncio.run(main())


@pytest.mark.parametrize("atomic", [None, False])
def test_a_repeated_key_gets_an_entry_of_its_own(
    client: kvd.Client, key: str, atomic: bool | None
) -> None:
    client.put(key, "")
    first, absent, second = client.get_entries([key, f"{key}/absent", key], atomic=atomic)
    assert (first, absent) == (second, None)
    assert first is not second
    assert client.get_many([key, f"{key}/absent", key], atomic=atomic) == [b"", None, b""]


def test_the_hook_gets_one_successful_attempt_for_each_key(key: str) -> None:
    attempts: list[kvd.Attempt] = []
    with kvd.Client(on_attempt=attempts.append) as client:
        client.put_many({f"{key}/{number}": "" for number in range(30)})
    assert [each.operation for each in attempts if each.error is None] == ["put"] * 30


def test_a_key_that_is_given_as_str_and_as_bytes_gets_only_its_last_value(key: str) -> None:
    attempts: list[kvd.Attempt] = []
    with kvd.Client(on_attempt=attempts.append) as client:
        client.put_many({key: b"1", key.encode(): b"2"})
        assert [each.operation for each in attempts if each.error is None] == ["put"]
        assert client.get(key) == b"2"
