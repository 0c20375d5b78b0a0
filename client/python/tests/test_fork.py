"""A client that was made before a fork. KVD_FORKS sets how often the busy process forks."""

import asyncio
import itertools
import os
import signal
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import grpc
import pytest
from conftest import PATIENCE, eventually, run_program

import kvd
from kvd import _fork

FORKS = int(os.getenv("KVD_FORKS", "20"))


def in_child(work: Callable[[], object]) -> None:
    if child := os.fork():
        assert os.waitpid(child, 0)[1] == 0
        return
    try:
        signal.alarm(PATIENCE)
        work()
    except BaseException:
        traceback.print_exc()
        os._exit(1)
    os._exit(0)


def test_a_busy_parent_and_its_children_count_exactly(client: kvd.Client, key: str) -> None:
    done = threading.Event()

    def count() -> int:
        counted = 0
        while not done.wait(0.002):
            counted += client.increment(key).written
        return counted

    with client.mirror(key) as mirror, ThreadPoolExecutor() as pool:
        counters = [pool.submit(count) for _ in range(3)]
        try:
            for _ in range(FORKS):
                in_child(lambda: (client.increment(key), client.get_many([key], atomic=False)))
        finally:
            done.set()
        total = b"%d" % (FORKS + sum(counter.result() for counter in counters))
        assert client.get(key) == total
        eventually(lambda: mirror.get(key) == total)


def test_a_frozen_node_does_not_spoil_the_fork(silent: str, endpoint: str, key: str) -> None:
    with kvd.Client([silent, endpoint], timeout=PATIENCE) as client:
        client.increment(key)
        in_child(lambda: client.increment(key))
        assert client.get(key) == b"2"


def test_a_mirror_goes_on_in_the_child(client: kvd.Client, key: str) -> None:
    def follow() -> None:
        client.put(key, "child")
        eventually(lambda: mirror.get(key) == b"child")

    with client.mirror(key) as mirror:
        in_child(follow)


def test_a_lock_stays_with_the_parent(client: kvd.Client, key: str) -> None:
    def leave() -> None:
        assert not lock.held
        lock.__exit__(None)

    with client.lock(key, ttl=PATIENCE) as lock:
        in_child(leave)
        assert client.exists(key)


def test_an_asyncio_client_is_inherited_once_its_loop_has_ended(key: str) -> None:
    client = kvd.aio.Client()
    asyncio.run(client.put_many({key: "1"}))
    in_child(lambda: asyncio.run(client.increment(key)))
    assert asyncio.run(client.increment(key)).value == 3


def is_refused(client: kvd.Client) -> None:
    with pytest.raises(RuntimeError, match="forked while gRPC was in use"):
        client.get("key")


def test_a_child_of_a_running_asyncio_client_is_refused(client: kvd.Client, key: str) -> None:
    async def main() -> None:
        async with kvd.aio.Client() as running:
            await running.get(key)
            in_child(lambda: is_refused(client))
            assert await running.get(key) is None

    asyncio.run(main())


def test_a_child_of_another_user_of_grpc_is_refused(client: kvd.Client, endpoint: str) -> None:
    with grpc.insecure_channel(endpoint, [("grpc.enable_http_proxy", 0)]) as channel:
        ping: grpc.UnaryUnaryMultiCallable[bytes, bytes]
        ping = channel.unary_unary("/kvd.v1.Cluster/Ping")
        ping(b"", timeout=PATIENCE)
        in_child(lambda: is_refused(client))


def test_a_fork_does_not_wait_for_the_channel_of_another_library(endpoint: str, key: str) -> None:
    run_program(f"""
        import grpc, kvd, os, time, warnings
        warnings.filterwarnings("ignore", ".*use of fork")  # The other channel has threads.
        other = grpc.insecure_channel("{endpoint}")
        kvd.Client().get("{key}")
        began = time.monotonic()
        os.fork() or os._exit(0)
        assert time.monotonic() - began < 5
    """)


def test_a_thread_of_the_program_is_not_taken_for_one_of_grpc(client: kvd.Client, key: str) -> None:
    with ThreadPoolExecutor(thread_name_prefix="grpc_worker") as pool:
        pool.submit(client.increment, key).result()
        in_child(lambda: client.increment(key))
    assert client.get(key) == b"2"


def test_a_fork_gives_up_waiting_before_a_lock_is_lost(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = itertools.count()
    monkeypatch.setattr(_fork, "time", Mock(monotonic=lambda: next(clock)))
    with client.lock(key, ttl=PATIENCE):
        assert not _fork._within(2 * PATIENCE, lambda: False)
    assert next(clock) < PATIENCE / 2


@pytest.mark.parametrize(("has_called", "says"), [(False, "2"), (True, "refused")])
def test_a_fork_that_runs_no_hooks_is_noticed(key: str, has_called: bool, says: str) -> None:
    """Two children with one client number would count once, and a shared connection hangs."""
    program = f"""
        import ctypes, kvd, os, signal
        client = kvd.Client()
        {has_called} and client.get("{key}")
        for _ in range(2):
            if child := ctypes.PyDLL(None).fork():
                os.waitpid(child, 0)
                continue
            signal.alarm(10)
            try:
                print(client.increment("{key}").value, flush=True)
            except RuntimeError:
                print("refused", flush=True)
            os._exit(0)
    """
    assert run_program(program).split()[1:] == [says]
