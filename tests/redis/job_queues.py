"""The producers and workers of six job queues, as processes.

A library's program finds the nodes through Sentinel, at the ports in the variable PORTS.

  PROGRAM produce   enqueues the job of each line of its input, and prints `accepted` or `unknown`
  PROGRAM work      appends `done NUMBER TEXT` or `failed NUMBER TEXT` to the file LEDGER

A job is JSON with `number`, `text`, `delay` in seconds, and `fails`, for its first attempt.
"""

import contextlib
import hashlib
import json
import os
import select
import shlex
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Callable, NamedTuple

import libraries
from harness import PATIENCE, Client, RespCluster
from libraries import CLIENTS, MADE, Command

STALL_SECONDS = 240  # asynq takes up to two minutes to find a job whose fetch got no reply.
QUIET_SECONDS = 3  # For a moment, a job may be in a worker's memory alone.


class Library(NamedTuple):
    install: Callable[[], object]
    program: Command
    counts: str  # The commands that count its unfinished jobs.
    at_risk: int = 0  # The jobs that a worker can have popped without a copy in another key.
    has_workers_killed: bool = False
    shares_master: bool = False


LIBRARIES = {
    "celery": Library(
        libraries.python,
        [MADE / "python/bin/python", "-B", CLIENTS / "python/queues/with_celery.py"],
        "llen celery, hlen unacked", at_risk=1, shares_master=True),
    "rq": Library(
        libraries.python, [MADE / "python/bin/python", "-B", CLIENTS / "python/queues/with_rq.py"],
        "llen rq:queue:default, llen rq:queue:default:intermediate, zcard rq:wip:default, "
        "zcard rq:scheduled:default"),
    "sidekiq": Library(
        lambda: libraries.run("sidekiq", "--version"), ["ruby", CLIENTS / "ruby/with_sidekiq.rb"],
        "llen queue:default, zcard schedule, zcard retry", at_risk=3),  # Two threads, one poller.
    "bullmq": Library(
        libraries.node, ["node", MADE / "node/queues/bullmq.js"],
        "llen bull:jobs:wait, llen bull:jobs:active, zcard bull:jobs:delayed", shares_master=True),
    "asynq": Library(
        libraries.go, [MADE / "go/asynq"],
        "llen asynq:{default}:pending, llen asynq:{default}:active, "
        "zcard asynq:{default}:scheduled, zcard asynq:{default}:retry"),
    "faststream": Library(
        libraries.python,
        [MADE / "python/bin/python", "-B", CLIENTS / "python/queues/with_faststream.py"],
        # The pending entries and the lag.
        "eval 'local g = redis.call(unpack(ARGV))[1] return g[6] + g[12]' 0 xinfo groups jobs",
        has_workers_killed=True),
}


class Site(NamedTuple):
    """A library at a cluster. The folder has the ledger and all logs."""

    library: Library
    cluster: RespCluster
    folder: Path

    def start(self, role: str, node: str, pipe: int | None = None) -> subprocess.Popen:
        """The process tries `node` first."""
        nodes = sorted(self.cluster.nodes, key=lambda each: each < node)
        ports = " ".join(self.cluster.resp(each).split(":")[1] for each in nodes)
        with open(self.folder / f"{role}-{node}.log", "ab") as log:
            return subprocess.Popen(
                [*self.library.program, role], start_new_session=True, bufsize=0, stderr=log,
                env={**os.environ, "PORTS": ports, "LEDGER": str(self.folder / "ledger")},
                stdin=pipe, stdout=pipe or log)

    def unfinished(self) -> int:
        counts = [tuple(shlex.split(words)) for words in self.library.counts.split(", ")]
        with Client(self.cluster.resp("n1")) as client:
            return sum(client.pipeline(("multi",), *counts, ("exec",))[-1])


def end(process: subprocess.Popen) -> None:
    """With its children."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


class Accepted(NamedTuple):
    text: str
    due_at: float


class Producer:
    def __init__(self, site: Site, node: str) -> None:
        self.accepted: list[Accepted] = []  # By their numbers.
        self._process = site.start("produce", node, subprocess.PIPE)

    def enqueue(self, size: int = 200, delay: int = 0) -> None:
        """Until the job is accepted. Every fifth job has a delay, and every seventh fails once."""
        number, began = len(self.accepted), time.monotonic()
        delay = 3 if number % 5 == 0 else delay
        text = hashlib.shake_128(b"%d" % number).hexdigest(size // 2)
        job = {"number": number, "text": text, "delay": delay, "fails": number % 7 == 0}
        while self._ask(json.dumps(job)) != b"accepted\n":
            if time.monotonic() - began > PATIENCE:
                sys.exit(f"job {number} is not accepted")
            time.sleep(0.1)
        self.accepted.append(Accepted(text, began + delay))

    def close(self) -> None:
        end(self._process)

    def _ask(self, line: str) -> bytes:
        assert self._process.stdin and self._process.stdout
        self._process.stdin.write(f"{line}\n".encode())
        has_answered = select.select([self._process.stdout], [], [], PATIENCE)[0]
        return self._process.stdout.readline() if has_answered else b""


class Workers:
    """One for each node named. One that exits is started again, as by a service manager."""

    def __init__(self, site: Site, nodes: tuple[str, ...]) -> None:
        self.done: Counter[int] = Counter()
        self.restarts = 0
        self._site = site
        self._runs: list[tuple[int, str, float]] = []  # Number, text, and when it was read.
        self._ledger = open(site.folder / "ledger", "w+", encoding="utf-8")
        self._unread = ""
        self._processes = {node: site.start("work", node) for node in nodes}

    def progress(self) -> int:
        """Looks after the workers, and returns how many jobs are done."""
        for node, process in self._processes.items():
            if process.poll() is not None:
                end(process)
                self._processes[node] = self._site.start("work", node)
                self.restarts += 1
        *lines, self._unread = (self._unread + self._ledger.read()).split("\n")
        for outcome, number, text in map(str.split, lines):
            self._runs.append((int(number), text, time.monotonic()))
            if outcome == "done":
                self.done[int(number)] += 1
        return len(self.done)

    def kill(self, node: str) -> None:
        end(self._processes[node])

    def drain(self, accepted: list[Accepted]) -> list[int]:
        """Waits until the queue is empty. Returns the numbers of the jobs that were never done."""
        state, since = (0, 1), time.monotonic()
        while state[1] or time.monotonic() - since < QUIET_SECONDS:
            time.sleep(0.25)
            if (now := (self.progress(), self._site.unfinished())) != state:
                state, since = now, time.monotonic()
            if time.monotonic() - since > STALL_SECONDS:
                sys.exit(f"{state[0]} jobs are done, and {state[1]} stay in the queue")
        for number, text, seen_at in self._runs:
            if text != accepted[number].text:
                sys.exit(f"job {number} has another text: {text}")
            if seen_at < accepted[number].due_at - 1:  # RQ and asynq round down to seconds.
                sys.exit(f"job {number} ran before its time")
        return [number for number in range(len(accepted)) if number not in self.done]

    def repeats(self) -> int:
        return self.done.total() - len(self.done)

    def failures(self) -> int:
        return len(self._runs) - self.done.total()

    def close(self) -> None:
        for process in self._processes.values():
            end(process)
        self._ledger.close()
