"""RQ with its forking worker and its scheduler, for tests/redis/queues."""

import sys
from datetime import timedelta

from redis import Sentinel
from rq import Queue, Retry, Worker, get_current_job

import jobs

RETRIES = 10
queue = Queue(connection=Sentinel(jobs.SENTINELS).master_for("kvd"))


def perform(job):
    jobs.perform(job, get_current_job().retries_left < RETRIES)


def enqueue(job):
    retry = Retry(RETRIES, interval=1)
    if job["delay"]:
        queue.enqueue_in(timedelta(seconds=job["delay"]), "__main__.perform", job, retry=retry)
    else:
        queue.enqueue("__main__.perform", job, retry=retry)


if sys.argv[1] == "produce":
    jobs.produce(enqueue)
else:  # By default, a worker looks for abandoned jobs every ten minutes.
    Worker([queue], connection=queue.connection, maintenance_interval=3, worker_ttl=18,
           job_monitoring_interval=5).work(with_scheduler=True, logging_level="WARNING")
