"""Where a scenario is played: one cluster, and one player for each driver.

A scenario alternates between faults and steps. A step is a function below `@stage.each`, which all
players run at once. A player that fails a step leaves the scenario, and the others go on.
"""

import contextlib
import threading
import time
import traceback
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable, Iterator, TypeVar

from driver import Driver, Json, Program, Request
from expect import Failure, Hang, eventually
from harness import CPP_DRIVER, ROOT
from nodes import Nodes
from relay import Relay

CLIENTS = ROOT / "tests/clients"
DRIVERS: dict[str, list[str | Path]] = {
    "cpp": [CPP_DRIVER],
    "cpp-shared": [CPP_DRIVER, "--shared"],
    "python": [CLIENTS / "python/driver"],
    "python-aio": [CLIENTS / "python/driver", "--aio"],
    "node": [CLIENTS / "node/driver"],
    "go": [CLIENTS / "go/driver"],
}
TIMEOUT_MS = 20_000  # Of a client, unless the scenario is about its deadline.

T = TypeVar("T")


class Player:
    """A driver in one scenario. Its keys begin with `space`, which its requests leave out."""

    def __init__(self, name: str, space: str, driver: Driver) -> None:
        self.name = name
        self.is_cpp = name.startswith("cpp")
        self.space = space
        self.driver = driver
        self.programs: list[Program] = []  # Started for this scenario alone.
        self.clients: list[str] = []
        self.failure = ""
        self.is_hung = False

    def open(self, endpoints: list[str], client: str = "main", **options: Any) -> None:
        self.ok("open", client=client, endpoints=endpoints, **{"timeout_ms": TIMEOUT_MS} | options)
        self.clients.append(client)

    def send(self, op: str, client: str = "main", **fields: Any) -> Request:
        return self.driver.send({"op": op, "client": self.space + client} | fields, self.space)

    def ok(self, op: str, **fields: Any) -> Json:
        return self.send(op, **fields).ok()

    def cancel(self, request: Request) -> Request:
        self.ok("cancel", target=request.id)
        return request

    def value_of(self, key: str) -> str | None:
        return self.ok("get", key=key).get("value")

    def with_environment(self, **variables: str) -> "Player":
        """The same player in a process of its own."""
        driver = Driver(DRIVERS[self.name], variables)
        self.programs.append(driver)
        return Player(self.name, self.space, driver)

    def leave(self) -> None:
        for request in self.driver.open_requests():
            self.cancel(request).answer()
        for client in self.clients:
            self.ok("close", client=client)


class Callers:
    """Threads that repeat a call, until the end of the scenario or finish()."""

    def __init__(self, call: Callable[[], Any], threads: int) -> None:
        self.results: list[Any] = []
        self._failures: list[Exception] = []
        self.stopping = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=[call], daemon=True)
                         for _ in range(threads)]
        for thread in self._threads:
            thread.start()

    def await_progress(self) -> None:
        goal = len(self.results) + 5 * len(self._threads)
        with contextlib.suppress(Failure):  # Then a call has hung, and tells more.
            eventually("progress", lambda: self._failures or len(self.results) >= goal)
        if self._failures or len(self.results) < goal:
            self.finish()
            raise Hang("the calls make no progress")

    def finish(self) -> list[Any]:
        self.stopping.set()
        for thread in self._threads:
            thread.join()
        if self._failures:
            raise self._failures[0]
        return self.results

    def _run(self, call: Callable[[], Any]) -> None:
        try:
            while not self.stopping.wait(0.01):  # The pause leaves processors to the nodes.
                self.results.append(call())
        except Exception as failure:
            self._failures.append(failure)


class Stage:
    def __init__(self, nodes: Nodes, players: list[Player], folder: Path) -> None:
        self.nodes = nodes
        self.players = players
        self.folder = folder
        self.cleanup = contextlib.ExitStack()  # Closed at the end of the scenario.

    def each(self, step: Callable[[Player], T]) -> dict[Player, T]:
        """Runs the step for all players that have not failed, and returns their results."""
        results: dict[Player, T] = {}

        def run(player: Player) -> None:
            try:
                results[player] = step(player)
            except Exception as failure:
                player.failure = describe(failure)
                player.is_hung = isinstance(failure, Hang)

        threads = [threading.Thread(target=run, args=[player], daemon=True)
                   for player in self.players if not player.failure]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return results

    def open(self, first: str = "n1") -> None:
        self.each(lambda me: me.open(self.nodes.endpoints(first)))

    def relay(self, target: str, dead_connections: int = 0) -> Relay:
        """A further relay, for this scenario alone."""
        relay = Relay(target, dead_connections)
        self.cleanup.callback(relay.close)
        return relay

    def repeat(self, call: Callable[[Player], Any], threads: int) -> dict[Player, Callers]:
        """Starts callers for each player, and waits until they are at work."""
        callers = self.each(lambda me: Callers(lambda: call(me), threads))
        for each in callers.values():
            self.cleanup.callback(each.stopping.set)
        self.each(lambda me: callers[me].await_progress())
        return callers


@contextlib.contextmanager
def at_most(seconds: float, what: str) -> Iterator[None]:
    started = time.monotonic()
    yield
    if (took := time.monotonic() - started) > seconds:
        raise Failure(f"expected {what} within {seconds} s, and it took {took:.1f} s")


def describe(failure: BaseException) -> str:
    """The failure, behind the lines of the scenario that led to it."""
    if not isinstance(failure, Failure):
        return "".join(traceback.format_exception(failure))
    frames = [frame for frame in traceback.extract_tb(failure.__traceback__)
              if frame.filename.endswith("_test.py")]
    return "".join(f"{Path(frame.filename).name}:{frame.lineno}: {frame.line}\n"
                   for frame in frames) + str(failure)


@dataclass(frozen=True)
class Scenario:
    name: str
    play: Callable[[Stage], None]
    without: tuple[str, ...]
    in_background: bool = False


SCENARIOS: list[Scenario] = []


def scenario(without: tuple[str, ...] = (),
             in_background: bool = False) -> Callable[[Callable[[Stage], None]], None]:
    """Registers a scenario. `without`: the drivers whose clients cannot express it.

    A scenario that mostly waits, and does not use `stage.nodes`, may run `in_background`. It is
    then played beside the others, by a second process of each driver.
    """
    return lambda play: SCENARIOS.append(Scenario(play.__name__, play, without, in_background))


def step(without: tuple[str, ...] = ()) -> Callable[[Callable[[Player], None]], None]:
    """Registers a scenario of one step and no faults. Each player has a client already."""
    def register(only_step: Callable[[Player], None]) -> None:
        def play(stage: Stage) -> None:
            stage.open()
            stage.each(only_step)
        SCENARIOS.append(Scenario(only_step.__name__, play, without))
    return register
