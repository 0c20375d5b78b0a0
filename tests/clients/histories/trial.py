"""One run: a cluster, the apps, their load, and one fault after another."""

import random
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from apps import App, Client
from expect import PATIENCE, expect
from faults import Fault, Scene, fault_of, order_of_nodes
from harness.hosts import Network
from history import Finding, History, now
from hosts import NODES, Hosts
from load import Load, Round
from pace import Comparison
from refusal import check_refusal

COMPARED_SHARE = 1 / 8  # Of the faults that do not cut off the owner. A comparison takes 4 s.


class Trial:
    """Only for a function that run_isolated() runs, which ends all processes."""

    def __init__(self, folder: Path, drivers: list[str], seed: int, first: int,
                 wait: float) -> None:
        self.history = History(folder / "history")
        self.comparisons = self.conclusive = 0
        self._seed = seed
        self._wait = wait
        self._network = Network((*NODES, *drivers))
        self.hosts = Hosts(folder)
        self.hosts.await_health()
        self.apps = [App(name, folder, (seed + place) % len(NODES))
                     for place, name in enumerate(drivers)]
        veterans = [client for app in self.apps for client in (app.direct, app.proxied)]
        self._newcomers: deque[tuple[float, Client]] = deque()  # With the time to close each.
        self._load = Load(self.history, veterans, Round(first))

    def play(self, number: int) -> tuple[str, list[Finding]]:
        """Returns the description of the fault, and what was too slow."""
        chance = random.Random(f"{self._seed} fault {number}")
        fault = fault_of(self._seed, number)
        scene = Scene(self._network, self.hosts, chance.sample(self.apps, len(self.apps)),
                      order_of_nodes(chance))
        if self._load.round.number != number:
            self._load.round = Round(number)
        fault.prepare(scene)
        if fault.is_of_proxy:  # A client queues a write only if it has a recent base for its id.
            self._load.press(self._pressed(fault), 0.4)
        is_compared = chance.random() < COMPARED_SHARE or fault.cuts_off_owner
        comparisons = [Comparison(app, scene.nodes, fault.is_of_proxy)
                       for app in self.apps if is_compared]
        began, findings = now(), []
        with fault.cause(scene) as text:
            print(f"{began / 1e6:7.1f} s  {number}: {text}", flush=True)
            self._start_newcomers(fault, scene, chance)
            if is_compared and fault.spares_two:
                findings = self._compare(comparisons, scene.nodes[1:])
            else:
                self._load.press(self._pressed(fault), chance.uniform(*fault.seconds))
            if fault.cuts_off_owner:
                findings += check_refusal(self.apps[0], scene.nodes)
        self.hosts.await_health()
        if is_compared and not fault.spares_two:
            findings = self._compare(comparisons, scene.nodes)
        fault.restore(scene)
        self._retire_newcomers()
        expect(not self._load.failure, f"that the load goes on\n{self._load.failure}")
        return text, findings

    def finish(self) -> None:
        """Ends the load, and leaves the clients open for writes that come late."""
        due = time.monotonic() + self._wait
        time.sleep(min(self._wait, 2))  # Calls make a client connect again.
        self._load.await_successes(self.apps)
        self._load.stop()
        time.sleep(max(0, due - time.monotonic()))

    def _pressed(self, fault: Fault) -> list[Client]:
        if fault.is_of_proxy:
            return [app.proxied for app in self.apps]
        return self._load.round.newcomers if fault.stops_all else []

    def _start_newcomers(self, fault: Fault, scene: Scene, chance: random.Random) -> None:
        """The last app may be frozen, unless the fault is of nodes or proxies."""
        apps = scene.apps if fault.stops_all or fault.is_of_proxy else scene.apps[:-1][:2]
        self._load.round.newcomers = [
            app.open("newcomer", scene.nodes, fault.is_of_proxy or chance.random() < 0.2)
            for app in apps]

    def _retire_newcomers(self) -> None:
        """A newcomer stays open as long as the run waits at its end, and until its turns end."""
        due = time.monotonic() + max(self._wait, PATIENCE)
        self._newcomers += [(due, each) for each in self._load.round.newcomers]
        while self._newcomers and self._newcomers[0][0] < time.monotonic():
            self._newcomers.popleft()[1].close()

    def _compare(self, comparisons: list[Comparison], serving: list[str]) -> list[Finding]:
        self.hosts.await_service(serving)
        with ThreadPoolExecutor(len(comparisons)) as pool:
            findings = list(pool.map(lambda each: each.judge(serving), comparisons))
        self.comparisons += len(comparisons)
        self.conclusive += sum(each.is_conclusive for each in comparisons)
        return [finding for of_app in findings for finding in of_app]
