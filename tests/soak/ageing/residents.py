"""One long-lived client of each language, in the drivers of the conformance suite."""

import contextlib
import random
import re
import signal
from pathlib import Path
from typing import Any, Iterator

from driver import Driver, Request
from fleet import Fleet
from harness import await_that
from loads import ACCOUNTS
from progress import Tally

# V8's young generation and glibc's arenas and thread caches grow with use, up to a bound. That
# would hide a leak, or look like one.
TIGHT_HEAPS = {
    "MALLOC_ARENA_MAX": "1",
    "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0",
    "NODE_OPTIONS": f'--max-semi-space-size=1 --require "{Path(__file__).parent}/collect.cjs"'}

# The nodes' clocks differ by weeks or years, so the id of a retry can look too old or too new.
REFUSED_BY_CLOCKS = re.compile("has forgotten requests|is ahead of the clocks")


def is_confirmed(request: Request) -> bool:
    """Raises if it has failed, unless the drill's clocks left the outcome of a retry unknown."""
    error = request.answer().get("error", {})
    if error.get("kind") == "unknown" and REFUSED_BY_CLOCKS.search(error["message"]):
        print(f"a {request.op} has an unknown outcome: {error['message']}", flush=True)
        return False
    request.ok()
    return True


class Resident:
    """Its timeout outlasts every fault of the drill."""

    def __init__(self, language: str, driver: Driver, options: dict[str, Any]) -> None:
        self.language, self._driver = language, driver
        self.pid: int = driver.process.pid
        self._counter = f"resident/{language}"
        self._send("open", **options).ok()
        self._send("mirror", prefix="account/").ok()
        self._transfers = self._counted()
        self._unknown_transfers = 0

    def _send(self, op: str, **fields: Any) -> Request:
        return self._driver.send({"op": op, "client": self.language, **fields}, "")

    def _counted(self) -> int:
        return int(self._send("get", key=self._counter).ok().get("value", 0))

    def begin_round(self) -> list[Request]:
        payer, payee = random.sample(ACCOUNTS, 2)
        return [self._send("transfer", **{"from": payer}, to=payee, amount=random.randint(1, 100),
                           count=self._counter),
                self._send("put", key=f"{self._counter}/last", value=payer),
                self._send("get", key=payee),
                self._send("scan", prefix="bench/", limit=3)]

    def end_round(self, requests: list[Request]) -> None:
        has_transferred, *_ = map(is_confirmed, requests)
        self._transfers += has_transferred
        self._unknown_transfers += not has_transferred

    def collect_garbage(self) -> None:
        if self.language == "Node":
            self._driver.send_signal(signal.SIGUSR2)

    def check(self, balances: dict[str, int]) -> None:
        counted = self._counted()
        assert 0 <= counted - self._transfers <= self._unknown_transfers, \
            f"{self.language} has made {self._transfers} transfers, but {counted} have counted"
        self._transfers, self._unknown_transfers = counted, 0
        await_that(f"{self.language} mirrors all balances", lambda: balances == {
            entry["key"]: int(entry["value"]) for entry in self._send("mirrored").ok()["entries"]})


@contextlib.contextmanager
def living_in(fleet: Fleet) -> Iterator[list[Resident]]:
    drivers = {}
    try:
        for language, program in fleet.workshop.drivers.items():
            drivers[language] = Driver([program],
                                       fleet.workshop.client_environment() | TIGHT_HEAPS)
        fleet.state.clients_since = fleet.state.age()
        yield [Resident(*entry, fleet.client_options()) for entry in drivers.items()]
    finally:
        for driver in drivers.values():
            print(driver.end(), end="")


def play_round(residents: list[Resident]) -> None:
    for resident, requests in [(each, each.begin_round()) for each in residents]:
        resident.end_round(requests)


def play_rounds(residents: list[Resident], tally: Tally) -> None:
    while tally.owed("rounds of long-lived clients"):
        play_round(residents)
        tally.add("rounds of long-lived clients")
