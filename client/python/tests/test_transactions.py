"""The transaction function: torn reads, reservations, increments, guards and `settle`."""

import asyncio
import contextlib
import pickle
from typing import Any

import pytest
from conftest import PATIENCE

import kvd
from kvd._core.caller import Caller
from kvd._core.hot_keys import HotKeys
from kvd._core.nodes import Connection
from kvd._core.operation import Operation
from kvd._core.retry import advice_to_repeat
from kvd._core.runtime import now
from kvd._core.workspace import Workspace
from kvd._core.writes import item_messages
from kvd.v1 import kv_pb2 as pb

Sent = list[Any]


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> Sent:
    """The requests of atomic reads and commits."""
    requests: Sent = []
    run = Caller.run

    async def record(caller: Caller, operation: Operation) -> Any:
        if operation.kind in ("read", "transact"):
            requests.append(operation.request)
        return await run(caller, operation)

    monkeypatch.setattr(Caller, "run", record)
    return requests


def deny_reads_with(option: str, monkeypatch: pytest.MonkeyPatch) -> None:
    run = Caller.run

    async def deny(caller: Caller, operation: Operation) -> Any:
        if getattr(operation.request, option, False):
            raise kvd.RefusedError("denied", reason="PERMISSION_DENIED")
        return await run(caller, operation)

    monkeypatch.setattr(Caller, "run", deny)


def heat(client: kvd.Client | kvd.aio.Client, *keys: str) -> None:
    client._caller.hot_keys.add([key.encode() for key in keys], now() + PATIENCE)


def test_an_error_made_of_two_moments_is_a_conflict(client: kvd.Client, key: str) -> None:
    def look(transaction: kvd.Transaction) -> None:
        first = transaction.get(f"{key}/a")
        if first is None:
            client.put_many({f"{key}/a": "1", f"{key}/b": "1"})
        raise LookupError(first, transaction.get(f"{key}/b"))

    with pytest.raises(LookupError, match="b'1', b'1'"):
        client.transact(look)


def test_an_error_arrives_although_a_key_changes_during_every_run(
    client: kvd.Client, key: str, sent: Sent
) -> None:
    def order(transaction: kvd.Transaction) -> None:
        transaction.get(key)
        client.increment(key)
        raise LookupError(transaction.get(f"{key}/stock"))

    with pytest.raises(LookupError):
        client.transact(order)
    assert [(len(read.keys), read.reserve) for read in sent[3:]] == [(2, False)]


def test_reads_that_are_torn_twice_are_reserved(client: kvd.Client, key: str, sent: Sent) -> None:
    def look(transaction: kvd.Transaction) -> None:
        number = int(transaction.get(key) or 0)
        if number < 2:
            client.increment(key)
        transaction.get(f"{key}/{number}")

    client.transact(look)
    assert any(read.reserve for read in sent)


