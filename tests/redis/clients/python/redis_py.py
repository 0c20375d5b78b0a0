"""redis-py: four threads add to a number that only a Lock protects, and count in a pipeline."""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis

client = redis.Redis(host="127.0.0.1", port=int(sys.argv[1]), socket_timeout=60)


def add(turn):
    with client.lock(f"py:lock:{turn}", timeout=600, sleep=0.01):
        client.set("py:sum", int(client.get("py:sum") or 0) + 1)
    first, second = client.pipeline().incr("py:first").hincrby("py:second", "n").execute()
    assert first == second, (first, second)


turn = 0
with ThreadPoolExecutor(4) as threads:
    for turn in map(int, sys.stdin):
        list(threads.map(add, [turn] * 4))
        print(turn, flush=True)
assert client.mget("py:sum", "py:first") == [b"%d" % (4 * turn)] * 2
assert client.keys("py:lock:*") == []
