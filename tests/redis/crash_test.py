#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Pops of a node that is killed and started again. KVD_KILLS is the number of kills under load."""

import collections
import contextlib
import os
import random
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from harness import Client, answers, await_that, encode
from harness.fixtures import ClusterCase, main

KILLS = int(os.environ.get("KVD_KILLS", "4"))
WORKERS = 16


def take_jobs(worker: Client, delivered: list[bytes]) -> None:
    with worker, contextlib.suppress(ConnectionError):
        while isinstance(reply := worker("brpop", "jobs", 0), list):
            delivered.append(reply[1])


class CrashTest(ClusterCase):
    NODES = ("n1", "n2", "n3")

    @property
    def notes(self) -> Path:
        [path] = self.cluster.notes_dir("n1").iterdir()
        return path

    def setUp(self) -> None:
        await_that("all nodes serve", lambda: self.cluster.is_ready()
                   and answers(self.cluster.resp("n1")))

    def pop_unread(self, queue: str, job: bytes = b"job") -> Client:
        """Gives a worker whose pop is applied, and whose reply waits behind a full socket."""
        client, worker = self.connect("n2"), self.connect()
        self.assertEqual(client.pipeline(("set", "large", "x" * 1_000_000), ("rpush", queue, job)),
                         ["OK", 1])
        worker.socket.sendall(encode("get", "large") * 20 + encode("lpop", queue))
        await_that("the job is popped", lambda: client("llen", queue) == 0)
        return worker

    def assert_put_back(self, queue: str, job: bytes = b"job") -> None:
        client = self.connect("n2")
        await_that("the job is back", lambda: client("lrange", queue, 0, -1) == [job])

    def test_kills_under_load_repeat_no_job_and_lose_only_those_being_sent(self) -> None:
        pushed, delivered, client = 0, list[bytes](), self.connect("n2")
        for _ in range(KILLS):
            missing = 3000 - client("llen", "jobs")
            jobs = range(pushed, pushed + max(missing, 1))
            self.assertIsInstance(client("lpush", "jobs", *jobs), int)
            pushed, enough = jobs.stop, len(delivered) + random.randrange(200, 400)
            with ThreadPoolExecutor(WORKERS) as pool:
                workers = [Client(self.cluster.resp("n1")) for _ in range(WORKERS)]
                running = [pool.submit(take_jobs, worker, delivered) for worker in workers]
                await_that("jobs are taken", lambda: len(delivered) >= enough)
                with self.cluster.killed("n1"):
                    for each in running:
                        each.result()

        def seen() -> collections.Counter[bytes]:
            return collections.Counter(delivered + client("lrange", "jobs", 0, -1))

        may_be_lost = max(KILLS // 20, 2)
        await_that("the jobs are back", lambda: pushed - len(seen()) <= may_be_lost)
        self.cluster.stop("n1")  # It first settles the remaining pops.
        counts = seen()
        self.cluster.start("n1")
        print(f"{KILLS} kills: {len(delivered)} jobs delivered, {pushed - len(counts)} lost")
        self.assertEqual([job for job, count in counts.items() if count > 1], [])

    def test_a_large_job_that_waits_for_a_slow_reader_goes_back(self) -> None:
        job = os.urandom(3_000_000)
        self.pop_unread("slow", job)
        with self.cluster.killed("n1"):
            self.assertEqual(self.notes.stat().st_mode & 0o777, 0o600)
        self.assert_put_back("slow", job)
        self.assertEqual(self.metric("unsettled_pops_total"), 0)
        await_that("the file shrinks", lambda: self.notes.stat().st_size < len(job))

    def test_a_job_that_went_straight_to_a_waiting_worker_goes_back(self) -> None:
        client, worker = self.connect(), self.connect()
        self.assertEqual(client("set", "large", "x" * 1_000_000), "OK")
        worker.socket.sendall(encode("get", "large") * 20 + encode("brpop", "awaited", 0))
        self.await_metric("blocked_clients", 1)
        self.assertEqual(client("lpush", "awaited", "job"), 1)
        await_that("the job is popped", lambda: client("llen", "awaited") == 0)
        with self.cluster.killed("n1"):
            pass
        self.assert_put_back("awaited")

    def test_restored_notes_do_not_repeat_a_job_that_was_delivered(self) -> None:
        ways: list[Callable[..., object]] = [os.replace, shutil.copy2]
        for restore in ways:
            with self.subTest(restore.__name__):
                worker = self.pop_unread("copied")
                copy = shutil.copy2(self.notes, self.folder / "copy")
                copied_at = time.time()
                self.assertEqual([worker.read() for _ in range(21)][-1], b"job")
                with self.cluster.killed("n1"):
                    await_that("the copy is old", lambda: time.time() > copied_at + 0.2)
                    restore(copy, self.notes)
                self.await_metric("unsettled_pops_total", 1)
                self.assertEqual(self.connect()("llen", "copied"), 0)

    def test_a_node_starts_with_damaged_or_missing_notes_and_takes_new_ones(self) -> None:
        damages: dict[str, Callable[[], object]] = {
            "missing": self.notes.unlink,
            "garbage": lambda: self.notes.write_bytes(os.urandom(100_000))}
        for queue, damage in damages.items():
            with self.cluster.killed("n1"):
                damage()
            self.pop_unread(queue)
            with self.cluster.killed("n1"):
                pass
            self.assert_put_back(queue)

    def test_a_node_serves_on_when_its_notes_are_truncated(self) -> None:
        client = self.connect()
        self.assertEqual(client("rpush", "cut", "a", "b"), 2)
        os.truncate(self.notes, 0)
        self.assertEqual([client("lpop", "cut") for _ in range(2)], [b"a", b"b"])
        await_that("the log says so", lambda: "a pop is not noted" in self.cluster.log("n1"))
        with self.cluster.killed("n1"):
            pass


if __name__ == "__main__":
    main()
