"""Rules of the core that a healthy node never calls on."""

import pickle
from typing import Any

import kvd
from kvd._core.operation import Operation
from kvd._core.request_ids import RequestId, RequestIds
from kvd._core.retry import Retry
from kvd._core.table import Table
from kvd._core.writes import item_messages
from kvd.v1 import kv_pb2 as pb

TOO_OLD = kvd.RefusedError("too old", reason="BASE_TOO_OLD", metadata={"base": "9"})
NO_MAJORITY = kvd.RefusedError("no majority", reason="NO_MAJORITY")
BROKE_OFF = kvd.OutcomeUnknownError("broke off")


def after(write: RequestId, *errors: kvd.Error, sent_before: bool = False) -> Retry:
    retry = Retry(5, write, sent_before=sent_before)
    for error in errors:
        retry.on_error(error, "n1", timed_out=False)
    return retry


def test_a_refusal_does_not_settle_an_unanswered_write() -> None:
    raised = after(RequestId(0xAB, 2, base=3), BROKE_OFF, NO_MAJORITY).conclude()
    error = pickle.loads(pickle.dumps(raised))  # As multiprocessing hands it over.
    assert isinstance(error, kvd.OutcomeUnknownError)
    assert error.request_id == "ab:2@3"


def test_a_repetition_that_reaches_no_node_stays_unknown() -> None:
    assert isinstance(after(RequestId(1, 1), sent_before=True).conclude(), kvd.OutcomeUnknownError)


def test_only_a_write_that_was_never_applied_takes_a_new_base() -> None:
    write = RequestId(1, 1, base=3)
    for retry in after(write, BROKE_OFF, TOO_OLD), after(write, TOO_OLD, sent_before=True):
        error = retry.conclude()
        assert isinstance(error, kvd.OutcomeUnknownError)
        assert (retry.may_go_on(1), write.base, error.request_id) == (False, 3, None)
    assert after(write, TOO_OLD).may_go_on(1)
    assert write.base == 9


def test_only_an_unanswered_write_is_sent_at_the_last_moment() -> None:
    assert not after(RequestId(1, 1), NO_MAJORITY).may_go_on(0.04)
    assert after(RequestId(1, 1), BROKE_OFF, NO_MAJORITY).may_go_on(0.04)


def test_a_partition_may_forget_only_the_writes_before_the_first_open_one() -> None:
    ids = RequestIds()
    first, second = ids.begin(), ids.begin()
    ids.finish(second)
    assert ids.begin().done_below == 1
    ids.finish(first)
    assert ids.begin().done_below == 3


def test_an_open_write_is_followed_by_no_more_than_a_partition_remembers() -> None:
    ids = RequestIds()
    clients = [ids.begin().client for _ in range(2000)]
    assert clients.count(clients[0]) < 1024


def test_a_transaction_with_a_range_check_may_be_silent_as_long_as_a_page() -> None:
    def slowness(*items: Any) -> int:
        request = pb.TransactRequest(items=item_messages("transaction", items))
        return Operation("transact", request, 1).slowness()

    assert slowness(kvd.Put("a", "")) == 1
    assert slowness(kvd.CheckEmpty("b"), kvd.Put("a", "")) == 5


def event(kind: Any, key: bytes, partition: int = 0, **more: Any) -> kvd.Event:
    return kvd.Event(kind, key, b"v", 1, more.get("until"), partition, False, more.get("end", b""))


def apply(table: Table, *events: kvd.Event, caught_up: bool = True, as_of: float = 0) -> object:
    return table.apply(kvd.Update(list(events), b"token", caught_up, as_of))


def test_a_restart_drops_the_keys_of_its_range_that_do_not_come_again() -> None:
    table = Table()
    apply(table, *(event("put", key) for key in (b"a", b"b", b"c", b"d")), event("put", b"bb", 1))
    assert apply(table, event("restart", b"b", end=b"d"), event("put", b"c")) == [(b"b", None)]
    assert [entry.key for entry in table.entries()] == [b"a", b"bb", b"c", b"d"]
    apply(table, event("put", b"e"), event("deleted", b"d"), event("put", b"d", 1))
    assert apply(table, event("restart", b"d")) == [(b"e", None)]


def test_a_map_that_begins_anew_keeps_its_keys_until_it_has_caught_up() -> None:
    table = Table()
    apply(table, event("put", b"a"), event("put", b"b"))
    table.begin_anew()
    assert apply(table, event("put", b"a"), caught_up=False) == []
    assert apply(table) == [(b"b", None)]


def test_the_time_of_the_cluster_hides_an_expired_key() -> None:
    table = Table()
    apply(table, event("put", b"a", until=10), as_of=9)
    assert table.get(b"a")
    apply(table, as_of=10)
    assert not table.get(b"a")
    assert table.count() == 0


def test_a_plain_map_tells_of_an_expired_key_at_its_event() -> None:
    def differences(*events: kvd.Event, as_of: float) -> object:
        return table.differences(table.apply(kvd.Update(list(events), b"token", True, as_of)))

    table = Table()
    assert differences(event("put", b"a", until=10), as_of=9) == {b"a": b"v"}
    assert differences(as_of=10) == {}
    assert differences(event("expired", b"a"), as_of=11) == {b"a": None}


def test_only_the_time_of_its_partition_hides_a_key_of_an_atomic_map() -> None:
    def differences(*events: kvd.Event, times: dict[int, float]) -> object:
        return table.differences(table.apply(kvd.Update(list(events), b"token", True, 99, times)))

    table = Table(atomic=True)
    assert differences(event("put", b"a", 1, until=10), times={1: 9}) == {b"a": b"v"}
    assert differences(times={0: 50}) == {}
    assert differences(times={1: 10}) == {b"a": None}
    assert table.count() == 0
    assert differences(event("expired", b"a", 1), times={}) == {}
