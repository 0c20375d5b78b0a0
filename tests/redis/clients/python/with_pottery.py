"""pottery: its containers behave like Python's, beside its lock, ids and Bloom filter."""

import sys

import pottery
from redis import Redis

redis = Redis.from_url(f"redis://127.0.0.1:{sys.argv[1]}/4")
squares = pottery.RedisDict(redis=redis, key="squares")
seen = pottery.RedisSet(redis=redis, key="seen")
turns = pottery.RedisList(redis=redis, key="turns")
recent = pottery.RedisDeque(maxlen=3, redis=redis, key="recent")
queue = pottery.RedisSimpleQueue(redis=redis, key="queue")
bloom = pottery.BloomFilter(num_elements=1000, false_positives=0.01, redis=redis, key="bloom")
ids = pottery.NextID(key="ids", masters={redis})
done: list[int] = []
for turn in map(int, sys.stdin):
    with pottery.Redlock(key="printer", masters={redis}):
        assert next(ids) == turn
    squares[turn] = turn * turn
    for add in (seen.add, turns.append, recent.append, queue.put, bloom.add, done.append):
        add(turn)
    assert queue.get() == turn and turn in bloom and list(recent) == done[-3:]
    print(turn, flush=True)
turns.sort(reverse=True)
assert turns == done[::-1] and seen == set(done) and queue.empty()
assert squares == {turn: turn * turn for turn in done}
