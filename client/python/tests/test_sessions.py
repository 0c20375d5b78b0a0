"""Sessions: their limits, callbacks, and writes whose outcome only a read can tell."""

import asyncio
import queue
from typing import Any

import pytest
from conftest import PATIENCE

import kvd
from kvd._core.caller import Caller, Operation
from kvd._core.session_keys import SessionKeys


def test_a_callback_may_put_a_dropped_key_again(client: kvd.Client, key: str) -> None:
    done: queue.SimpleQueue[None] = queue.SimpleQueue()

    def put_again(dropped: bytes) -> None:
        session.put(dropped, "again")
        done.put(None)

    with client.session(3600, on_dropped=put_again) as session:
        session.put(f"{{{key}}}a", "own")
        client.put(f"{{{key}}}a", "other")
        session.put(f"{{{key}}}b", "own")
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
    keys.adopt({b"own": b"v", b"other": b"v"}, entries)
    assert list(keys.own) == [b"own"]


@pytest.mark.parametrize("is_forgotten", [False, True])
def test_a_session_takes_over_the_keys_of_a_cancelled_put(
    key: str, monkeypatch: pytest.MonkeyPatch, is_forgotten: bool
) -> None:
    run, dropped = Caller._run, list[bytes]()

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
                    await session.put(f"{{{key}}}b", "b")
            assert (await client.count(f"{{{key}}}"), dropped) == (0, [])

    monkeypatch.setattr(Caller, "_run", lose_the_answer)
    asyncio.run(main())
