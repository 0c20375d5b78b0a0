"""A queue with delayed jobs, which sends the commands that Laravel's does."""

import os
from typing import Any

from harness import Client

# Moves all due jobs at once, and adds a token for each to the list that wakes the workers.
_MOVE = """
local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
if #due == 0 then return due end
redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)
for first = 1, #due, 100 do
  local last = math.min(first + 99, #due)
  redis.call('rpush', KEYS[2], unpack(due, first, last))
  for _ = first, last do redis.call('rpush', KEYS[3], 1) end
end
return due"""
_PUSH = "redis.call('rpush', KEYS[2], 1) return redis.call('rpush', KEYS[1], ARGV[1])"


def new_jobs(count: int, size: int = 1000) -> list[bytes]:
    return [os.urandom(size // 2).hex().encode() for _ in range(count)]


def delay(client: Client, jobs: list[bytes]) -> None:
    """They are due in this order."""
    for first in range(0, len(jobs), 100):
        some = list(enumerate(jobs[first:first + 100], first))
        added = client("zadd", "delayed", *(word for at, job in some for word in (b"%d" % at, job)))
        assert added == len(some), added


def move_due(client: Client) -> Any:
    return client("eval", _MOVE, 3, "delayed", "queue", "notify", "+inf")


def push(client: Client) -> Any:
    return client("eval", _PUSH, 2, "queue", "notify", *new_jobs(1))
