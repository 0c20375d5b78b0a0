"""The operations through redis-py, at Valkey or at the Redis port of kvd."""

from typing import Any

import data
import redis
import redis.asyncio
from data import VALUE, Call, Calls, any_key, any_keys, has_all_keys, has_length


def calls(address: str, is_async: bool, needs_wait: bool) -> Calls:
    host, port = address.split(":")
    client = (redis.asyncio.Redis if is_async else redis.Redis)(
        host=host, port=int(port), socket_timeout=60)

    def write(*words: object) -> Any:
        if not needs_wait:
            return client.execute_command(*words)
        return client.pipeline(transaction=False).execute_command(*words).wait(1, 0).execute()

    def mset(keys: list[bytes]) -> Any:
        return write("MSET", *(word for key in keys for word in (key, VALUE)))

    return {
        "get": Call(lambda _: client.get(any_key()), has_length(len(VALUE))),
        "put": Call(lambda _: write("SET", any_key(), VALUE)),
        "get_100k": Call(lambda i: client.get(data.large_key(i)), has_length(data.LARGE_BYTES)),
        "put_100k": Call(lambda i: write("SET", data.large_key(i), data.large_value())),
        **dict.fromkeys(("get_many", "read"),
                        Call(lambda _: client.mget(any_keys()), has_all_keys)),
        **dict.fromkeys(("put_many", "commit"), Call(lambda _: mset(any_keys()))),
        "batch": Call(lambda i: mset(data.tagged_keys(i))),
    }
