"""The operations at etcd's leader, through the blocking etcd3 and through aetcd."""

import sys
from typing import Any

import aetcd
import data
from data import VALUE, Call, Calls, any_key, any_keys, equals, has_all_keys, has_length
from watching import watch_calls

_NO_PROXY = {"grpc.enable_http_proxy": 0}


def _get_all(client: Any, keys: list[bytes]) -> Any:
    return client.transaction([], [client.transactions.get(key) for key in keys], [])


def _swap(client: Any, keys: list[bytes], read: Any) -> Any:
    """Exchanges the two values that `_get_all` has read, unless a key has changed since."""
    (a, b), ((first, of_a), (second, of_b)) = keys, (found[0] for found in read[1])
    steps = client.transactions
    return client.transaction(
        [steps.mod(a) == of_a.mod_revision, steps.mod(b) == of_b.mod_revision],
        [steps.put(a, second), steps.put(b, first)], [])


def _shared_calls(client: Any) -> Calls:
    def count(prefix: bytes) -> Any:  # Neither library has a method for it.
        return client.kvstub.Range(
            aetcd.rpc.RangeRequest(key=prefix, range_end=prefix + b"\xff", count_only=True))

    get_many = Call(lambda _: _get_all(client, any_keys()), lambda read: has_all_keys(read[1]))
    commit = Call(lambda _: client.transaction(
        [], [client.transactions.put(key, VALUE) for key in any_keys()], []))
    return {
        "put": Call(lambda _: client.put(any_key(), VALUE)),
        "put_100k": Call(lambda i: client.put(data.large_key(i), data.large_value())),
        **dict.fromkeys(("get_many", "get_each", "read"), get_many),
        **dict.fromkeys(("put_many", "batch", "commit"), commit),
        "count": Call(lambda _: count(b"k/"), lambda found: found.count == len(data.KEYS)),
        "count_10": Call(lambda _: count(data.prefix_of_ten()), lambda found: found.count == 10),
        "del_prefix": Call(lambda _: client.delete_prefix(b"w/"),
                           lambda result: result.deleted == data.WATCHED_KEYS),
    }


async def aio_calls(leader: str) -> Calls:
    host, port = leader.split(":")
    client = aetcd.Client(host, int(port), options=_NO_PROXY)
    await client.connect()

    async def scan(prefix: bytes) -> list[object]:
        return list(await client.get_prefix(prefix))

    async def transfer(_: int) -> None:
        keys = list(data.two_keys())
        while not (await _swap(client, keys, await _get_all(client, keys)))[0]:
            pass

    return _shared_calls(client) | {
        "get": Call(lambda _: client.get(any_key()), lambda got: len(got.value) == len(VALUE)),
        "get_100k": Call(lambda i: client.get(data.large_key(i)),
                         lambda got: len(got.value) == data.LARGE_BYTES),
        "transfer": Call(transfer),
        "scan_10": Call(lambda _: scan(data.prefix_of_ten()), has_length(10)),
        "scan_all": Call(lambda _: scan(b"k/"), has_length(len(data.KEYS))),
    }


def blocking_calls(leader: str) -> Calls:
    # The generated code of etcd3 needs a protobuf that runs only as pure Python, which is unfair.
    sys.modules["etcd3.etcdrpc"] = aetcd.rpc
    import etcd3

    host, port = leader.split(":")
    client = etcd3.client(host, int(port), grpc_options=list(_NO_PROXY.items()))

    def scan(prefix: bytes) -> list[object]:
        return list(client.get_prefix(prefix))

    def transfer(_: int) -> None:
        keys = list(data.two_keys())
        while not _swap(client, keys, _get_all(client, keys))[0]:
            pass

    def mirror(prefix: bytes) -> int:
        table = {head.key: value for value, head in client.get_prefix(prefix)}
        client.cancel_watch(client.add_watch_prefix_callback(prefix, lambda _: None))
        return len(table)

    def lock(number: int) -> bool:
        mutex = client.lock(f"lock/{number}")
        return mutex.acquire() and mutex.release()

    def session(number: int) -> None:
        lease = client.lease(10)
        client.put(f"session/{number}", VALUE, lease)
        lease.revoke()

    return _shared_calls(client) | watch_calls(lambda: client.watch_prefix("w/")) | {
        "get": Call(lambda _: client.get(any_key())[0], has_length(len(VALUE))),
        "get_100k": Call(lambda i: client.get(data.large_key(i))[0], has_length(data.LARGE_BYTES)),
        "transfer": Call(transfer),
        "scan_10": Call(lambda _: scan(data.prefix_of_ten()), has_length(10)),
        "scan_all": Call(lambda _: scan(b"k/"), has_length(len(data.KEYS))),
        "snapshot": Call(lambda _: scan(data.prefix_of_hundred()), has_length(100)),
        "mirror": Call(lambda _: mirror(b"k/"), equals(len(data.KEYS))),
        "mirror_10": Call(lambda _: mirror(data.prefix_of_ten()), equals(10)),
        "lock": Call(lock, bool),
        "session": Call(session),
    }
