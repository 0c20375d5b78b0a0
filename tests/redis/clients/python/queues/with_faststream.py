"""FastStream on a stream with a consumer group, for tests/redis/queues.

It has no delays or retries. A job that is early or fails stays pending, and is claimed later.
"""

import asyncio
import os
import sys
import time

from faststream.exceptions import NackMessage
from faststream.redis import RedisSentinelBroker, StreamSub

import jobs

broker = RedisSentinelBroker(sentinels=jobs.SENTINELS, sentinel_master_name="kvd")
loop = asyncio.new_event_loop()


def subscribe(is_retry, **options):
    stream = StreamSub("jobs", group="workers", consumer=f"worker{os.getpid()}", **options)

    @broker.subscriber(stream=stream)
    async def perform(job: dict):
        if time.time() < job["due_at"]:
            raise NackMessage()
        jobs.perform(job, is_retry)


def enqueue(job):
    job["due_at"] = time.time() + job["delay"]
    loop.run_until_complete(broker.publish(job, stream="jobs"))


if sys.argv[1] == "produce":  # A subscriber would create the group behind the backlog.
    client = loop.run_until_complete(broker.connect())
    loop.run_until_complete(client.xgroup_create("jobs", "workers", mkstream=True))
    jobs.produce(enqueue)
else:
    subscribe(is_retry=False, max_records=5)
    subscribe(is_retry=True, min_idle_time=5000)
    loop.run_until_complete(broker.start())
    loop.run_forever()
