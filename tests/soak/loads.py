"""The clients of a soak test. Their sums hold whatever becomes of an unanswered write."""

import contextlib
import json
import random
import subprocess
import threading
import time
from typing import Any, Callable, Iterator

from base_nodes import BaseNodes
from harness import PATIENCE, Client, Error, Word

ACCOUNTS = [f"account/{number}" for number in range(100)]
MAX_QUEUED = 1000


class Outage(Exception):
    """A command was refused for now, or its outcome is unknown."""


def ask(client: Client, *commands: tuple[Word, ...]) -> Any:
    """The reply to the last one."""
    replies = client.pipeline(*commands)
    for reply in replies:
        if isinstance(reply, Error):
            raise Outage(reply)
    return replies[-1]


def transact(client: Client, *commands: tuple[Word, ...]) -> Any:
    return ask(client, ("MULTI",), *commands, ("EXEC",))


class Repeated:
    """Repeats a step through outages. Fails if none succeeds for a long time."""

    def __init__(self, nodes: BaseNodes, step: Callable[[Client], None], pause: float) -> None:
        self._nodes, self._step, self._pause = nodes, step, pause
        self.done = self.failed = 0
        self.longest_pause = 0.0  # Seconds from when a step was due until it succeeded.

    def __call__(self, stop: threading.Event) -> None:
        done_at = time.monotonic()
        while not stop.is_set():
            try:
                with self._nodes.connect() as client:
                    while not stop.wait(self._pause):
                        self._step(client)
                        self.done += 1
                        due_at, done_at = done_at + self._pause, time.monotonic()
                        self.longest_pause = max(self.longest_pause, done_at - due_at)
            except (Outage, OSError):
                self.failed += 1
                if time.monotonic() - done_at > PATIENCE:
                    raise
                stop.wait(0.1)

    def __str__(self) -> str:
        return f"{self._step.__name__}: {self.done} done, {self.failed} failed or unknown"


def transfer(client: Client) -> None:
    payer, payee = random.sample(ACCOUNTS, 2)
    amount = random.randint(1, 100)
    transact(client, ("DECRBY", payer, amount), ("INCRBY", payee, amount), ("INCR", "transfers"))


def produce(client: Client) -> None:
    job = random.randint(1, 10**6)
    if ask(client, ("LLEN", "queued")) < MAX_QUEUED:
        transact(client, ("RPUSH", "queued", job), ("INCRBY", "produced", job))


def consume(client: Client) -> None:
    ask(client, ("BLMOVE", "queued", "active", "LEFT", "RIGHT", 1))
    jobs = ask(client, ("WATCH", "active"), ("LRANGE", "active", 0, -1))
    transact(client, ("DEL", "active"), ("INCRBY", "consumed", sum(map(int, jobs))))


def balances(client: Client) -> dict[str, int]:
    values = ask(client, ("MGET", *ACCOUNTS))
    return {key: int(value) for key, value in zip(ACCOUNTS, values) if value is not None}


def audit(client: Client) -> None:
    total = sum(balances(client).values())
    assert total == 0, f"the accounts add up to {total}, and not to 0"
    produced, consumed, queued, active = transact(
        client, ("GET", "produced"), ("GET", "consumed"), ("LRANGE", "queued", 0, -1),
        ("LRANGE", "active", 0, -1))
    missing = int(produced or 0) - int(consumed or 0) - sum(map(int, queued + active))
    assert missing == 0, f"the jobs differ by {missing} from those that were produced"


def counted_transfers(client: Client) -> int:
    return int(ask(client, ("GET", "transfers")) or 0)


def check_transfers(client: Client, transfers: Repeated, earlier: int = 0) -> None:
    """The sums hold, and each acknowledged transfer has counted once."""
    audit(client)
    counted = counted_transfers(client) - earlier
    assert 0 <= counted - transfers.done <= transfers.failed, f"{counted} counted; {transfers}"


@contextlib.contextmanager
def watched_balances(nodes: BaseNodes) -> Iterator[dict[str, int]]:
    """What one watch has said of the accounts so far."""
    seen: dict[str, int] = {}
    with nodes.start_kvctl("watch account/", stderr=subprocess.DEVNULL) as watch:
        def follow() -> None:
            for line in watch.stdout or ():
                if line.startswith("put\t"):
                    _, key, value = line.split("\t")
                    seen[key] = int(value)

        follower = threading.Thread(target=follow)
        follower.start()
        try:
            yield seen
        finally:
            watch.kill()
            follower.join()


def _bench(words: str, seconds: float) -> str:
    """The timeout outlasts any fault, so no operation may fail."""
    return (f"bench {words} --keys uniform --no-load -o json -t 30s "
            f"--seed {random.randint(1, 10**9)} --duration {seconds * 1000:.0f}ms")


def _figures(output: str) -> dict[str, Any]:
    kinds = json.loads(output.splitlines()[-1])["operations"]
    assert not any(kind["absent"] for kind in kinds.values()), f"records are lost: {kinds}"
    return kinds


def p99_ms(nodes: BaseNodes, kind: str, records: int, rate: int, seconds: float) -> float:
    words = f"--records {records} --mix {kind}=100 --rate {rate}"
    return _figures(nodes.kvctl(_bench(words, seconds)))[kind]["p99_ms"]


def keep_up(nodes: BaseNodes, words: str, seconds: float, stop: threading.Event) -> None:
    """One client for the whole run: a partition keeps the request ids of thousands of them."""
    with nodes.start_kvctl(_bench(words, seconds)) as load:
        while load.poll() is None and not stop.wait(1):
            pass
        try:
            output, errors = load.communicate(timeout=PATIENCE)
        except subprocess.TimeoutExpired:  # Another client has failed, or this one lags.
            load.kill()
            raise
    assert load.returncode == 0, f"bench {words}: rc {load.returncode}\n{output}{errors}"
    for name, kind in _figures(output).items():
        line = f"{name}: {kind['answered']} done"
        if kind["answered"]:  # At a low rate, a rare kind may never be drawn.
            line += f"; p50 {kind['p50_ms']:.0f} ms, p95 {kind['p95_ms']:.0f} ms"
        print(line, flush=True)


def back_up(nodes: BaseNodes, every: float, stop: threading.Event) -> None:
    while not stop.wait(every):
        nodes.kvctl("backup create backups -t 10m")
        nodes.kvctl("backup prune backups --keep 2 --yes")  # This verifies them too.
        print("a backup is made and verified", flush=True)
