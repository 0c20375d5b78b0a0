"""Measures a row: each column takes its turns, and its figure is their median."""

import contextlib
import statistics
import time
from typing import NamedTuple

from catalog import PREPARATIONS, WATCHED_KEYS, Operation, Row
from harness import cpu_seconds
from loads import CURRENT, Clients, Load, LoadError
from servers import Servers

# After the last write is answered, the followers get so many seconds to apply it.
FOLLOWER_DELAY = 0.06


class Figure(NamedTuple):
    """CPU time in microseconds for one unit of an operation, and units per second."""

    client: float
    servers: float
    rate: float

    @property
    def cost(self) -> float:
        return self.client + self.servers


class Effort(NamedTuple):
    rounds: int
    scale: float
    is_quick: bool

    def calls(self, row: Row) -> int:
        if row.operation.name in ("watch", "del_prefix"):  # One call takes all watched keys.
            return 1
        calls = max(1, int(row.operation.calls[row.callers] * self.scale))
        return min(calls, max(2, row.callers)) if self.is_quick else calls

    def warm_up_calls(self, row: Row, round_number: int) -> int:
        if round_number > 0 or self.is_quick:
            return 1
        share = 1.5 if row.through == "node" else 0.2  # Node compiles a function when it is hot.
        return max(1, int(self.calls(row) * share))


class Column:
    """One client library at one store."""

    def __init__(self, stack: contextlib.ExitStack, clients: Clients, through: str,
                 servers: Servers, speaks_redis: bool = False) -> None:
        kind = "port" if speaks_redis and servers.kind == "kvd" else servers.kind
        address = servers.resp if speaks_redis else servers.endpoints
        self._servers = servers
        self._is_optional = speaks_redis and through != "redis"
        self._load = Load(clients, through, kind, address)
        self._writer = Load(CURRENT, "go", kind, address)  # Puts the keys to watch or delete.
        self._prepared: set[str] = set()
        stack.callback(self._load.close)
        stack.callback(self._writer.close)

    def has(self, operation: Operation) -> bool:
        """Beside a client of kvd, the language's library for Redis has only some operations."""
        return not self._is_optional or self._load.offers(operation.name)

    def take_turn(self, row: Row, calls: int, warm_up_calls: int) -> Figure:
        operation, load, servers = row.operation, self._load, self._servers
        self._get_ready(row, warm_up_calls)
        began, used, client = time.monotonic(), cpu_seconds(*servers.pids), cpu_seconds(load.pid)
        if operation.name == "watch":
            self._put_watched_keys()
        load.run(operation.name, calls, row.callers)
        seconds = time.monotonic() - began
        if operation.writes:
            time.sleep(FOLLOWER_DELAY)
        used, client = cpu_seconds(*servers.pids) - used, cpu_seconds(load.pid) - client
        used = max(0, used - servers.idle_cores * (time.monotonic() - began))
        units = calls * operation.units
        return Figure(1e6 * client / units, 1e6 * used / units, units / seconds)

    def _get_ready(self, row: Row, warm_up_calls: int) -> None:
        name, needs = row.operation.name, row.operation.needs
        if needs and needs not in self._prepared:
            self._load.run(needs, *PREPARATIONS[needs])
            self._prepared.add(needs)
        if name in ("watch", "del_prefix"):
            self._load.run("get")  # It connects, even if --only has left out all earlier rows.
            self._writer.run("get")
        if name == "watch":
            self._load.run("open_watch")
        elif name == "del_prefix":
            self._put_watched_keys()
            time.sleep(2 * FOLLOWER_DELAY)
        else:
            self._load.run(name, warm_up_calls, row.callers)

    def _put_watched_keys(self) -> None:
        self._writer.run("put_watched", WATCHED_KEYS, 64)


def measure(row: Row, columns: dict[str, Column], effort: Effort) -> dict[str, Figure]:
    turns: dict[str, list[Figure]] = {
        name: [] for name, column in columns.items() if column.has(row.operation)}
    for number in range(effort.rounds):
        for name, figures in turns.items():
            try:
                figures.append(columns[name].take_turn(row, effort.calls(row),
                                                       effort.warm_up_calls(row, number)))
            except LoadError as error:
                raise LoadError(f"in the column {name}, {error}") from error
    return {name: Figure._make(map(statistics.median, zip(*figures)))
            for name, figures in turns.items()}
