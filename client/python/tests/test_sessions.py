"""Sessions: their limits, callbacks, and writes whose outcome only a read can tell."""

import asyncio
import math
import queue
from typing import Any

import pytest
from conftest import PATIENCE, eventually

import kvd
from kvd._core.caller import Caller
from kvd._core.operation import Operation
from kvd._core.session_keys import SessionKeys
from kvd._core.session_writer import SessionWriter


def make_renewal_due(session: kvd.Session) -> None:
    """A key is then older than a third of a TTL of 3600 s, but cannot have expired."""
    (writer,) = session._writers.values()
    next(iter(writer.keys.own.values())).written_at -= 1800


def test_a_callback_may_put_a_dropped_key_again(client: kvd.Client, key: str) -> None:
    done: queue.SimpleQueue[None] = queue.SimpleQueue()

    def put_again(dropped: bytes) -> None:
        session.put(dropped, "again")
        done.put(None)

    with client.session(3600, on_dropped=put_again) as session:
        session.put(f"{{{key}}}a", "own")
        client.put(f"{{{key}}}a", "other")
        make_renewal_due(session)
        done.get(timeout=PATIENCE)
        assert client.get(f"{{{key}}}a") == b"again"
    assert client.count(f"{{{key}}}") == 0
    with pytest.raises(ValueError, match="closed"):
        session.put(key, "late")


def test_a_session_takes_no_more_than_one_batch_can_renew(client: kvd.Client, key: str) -> None:
    with client.session(3600) as session:
        with pytest.raises(kvd.RefusedError):
            session.put(f"{key}/refused", bytes(2_000_000))
        for number in range(4):
            session.put(f"{key}/{number}", bytes(1_000_000))
        with pytest.raises(ValueError, match="at most 1000 keys and 4 MiB"):
            session.put(f"{key}/4", bytes(1_000_000))
        session.delete(f"{key}/0")
        session.put(f"{key}/4", bytes(1_000_000))


def test_a_session_does_not_adopt_an_equal_value_that_never_expires() -> None:
    keys = SessionKeys(ttl=10)
    entries: list[kvd.Entry | None] = [kvd.Entry(b"own", b"v", 7, 9), kvd.Entry(b"other", b"v", 8)]
    keys.adopt({b"own": b"v", b"other": b"v"}, entries, 0)
    assert list(keys.own) == [b"own"]


def test_each_key_is_judged_by_the_time_of_its_own_write() -> None:
    keys = SessionKeys(ttl=10)
    keys.on_written({b"old": b"", b"as old": b""}, version=1, sent_at=0)
    keys.on_written({b"new": b""}, version=2, sent_at=3)
    assert keys.oldest_write() == 0
    keys.on_failed(b"old", 0, at=9)
    assert [type(item) for item in keys.renewals()] == [kvd.Put, kvd.Put, kvd.Touch]
    keys.judge(b"as old", 1, at=9)
    keys.judge(b"new", 0, at=9)
    assert [type(item) for item in keys.renewals()] == [kvd.Put, kvd.Touch]
    assert keys.news == [("dropped", b"new")]


def test_a_renewal_does_not_wait_behind_all_puts() -> None:
    writer, order = SessionWriter(kvd.aio.Client(), ttl=10), list[str]()

    async def write(name: str) -> None:
        async with writer.turn(math.inf, is_urgent=name == "renewal"):
            await asyncio.sleep(0)
            order.append(name)

    async def main() -> None:
        await asyncio.gather(*map(write, ["a", "b", "c", "renewal"]))

    asyncio.run(main())
    assert order == ["a", "renewal", "b", "c"]


def test_one_read_finds_all_keys_that_another_client_has_deleted(key: str) -> None:
    attempts, dropped = list[kvd.Attempt](), list[bytes]()
    keys = [f"{{{key}}}{number}" for number in range(20)]
    with (
        kvd.Client(on_attempt=attempts.append) as client,
        client.session(3600, on_dropped=dropped.append) as session,
    ):
        for each in keys:
            session.put(each, "")
        client.batch(map(kvd.Delete, keys[5:]))
        attempts.clear()
        make_renewal_due(session)
        eventually(lambda: len(dropped) == 15)
        assert [each.operation for each in attempts if not each.error] == ["batch", "read", "batch"]


@pytest.mark.parametrize("is_claim", [False, True])
@pytest.mark.parametrize("is_forgotten", [False, True])
def test_a_session_takes_over_the_key_of_a_cancelled_put_unless_it_is_a_claim_in_doubt(
    key: str, monkeypatch: pytest.MonkeyPatch, is_forgotten: bool, is_claim: bool
) -> None:
    run, dropped = Caller.run, list[bytes]()

    async def lose_the_answer(caller: Caller, operation: Operation) -> Any:
        if operation.is_repeated and is_forgotten:
            raise kvd.OutcomeUnknownError("forgotten; read the key")
        answer = await run(caller, operation)
        is_put_of_b = (
            operation.kind == "batch" and operation.request.items[0].write.put.value == b"b"
        )
        if is_put_of_b and not operation.is_repeated:
            raise asyncio.CancelledError
        return answer

    async def main() -> None:
        async with kvd.aio.Client() as client:
            async with client.session(3600, on_dropped=dropped.append) as session:
                await session.put(f"{{{key}}}a", "a")
                with pytest.raises(asyncio.CancelledError):
                    await session.put(f"{{{key}}}b", "b", if_exists=False if is_claim else ...)
            left = int(is_claim and is_forgotten)
            assert (await client.count(f"{{{key}}}"), dropped) == (left, [])

    monkeypatch.setattr(Caller, "run", lose_the_answer)
    asyncio.run(main())


def test_a_claimed_key_is_not_adopted_after_a_renewal_that_is_forgotten() -> None:
    keys = SessionKeys(ttl=10)
    keys.on_written({b"claimed": b"v"}, 1, sent_at=0, is_claim=True)
    keys.on_written({b"plain": b"v"}, 2, sent_at=0)
    renewal = keys.changes_of(keys.renewals())
    keys.on_written(renewal, 3, sent_at=3)
    keys.adopt(renewal, [kvd.Entry(key, b"v", 7, 10) for key in renewal], sent_at=6)
    assert {key: own.version for key, own in keys.own.items()} == {b"claimed": 3, b"plain": 7}
