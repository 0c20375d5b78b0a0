"""Mirrors: the hold after an outage, `sync`, and the holders of locks."""

import asyncio
import queue
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from conftest import PATIENCE, eventually

import kvd
from kvd._core import outage_hold
from kvd._core.lock_value import holder_of
from kvd._core.outage_hold import OutageHold
from kvd._core.table import Changes, Table
from kvd._core.watch import Session


def event(kind: Any, key: bytes, until: float | None = None, *, live: bool = False) -> kvd.Event:
    return kvd.Event(kind, key, b"v", int(until or 1), until, 0, not live, b"")


class Held:
    """A table with the key "a", which expires at 110, and "b", which expires at 900.

    The client's clock agrees with the cluster's.
    """

    def __init__(self, atomic: bool) -> None:
        self.table = Table(atomic)
        self.hold = OutageHold(self.table)
        self._atomic = atomic
        self.apply(100, event("put", b"a", 110), event("put", b"b", 900))

    def apply(
        self, at: float, *events: kvd.Event, downtime: float = 0, caught_up: bool = True
    ) -> Changes:
        times = {0: at} if self._atomic else {}
        update = kvd.Update(list(events), b"token", caught_up, at if caught_up else 0, times)
        return self.hold.apply(update, downtime, at)

    def shown(self) -> bytes:
        keys = [entry.key for entry in self.table.entries()]
        assert self.table.count() == len(keys)
        return b"".join(keys)


@pytest.fixture(params=[True, False], ids=["atomic", "plain"])
def held(request: pytest.FixtureRequest) -> Held:
    return Held(request.param)


def test_updates_are_held_until_an_expired_key_is_back(held: Held) -> None:
    assert held.apply(120, event("put", b"c"), event("put", b"d"), downtime=20) == []
    assert held.apply(121, event("expired", b"a"), event("deleted", b"d", live=True)) == []
    assert held.shown() == b"ab"
    assert held.apply(122, event("put", b"a", 132)) == [(b"a", b"v"), (b"c", b"v")]
    assert (held.shown(), held.hold.is_holding) == (b"abc", False)


def test_a_hold_ends_after_five_seconds_even_if_another_outage_comes(held: Held) -> None:
    held.apply(120, event("expired", b"a"), downtime=20)
    held.apply(124, downtime=2)
    assert (held.shown(), held.hold.release_at) == (b"ab", 125)
    assert held.apply(125) == [(b"a", None)]
    assert held.shown() == b"b"


def test_a_key_that_expires_just_after_the_outage_is_held_too(held: Held) -> None:
    assert held.apply(109.5, event("put", b"c"), downtime=9) == [(b"c", b"v")]
    held.apply(111, event("expired", b"a"))
    assert held.shown() == b"abc"


def test_a_watch_whose_time_stands_still_has_an_outage(held: Held) -> None:
    for at in (101, 102):
        held.hold.apply(kvd.Update([], b"token", True, 100, {}), 0, at)
    held.apply(110, event("expired", b"a"))
    assert held.shown() == b"ab"


def test_the_old_time_of_a_frozen_node_is_not_the_end_of_the_outage(held: Held) -> None:
    held.hold.apply(kvd.Update([], b"token", True, 100.1, {}), 20, 120)
    held.apply(120.1, event("expired", b"a"))
    assert held.shown() == b"ab"


def test_an_expiry_before_caught_up_is_held(held: Held) -> None:
    held.apply(120, event("deleted", b"a"), downtime=20, caught_up=False)
    assert held.shown() == b"ab"


@pytest.mark.parametrize(
    ("at", "gone", "downtime", "left"),
    [
        (120, event("expired", b"a"), 0.9, b"b"),
        (120, event("deleted", b"a", live=True), 20, b"b"),
        (105, event("deleted", b"b"), 5, b"a"),
    ],
)
def test_nothing_is_held_if_no_outage_explains_the_absence(
    held: Held, at: float, gone: kvd.Event, downtime: float, left: bytes
) -> None:
    assert held.apply(at, gone, downtime=downtime) == [(gone.key, None)]
    assert held.shown() == left


@pytest.mark.parametrize("syncs", [False, True])
def test_a_sync_or_the_time_ends_a_hold(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch, syncs: bool
) -> None:
    on_update = Session._on_update

    def after_an_outage(session: Session, call: Any, update: kvd.Update) -> None:
        on_update(session, call, update)
        session.downtime = 60 if update.events else 0

    client.put(key, "v", ttl=3600)
    with client.mirror(key) as mirror:
        monkeypatch.setattr(Session, "_on_update", after_an_outage)
        monkeypatch.setattr(OutageHold, "_is_missing", lambda *_: True)
        monkeypatch.setattr(outage_hold, "_LONGEST_HOLD", 3600 if syncs else 0.1)
        client.delete(key)
        if syncs:
            eventually(lambda: mirror._hold.is_holding)
            assert key in mirror
            mirror.sync()
            assert key not in mirror
        eventually(lambda: key not in mirror)


def test_threads_that_sync_find_their_own_writes(client: kvd.Client, key: str) -> None:
    told: dict[bytes, bytes | None] = {}

    def write(thread: int) -> None:
        own = f"{key}/{thread}".encode()
        for value in b"1", b"2", b"3", b"4":
            client.put(own, value)
            mirror.sync()
            assert (mirror[own], told[own]) == (value, value)

    with client.mirror(key, on_update=told.update) as mirror, ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(8)))
    with pytest.raises(ValueError, match="is closed"):
        mirror.sync()


def test_a_sync_in_a_callback_is_refused(client: kvd.Client, key: str) -> None:
    errors: queue.SimpleQueue[Exception] = queue.SimpleQueue()

    def sync(_: object) -> None:
        try:
            mirror.sync()
        except RuntimeError as error:
            errors.put(error)

    with client.mirror(key, on_update=sync) as mirror:
        client.put(key, "")
        assert "would wait for that callback" in str(errors.get(timeout=PATIENCE))


def test_a_sync_ends_at_its_timeout(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with client.mirror(key) as mirror:
        monkeypatch.setattr("kvd._core.watch.next_ticket", lambda: 0)  # No call is new enough.
        with pytest.raises(kvd.TimedOutError, match="not caught up after 50ms"):
            mirror.sync(timeout=0.05)


def test_a_sync_revives_a_mirror_whose_loop_has_ended(client: kvd.Client, key: str) -> None:
    mirror = kvd.aio.Client().mirror(key)
    with pytest.raises(ValueError, match="not open"):
        asyncio.run(mirror.sync())

    async def follow_for_a_moment() -> None:
        await (await mirror).sync()

    asyncio.run(follow_for_a_moment())
    client.put(key, "v")
    asyncio.run(mirror.sync())
    assert mirror[key] == b"v"


def test_a_holder_is_the_value_without_its_random_part(client: kvd.Client, key: str) -> None:
    for name in b"", b"two\nlines and 0123456789abcdef":
        with client.lock(key, holder=name), client.mirror(key) as mirror:
            assert (client.lock_holder(key), mirror.lock_holder(key)) == (name, name)
    assert client.lock_holder(key) is None
    assert holder_of(b"name 0123456789abcde") == b"name 0123456789abcde"
    with pytest.raises(ValueError, match="outside the mirror"):
        mirror.lock_holder("another")