def test_an_error_that_cannot_be_confirmed_is_only_the_cause(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    deny_reads_with("omit_values", monkeypatch)
    with pytest.raises(kvd.RefusedError) as raised:
        client.transact(lambda tx: (tx.get(key), tx.get(f"{key}/b"), 1 / 0))
    assert isinstance(raised.value.__cause__, ZeroDivisionError)


def test_a_transaction_is_of_no_use_after_its_function(client: kvd.Client, key: str) -> None:
    ended = client.transact(lambda transaction: transaction)
    for use in ended.get, ended.delete, ended.increment, lambda key: ended.put(key, "late"):
        with pytest.raises(ValueError, match="has returned"):
            use(key)


def test_the_run_after_a_conflict_reserves_all_keys_at_once(
    client: kvd.Client, key: str, sent: Sent
) -> None:
    def write(transaction: kvd.Transaction) -> None:
        if transaction.get(key) is None:
            transaction.get(f"{key}/only in the first run")
            client.put(key, "another")
        transaction.put(key, "mine")

    client.transact(write)
    first, _, _, prefetch, commit = sent
    assert (first.reserve, prefetch.reserve, len(prefetch.keys)) == (False, True, 2)
    assert [item.key for item in commit.items] == list(prefetch.keys)
    assert commit.reservation


def test_a_run_without_writes_releases_its_keys_and_they_cool_down(
    client: kvd.Client, key: str, sent: Sent
) -> None:
    heat(client, key)
    for _ in range(2):
        client.transact(lambda transaction: transaction.get(key))
    assert [each.reserve for each in sent] == [True, False, False]
    assert [bool(each.reservation) for each in sent] == [False, True, False]


def test_concurrent_reads_share_one_reservation(key: str, sent: Sent) -> None:
    async def look(transaction: kvd.aio.Transaction) -> None:
        await asyncio.gather(transaction.get(key), transaction.get(f"{key}/b"))

    client = kvd.aio.Client()
    heat(client, key, f"{key}/b")
    asyncio.run(client.transact(look))
    assert [bool(each.reservation) for each in sent] == [False, True, True]


def test_a_client_that_may_not_reserve_reads_all_the_same(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    deny_reads_with("reserve", monkeypatch)
    heat(client, key)
    assert client.transact(lambda transaction: transaction.get(key)) is None


@pytest.mark.parametrize("ending", ["commit", "confirmation", "scan"])
@pytest.mark.parametrize(
    ("value", "runs"),
    [(b"same", 1), (b"other", 2), (bytes(4097), 2)],
    ids=["renewed", "changed", "large"],
)
def test_only_a_small_key_may_be_renewed_during_a_run(
    client: kvd.Client, key: str, ending: str, value: bytes, runs: int
) -> None:
    seen: list[bytes | None] = []

    def look(transaction: kvd.Transaction) -> None:
        seen.append(transaction.get(key))
        transaction.get(f"{key}/large")
        if len(seen) == 1:
            client.put(key, b"same" if len(value) < 4096 else value, ttl=3600)
        if ending == "commit":
            transaction.put(f"{key}/out", "")
        elif ending == "scan":
            transaction.scan(f"{key}/empty/")

    client.put_many({key: value, f"{key}/large": bytes(5000)}, ttl=3600)
    client.transact(look)
    assert len(seen) == runs


def test_values_are_compared_as_far_as_the_commit_has_room() -> None:
    workspace = Workspace()
    found = pb.GetResponse(found=True, value=bytes(4096), version=7, expires_in_ms=1)
    workspace.learn(dict.fromkeys([b"a", b"b", b"written"], found))
    for key in workspace.fetched:
        workspace.get(key)
    workspace.write(b"written", bytes((4 << 20) - 5000), {})
    written, a, b = item_messages("transaction", workspace.items())
    assert (written.if_version, a.write.if_version, b.write.if_version) == (7, 0, 7)
    assert a.write.if_value == found.value


def steps_of(sent: Sent) -> list[str]:
    """Names each request, with the last letters of its ranges. "!" means `excludes_writers`."""

    def step(request: Any) -> str:
        if isinstance(request, pb.TransactRequest):
            return "commit"
        ranges = "".join(each.prefix.decode()[-1] for each in request.ranges)
        verb = "reserve" if request.reserve else "release"
        return f"{verb} {ranges}{'!' * request.excludes_writers}"

    return list(map(step, sent))


def test_a_range_is_reserved_after_a_conflict_and_against_all_writers_after_the_next(
    client: kvd.Client, key: str, sent: Sent
) -> None:
    names = iter("aab")

    def write(transaction: kvd.Transaction) -> None:
        name = next(names)
        transaction.scan(f"{{{key}}}{name}")
        transaction.put(key, "")
        if name == "a":
            client.increment(f"{{{key}}}a")

    client.transact(write)
    first, second = ["commit"], ["reserve a", "commit"]
    assert steps_of(sent) == [*first, *second, "reserve a!", "reserve b!", "commit", "release a!"]


def test_a_run_that_only_confirms_releases_its_range(
    client: kvd.Client, key: str, sent: Sent
) -> None:
    client._caller.hot_ranges.add([f"{key}/a".encode()], now() + PATIENCE)
    for _ in range(2):
        client.transact(lambda transaction: transaction.scan(f"{key}/a"))
    assert steps_of(sent) == ["reserve a", "commit", "release a", "commit"]


def test_a_call_that_may_not_reserve_a_range_asks_only_once(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    def write(transaction: kvd.Transaction) -> None:
        if [entry.value for entry in transaction.scan(f"{key}/a")] != [b"2"]:
            client.increment(f"{key}/a")
        transaction.put(key, "")

    deny_reads_with("ranges", monkeypatch)
    sent = request.getfixturevalue("sent")  # It also records the requests that are denied.
    client.transact(write)
    assert steps_of(sent) == ["commit", "reserve a", "commit", "commit"]


def test_only_the_latest_keys_stay_hot_and_not_for_long() -> None:
    hot = HotKeys()
    hot.add([b"%d" % number for number in range(1025)], 0)
    assert hot.has_any([b"0", b"1"], 9)
    assert not hot.has_any([b"0"], 9)
    assert not hot.has_any([b"1"], 10)


def test_increments_combine_with_the_other_steps_of_a_run(client: kvd.Client, key: str) -> None:
    blind, read, put, deleted, replaced = keys = [f"{key}/{number}" for number in range(5)]

    def count(transaction: kvd.Transaction) -> bytes | None:
        transaction.put(put, "-07")
        transaction.delete(deleted)
        for each in keys * 2:
            transaction.increment(each, 2)
        transaction.put(replaced, "new")
        client.increment(blind)  # No conflict.
        return transaction.get(read)

    client.put_many(dict.fromkeys(keys, "10"))
    assert client.transact(count) == b"14"
    assert client.get_many(keys) == [b"15", b"14", b"-3", b"4", b"new"]


@pytest.mark.parametrize("value", ["", " 1", "+1", "1_0", str(2**63 - 1), str(-(2**63) - 1)])
def test_a_failed_increment_writes_nothing(client: kvd.Client, key: str, value: str) -> None:
    def count(transaction: kvd.Transaction) -> None:
        transaction.put(key, value)
        with contextlib.suppress(kvd.Error):
            transaction.increment(key)

    with pytest.raises(kvd.RefusedError, match="64 bits"):
        client.transact(count)
    assert not client.exists(key)


@pytest.mark.parametrize("reads_the_lock", [False, True])
@pytest.mark.parametrize("writes", [False, True])
def test_a_function_whose_lock_is_lost_does_not_run_again(
    client: kvd.Client, key: str, writes: bool, reads_the_lock: bool
) -> None:
    def work(transaction: kvd.Transaction) -> None:
        transaction.require(lock)
        transaction.get_many([key] * reads_the_lock)
        if writes:
            transaction.put(f"{key}/work", runs[0])
        runs.pop(0)

    runs, lock = ["held", "lost"], client.lock(key, ttl=3600)
    lock.acquire()
    client.touch(key, ttl=3600)  # As a renewal does.
    client.transact(work)
    client.delete(key)
    with pytest.raises(kvd.LockLostError):
        client.transact(work)
    assert client.get(f"{key}/work") != b"lost"


@pytest.mark.parametrize("conflicts", [False, True])
def test_an_unknown_outcome_is_settled(
    client: kvd.Client, key: str, dead: str, monkeypatch: pytest.MonkeyPatch, conflicts: bool
) -> None:
    attempt = Caller._attempt

    async def lose_answer(caller: Caller, operation: Operation, connection: Connection) -> None:
        monkeypatch.setattr(Caller, "_attempt", attempt)
        await caller.run(operation)
        write = str(operation.write)
        raise kvd.OutcomeUnknownError(advice_to_repeat(write), metadata={"request_id": write})

    def append(transaction: kvd.Transaction) -> object:
        transaction.put(key, (transaction.get(key) or b"") + b"once")
        if conflicts:
            client.put(key, "another")
        monkeypatch.setattr(Caller, "_attempt", lose_answer)
        return append

    with pytest.raises(kvd.OutcomeUnknownError, match="settle") as first:
        client.transact(append)
    assert pickle.loads(pickle.dumps(first.value)).request_id
    with pytest.raises(kvd.OutcomeUnknownError, match="still unknown") as second:
        kvd.Client(dead).settle(first.value)
    for error in first.value, second.value:
        assert client.settle(error) == kvd.Settlement(not conflicts, None if conflicts else append)
    assert client.get(key) == (b"another" if conflicts else b"once")
