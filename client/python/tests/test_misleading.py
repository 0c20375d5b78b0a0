"""Values and calls that would lose a write, or leave something behind, without an error."""

import asyncio
import contextlib
import contextvars
import pickle
import signal
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from conftest import PATIENCE

import kvd
from kvd._tasks import Tasks

READS: dict[str, Callable[..., Any]] = {
    "get": lambda c, key, **how: c.get(key, **how),
    "get_entry": lambda c, key, **how: c.get_entry(key, **how),
    "exists": lambda c, key, **how: c.exists(key, **how),
    "read": lambda c, key: c.read([key]),
    "get_many": lambda c, key, **how: c.get_many([key], **how),
    "get_entries": lambda c, key, **how: c.get_entries([key], **how),
    "scan": lambda c, key, **how: list(c.scan(key, **how)),
    "scan_page": lambda c, key, **how: c.scan_page(key, limit=1, **how),
    "count": lambda c, key, **how: c.count(key, **how),
}


@pytest.mark.parametrize("call", READS)
def test_a_read_of_the_client_fails_a_function_even_if_it_is_caught(
    client: kvd.Client, key: str, call: str
) -> None:
    def function(transaction: kvd.Transaction) -> None:
        with contextlib.suppress(RuntimeError):
            READS[call](client, key)
        transaction.put(key, "lost")

    with pytest.raises(RuntimeError, match=rf"client\.{call} is called.*use transaction\."):
        client.transact(function)
    assert client.get(key) is None


@pytest.mark.parametrize("call", READS)
def test_a_read_of_the_client_fails_an_async_function(key: str, call: str) -> None:
    async def main() -> None:
        async with kvd.aio.Client() as client:
            with pytest.raises(RuntimeError, match=rf"client\.{call} is called"):
                await client.transact(lambda _: READS[call](client, key))

    asyncio.run(main())


def test_stale_and_unchecked_reads_pass_and_cause_no_conflict(client: kvd.Client, key: str) -> None:
    def function(transaction: kvd.Transaction) -> None:
        for call, read in READS.items():
            with transaction.unchecked():
                read(client, key)
            if call != "read":
                read(client, key, stale=True)
        client.increment(key)
        transaction.put(key + "/done", "")

    client.transact(function)
    assert client.get(key) == b"1"


def test_other_threads_clients_callbacks_and_locks_may_read_during_a_function(
    client: kvd.Client, key: str
) -> None:
    client.put(key, "v")
    seen: list[bytes | None] = []

    def function(_: kvd.Transaction) -> contextvars.Context:
        with ThreadPoolExecutor() as pool, kvd.Client() as other:
            seen.append(pool.submit(contextvars.copy_context().run, client.get, key).result())
            seen.append(other.get(key))
        client.mirror(key, on_change=lambda *_: seen.append(client.get(key))).close()
        assert not client.lock("lock/" + key, wait=0.2).acquire()
        return contextvars.copy_context()

    with client.lock("lock/" + key):
        seen.append(client.transact(function).run(client.get, key))
    assert seen == [b"v"] * 4


def test_a_signal_handler_may_read_during_a_function(client: kvd.Client, key: str) -> None:
    seen: list[bytes | None] = []
    handlers: list[Any] = [
        lambda *_: seen.append(client.get(key)),
        lambda _number, _frame: seen.append(client.get(key)),
    ]
    for handler in handlers:
        previous = signal.signal(signal.SIGUSR1, handler)
        try:
            client.transact(lambda _: signal.raise_signal(signal.SIGUSR1))
        finally:
            signal.signal(signal.SIGUSR1, previous)
    assert seen == [None, None]


def test_a_task_of_a_function_may_read_during_it_and_afterwards(key: str) -> None:
    async def main() -> None:
        has_read, has_returned = asyncio.Event(), asyncio.Event()

        async def background() -> None:
            try:
                await client.get(key)
            finally:
                has_read.set()
            await has_returned.wait()
            await client.get(key)

        async def function(_: kvd.aio.Transaction) -> list[asyncio.Task[None]]:
            task = asyncio.create_task(background())
            await has_read.wait()
            return [task]

        async with kvd.aio.Client() as client:
            tasks = await client.transact(function)
            has_returned.set()
            await asyncio.gather(*tasks)

    asyncio.run(main())


def test_a_result_without_a_version_is_no_condition(client: kvd.Client, key: str) -> None:
    def own_write(transaction: kvd.Transaction) -> int:
        transaction.put(key, "v")
        return transaction.scan(key)[0].version

    versions = [
        client.transact_items([kvd.Put(key, "v")]).version,
        client.transact_items([kvd.CheckEmpty(key)]).version,
        client.transact(own_write),
    ]
    for version in pickle.loads(pickle.dumps(versions)):
        assert version == 0
        with pytest.raises(ValueError, match="no version; read the version with get_entry"):
            client.put(key, "v", if_version=version)


def test_the_version_of_a_delete_that_found_no_key_means_absent(
    client: kvd.Client, key: str
) -> None:
    assert client.put(key, "v", if_version=client.delete(key).version)


