"""What the client for asyncio adds to the rules that the conformance suite proves."""

import asyncio
from typing import Any
from unittest.mock import Mock

import pytest
from conftest import PATIENCE

import kvd
from kvd import _tasks
from kvd._core.operations import Operations


def test_one_client_serves_one_loop_after_another(key: str) -> None:
    client = kvd.aio.Client()

    async def count() -> None:
        await asyncio.gather(*(client.increment(key) for _ in range(10)))

    asyncio.run(count())
    asyncio.run(count())
    assert asyncio.run(client.get(key)) == b"20"


def test_a_second_running_loop_is_refused(key: str) -> None:
    async def main() -> None:
        async with kvd.aio.Client() as client:
            await client.get(key)
            with pytest.raises(RuntimeError, match="another event loop"):
                await asyncio.to_thread(asyncio.run, client.get(key))

    asyncio.run(main())


def test_a_cancelled_first_call_does_not_take_the_others_along(key: str) -> None:
    async def main() -> None:
        async with kvd.aio.Client() as client:
            first, second = (asyncio.create_task(client.get(key)) for _ in range(2))
            await asyncio.sleep(0)
            first.cancel()
            assert await second is None
            assert first.cancelled()

    asyncio.run(main())


def test_close_fails_a_waiting_call_instead_of_cancelling_it(silent: str) -> None:
    async def main() -> None:
        client = kvd.aio.Client(silent, timeout=PATIENCE)
        call = asyncio.create_task(client.get("key"))
        await asyncio.sleep(0)
        await client.close()
        with pytest.raises(ValueError, match="the client is closed"):
            await call

    asyncio.run(main())


def test_a_cancelled_holder_releases_its_lock(key: str) -> None:
    async def main() -> None:
        async def hold() -> None:
            async with client.lock(key, ttl=3600) as lock:
                holds.set()
                await lock.wait_lost()

        async with kvd.aio.Client() as client:
            holds, holder = asyncio.Event(), asyncio.create_task(hold())
            await holds.wait()
            holder.cancel()
            assert await client.lock(key, wait=PATIENCE).acquire()

    asyncio.run(main())


def test_an_acquisition_that_is_cancelled_after_its_put_leaves_no_key(
    key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    put = Operations.put

    async def put_and_be_cancelled(*arguments: Any, **options: Any) -> None:
        await put(*arguments, **options)
        monkeypatch.undo()
        raise asyncio.CancelledError

    async def main() -> None:
        async with kvd.aio.Client() as client:
            monkeypatch.setattr(Operations, "put", put_and_be_cancelled)
            with pytest.raises(asyncio.CancelledError):
                await client.lock(key, ttl=3600).acquire()
            assert await client.lock(key, wait=PATIENCE).acquire()

    asyncio.run(main())


def test_a_watch_and_a_mirror_follow_a_transaction(key: str) -> None:
    async def write(transaction: kvd.aio.Transaction) -> None:
        transaction.put(key, await transaction.get(key) or "first")

    async def main() -> None:
        changed = asyncio.Event()
        async with (
            asyncio.timeout(PATIENCE),
            kvd.aio.Client() as client,
            client.mirror(key, on_change=lambda *_: changed.set()) as mirror,
            client.watch(key, from_now=True) as watch,
        ):
            await client.transact(write)
            assert (await anext(aiter(watch))).value == b"first"
            await changed.wait()
            assert mirror[key] == b"first"

    asyncio.run(main())


def test_async_callbacks_are_awaited(key: str, dead: str) -> None:
    async def give_up(error: kvd.Error) -> None:
        raise error

    async def main() -> None:
        told: asyncio.Queue[Any] = asyncio.Queue()
        async with asyncio.timeout(PATIENCE):
            async with kvd.aio.Client() as client:
                await client.lock(key, ttl=3600, on_lost=told.put).acquire()
                await client.mirror(key, on_change=lambda key, _: told.put(key))
                assert await told.get() == key.encode()
            assert "is lost" in await told.get()
            with pytest.raises(kvd.UnreachableError):
                await anext(aiter(kvd.aio.Client(dead, timeout=0.01).watch(on_outage=give_up)))

    asyncio.run(main())


def test_a_watch_outlives_a_timeout_and_its_loop(key: str) -> None:
    client = kvd.aio.Client()
    events = aiter(client.watch(key))

    async def follow() -> None:
        for value in b"1", b"2":
            await client.put(key, value)
            assert (await anext(events)).value == value
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(events), 0.01)

    asyncio.run(follow())
    asyncio.run(follow())


def test_a_mirror_and_a_lock_say_that_their_loop_has_ended(
    key: str, caplog: pytest.LogCaptureFixture
) -> None:
    client = kvd.aio.Client()
    mirror = client.mirror(key)

    async def write_and_open(value: bytes) -> None:
        await client.put(key, value)
        assert (await mirror)[key] == value

    asyncio.run(write_and_open(b"1"))
    assert mirror[key] == b"1"
    assert "is stale, because its event loop has ended" in caplog.text
    asyncio.run(write_and_open(b"2"))
    asyncio.run(client.lock(f"{key}/lock", ttl=3600).acquire())
    assert "is lost: its event loop has ended" in caplog.text


def test_a_closed_mirror_calls_back_no_more(client: kvd.Client, key: str) -> None:
    client.batch([kvd.Put(f"{{{key}}}{number}", "") for number in range(2)])
    on_change = Mock(side_effect=lambda *_: mirror.close())
    mirror: kvd.aio.Mirror = kvd.aio.Client().mirror(f"{{{key}}}", on_change=on_change)
    asyncio.run(mirror.__aenter__())
    assert on_change.call_count == 1


def test_waits_of_one_moment_share_a_timer_that_outlives_some_of_them(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def main() -> None:
        loop, signals = asyncio.get_running_loop(), [_tasks.Signal() for _ in range(3)]
        with monkeypatch.context() as patch:
            patch.setattr(loop, "time", Mock(return_value=loop.time()))
            patch.setattr(loop, "call_at", call_at := Mock(wraps=loop.call_at))
            waits = [asyncio.create_task(signal.wait(0.01)) for signal in signals]
            await asyncio.sleep(0)
            signals[0].set()
            waits[1].cancel()
            assert await waits[0]
        assert call_at.call_count == 1
        assert not await asyncio.wait_for(waits[2], PATIENCE)

    asyncio.run(main())
