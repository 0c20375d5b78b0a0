"""Event logs: the follower's decisions, the order of items, and what is special about Python."""

import asyncio
import itertools
import pickle
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from conftest import PATIENCE
from grpc import StatusCode

import kvd
from kvd._core.caller import Caller
from kvd._core.event_log import EventPages
from kvd._core.log_cursor import LogCursor
from kvd._core.operation import Operation
from kvd._core.runtime import CallError
from kvd._core.writes import item_messages
from kvd.v1 import kv_pb2 as pb

LOG = b"{t}log"


@pytest.fixture
def log(key: str) -> str:
    return f"{{{key}}}/events"


def change(kind: Any, key: bytes, value: bytes = b"") -> kvd.Event:
    return kvd.Event(kind, key, value, 1, None, 0, False, b"")


def counter(value: object) -> kvd.Event:
    return change("put", LOG, str(value).encode())


def event(position: int) -> kvd.Event:
    return change("put", b"%s/%020d" % (LOG, position), b"%d" % position)


def waiting_at(position: int) -> LogCursor:
    cursor = LogCursor(LOG, None)
    cursor.take_page(pb.ReadEventsResponse(first=position + 1, last=position))
    return cursor


def take(cursor: LogCursor, *events: kvd.Event, caught_up: bool = True) -> tuple[list[int], bool]:
    """Returns the positions that are delivered, and whether a page must be read."""
    delivered = cursor.take_update(kvd.Update(list(events), b"token", caught_up, 1))
    assert all(int(each.value) == each.position for each in delivered)
    return [each.position for each in delivered], cursor.must_read


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([counter(5)], ([], False)),
        ([counter(7), event(7), event(5), event(6)], ([6, 7], False)),
        ([event(6), event(7), counter(6)], ([6], False)),
        ([event(6), event(8), counter(8)], ([6], True)),
        ([counter(6)], ([], True)),
        ([counter(4)], ([], True)),
        ([], ([], True)),
        ([counter(5), change("deleted", LOG)], ([], True)),
        ([counter("+6"), event(6)], ([], True)),
        ([change("restart", LOG), counter(5)], ([], True)),
    ],
)
def test_a_follower_reads_a_page_unless_the_update_continues_its_position(
    events: list[kvd.Event], expected: tuple[list[int], bool]
) -> None:
    assert take(waiting_at(5), *events) == expected


def test_a_follower_reads_a_page_if_a_merged_counter_is_below_its_position() -> None:
    cursor = waiting_at(5)
    assert take(cursor, counter(5)) == ([], False)
    cursor.take_page(pb.ReadEventsResponse(first=6, values=[b""] * 3, last=8))
    assert take(cursor, kvd.Event("put", LOG, b"7", 1, None, 0, True, b"")) == ([], True)


def test_a_follower_compares_a_counter_with_that_of_the_previous_update() -> None:
    cursor = waiting_at(5)
    assert take(cursor, caught_up=False) == ([], False)
    assert take(cursor, counter(6)) == ([], True)
    cursor.take_page(pb.ReadEventsResponse(first=6, last=9, values=[b"6", b"7", b"8", b"9"]))
    assert take(cursor, event(7), counter(7)) == ([], False)  # The watch is behind the page.
    assert take(cursor) == ([], False)
    assert take(cursor, event(9), event(10), counter(10)) == ([10], False)
    assert take(cursor, counter(9)) == ([], True)


def test_the_appends_to_a_log_become_one_item_at_the_front() -> None:
    items = [
        kvd.CheckEmpty("r/"),
        kvd.Put("k", "v"),
        kvd.Append("{t}a", "1", ttl=9),
        kvd.Append("{t}b", "2"),
        kvd.Append("{t}a", "3", ttl=9, if_version=4),
    ]
    for _ in range(2):  # A program may send its items again.
        a, b, put, empty = item_messages("transaction", items)
        assert [list(each.write.append.values) for each in (a, b)] == [[b"1", b"3"], [b"2"]]
        assert (a.key, a.write.if_version, put.key) == (b"{t}a", 4, b"k")
        assert empty.HasField("range")


def test_an_outcome_finds_the_position_of_a_log_by_bytes_or_str(
    client: kvd.Client, log: str
) -> None:
    items = [kvd.Put(f"{log}-key", ""), *(kvd.Append(name, "") for name in (log, log + "2", log))]
    assert client.batch(items).positions == {log.encode(): 2, log.encode() + b"2": 1}
    assert client.transact_items(items).positions[log] == 4
    assert (
        client.transact_items([*items, kvd.Check(f"{log}-absent", if_exists=True)]).positions == {}
    )