@pytest.mark.parametrize("condition", ["if_version", "if_value", "if_exists", "if_end"])
def test_a_condition_of_none_is_refused(client: kvd.Client, key: str, condition: str) -> None:
    writes: list[Any] = [client.delete, client.increment, client.touch]
    writes += [kvd.Delete, kvd.Increment, kvd.Touch, kvd.Check]
    for write in writes:
        with pytest.raises(TypeError, match=f"the condition {condition} is None; give"):
            write(key, **{condition: None})
    for write in list[Any]([client.put, kvd.Put]):
        with pytest.raises(TypeError, match=f"the condition {condition} is None; give"):
            write(key, "v", **{condition: None})
    assert client.get(key) is None


def test_the_dicts_of_a_mirror_find_the_keys_that_it_finds(client: kvd.Client, key: str) -> None:
    client.put(key, "v")
    updates: list[Any] = []
    with client.mirror(key, on_update=updates.append) as mirror:
        assert (key, b"v") in mirror.items()
        for each in mirror.copy(), mirror.copy().copy(), updates[0]:
            found: Any = each
            assert (found.get(key), found[key], key in found) == (b"v", b"v", True)
            assert found.keys() >= {key}
            assert list(reversed(found.items())) == [(key.encode(), b"v")]
            found.update({key: b"w"})
            assert found == {key.encode(): b"w"}
            assert found | {key: b"x"} == {key.encode(): b"x"}
            found |= {key: b"y"}
            assert (found.pop(key), found) == (b"y", {})


def _generator(transaction: Any) -> Iterator[None]:
    yield transaction.put("never", "v")


async def _async_generator(transaction: Any) -> AsyncIterator[None]:
    yield transaction.put("never", "v")


async def _coroutine(transaction: Any) -> None:
    transaction.put("never", "v")


def _expression(transaction: Any) -> Iterator[None]:
    return (transaction.put("never", value) for value in "v")


@pytest.mark.parametrize("body", [_generator, _async_generator, _coroutine, _expression])
def test_a_function_that_returns_before_its_body_runs_is_refused(
    client: kvd.Client, key: str, body: Any
) -> None:
    def wrapper(transaction: Any) -> Any:
        transaction.put(key, "v")
        return body(transaction)

    async def async_wrapper(transaction: Any) -> Any:
        return wrapper(transaction)

    async def main() -> None:
        async with kvd.aio.Client() as other:
            await other.transact(async_wrapper)

    for function in body, wrapper:
        with pytest.raises(TypeError, match=r"generator|async"):
            client.transact(function)
    with pytest.raises(TypeError, match="which has not run"):
        asyncio.run(main())
    assert client.get(key) is None


def test_a_function_may_return_a_generator_over_its_reads(client: kvd.Client, key: str) -> None:
    def values(entries: list[kvd.Entry]) -> Iterator[bytes]:
        yield from (each.value for each in entries)

    client.put(key, "v")
    assert list(client.transact(lambda run: (each.value for each in run.scan(key)))) == [b"v"]
    assert list(client.transact(lambda run: values(run.scan(key)))) == [b"v"]


@pytest.mark.parametrize("kind", [kvd.Client, kvd.aio.Client])
def test_a_generator_is_no_callback(kind: Any) -> None:
    for call, name in ("lock", "on_lost"), ("mirror", "on_update"), ("watch", "on_outage"):
        with pytest.raises(TypeError, match=f"{name} is a generator"):
            getattr(kind(), call)("key", **{name: _generator})


def _cancel_until_done(task: Any) -> None:
    """That is how a cancel scope of anyio works."""
    if task.cancel():
        task.get_loop().call_soon(_cancel_until_done, task)


def test_a_release_that_gets_no_answer_outlives_its_cancelled_task() -> None:
    async def main() -> None:
        answer, released = asyncio.Event(), asyncio.Event()

        async def release() -> None:
            _cancel_until_done(task)
            await answer.wait()
            released.set()

        task = asyncio.create_task(Tasks().shield(release()))
        await asyncio.wait([task], timeout=PATIENCE)
        was_cancelled = task.cancelled()
        answer.set()
        await asyncio.wait_for(released.wait(), PATIENCE)
        assert was_cancelled

    asyncio.run(main())


@pytest.mark.parametrize("kind", ["lock", "snapshot", "session"])
def test_async_with_releases_although_each_await_is_cancelled(
    client: kvd.Client, key: str, kind: str
) -> None:
    tokens: list[bytes] = []

    async def main() -> None:
        async with kvd.aio.Client() as own:
            held: Any = {
                "lock": own.lock(key, ttl=PATIENCE),
                "snapshot": own.snapshot(key),
                "session": own.session(ttl=PATIENCE),
            }[kind]
            async with held:
                if kind == "session":
                    await held.put(key, "v")
                if kind == "snapshot":
                    tokens.append(held.token)
                _cancel_until_done(asyncio.current_task())
                await asyncio.Event().wait()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    assert client.get(key) is None
    for token in tokens:
        with pytest.raises(kvd.RefusedError) as refusal:
            client.snapshot(key, token=token).count()
        assert refusal.value.reason == "NOT_FOUND"
