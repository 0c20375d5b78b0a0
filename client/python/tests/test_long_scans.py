"""Who renews and releases the snapshot of a long scan, whatever becomes of its loop or process."""

import asyncio
import contextlib
import math
from collections.abc import Iterator
from typing import Any

import pytest
from conftest import PATIENCE, eventually, run_program
from test_blocking import threads_of_the_client
from test_fork import in_child

import kvd
from kvd._core import atomic_scan, owned_snapshot, snapshot_keeper
from kvd._core.caller import Caller
from kvd.v1 import kv_pb2 as pb

KEYS = 9
PREFIX = "long scan/"


@pytest.fixture(scope="module", autouse=True)
def _long_prefix(endpoint: str) -> Iterator[None]:
    with kvd.Client(endpoint, timeout=PATIENCE) as client:
        for number in range(KEYS):
            client.put(f"{PREFIX}{number}", bytes(900_000))
        yield
        client.delete_prefix(PREFIX)


class Snapshots:
    """What the clients of this process have asked of their snapshots."""

    def __init__(self) -> None:
        self.open: set[bytes] = set()
        self.renewals: list[bytes] = []
        self.taken = 0

    def await_renewals(self, token: bytes) -> None:
        before = self.renewals.count(token)
        eventually(lambda: self.renewals.count(token) >= before + 3)


@pytest.fixture
def snapshots(monkeypatch: pytest.MonkeyPatch) -> Snapshots:
    seen, read = Snapshots(), Caller.read

    async def spy(caller: Caller, kind: str, request: Any, *rest: Any, **options: Any) -> Any:
        response = await read(caller, kind, request, *rest, **options)
        if kind == "snapshot":
            seen.taken += bool(request.ranges)
            seen.open |= {response.token} - {b""}
            seen.open.discard(request.release)
            seen.renewals += [request.renew] if request.renew else []
        return response

    monkeypatch.setattr(Caller, "read", spy)
    monkeypatch.setattr(owned_snapshot, "_RELEASE_WITHIN", PATIENCE)  # The spy needs the answer.
    monkeypatch.setattr(snapshot_keeper, "_RENEW_EVERY", 0.01)
    monkeypatch.setattr(snapshot_keeper, "_LOOK_EVERY", 0.01)
    return seen


def test_a_scan_of_all_keys_shows_the_state_of_its_start(
    client: kvd.Client, snapshots: Snapshots
) -> None:
    scan = client.scan()
    next(scan)
    client.put(b"\xff after the start", "")
    assert b"\xff after the start" not in [entry.key for entry in scan]
    assert not snapshots.open
    eventually(lambda: threads_of_the_client() == 0)


def test_a_repeated_scan_that_fits_into_the_longest_page_needs_no_snapshot(
    client: kvd.Client, snapshots: Snapshots, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(atomic_scan, "SLOW_PAGE", math.inf)
    monkeypatch.setattr(atomic_scan, "_LONG_FIRST_PAGES_FOR", math.inf)

    def takes_snapshot(keys: int) -> bool:
        before = snapshots.taken
        assert len(list(client.scan(PREFIX, limit=keys))) == keys
        return snapshots.taken > before

    assert takes_snapshot(2)
    eventually(lambda: not takes_snapshot(2))  # A busy node may end a page early.
    assert takes_snapshot(4)
    assert takes_snapshot(2)


def test_a_scan_is_renewed_until_its_iterator_is_dropped(
    client: kvd.Client, snapshots: Snapshots
) -> None:
    scan = client.scan(PREFIX)
    next(scan)
    snapshots.await_renewals(*snapshots.open)
    del scan
    eventually(lambda: not snapshots.open)


def test_a_scan_that_loses_its_snapshot_names_the_way_out(
    client: kvd.Client, snapshots: Snapshots
) -> None:
    scan = client.scan(PREFIX)
    next(scan)
    client._caller.runtime.spawn(_release(client._caller, *snapshots.open))
    eventually(lambda: not snapshots.open)
    with pytest.raises(kvd.RefusedError, match="atomic=False") as lost:
        list(scan)
    assert lost.value.reason == "NOT_FOUND"


async def _release(caller: Caller, token: bytes) -> None:
    await caller.read("snapshot", pb.SnapshotRequest(release=token), None)


def test_a_snapshot_is_not_renewed_after_it_is_detached_or_dropped(
    client: kvd.Client, snapshots: Snapshots
) -> None:
    detached, dropped = client.snapshot(PREFIX), client.snapshot(PREFIX)
    tokens = detached.token, dropped.token
    scan = dropped.scan(values=False)
    del dropped
    for token in tokens:
        snapshots.await_renewals(token)
    detached.detach()
    del scan
    eventually(lambda: threads_of_the_client() == 0)
    assert [client.snapshot(token=token).count(PREFIX) for token in tokens] == [KEYS, KEYS]


def test_the_child_of_a_fork_leaves_the_snapshot_to_its_parent(
    client: kvd.Client, snapshots: Snapshots
) -> None:
    def finish_scan() -> None:
        assert len(list(scan)) == KEYS - 1

    scan = client.scan(PREFIX)
    next(scan)
    in_child(finish_scan)
    snapshots.await_renewals(*snapshots.open)
    finish_scan()
    assert not snapshots.open


@pytest.mark.parametrize("has_delivered", [False, True])
def test_a_cancelled_task_releases_the_snapshot_of_its_scan(
    snapshots: Snapshots, has_delivered: bool
) -> None:
    async def scan(client: kvd.aio.Client) -> None:
        async for _ in client.scan(PREFIX):
            delivered.set()
            await asyncio.sleep(PATIENCE)

    async def main() -> None:
        async with kvd.aio.Client() as client, asyncio.timeout(PATIENCE):
            task = asyncio.create_task(scan(client))
            while not (delivered.is_set() if has_delivered else snapshots.open):  # noqa: ASYNC110
                await asyncio.sleep(0)
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
            del task
            while snapshots.open:  # noqa: ASYNC110
                await asyncio.sleep(0.01)

    delivered = asyncio.Event()
    asyncio.run(main())


def test_a_program_may_end_in_the_middle_of_a_scan() -> None:
    run_program(f"""
        import asyncio, kvd
        scan = kvd.Client().scan("{PREFIX}")
        next(scan)

        async def main():
            global unfinished
            unfinished = kvd.aio.Client().scan("{PREFIX}")
            await anext(unfinished)

        asyncio.run(main())
    """)
