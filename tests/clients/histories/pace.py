"""Whether old clients are about as fast as a new one, three seconds after a majority serves.

Old and new clients of a driver make the same calls at the same moments, so a busy machine slows
both. All calls have short timeouts, from which a client must learn too.
"""

import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, NamedTuple

from apps import App, Client
from history import Finding

GRACE = 3  # Seconds.
TIMEOUT_MS = 150
MARGIN_MS = 60  # An old client may take twice as long as the new one, and this much more.
KEYS = ("a", "b", "c")
WAVES = 3
TRIES = 3  # An old client is slow only if it is slow in so many measurements in a row.


class Speed(NamedTuple):
    """Of one client in one measurement. A call that fails counts with its timeout."""

    median_ms: float
    failed_attempts: int | None  # None: the client does not record them.

    def is_behind(self, new: "Speed") -> bool:
        wasted = (self.failed_attempts or 0) - (new.failed_attempts or 0)
        return self.median_ms > 2 * new.median_ms + MARGIN_MS or wasted > WAVES * len(KEYS) / 2


def _call(client: Client, op: str, key: str, timeout_ms: int) -> float:
    """Returns the milliseconds that the call took."""
    began = time.monotonic()
    fields = {"value": "x"} if op == "put" else {}
    answer = client.send(op, "pace/", key=key, timeout_ms=timeout_ms, **fields).answer()
    return max((time.monotonic() - began) * 1000, 0 if "ok" in answer else timeout_ms)


def _wave(clients: list[Client], op: str, timeout_ms: int = TIMEOUT_MS) -> list[list[float]]:
    """Each client calls all keys at once. Returns the times, by client."""
    with ThreadPoolExecutor(len(clients) * len(KEYS)) as pool:
        calls = [[pool.submit(_call, client, op, key, timeout_ms) for key in KEYS]
                 for client in clients]
    return [[call.result() for call in of_client] for of_client in calls]


def _failed_attempts(client: Client) -> int:
    return sum(attempt["failed"] for attempt in client.send("attempts").ok()["attempts"])


class Comparison:
    """For one driver and one fault. Make it before the fault.

    One old client is a veteran of the load. Two are readers that rest during the failover, so
    they cannot have learned the new owners by chance. One reader begins at the node that fails,
    and the other at the next node, whose answers tell it the owners.
    """

    def __init__(self, app: App, nodes: list[str], is_proxied: bool) -> None:
        self.is_conclusive = False  # The new client was mostly answered in time.
        self._app = app
        self._is_proxied = is_proxied
        self._veteran = app.proxied if is_proxied else app.direct
        self._readers = [app.open("reader", order, is_proxied, record_attempts=True)
                         for order in (nodes, nodes[1:] + nodes[:1])]
        for _ in range(WAVES):
            _wave(self._readers, "get", 2000)

    def judge(self, serving: list[str]) -> list[Finding]:
        """Call it as soon as these nodes serve."""
        due = time.monotonic() + GRACE
        new = self._app.open("new", serving, self._is_proxied, record_attempts=True)
        _wave([new], "get", 2000)
        while time.monotonic() < due:
            _wave([*self._readers, self._veteran], "get")
            time.sleep(min(0.5, max(0, due - time.monotonic())))
        findings = [finding for op in ("get", "put") for finding in self._compare(new, op)]
        for client in (new, *self._readers):
            client.close()
        return findings

    def _compare(self, new: Client, op: str) -> Iterator[Finding]:
        suspects = [*self._readers, self._veteran]
        for _ in range(TRIES):
            speeds = self._measure([new, *suspects], op)
            self.is_conclusive |= speeds[new].median_ms < TIMEOUT_MS
            suspects = [old for old in suspects if speeds[old].is_behind(speeds[new])]
            if not suspects:
                return
        for old in suspects:
            yield Finding("slow client",
                          f"{op} of {old.name}: {speeds[old]}; of a new client: {speeds[new]}")

    def _measure(self, clients: list[Client], op: str) -> dict[Client, Speed]:
        before = {client: _failed_attempts(client) for client in clients
                  if client is not self._veteran}
        waves = [_wave(clients, op) for _ in range(WAVES)]
        failed = {client: _failed_attempts(client) - count for client, count in before.items()}
        return {client: Speed(round(statistics.median(ms for wave in waves for ms in wave[place])),
                              failed.get(client))
                for place, client in enumerate(clients)}
