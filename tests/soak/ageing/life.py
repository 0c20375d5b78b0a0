"""A running cluster with its long-lived clients, and the loads and checks of one step."""

import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from typing import Callable, Iterator

import churn
import loads
import visitors
from fleet import Fleet
from harness.fixtures import meanwhile
from progress import Tally
from residents import Resident, play_round, play_rounds

RECORDS = 10_000

Work = Callable[[Fleet, Tally], None]

LOADS: tuple[Work, ...] = (
    churn.delete_keys, churn.expire_keys, churn.queue_jobs, churn.back_up_accounts,
    *[visitors.open_clients] * 2, *[visitors.connect_to_redis] * 4)


@dataclass
class Life:
    fleet: Fleet
    residents: list[Resident]

    def work_off(self, tally: Tally, *further: Work) -> None:
        """Runs all loads at once, until the tally owes nothing."""
        def run(work: Work) -> tuple[str, float]:
            work(self.fleet, tally)
            return work.__name__, round(time.monotonic() - began, 1)

        began, works = time.monotonic(), (*LOADS, *further)
        with self.checked(tally), ThreadPoolExecutor(len(works)) as pool:
            try:
                running = [pool.submit(run, work) for work in works]
                print("seconds:", dict(each.result() for each in as_completed(running)), flush=True)
            except BaseException:
                tally.cancelled = True
                raise
        churn.await_gone(self.fleet)

    @contextlib.contextmanager
    def checked(self, tally: Tally | None = None) -> Iterator[None]:
        """Keeps transfers, a queue and audits going, and checks all sums afterwards."""
        def reside(stop: threading.Event) -> None:
            if tally:
                play_rounds(self.residents, tally)
            while not stop.wait(2):
                play_round(self.residents)

        fleet = self.fleet
        with fleet.connect() as client:
            earlier = loads.counted_transfers(client)
        assert earlier >= fleet.state.transfers, f"{earlier} of {fleet.state.transfers} transfers"
        transfers = loads.Repeated(fleet, loads.transfer, 0.2)
        with meanwhile(reside, transfers, *(loads.Repeated(fleet, step, 0.5) for step in
                                            (loads.produce, loads.consume, loads.audit))):
            yield
        self._check(transfers, earlier)
        fleet.state.transfers = earlier + transfers.done

    def _check(self, transfers: loads.Repeated, earlier: int) -> None:
        with self.fleet.connect() as client:
            loads.check_transfers(client, transfers, earlier)
            balances = loads.balances(client)
        for resident in self.residents:
            resident.check(balances)
        counted = int(self.fleet.kvctl("count bench/"))
        assert counted == RECORDS, f"{counted} of {RECORDS} records are left"
