"""python-redis-lock: threads at two nodes wait for a lock, which alone protects a number."""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis_lock
from redis import Redis

clients = [Redis("127.0.0.1", int(port)) for port in sys.argv[1:]] * 2


def add(client):
    with redis_lock.Lock(client, "report"):
        client.set("report:sum", int(client.get("report:sum") or 0) + 1)


with ThreadPoolExecutor(len(clients)) as threads:
    for turn in map(int, sys.stdin):
        list(threads.map(add, clients))
        assert clients[0].get("report:sum") == b"%d" % (len(clients) * turn)
        print(turn, flush=True)
forgotten = redis_lock.Lock(clients[0], "report")
assert forgotten.acquire(blocking=False)
redis_lock.Lock(clients[1], "report").reset()
assert not forgotten.locked()
assert redis_lock.Lock(clients[0], "report").acquire(blocking=False)
redis_lock.reset_all(clients[1])
assert not forgotten.locked()
