"""What the programs in this folder share. tests/redis/job_queues.py has their protocol."""

import json
import os
import sys
import traceback

SENTINELS = [("127.0.0.1", int(port)) for port in os.environ["PORTS"].split()]


def perform(job, is_retry):
    fails = job["fails"] and not is_retry
    with open(os.environ["LEDGER"], "a", encoding="utf-8") as ledger:
        ledger.write(f"{'failed' if fails else 'done'} {job['number']} {job['text']}\n")
    if fails:
        raise RuntimeError("the first attempt fails")


def produce(enqueue):
    for line in sys.stdin:
        try:
            enqueue(json.loads(line))
            print("accepted", flush=True)
        except Exception:
            traceback.print_exc()
            print("unknown", flush=True)
