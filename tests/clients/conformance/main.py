"""Plays the scenarios of the conformance suite, each with all chosen drivers at once.

KVD_BIN and KVCTL_BIN name the programs, by default those in build/release/bin, and KVD_CPP_DRIVER
the driver for C++. Exit code 1 if a scenario fails.
"""

import argparse
import importlib
import resource
import signal
import sys
import tempfile
import textwrap
import threading
import time
from pathlib import Path

from driver import Driver
from expect import Failure
from harness import KVCTL, KVD
from nodes import Nodes
from stage import DRIVERS, SCENARIOS, Player, Scenario, Stage, describe

MOST_HANGS = 3  # Then a driver leaves the suite, because each costs half a minute.
ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Suite:
    def __init__(self, names: list[str], folder: Path) -> None:
        self.failed: list[str] = []
        self._folder = folder
        self._nodes = Nodes(folder, ("n1", "n2", "n3"))
        self._hangs = dict.fromkeys(names, 0)
        self._drivers: dict[tuple[str, bool], Driver] = {}  # By name and `in_background`.

    def run(self, scenarios: list[Scenario]) -> None:
        try:
            for name in self._hangs:
                self._driver(name, in_background=False)
            self._nodes.found()
            background = threading.Thread(target=self._play_background, args=[scenarios],
                                          daemon=True)
            background.start()
            self._play_all(scenarios, in_background=False)
            background.join()
            for (name, _), driver in self._drivers.items():
                try:
                    driver.finish()
                except Failure as failure:
                    self._report(name, "the_end", str(failure), [driver.end(with_stacks=True)])
        except (Failure, SystemExit):
            self._nodes.cluster.show_logs()
            raise
        finally:
            for driver in list(self._drivers.values()):
                driver.end()
            self._nodes.cluster.end()

    def _driver(self, name: str, in_background: bool) -> Driver:
        key = name, in_background
        if key not in self._drivers:  # A client that ignores its arguments stays in this cluster.
            endpoints = ",".join(self._nodes.endpoints())
            self._drivers[key] = Driver(DRIVERS[name], {"KVCTL_ENDPOINTS": endpoints})
        return self._drivers[key]

    def _play_all(self, scenarios: list[Scenario], in_background: bool) -> None:
        for number, scenario in enumerate(scenarios):
            if scenario.in_background == in_background:
                self._play(scenario, number)

    def _play_background(self, scenarios: list[Scenario]) -> None:
        try:
            self._play_all(scenarios, in_background=True)
        except Exception as failure:
            self.failed.append(f"the background cannot go on:\n{describe(failure)}")

    def _play(self, scenario: Scenario, number: int) -> None:
        players = [Player(name, f"{name}/{number}/", self._driver(name, scenario.in_background))
                   for name, hangs in self._hangs.items()
                   if name not in scenario.without and hangs < MOST_HANGS]
        if not players:
            return
        started = time.monotonic()
        stage = Stage(self._nodes, players, self._folder / str(number))
        stage.folder.mkdir()
        try:
            with stage.cleanup:
                scenario.play(stage)
            if not scenario.in_background:
                self._nodes.heal()
            stage.each(Player.leave)
        finally:
            for player in players:
                self._conclude(player, scenario)
        result = "FAILED" if any(player.failure for player in players) else "ok"
        print(f"{time.monotonic() - started:5.1f} s  {result:6}  {scenario.name}", flush=True)

    def _conclude(self, player: Player, scenario: Scenario) -> None:
        """A driver that has failed is replaced, because its state is not known."""
        if player.failure:
            player.programs.append(self._drivers.pop((player.name, scenario.in_background)))
        stderr = [program.end(player.is_hung) for program in player.programs]
        if player.failure:
            self._hangs[player.name] += player.is_hung
            self._report(player.name, scenario.name, player.failure, stderr)
        if player.is_hung and self._hangs[player.name] == MOST_HANGS:
            self.failed.append(f"{player.name}: not played any further after {MOST_HANGS} hangs")

    def _report(self, name: str, scenario: str, failure: str, stderr: list[str]) -> None:
        self.failed.append(f"{name}: {scenario}")
        text = failure + "".join(f"\nstderr:\n{each}" for each in stderr if each)
        print(f"---- {name}: {scenario}\n{textwrap.indent(text, '    ')}", flush=True)


def parse_arguments() -> tuple[list[str], list[Scenario]]:
    parser = argparse.ArgumentParser(prog="tests/clients/suite", description=__doc__)
    parser.add_argument("drivers", nargs="*", metavar="DRIVER",
                        help=f"{', '.join(DRIVERS)}; by default all")
    parser.add_argument("-k", action="append", metavar="NAME",
                        help="only the scenarios with this in their names; may be repeated")
    parser.add_argument("--list", action="store_true", help="print the names, and play nothing")
    arguments = parser.parse_args()
    names = list(dict.fromkeys(arguments.drivers or DRIVERS))
    if unknown := [name for name in names if name not in DRIVERS]:
        parser.error(f"there is no driver {unknown[0]}; the drivers are {', '.join(DRIVERS)}")
    chosen = [each for each in SCENARIOS if any(word in each.name for word in arguments.k or [""])
              and not set(names) <= set(each.without)]
    if not chosen:
        parser.error("no scenario of these drivers has such a name; --list shows them")
    if arguments.list:
        print("\n".join(each.name for each in chosen))
        sys.exit(0)
    for program in (KVD, KVCTL):
        if not program.exists():
            parser.error(f"{program} is missing; ./tests/run builds it")
    return names, chosen


def interrupt(_number: int, _frame: object) -> None:
    for number in ENDING_SIGNALS:  # A second signal would leave processes behind.
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> int:
    for topic in ("operations", "scans", "bad_input", "retries", "transactions", "watches", "locks",
                  "collections", "connections", "snapshots", "states", "ranges", "whole_changes",
                  "appends", "event_reads", "followers", "renewals", "busy_ranges", "sessions",
                  "claims", "mirrors", "clusters", "members", "overload", "watch_gaps", "rounds",
                  "prefixes", "web"):
        importlib.import_module(f"{topic}_test")
    names, scenarios = parse_arguments()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # A driver that hangs gets SIGABRT.
    for number in ENDING_SIGNALS:
        signal.signal(number, interrupt)
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="kvd-clients-") as folder:
        suite = Suite(names, Path(folder))
        try:
            suite.run(scenarios)
        except Failure as failure:
            suite.failed.append(f"the suite cannot go on:\n{describe(failure)}")
        except KeyboardInterrupt:
            suite.failed.append("interrupted")
    result = "FAILED" if suite.failed else "passed"
    print(f"{result} after {time.monotonic() - started:.0f} s; drivers: {' '.join(names)}; "
          f"scenarios: {len(scenarios)}", *suite.failed, sep="\n  ")
    return 1 if suite.failed else 0


if __name__ == "__main__":
    sys.exit(main())
