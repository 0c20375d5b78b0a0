"""Founds a new cluster with the keys of the aged one, and measures both side by side."""

import contextlib
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Callable, Iterator, TypeVar

import gauges
import upkeep
from caller import Caller
from fleet import PARTITIONS, STEADY, Fleet
from harness import await_that, fetch
from life import RECORDS, Life
from progress import Figures, State, Tally, events_in
from residents import living_in, play_round

T = TypeVar("T")
R = TypeVar("R")

NOT_DONE_IN_TIME = 12  # An exit code of kvctl.
WARM_UP_ROUNDS = 300
REST_SECONDS = 75  # A node flushes after a minute, and may then find something to merge.
PENDING = ("partition_expiry_backlog_seconds", "storage_trash_parts", "storage_running_flushes",
           "storage_running_compactions", "storage_pending_compaction_bytes")

# Files pile up and are merged in a cycle, which sizes and reads follow. So they are measured in
# many turns, with about one flush between them.
TURNS = 20
RECORDS_IN_A_TURN = 2000

Gauge = Callable[[Fleet], float]

IN_EACH_TURN: dict[str, Gauge] = {
    "CPU of a get (us)": partial(gauges.operation, "read"),
    "CPU of a short scan (us)": partial(gauges.operation, "scan"),
    "CPU of a full scan (ms)": gauges.full_scan}


def _at_once(work: Callable[[T], R], subjects: list[T]) -> list[R]:
    with ThreadPoolExecutor(len(subjects)) as pool:
        return list(pool.map(work, subjects))


@contextlib.contextmanager
def _new_like(aged: Fleet) -> Iterator[Life]:
    folder = aged.folder.with_name("new")
    shutil.rmtree(folder, ignore_errors=True)
    fleet = Fleet(folder, State(aged.state.years), aged.workshop)
    try:
        upkeep.bring_up(fleet)
        aged.kvctl("backup create ../new/keys --rate 0")
        fleet.kvctl("restore keys")
        assert fleet.kvctl("count") == aged.kvctl("count"), "the new cluster has other keys"
        with living_in(fleet) as residents:
            yield Life(fleet, residents)
    finally:
        fleet.end()


def _warm_up(life: Life) -> None:
    """Fills caches and buffers with the loads of one step, without its faults."""
    for _ in range(WARM_UP_ROUNDS):
        play_round(life.residents)
    # Both clusters need the same owners, and a node that fails often owns nothing for minutes.
    life.fleet.kvctl(f"prefer {STEADY}")
    life.work_off(Tally(events_in(0), life.fleet.state.step_years))
    for resident in life.residents:
        resident.collect_garbage()
    _rewrite(0, 4 * RECORDS, life.fleet)


def _rewrite(start: int, count: int, fleet: Fleet) -> None:
    with Caller(fleet) as client:
        for first in range(start, start + count, 100):
            keys = [f"bench/{number % RECORDS:018}" for number in range(first, first + 100)]
            values = client.insist(("MGET", *keys))
            client.insist(*(("SET", *pair) for pair in zip(keys, values)))
    _await_merges(fleet)


def _await_merges(fleet: Fleet) -> None:
    await_that("nothing is left to merge", lambda: not any(
        fleet.metric(node, f"kvd_{name}") for node in fleet.nodes for name in PENDING))


def _rest(fleet: Fleet) -> None:
    time.sleep(REST_SECONDS)
    _await_merges(fleet)
    await_that("the steady node owns all partitions",
               lambda: fleet.metric(STEADY, "kvd_partition_owned") == PARTITIONS)


def _keep_evidence(fleet: Fleet, name: str) -> None:
    """The steady node's metrics and files, for whoever has to explain a figure."""
    data = fleet.data_dir(STEADY)
    lines = [fetch(fleet.http(STEADY), "/metrics") or "", fleet.heap_statistics(STEADY)]
    for path in sorted(data.rglob("*")):
        with contextlib.suppress(FileNotFoundError):
            lines.append(f"# {path.relative_to(data)} {path.stat().st_blocks * 512}\n")
    file = fleet.folder.with_name(f"{name}-{fleet.folder.name}.txt")
    file.write_text("".join(lines), encoding="utf-8")


def _end_preference(fleet: Fleet) -> None:
    """Does not wait for the owners to move, because the handback can take ten minutes."""
    with fleet.start_kvctl("prefer --none -t 5s") as process:
        output = process.communicate()
    assert process.returncode in (0, NOT_DONE_IN_TIME), f"kvctl prefer: {output}"


def _measure(lives: list[Life]) -> list[Figures]:
    def take(row: str, gauge: Gauge, repeats: int = 1) -> None:
        for _ in range(repeats):
            for figures, value in zip(both, _at_once(gauge, fleets)):
                figures.setdefault(row, []).append(value)

    fleets = [life.fleet for life in lives]
    both: list[Figures] = [{row: [] for row in gauges.sizes(life)} for life in lives]
    take("CPU when idle (ms/s)", gauges.idle, 10)
    for turn in range(TURNS):
        for figures, life in zip(both, lives):
            for row, size in gauges.sizes(life).items():
                figures[row].append(size)
        for row, gauge in IN_EACH_TURN.items():
            take(row, gauge)
        _at_once(partial(_rewrite, turn * RECORDS_IN_A_TURN, RECORDS_IN_A_TURN), fleets)
    take("CPU of a put (us)", partial(gauges.operation, "update"), 20)
    for turn in range(TURNS):  # A start reads the log, whose length has a cycle too.
        take("CPU of a start (ms)", gauges.start)
        _at_once(partial(_rewrite, turn * RECORDS_IN_A_TURN, RECORDS_IN_A_TURN), fleets)
    take("CPU of a join (ms)", gauges.join, 10)
    return both


def compare(aged: Life, name: str) -> list[Figures]:
    """The figures of the aged cluster, and those of the new one."""
    with _new_like(aged.fleet) as new:
        lives, fleets = [aged, new], [aged.fleet, new.fleet]
        _at_once(_warm_up, lives)
        _at_once(_rest, fleets)
        for fleet in fleets:
            _keep_evidence(fleet, name)
        both = _measure(lives)
    _end_preference(aged.fleet)
    return both
