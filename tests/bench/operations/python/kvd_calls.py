"""The operations through the clients of kvd."""

import inspect
from typing import Any

import data
import kvd
from data import VALUE, Call, Calls, any_key, any_keys, equals, has_all_keys, has_length
from watching import OpenedWatch, watch_calls


def _puts(keys: list[bytes]) -> list[Any]:
    return [kvd.Put(key, VALUE) for key in keys]


def _shared_calls(client: Any) -> Calls:
    # The client of 0.13.0 has no such option, and always reads each key by itself.
    has_option = "atomic" in inspect.signature(kvd.aio.Client.get_many).parameters
    not_atomic = {"atomic": False} if has_option else {}
    return {
        "get": Call(lambda _: client.get(any_key()), has_length(len(VALUE))),
        "put": Call(lambda _: client.put(any_key(), VALUE)),
        "get_100k": Call(lambda i: client.get(data.large_key(i)), has_length(data.LARGE_BYTES)),
        "put_100k": Call(lambda i: client.put(data.large_key(i), data.large_value())),
        "get_many": Call(lambda _: client.get_many(any_keys()), has_all_keys),
        "get_each": Call(lambda _: client.get_many(any_keys(), **not_atomic), has_all_keys),
        "read": Call(lambda _: client.read(any_keys()), has_all_keys),
        "put_many": Call(lambda _: client.put_many(dict.fromkeys(any_keys(), VALUE))),
        "batch": Call(lambda i: client.batch(_puts(data.tagged_keys(i)))),
        "commit": Call(lambda _: client.transact_items(_puts(any_keys()))),
        "count": Call(lambda _: client.count("k/"), equals(len(data.KEYS))),
        "count_10": Call(lambda _: client.count(data.prefix_of_ten()), equals(10)),
        "del_prefix": Call(lambda _: client.delete_prefix("w/"), equals(data.WATCHED_KEYS)),
    }


def aio_calls(endpoints: str) -> Calls:
    client = kvd.aio.Client(endpoints, timeout=60)

    async def scan(prefix: bytes) -> list[object]:
        return [entry async for entry in client.scan(prefix)]

    async def swap(transaction: Any) -> None:
        a, b = data.two_keys()
        first, second = await transaction.get_many([a, b])
        transaction.put(a, second)
        transaction.put(b, first)

    return _shared_calls(client) | {
        "transfer": Call(lambda _: client.transact(swap)),
        "scan_10": Call(lambda _: scan(data.prefix_of_ten()), has_length(10)),
        "scan_all": Call(lambda _: scan(b"k/"), has_length(len(data.KEYS))),
    }


def blocking_calls(endpoints: str) -> Calls:
    client = kvd.Client(endpoints, timeout=60)

    def swap(transaction: Any) -> None:
        a, b = data.two_keys()
        first, second = transaction.get_many([a, b])
        transaction.put(a, second)
        transaction.put(b, first)

    def snapshot(_: int) -> Any:
        with client.snapshot(data.prefix_of_hundred()) as moment:
            return moment.scan_page(limit=100).entries

    def mirror(prefix: bytes) -> int:
        with client.mirror(prefix) as copy:
            return len(copy)

    def lock(number: int) -> None:
        with client.lock(f"lock/{number}"):
            pass

    def session(number: int) -> None:
        with client.session() as own:
            own.put(f"session/{number}", VALUE)

    def open_watch() -> OpenedWatch:
        watch = client.watch("w/", from_now=True).__enter__()
        return watch, watch.close

    return _shared_calls(client) | watch_calls(open_watch) | {
        "transfer": Call(lambda _: client.transact(swap)),
        "scan_10": Call(lambda _: list(client.scan(data.prefix_of_ten())), has_length(10)),
        "scan_all": Call(lambda _: list(client.scan("k/")), has_length(len(data.KEYS))),
        "snapshot": Call(snapshot, has_length(100)),
        "mirror": Call(lambda _: mirror(b"k/"), equals(len(data.KEYS))),
        "mirror_10": Call(lambda _: mirror(data.prefix_of_ten()), equals(10)),
        "lock": Call(lock),
        "session": Call(session),
    }
