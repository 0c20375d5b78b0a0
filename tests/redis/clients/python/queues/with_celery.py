"""Celery with kvd as its broker and its store of results, for tests/redis/queues."""

import os
import sys

from celery import Celery

import jobs

URL = ";".join(f"sentinel://{host}:{port}" for host, port in jobs.SENTINELS)
# By default, a job that was not acknowledged comes back after an hour.
SOON = {"visibility_timeout": 20, "unacked_mutex_expire": 5, "unacked_restore_throttle": 1}

app = Celery(broker=URL, backend=URL)
app.conf.update(broker_transport_options={"master_name": "kvd"} | SOON,
                result_backend_transport_options={"master_name": "kvd"}, task_acks_late=True)


@app.task(name="perform", bind=True, autoretry_for=(RuntimeError,), default_retry_delay=1)
def perform(task, job):
    jobs.perform(job, task.request.retries > 0)


if sys.argv[1] == "produce":
    jobs.produce(lambda job: perform.apply_async([job], countdown=job["delay"] or None))
else:
    app.worker_main(["worker", "--concurrency=2", f"--hostname=worker{os.getpid()}"])
