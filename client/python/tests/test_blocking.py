"""What the blocking client adds to the rules that the conformance suite proves."""

import gc
import inspect
import itertools
import mmap
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import Mock

import pytest
from conftest import PATIENCE, eventually, run_program

import kvd
from kvd._core.nodes import Connection, Nodes


def test_both_forms_have_the_same_names_and_arguments() -> None:
    def interface(kind: type) -> dict[str, object]:
        methods = inspect.getmembers(kind, inspect.isfunction)
        public = {n: m for n, m in methods if n == "__init__" or not n.startswith("_")}
        return {
            name: [(p.name, p.default) for p in inspect.signature(method).parameters.values()]
            for name, method in public.items()
        }

    for name in kvd.aio.__all__:
        assert interface(getattr(kvd, name)) == interface(getattr(kvd.aio, name))


def test_text_and_times_may_have_the_types_of_python(client: kvd.Client, key: str) -> None:
    client.put(key, "ä", ttl=timedelta(hours=1))
    client.touch(memoryview(key.encode()), expires_at=datetime.now(UTC) + timedelta(hours=2))
    entry = client.get_entry(key)
    assert entry
    assert entry.value == "ä".encode()
    assert 3600 < (entry.expires_in or 0) < 7300


def test_many_keys_are_written_counted_and_deleted(client: kvd.Client, key: str) -> None:
    values = {f"{key}/{number:04}": b"%d" % number for number in range(1200)}
    client.put_many(values)
    assert client.get_many([*values, key]) == [*values.values(), None]
    assert client.count(key) == 1200
    assert {entry.value for entry in client.scan(key, values=False)} == {b""}
    assert client.exists(f"{key}/0007")
    assert client.delete_many([*values, key]) == 1200
    assert not client.exists(f"{key}/0007")


def test_an_error_among_many_keys_says_how_many_are_done(client: kvd.Client, key: str) -> None:
    with pytest.raises(kvd.RefusedError) as raised:
        client.put_many({key: "small", f"{key}/large": bytes(2 << 20)})
    assert raised.value.__notes__ == ["1 of 2 keys are done"]


def test_a_dead_endpoint_is_named_without_waiting(dead: str) -> None:
    with pytest.raises(kvd.UnreachableError, match=f"{dead} connection refused"):
        kvd.Client(dead, timeout=float("inf")).put("key", "value")


def test_a_write_that_was_never_sent_has_no_unknown_outcome(silent: str) -> None:
    with pytest.raises(kvd.UnreachableError, match=f"{silent} no answer"):
        kvd.Client(silent, timeout=0.2).put("key", "value")


def test_a_transaction_sees_its_writes_and_an_exception_drops_them(
    client: kvd.Client, key: str
) -> None:
    def fail(transaction: kvd.Transaction) -> None:
        transaction.put(key, "mine")
        raise LookupError(transaction.get(key))

    with pytest.raises(LookupError, match="mine"):
        client.transact(fail)
    assert client.get(key) is None


def test_a_transaction_that_only_reads_returns_one_moment(client: kvd.Client, key: str) -> None:
    def look(transaction: kvd.Transaction) -> list[bytes | None]:
        first = transaction.get(f"{key}/a")
        if first is None:
            client.put_many({f"{key}/a": "1", f"{key}/b": "1"})
        return [first, transaction.get(f"{key}/b")]

    assert client.transact(look) == [b"1", b"1"]


def test_a_with_block_needs_its_lock_from_start_to_end(client: kvd.Client, key: str) -> None:
    def lose() -> None:
        with client.lock(key, ttl=PATIENCE):
            with pytest.raises(kvd.LockHeldError), client.lock(key, wait=0.05):
                pass
            client.put(key, "another")

    with pytest.raises(kvd.LockLostError, match="changed by somebody else"):
        lose()
    assert client.get(key) == b"another"


def test_a_second_loop_goes_on_where_the_first_ended(client: kvd.Client, key: str) -> None:
    with client.watch(key=key, from_now=True) as watch:
        for value in b"1", b"2":
            client.put(key, value)
            assert next(iter(watch)).value == value


def test_another_thread_can_end_a_watch(client: kvd.Client, key: str) -> None:
    with ThreadPoolExecutor() as pool, client.watch(key) as watch:
        events = pool.submit(list, watch)
        eventually(events.running)
        watch.close()
        assert events.result(PATIENCE) == []


