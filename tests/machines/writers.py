"""Redis clients that write, note what was acknowledged, and later look for it."""

import contextlib
import hashlib
import itertools
import os
import threading
import time
from typing import Any, Callable, Iterable, Iterator, NamedTuple, Sequence

from guest import PATIENCE
from harness import Client, Error, Word

LOST = "lost an acknowledged write"
_PIPELINE = 20  # A pipeline is one transaction, which a slow node must finish in time.
_ATTEMPTS = 20


class Ack(NamedTuple):
    position: int  # Of the block log, when the client had its answer.
    key: str
    number: int  # Later writes of a key have higher numbers.


def value_of(key: str, number: int) -> bytes:
    """Up to 24 KB that do not compress, so that most writes span several sectors."""
    size = 200 + number * 7919 % 24_000
    return b"%d " % number + hashlib.shake_128(f"{key} {number}".encode()).digest(size)


class Writers:
    """One writer for each of `addresses`. Each overwrites its own `keys` keys in turn."""

    def __init__(self, addresses: Sequence[str], position: Callable[[], int] = int) -> None:
        self.addresses = addresses
        self.acks: list[Ack] = []
        self.keys = 60
        self.pause = 0.0  # Seconds between a writer's writes.
        self.timeout = 120.0
        self._position = position

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        stop = threading.Event()
        threads = [threading.Thread(target=self._write, args=(address, stop), daemon=True)
                   for address in self.addresses]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
        for thread in threads:
            thread.join()

    def await_acks(self, count: int) -> None:
        goal, deadline = len(self.acks) + count, time.monotonic() + PATIENCE
        while len(self.acks) < goal:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{count} writes were not acknowledged in {PATIENCE} s")
            time.sleep(0.05)

    def write(self, count: int) -> None:
        with self.running():
            self.await_acks(count)

    def _write(self, address: str, stop: threading.Event) -> None:
        while not stop.is_set():
            with contextlib.suppress(OSError), Client(address) as client:
                client.socket.settimeout(self.timeout)
                self._write_until_error(client, stop)
            stop.wait(0.5)

    def _write_until_error(self, client: Client, stop: threading.Event) -> None:
        """Takes new keys, because an earlier write with an unknown outcome may still happen."""
        prefix = f"load/{os.urandom(4).hex()}"
        for number in itertools.count(1):
            key = f"{prefix}/{number % self.keys}"
            if stop.wait(self.pause) or client("set", key, value_of(key, number)) != "OK":
                return
            self.acks.append(Ack(self._position(), key, number))


def _is_at_least(found: bytes | None, key: str, number: int) -> bool:
    written = (found or b"").partition(b" ")[0]
    return written.isdigit() and int(written) >= number and found == value_of(key, int(written))


def _ask_patiently(client: Client, commands: list[tuple[Word, ...]]) -> list[Any]:
    for _ in range(_ATTEMPTS):
        answers = client.pipeline(*commands)
        errors = [answer for answer in answers if isinstance(answer, Error)]
        if not errors:
            return answers
        if errors[0].code not in ("TRYAGAIN", "CLUSTERDOWN"):
            break
        time.sleep(0.5)
    raise RuntimeError(f"{commands[0][0]!r}: {errors[0].line}")


def ask_all(address: str, commands: list[tuple[Word, ...]]) -> list[Any]:
    """Repeats what a node on a busy host refuses for the moment. Raises RuntimeError otherwise."""
    with Client(address) as client:
        return [answer for at in range(0, len(commands), _PIPELINE)
                for answer in _ask_patiently(client, commands[at:at + _PIPELINE])]


def check_acks(address: str, acks: Iterable[Ack]) -> None:
    """Raises RuntimeError unless each key has its last acknowledged value, or a later one."""
    newest = {ack.key: ack.number for ack in acks}
    answers = dict(zip(newest, ask_all(address, [("get", key) for key in newest])))
    lost = [key for key, number in newest.items() if not _is_at_least(answers[key], key, number)]
    if lost:
        raise RuntimeError(f"{len(lost)} of {len(newest)} keys {LOST}, such as {lost[0]}")
