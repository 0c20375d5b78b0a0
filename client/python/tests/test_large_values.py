"""The value of a large Redis string raises when it is used. All else about its key works."""

import copy
import pickle
import socket
from collections.abc import Callable

import pytest
from conftest import eventually

import kvd


@pytest.fixture
def set_large(redis_endpoint: tuple[str, int], client: kvd.Client, key: str) -> Callable[[], None]:
    def set_it() -> None:
        words = [b"set", key.encode(), b"x" * 2_000_000]
        with socket.create_connection(redis_endpoint) as redis, redis.makefile("rb") as replies:
            redis.sendall(b"*3\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
            assert replies.readline() == b"+OK\r\n"

    set_it()
    return set_it


@pytest.mark.usefixtures("set_large")
def test_entries_and_events_can_be_printed_compared_and_copied(
    client: kvd.Client, key: str
) -> None:
    with client.watch(key=key) as watch:
        holders = client.get_entry(key), next(iter(watch))
    for each in holders:
        assert each
        assert each.has_parts
        assert key in f"{each}"
        assert each == copy.deepcopy(each) == pickle.loads(pickle.dumps(each))
        assert each != kvd.Entry(each.key, b"", each.version, has_parts=True)
        with pytest.raises(kvd.RefusedError, match=key):
            _ = copy.copy(each).value


@pytest.mark.usefixtures("set_large")
def test_listings_without_values_have_the_key(client: kvd.Client, key: str) -> None:
    with client.watch(key=key, values=False) as watch:
        holders = next(client.scan(key, values=False)), next(iter(watch))
    assert [(each.has_parts, each.value) for each in holders] == [(True, b"")] * 2


def test_a_mirror_lists_the_key_and_reports_its_changes(
    client: kvd.Client, key: str, set_large: Callable[[], None]
) -> None:
    told: list[bytes | None] = []
    with client.mirror(key, on_update=lambda changes: told.extend(changes.values())) as mirror:
        set_large()
        eventually(lambda: len(told) == 2)
        assert key in mirror
        assert list(mirror) == [key.encode()]
        value = told[0]
        assert value is not None
        uses: list[Callable[[], object]] = [
            lambda: mirror.get(key),
            mirror.copy,
            value.decode,
            lambda: value or b"default",
            lambda: value + b"!",
        ]
        for use in uses:
            with pytest.raises(kvd.RefusedError, match=key):
                use()
