"""What snapshots and the scans of a transaction add to the conformance suite's rules."""

import asyncio
import contextlib

import pytest

import kvd


def test_a_token_opens_a_snapshot_that_only_its_owner_releases(
    client: kvd.Client, key: str
) -> None:
    client.put(key, "old")
    with client.snapshot(key) as owned, kvd.Client() as other:
        client.put(key, "new")
        token = owned.token
        for _ in range(2):
            with other.snapshot(key, token=token) as opened:
                assert [entry.value for entry in opened.scan()] == [b"old"]
    owned.close()
    with pytest.raises(ValueError, match="closed"):
        owned.count()
    with pytest.raises(kvd.RefusedError) as lost:
        client.snapshot(token=token).count(key)
    assert lost.value.reason == "NOT_FOUND"


def test_a_detached_snapshot_outlives_its_block(client: kvd.Client, key: str) -> None:
    async def take() -> bytes:
        async with kvd.aio.Client() as first, first.snapshot(key) as snapshot:
            return snapshot.detach()

    token = asyncio.run(take())
    client.put(key, "new")
    assert client.snapshot(token=token).count(key) == 0


def test_a_missing_or_damaged_token_gives_no_plain_scan(client: kvd.Client) -> None:
    with pytest.raises(ValueError, match="0 ranges"):
        client.snapshot()
    with pytest.raises(ValueError, match="token is empty"):
        client.snapshot("a", token=b"")
    with pytest.raises(kvd.RefusedError, match="damaged"):
        client.snapshot("a", token=b"damaged").count()


def test_a_get_agrees_with_the_scan_as_far_as_that_has_read(client: kvd.Client, key: str) -> None:
    a, b, c, d = (f"{key}/{name}" for name in "abcd")
    client.put_many({b: "1", c: "1", d: "1"})
    seen: list[object] = []

    def look(transaction: kvd.Transaction) -> None:
        transaction.scan(key, limit=1)
        client.put_many({} if seen else {a: "2", b: "2", d: "2"})
        seen.append(transaction.get_many([a, b, d]))

    client.transact(look)
    assert seen == [[None, b"1", b"2"], [b"2", b"2", b"2"]]


def test_a_run_that_fails_after_a_scan_is_confirmed(client: kvd.Client, key: str) -> None:
    def look(transaction: kvd.Transaction) -> None:
        found = len(transaction.scan(key))
        client.put_many({} if found else {key: ""})
        raise LookupError(found)

    with pytest.raises(LookupError, match="1"):
        client.transact(look)


def test_a_deleted_prefix_includes_the_writes_of_the_run(client: kvd.Client, key: str) -> None:
    def clear(transaction: kvd.Transaction) -> int:
        transaction.increment(f"{key}/stored")
        transaction.put(f"{key}/own", "")
        return transaction.delete_prefix(key)

    client.put(f"{key}/stored", "1")
    assert (client.transact(clear), client.count(key)) == (2, 0)


def test_a_function_that_ignores_a_refused_scan_writes_nothing(
    client: kvd.Client, key: str
) -> None:
    def write(transaction: kvd.Transaction) -> None:
        with contextlib.suppress(kvd.Error):
            for number in range(17):
                transaction.scan(f"{{{key}}}{number}/")
        transaction.put(key, "")

    with pytest.raises(kvd.RefusedError, match="more than 16"):
        client.transact(write)
    assert not client.exists(key)