def test_an_error_keeps_its_next_position_through_pickle(client: kvd.Client, log: str) -> None:
    client.batch([kvd.Append(log, "")] * 3)
    client.trim(log, through=2)
    follower = client.follow(log, after=1)
    for events in client.events(log, after=1), follower, follower:
        with pytest.raises(kvd.RefusedError) as raised:
            next(iter(events))
        assert pickle.loads(pickle.dumps(raised.value)).next_position == 3


def test_events_end_at_the_counter_of_the_first_page(client: kvd.Client, log: str) -> None:
    for _ in range(3):
        client.append(log, bytes(700_000))
    events = client.events(log)
    first = next(events)
    client.append(log, "late")
    assert [each.position for each in (first, *events)] == [1, 2, 3]


def test_a_trim_without_an_answer_has_an_unknown_outcome_and_no_id(
    client: kvd.Client, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    attempts = itertools.count()

    async def attempt(_: Caller, operation: Operation, *__: object) -> pb.TrimEventsResponse:
        number = next(attempts)
        if number == 0:
            return pb.TrimEventsResponse(deleted=2000, next=2001)
        assert getattr(operation.request, "from") == 2001
        raise CallError(StatusCode.UNAVAILABLE if number == 1 else StatusCode.PERMISSION_DENIED, "")

    client.get(log)
    monkeypatch.setattr(Caller, "_attempt", attempt)
    with pytest.raises(kvd.OutcomeUnknownError, match=r"(?s)safe to repeat.*oldest 2000") as raised:
        client.trim(log, through=5000)
    assert raised.value.request_id is None


@pytest.mark.parametrize("call", ["events", "follow", "lock_holder"])
def test_a_read_of_a_log_or_a_holder_is_unchecked(client: kvd.Client, log: str, call: str) -> None:
    def unchecked(transaction: kvd.Transaction) -> None:
        with transaction.unchecked():
            getattr(client, call)(log)

    async def main() -> None:
        async with kvd.aio.Client() as other:
            await other.transact(lambda _: getattr(other, call)(log))

    client.transact(unchecked)
    with pytest.raises(RuntimeError, match=rf"client\.{call} is called"):
        client.transact(lambda _: getattr(client, call)(log))
    with pytest.raises(RuntimeError, match=rf"client\.{call} is called"):
        asyncio.run(main())


def test_a_second_loop_goes_on_where_the_first_ended(client: kvd.Client, log: str) -> None:
    client.batch([kvd.Append(log, "")] * 2)
    with client.follow(log) as follower:
        for position in range(1, 5):
            assert next(iter(follower)).position == position
            client.append(log, "")
    assert list(follower) == []


def test_another_thread_can_end_a_follower_whose_read_hangs(
    client: kvd.Client, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    is_reading, may_end = threading.Event(), threading.Event()

    async def hang(*_: object) -> None:
        is_reading.set()
        may_end.wait()

    monkeypatch.setattr(EventPages, "read", hang)
    follower = client.follow(log)
    follower._read_timeout = 2 * PATIENCE
    with ThreadPoolExecutor() as pool:
        try:
            events = pool.submit(list, follower)
            assert is_reading.wait(PATIENCE)
            follower.close()
            assert events.result(PATIENCE) == []
        finally:
            may_end.set()


def test_a_follower_reports_an_outage_that_lasts(dead: str, log: str) -> None:
    def give_up(error: kvd.Error) -> None:
        raise LookupError(error)

    with pytest.raises(LookupError, match=dead):
        list(kvd.Client(dead, timeout=0.1).follow(log, on_outage=give_up))


def test_an_async_follower_outlives_timeouts_and_its_loop(client: kvd.Client, log: str) -> None:
    events = aiter(kvd.aio.Client().follow(log))

    async def impatiently() -> kvd.LogEvent:
        patience = 0.0
        while True:
            try:
                async with asyncio.timeout(patience):
                    return await anext(events)
            except TimeoutError:
                patience = 2 * patience or 0.0001

    async def follow() -> None:
        async with asyncio.timeout(PATIENCE):
            for value in b"1", b"2":
                position = client.append(log, value)
                assert await impatiently() == kvd.LogEvent(position, value)

    asyncio.run(follow())
    asyncio.run(follow())
