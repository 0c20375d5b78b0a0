"""Locks among the threads, tasks and signal handlers of one program."""

import asyncio
import math
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest
from conftest import PATIENCE, eventually, run_program

import kvd
from kvd._core.lease import Lease
from kvd._core.nodes import Connection
from kvd._threads import finish


def lease_of(lock: kvd.Lock) -> Lease:
    return lock._acquired("lease")


def lose(client: kvd.Client, lock: kvd.Lock) -> None:
    client.delete(lock._key)
    finish(lease_of(lock)._renew())


def test_waiters_of_one_client_are_served_in_order_by_one_put_each(key: str) -> None:
    served: list[int] = []
    attempts: list[kvd.Attempt] = []

    async def work(client: kvd.aio.Client, number: int) -> None:
        async with client.lock(key, ttl=3600):
            served.append(number)

    async def main() -> None:
        async with kvd.aio.Client(on_attempt=attempts.append) as client:
            tasks = [asyncio.create_task(work(client, number)) for number in range(10)]
            await asyncio.sleep(0)
            tasks[1].cancel()
            await asyncio.wait(tasks)

    asyncio.run(main())
    assert served == [0, *range(2, 10)]
    assert sum(each.operation == "put" and each.number == 1 for each in attempts) == 9


def test_a_busy_queue_lets_another_client_in(key: str) -> None:
    async def main() -> None:
        async def work() -> None:
            while not done.is_set():
                async with busy.lock(key, ttl=3600):
                    began.set()

        began, done = asyncio.Event(), asyncio.Event()
        async with kvd.aio.Client() as busy, kvd.aio.Client() as other:
            workers = asyncio.gather(*(work() for _ in range(4)))
            await began.wait()
            async with other.lock(key, ttl=3600, wait=PATIENCE):
                done.set()
            await workers

    asyncio.run(main())


def test_a_thread_that_has_lost_a_lock_leaves_it_to_the_next(client: kvd.Client, key: str) -> None:
    with ThreadPoolExecutor(1) as second:
        lock = client.lock(key, ttl=3600).__enter__()
        lose(client, lock)
        assert second.submit(lock.acquire).result()
        assert not lock.held
        assert not client.batch([lock.guard()])
        assert not lock.release()
        with pytest.raises(kvd.LockLostError):
            lock.__exit__(None)
        assert second.submit(lock.release).result()


def test_on_lost_may_acquire_the_lock_again_for_its_holder(client: kvd.Client, key: str) -> None:
    lock: kvd.Lock = client.lock(key, ttl=3600, on_lost=lambda _: lock.acquire())
    lock.acquire()
    lose(client, lock)
    eventually(lambda: lock.held)
    assert lock.release()


def test_a_signal_handler_may_release_a_lock_whatever_it_interrupts(key: str) -> None:
    run_program(f"""
        import kvd, signal
        client = kvd.Client()
        with client.lock("{key}", ttl=3600) as lock, client.mirror("{key}") as mirror:
            signal.signal(signal.SIGTERM, lambda *_: (len(mirror), lock.release()))
            with lock._holders.latest._mutex, client._caller.ids._mutex, mirror._mutex:
                signal.raise_signal(signal.SIGTERM)
            assert not client.exists("{key}")
    """)


def test_a_renewal_does_not_queue_behind_other_calls(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with client.lock(key, ttl=3600) as lock, monkeypatch.context() as patch:
        client._caller.nodes.acquire(())  # Another call is in flight.
        patch.setattr(Connection, "pipeline", Mock(side_effect=AssertionError))
        finish(lease_of(lock)._renew())


@pytest.mark.parametrize("wait", [lambda c: c.lock("k").acquire(), lambda c: c.mirror("k")])
def test_an_endless_wait_names_a_wrong_endpoint(
    dead: str, wait: Callable[[kvd.Client], object], caplog: pytest.LogCaptureFixture
) -> None:
    with ThreadPoolExecutor() as pool, kvd.Client(dead, timeout=math.inf) as client:
        waiter = pool.submit(wait, client)
        eventually(lambda: f"{dead} connection refused" in caplog.text)
        assert waiter.running()


def test_a_block_that_is_left_on_another_thread_releases(client: kvd.Client, key: str) -> None:
    lock = client.lock(key, ttl=3600)
    with ThreadPoolExecutor(1) as a, ThreadPoolExecutor(1) as b:
        for enters, leaves in (a, a), (b, a), (a, b):
            enters.submit(lock.__enter__).result()
            leaves.submit(lock.__exit__, None).result()
            assert not client.exists(key)


def test_a_block_that_is_left_in_another_task_releases(key: str) -> None:
    async def main() -> None:
        async def work() -> None:
            async with lock:
                pass
            await both.wait()
            await both.wait()
            await lock.__aexit__(None)

        async with kvd.aio.Client() as client, asyncio.timeout(PATIENCE):
            lock, both = client.lock(key, ttl=3600), asyncio.Barrier(2)
            worker = asyncio.create_task(work())
            await both.wait()
            await lock.__aenter__()
            await both.wait()
            await worker
            assert not await client.exists(key)

    asyncio.run(main())