def test_a_watch_keeps_only_its_latest_position(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    mebibyte = 2**20

    async def read(*_: object) -> kvd.Update:
        return kvd.Update([], b"x" * mebibyte, True, 1)

    def resident_bytes() -> int:
        return int(Path("/proc/self/statm").read_text().split()[1]) * mmap.PAGESIZE

    monkeypatch.setattr("kvd._core.watch._Call.read", read)
    with client.watch(key) as watch:
        sizes = [resident_bytes() for _ in itertools.islice(watch.updates(), 200)]
    assert sizes[199] - sizes[0] < 50 * mebibyte


def test_a_new_loop_does_not_skip_the_update_that_has_failed_a_watch(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    restart = kvd.Event("restart", b"", b"", 0, None, 0, True, b"")
    updates = iter([kvd.Update(events, b"token", True, 0) for events in ([restart], [])])

    async def next_update(*_: object) -> kvd.Update:
        return next(updates)

    monkeypatch.setattr("kvd._core.watch.Session.next", next_update)
    watch = client.watch(key, resume=b"token")
    for _ in range(2):
        with pytest.raises(kvd.RefusedError, match="restarts=True"):
            next(watch.updates())


def test_a_watch_reports_an_outage_that_lasts(dead: str) -> None:
    def give_up(error: kvd.Error) -> None:
        raise error

    with pytest.raises(kvd.UnreachableError, match=dead):
        list(kvd.Client(dead, timeout=0.1).watch(on_outage=give_up))


def test_a_mirror_outlives_a_failing_callback(
    client: kvd.Client, key: str, caplog: pytest.LogCaptureFixture
) -> None:
    with client.mirror(key, on_change=lambda *_: 1 / 0) as mirror:
        client.put(key, "1")
        eventually(lambda: "ZeroDivisionError" in caplog.text)
        client.put(key, "2")
        eventually(lambda: mirror == {key.encode(): b"2"})


def threads_of_the_client() -> int:
    return sum(thread.name == "kvd" for thread in threading.enumerate())


def test_close_ends_all_threads_and_loses_the_locks(client: kvd.Client, key: str) -> None:
    client.get_many([key], atomic=False)
    client.mirror(key)
    lock = client.lock(key, ttl=3600)
    assert lock.acquire()
    client.close()
    eventually(lambda: threads_of_the_client() == 0)
    assert not lock.held


def test_a_client_that_is_dropped_leaves_no_thread(key: str) -> None:
    client = kvd.Client()
    client.get_many([key], atomic=False)
    assert threads_of_the_client() > 0
    del client
    gc.collect()
    eventually(lambda: threads_of_the_client() == 0)


def test_help_names_the_options_of_a_write(client: kvd.Client) -> None:
    for write in client.put, client.touch, kvd.Put, kvd.aio.Client.increment:
        assert {"ttl", "if_version"} < inspect.signature(write).parameters.keys()


def test_a_mirror_counts_its_keys_without_listing_them(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    client.put(key, "", ttl=3600)
    monkeypatch.delattr("kvd._core.mirror.Table.entries")
    assert len(client.mirror(key)) == 1


def test_a_page_is_filled_from_short_pages_of_the_node(client: kvd.Client, key: str) -> None:
    client.put_many({f"{key}/{number}": bytes(600_000) for number in range(3)})
    first = client.scan_page(key, limit=2)
    last = client.scan_page(key, limit=2, cursor=first.cursor)
    assert (len(first.entries), len(last.entries), last.cursor) == (2, 1, None)
    assert client.delete_prefix(key) == 3


def test_a_failing_hook_sees_each_attempt_and_changes_nothing(
    dead: str, endpoint: str, key: str
) -> None:
    hook = Mock(side_effect=ZeroDivisionError)
    with kvd.Client([dead, endpoint], timeout=PATIENCE, on_attempt=hook) as client:
        assert client.put(key, "value", ttl=60)
    first, *_, last = (call.args[0] for call in hook.call_args_list)
    assert (first.endpoint, first.number, type(first.error)) == (dead, 1, kvd.UnreachableError)
    assert (last.operation, last.number, last.error) == ("put", hook.call_count, None)


def test_wait_ready_ends_with_its_last_cause(dead: str) -> None:
    with pytest.raises(kvd.UnreachableError, match=f"(?s){dead}.*not ready within 200ms"):
        kvd.Client(dead).wait_ready(0.2)


def test_a_watch_waits_ever_longer_for_a_slow_connection(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ping = Nodes._ping

    async def resolve_slowly(nodes: Nodes, connection: Connection, seconds: float) -> object:
        return await ping(nodes, connection, seconds) if seconds > 5 else "no answer"

    monkeypatch.setattr(Nodes, "_ping", resolve_slowly)
    assert client.mirror(key) == {}


@pytest.mark.parametrize("preloaded", ["", "import kvd"])
def test_greenlets_of_gevent_share_a_client(key: str, preloaded: str) -> None:
    run_program(f"""
        {preloaded}
        import gevent.monkey
        gevent.monkey.patch_all(ssl=False)
        import kvd
        with kvd.Client() as client, client.watch(key="{key}", from_now=True) as watch:
            gevent.joinall([gevent.spawn(client.increment, "{key}") for _ in range(20)])
            with client.lock("{key}/lock", ttl=3600):
                assert client.get_many(["{key}"], atomic=False) == [b"20"]
            assert next(iter(watch)).kind == "put"
    """)
