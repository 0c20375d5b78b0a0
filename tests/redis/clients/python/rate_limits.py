"""limits: of eight simultaneous requests of a user, exactly five are let through."""

import sys
from concurrent.futures import ThreadPoolExecutor

from limits import parse, storage, strategies

store = storage.storage_from_string(f"redis://127.0.0.1:{sys.argv[1]}", socket_timeout=60)
limiters = {"fixed": strategies.FixedWindowRateLimiter(store),
            "sliding": strategies.SlidingWindowCounterRateLimiter(store)}
limit = parse("5/hour")
users = []
with ThreadPoolExecutor(8) as threads:
    for turn in map(int, sys.stdin):
        for kind, limiter in limiters.items():
            user = f"{kind}-{turn}"
            passed = sum(threads.map(limiter.hit, [limit] * 8, [user] * 8))
            assert passed == 5, (user, passed)
            users.append((limiter, user))
        print(turn, flush=True)
for limiter, user in users:
    assert limiter.get_window_stats(limit, user).remaining == 0, user
