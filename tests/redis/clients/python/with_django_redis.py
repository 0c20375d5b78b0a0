"""django-redis, in database 1: values, sets, locks and patterns. clear() spares other databases."""

import sys

from django.conf import settings
from django.core.cache import cache, caches

settings.configure(CACHES={name: {"BACKEND": "django_redis.cache.RedisCache",
                                  "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}/{database}"}
                           for name, database in (("default", 1), ("pages", 2))})
cache.set("visits", 0, timeout=None)
turn = 0
for turn in map(int, sys.stdin):
    with cache.lock("counting"):
        assert cache.incr("visits") == turn
    assert cache.sadd("visitors", turn) == 1
    caches["pages"].set("visits", "page")
    assert 0 < caches["pages"].ttl("visits") <= 300
    caches["pages"].clear()
    assert caches["pages"].get("visits") is None
    print(turn, flush=True)
assert cache.smembers("visitors") == set(range(1, turn + 1))
rows = {f"row:{number}": number for number in range(1200)}
cache.set_many(rows)
assert cache.get_many(rows) == rows
assert cache.delete_pattern("row:*") == len(rows)
assert sorted(cache.keys("*")) == ["visitors", "visits"]
