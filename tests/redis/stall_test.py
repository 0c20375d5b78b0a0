#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Pops while the disks of all nodes stall for longer than a request may take, or a client does."""

import contextlib
import os
from collections.abc import Iterator

from harness import KVD, Client, await_that, encode
from harness.disk import SYNC, Disk
from harness.fixtures import ClusterCase, code, main

QUEUES = [f"queue{number}" for number in range(6)]


class StallTest(ClusterCase):
    NODES = ("n1", "n2", "n3")
    disk: Disk  # Of all nodes.

    @classmethod
    def prepare(cls) -> str:
        cls.disk = Disk(cls.folder)
        os.environ.update(cls.disk.environment)
        return ""

    @contextlib.contextmanager
    def stalled_pops(self) -> Iterator[list[Client]]:
        """Gives a worker for each queue, once their commits have timed out."""
        def unknown() -> float:
            return float(self.cluster.metric("n1", "kvd_partition_unknown_outcomes_total"))

        await_that("all nodes are ready", self.cluster.is_ready)
        workers = [self.connect() for _ in QUEUES]
        for worker, queue in zip(workers, QUEUES):
            self.assertEqual(worker.pipeline(("del", queue), ("rpush", queue, "a", "b"))[1], 2)
        before = unknown()
        with self.disk.hung(SYNC):
            for number, (worker, queue) in enumerate(zip(workers, QUEUES)):
                pop = ("brpop", queue, 0) if number % 2 else ("rpop", queue, 1)
                worker.socket.sendall(encode(*pop))
            await_that("the commits time out", lambda: unknown() >= before + len(QUEUES))
            yield workers

    def await_jobs(self, expected: list[list[bytes]]) -> None:
        client = self.connect()
        await_that("the queues have their jobs", lambda: expected == client.pipeline(
            *(("lrange", queue, 0, -1) for queue in QUEUES)))
        self.assertEqual(self.metric("unsettled_pops_total"), 0)

    def test_a_job_reaches_its_worker_or_goes_back_if_that_has_left(self) -> None:
        put_back = self.metric("put_back_total")
        with self.stalled_pops() as workers:
            for worker in workers[:2]:
                worker.close()
        for worker in workers[2:]:
            self.assertEqual(worker.read()[-1], b"b")
        self.await_metric("put_back_total", put_back + 2)
        self.await_jobs([[b"a", b"b"]] * 2 + [[b"a"]] * 4)

    def test_the_job_goes_back_after_its_worker_has_got_unknown(self) -> None:
        put_back = self.metric("put_back_total")
        with self.stalled_pops() as workers:
            self.assertEqual({code(worker.read()) for worker in workers}, {"UNKNOWN"})
        await_that("a job is put back", lambda: self.metric("put_back_total") > put_back)
        self.await_jobs([[b"a", b"b"]] * len(QUEUES))

    def test_a_stopping_node_puts_back_what_a_client_has_not_read(self) -> None:
        client, worker = self.connect(), self.connect("n3")
        self.assertEqual(client.pipeline(("set", "large", "x" * 1_000_000),
                                         ("rpush", "unread", "job")), ["OK", 1])
        worker.socket.sendall(encode("get", "large") * 20 + encode("lpop", "unread"))
        await_that("the job is popped", lambda: client("llen", "unread") == 0)
        self.cluster.stop("n3")
        self.cluster.start("n3", KVD)
        await_that("the job is back", lambda: client("lrange", "unread", 0, -1) == [b"job"])


if __name__ == "__main__":
    main()
