"""The application that runs during each drill: a job queue and a bank, on the Redis port.

  tests/python tests/drills/X_test.py

A drill follows a recipe of the manual within `with workload.running(...)`, and then calls check().
"""

import contextlib
import itertools
import os
import random
import re
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import Any, Callable, Iterator
from unittest import mock

from harness import KVCTL, PATIENCE, Client, Error, Word, await_that
from harness.fixtures import meanwhile

WAITING, DONE = "app:jobs:waiting", "app:jobs:done"
LEDGER = "app:bank:ledger"
ACCOUNTS = tuple(f"app:bank:{number}" for number in range(8))

# What a cluster may reply while it loses a node, or is a standby.
_EXPECTED_ERRORS = ("TRYAGAIN", "CLUSTERDOWN", "UNKNOWN", "LOADING", "READONLY", "EXECABORT")


def follow(recipe: str, replacements: dict[str, object], exit_code: int = 0,
           **variables: str) -> str:
    """Runs a block of manual.procedures(), which must end so. Returns all that it prints.

    A block that is to fail runs as if it were pasted into a shell, which goes on after an error.
    """
    for example, actual in replacements.items():
        recipe = recipe.replace(example, str(actual))
    path = f"{KVCTL.parent}:{os.environ['PATH']}"
    ended = subprocess.run(("sh", "-c" if exit_code else "-ec", recipe),
                           env={**os.environ, "PATH": path, **variables},
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, timeout=PATIENCE, check=False)
    assert ended.returncode == exit_code, (
        f"{recipe}\nended with {ended.returncode}:\n{ended.stdout}")
    return ended.stdout


def take_back(said: str, **variables: str) -> str:
    """Runs the undo that a command has printed in its last line, and answers its question."""
    printed = re.search(r"kvctl undo .*$", said.rstrip())
    assert printed, said
    return follow(f"{printed[0]} --yes", {}, 0, **variables)


@contextlib.contextmanager
def own_state_folder() -> Iterator[Path]:
    """Keeps kvctl's records out of the user's home. Yields their folder."""
    with tempfile.TemporaryDirectory() as state, mock.patch.dict(os.environ, XDG_STATE_HOME=state):
        yield Path(state) / "kvctl/undo"


class Workload:
    """Each write has a name, such as "job 7", "done job 7" or "transfer 8 FROM TO AMOUNT".

    None is repeated. The queue gets two jobs for each that is done, so it always has a backlog.
    """

    def __init__(self) -> None:
        self._numbers = itertools.count()
        self._random = random.Random(0)
        self._acknowledged: list[str] = []
        self._stopped = threading.Event()

    @contextlib.contextmanager
    def running(self, *addresses: str) -> Iterator[None]:
        """Writes through these Redis ports, which may come and go. Can be used again."""
        works = [_repeating(step, addresses) for step in (self._work_on_jobs, self._transfer)]
        with meanwhile(*works) as self._stopped:
            yield

    def await_progress(self, count: int = 20) -> None:
        """Until so many more jobs are done, and so many more transfers acknowledged."""
        start = len(self._acknowledged)

        def has_progressed() -> bool:
            kinds = [write.split()[0] for write in self._acknowledged[start:]]
            return min(kinds.count("done"), kinds.count("transfer")) >= count

        await_that("the application works", lambda: self._stopped.is_set() or has_progressed())

    def acknowledged(self) -> set[str]:
        """The writes so far."""
        return set(self._acknowledged[:])

    def forget(self, lost: set[str]) -> None:
        """The drill may lose these writes, so check() does not ask for them."""
        self._acknowledged = [write for write in self._acknowledged if write not in lost]

    def check(self, address: str) -> set[str]:
        """No acknowledged write is lost, none is there twice, and the balances match the ledger.

        Returns the writes that the cluster has. The application must have stopped.
        """
        with Client(address) as client:
            waiting, done, ledger = ([item.decode() for item in _read(client, "lrange", key, 0, -1)]
                                     for key in (WAITING, DONE, LEDGER))
            balances = [int(balance or 0) for balance in _read(client, "mget", *ACCOUNTS)]
        writes = waiting + done + [f"done {job}" for job in done] + ledger
        assert len(writes) == len(set(writes)), f"a write is there twice: {sorted(writes)}"
        assert self._acknowledged, "the application has written nothing"
        lost = self.acknowledged() - set(writes)
        assert not lost, f"{len(lost)} acknowledged writes are lost: {sorted(lost)[:10]}"
        assert balances == _balances_after(ledger), f"{balances} != {_balances_after(ledger)}"
        return set(writes)

    def _work_on_jobs(self, client: Client) -> None:
        jobs = [f"job {next(self._numbers)}" for _ in range(2)]
        _call(client, ("rpush", WAITING, *jobs))
        self._acknowledged.extend(jobs)
        if job := _call(client, ("lmove", WAITING, DONE, "left", "right")):
            self._acknowledged.append(f"done {job.decode()}")

    def _transfer(self, client: Client) -> None:
        payer, payee = self._random.sample(ACCOUNTS, 2)
        amount = self._random.randint(1, 100)
        entry = f"transfer {next(self._numbers)} {payer} {payee} {amount}"
        if _call(client, ("multi",), ("decrby", payer, amount), ("incrby", payee, amount),
                 ("rpush", LEDGER, entry), ("exec",)):
            self._acknowledged.append(entry)


def _call(client: Client, *commands: tuple[Word, ...]) -> Any:
    """The last reply. An expected error counts as a lost connection."""
    reply = client.pipeline(*commands)[-1]
    if isinstance(reply, Error):
        assert reply.code in _EXPECTED_ERRORS, f"{commands}: {reply}"
        raise ConnectionError(reply.line)
    return reply


def _read(client: Client, *words: Word) -> Any:
    replies = []

    def is_answered() -> bool:
        replies.append(client(*words))
        return not isinstance(replies[-1], Error)

    await_that(f"{words[1]!r} is read", is_answered)
    return replies[-1]


def _repeating(step: Callable[[Client], None],
               addresses: tuple[str, ...]) -> Callable[[threading.Event], None]:
    def work(stop: threading.Event) -> None:
        for address in itertools.cycle(addresses):
            with contextlib.suppress(ConnectionError), Client(address) as client:
                while not stop.wait(0.01):
                    step(client)
            if stop.wait(0.05):
                return
    return work


def _balances_after(ledger: list[str]) -> list[int]:
    balances = dict.fromkeys(ACCOUNTS, 0)
    for entry in ledger:
        payer, payee, amount = entry.split()[2:]
        balances[payer] -= int(amount)
        balances[payee] += int(amount)
    return list(balances.values())
