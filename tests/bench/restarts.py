"""The restarts of tests/bench/restarts.

Three nodes on this machine are stopped in turns, each when all say that they are ready, without
time to drain. 16 clients put, get and count meanwhile, and repeat as client/example/python/tour.py
does.
"""

import multiprocessing
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import tour
from cluster import Cluster, await_that
from kvd.v1 import kv_pb2 as kv

KVD = Path(os.environ.get("KVD_BUILD", "build/release/bin")).resolve() / "kvd"
CLIENTS = 16


class User:
    """One client, with keys that nobody else writes."""

    def __init__(self, endpoints: str, number: int, calls: Any) -> None:
        self.client = tour.Client(endpoints)
        self.number, self.calls = number, calls
        self.longest = 0.0

    def call(self, method: Any, request: Any) -> Any:
        began = time.monotonic()
        answer = self.client.call(method, request)
        self.longest = max(self.longest, time.monotonic() - began)
        self.calls[self.number] += 1
        return answer

    def run(self, is_over: Any) -> None:
        once, stub = self.client.once, self.client.kv
        key, count = b"value/%d" % self.number, b"count/%d" % self.number
        rounds = 0
        while not is_over.is_set():
            rounds += 1
            value = b"%d" % rounds
            self.call(stub.Put, once(kv.PutRequest(key=key, value=value)))
            found = self.call(stub.Get, kv.GetRequest(key=key)).value
            assert found == value, f"{found!r} was read and {value!r} written"
            counted = self.call(stub.Increment, once(kv.IncrementRequest(key=count))).value
            assert counted == rounds, f"{rounds} were counted as {counted}"


def use(endpoints: str, number: int, calls: Any, is_over: Any, ends: Any) -> None:
    """In a process of its own. The first error is the end for everybody."""
    user = User(endpoints, number, calls)
    wrong = ""
    try:
        user.run(is_over)
    except Exception as error:
        wrong = f"client {number}: {error!r}"
        is_over.set()
    ends.put((user.longest, wrong))


def restart(cluster: Cluster, calls: Any, total: int, stops: int, is_over: Any) -> None:
    """One node after the other, evenly over the calls."""
    for stop in range(1, stops + 1):
        due = total * stop // (stops + 1)
        await_that(f"{due} calls, and all nodes are ready",
                   lambda: is_over.is_set() or sum(calls) >= due and cluster.is_ready())
        if is_over.is_set():
            return
        node = cluster.nodes[stop % len(cluster.nodes)]
        cluster.stop(node)
        cluster.start(node, KVD)
    await_that(f"{total} calls", lambda: is_over.is_set() or sum(calls) >= total)


def main(total: int, stops: int) -> int:
    calls = multiprocessing.Array("q", CLIENTS)
    is_over = multiprocessing.Event()
    ends: multiprocessing.Queue = multiprocessing.Queue()
    with tempfile.TemporaryDirectory(prefix="kvd-restarts-") as folder:
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "restarts", 256)
        try:
            cluster.start_and_wait(KVD)
            for number in range(CLIENTS):
                shared = (cluster.endpoints(), number, calls, is_over, ends)
                multiprocessing.Process(target=use, args=shared, daemon=True).start()
            restart(cluster, calls, total, stops, is_over)
            is_over.set()
            ended = [ends.get(timeout=60) for _ in range(CLIENTS)]
        finally:
            cluster.end()
    wrong = [why for _, why in ended if why]
    for why in wrong:
        print(why)
    print(f"{sum(calls.get_obj())} calls over {stops} stops, the longest of {max(ended)[0]:.2f} s; "
          f"{len(wrong)} ended with an error")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
