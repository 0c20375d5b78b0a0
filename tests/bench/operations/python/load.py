"""The load for Python and for asyncio. ../README.md has the protocol that it speaks.

    load.py [--aio] kvd|etcd|valkey|port ENDPOINTS

It imports only the library that it measures.
"""

import asyncio
import os
import reprlib
import sys
import threading
import traceback
from collections.abc import Iterator

from data import Call, Calls


def connect(store: str, endpoints: str) -> Calls:
    if store == "kvd":
        import kvd_calls
        return kvd_calls.blocking_calls(endpoints)
    if store == "etcd":
        import etcd_calls
        return etcd_calls.blocking_calls(endpoints)
    import redis_calls
    return redis_calls.calls(endpoints, is_async=False, needs_wait=store == "valkey")


async def connect_async(store: str, endpoints: str) -> Calls:
    if store == "kvd":
        import kvd_calls
        return kvd_calls.aio_calls(endpoints)
    if store == "etcd":
        import etcd_calls
        return await etcd_calls.aio_calls(endpoints)
    import redis_calls
    return redis_calls.calls(endpoints, is_async=True, needs_wait=store == "valkey")


def wrong(result: object) -> ValueError:
    return ValueError(f"a call has returned a wrong result: {reprlib.repr(result)}")


def repeat_in_threads(call: Call, numbers: Iterator[int], callers: int) -> None:
    def work() -> None:
        try:
            for number in numbers:
                if not call.is_right(result := call.run(number)):
                    raise wrong(result)
        except Exception:
            traceback.print_exc()
            os._exit(1)  # Other threads may be blocked in calls.

    threads = [threading.Thread(target=work) for _ in range(callers - 1)]
    for thread in threads:
        thread.start()
    work()
    for thread in threads:
        thread.join()


async def repeat_in_tasks(call: Call, numbers: Iterator[int], callers: int) -> None:
    async def work() -> None:
        for number in numbers:
            if not call.is_right(result := await call.run(number)):
                raise wrong(result)

    await asyncio.gather(*(work() for _ in range(callers)))


def main() -> None:
    *flags, store, endpoints = sys.argv[1:]
    loop = asyncio.new_event_loop() if flags == ["--aio"] else None
    calls = (loop.run_until_complete(connect_async(store, endpoints)) if loop
             else connect(store, endpoints))
    print(*calls, flush=True)
    for line in sys.stdin:
        name, count, callers = line.split()
        if loop:
            loop.run_until_complete(
                repeat_in_tasks(calls[name], iter(range(int(count))), int(callers)))
        else:
            repeat_in_threads(calls[name], iter(range(int(count))), int(callers))
        print("done", flush=True)


if __name__ == "__main__":
    main()
