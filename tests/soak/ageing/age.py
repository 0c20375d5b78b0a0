"""Puts a cluster through the events of many years, and compares it with a new one."""

import argparse
import contextlib
import fcntl
import math
import os
import signal
import sys
import time
from pathlib import Path

import chart
import churn
import gauges
import progress
import upkeep
import verdict
from caller import Caller
from comparison import compare
from fleet import Fleet
from harness import KVCTL, KVD, ROOT
from life import RECORDS, Life
from programs import programs_of
from progress import State, Tally
from release import all_releases
from residents import living_in
from units import size
from workshop import Workshop


def programs_of_last_release(stack: contextlib.ExitStack) -> tuple[Path, Path]:
    given = os.environ.get("KVD_RELEASES")
    last = stack.enter_context(programs_of(all_releases()[-1].name, Path(given) if given else None))
    return last / "kvd", last / "kvctl"


def check_clock(fleet: Fleet) -> None:
    """A key that ended two steps ago is not stored, and one that ends tomorrow is."""
    state = fleet.state
    past = int(state.unix_time() - 2 * state.step_years * progress.YEAR)
    with Caller(fleet) as client:
        for end, expected in ((past, 0), (int(state.unix_time()) + 86400, 1)):
            found = client.insist(("SET", "clock", 1, "EXAT", end), ("DEL", "clock"))
            assert found == expected, f"{found} keys that end at {end}, at {state.unix_time()}"


def take_step(life: Life) -> None:
    fleet, state = life.fleet, life.fleet.state
    fleet.workshop.advance_clock(state.unix_time())
    if not state.upgrades and 10 * state.step >= state.steps:
        with life.checked():
            upkeep.upgrade(fleet, KVD, KVCTL)
    life.work_off(Tally(state.events, state.age(steps_on=1)), upkeep.disturb)
    churn.back_up_and_thin(fleet)
    sample = gauges.sizes(life)
    sample["disk under load (MiB)"] = sample.pop(gauges.DISK)
    state.step += 1
    state.samples.append({"years": state.age(), **sample})
    fleet.save()
    date = time.strftime("%F", time.gmtime(state.unix_time()))
    print(f"== {time.strftime('%T')}: {state.age():g} years old on {date}", flush=True)


def compare_if_due(life: Life) -> None:
    fleet, state = life.fleet, life.fleet.state
    name = {state.steps // 2: "half", state.steps: "end"}.get(state.step)
    if name and name not in state.comparisons:
        fleet.workshop.advance_clock(state.unix_time())
        fleet.kvctl("verify")
        figures = compare(life, name)
        verdict.print_comparison(*figures)
        check_clock(fleet)
        state.comparisons[name] = figures
        fleet.save()


def prepare_keys(fleet: Fleet) -> None:
    if not fleet.state.is_loaded:
        fleet.kvctl(f"bench --records {RECORDS} --no-run")
        fleet.state.is_loaded = True
    fleet.kvctl(f"del --prefix {churn.PREFIX} --yes")  # An interrupted step leaves some.


def run(folder: Path, state: State, until: float) -> None:
    workshop = Workshop(folder / "tools", state.leak_bytes)
    workshop.build()
    workshop.advance_clock(state.unix_time())
    with contextlib.ExitStack() as stack:
        programs = (KVD, KVCTL) if state.upgrades else programs_of_last_release(stack)
        fleet = Fleet(folder / "aged", state, workshop)
        stack.callback(fleet.end)
        fleet.kvd_path, fleet.kvctl_path = programs
        upkeep.bring_up(fleet)
        prepare_keys(fleet)
        life = Life(fleet, stack.enter_context(living_in(fleet)))
        compare_if_due(life)
        while state.step < state.steps and state.age() < until:
            take_step(life)
            chart.write(folder, state)
            compare_if_due(life)


def years(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError(text)
    return float(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/soak/age", description=__doc__)
    parser.add_argument("years", type=years, help="such as 0.3 or 10")
    parser.add_argument("--dir", type=Path, default=ROOT / "build/age",
                        help="for data and results; a drill in it goes on; default build/age")
    parser.add_argument("--until", type=years, default=math.inf, metavar="YEARS",
                        help="pause at this age")
    parser.add_argument("--leak", type=size, default=0, metavar="SIZE",
                        help="nodes leak so much for each connection, such as 16KiB")
    return parser.parse_args()


def claim(folder: Path, wanted: State) -> State:
    """Locks the folder until the process ends, and returns the drill to go on with."""
    folder.mkdir(parents=True, exist_ok=True)
    lock = folder / "age.lock"
    if not lock.exists() and any(folder.iterdir()):
        sys.exit(f"{folder} has other files than a drill's; name an empty folder")
    try:
        fcntl.flock(os.open(lock, os.O_CREAT, 0o600), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"another drill runs in {folder}")
    state = progress.load(folder / "aged") or wanted
    if (state.years, state.leak_bytes) != (wanted.years, wanted.leak_bytes):
        sys.exit(f"{folder} has a drill of {state.years:g} years that leaks {state.leak_bytes} "
                 "bytes; give the same arguments, or name another folder")
    return state


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("interrupted; the same command goes on"))
    folder = options.dir.expanduser().resolve()
    state = claim(folder, State(options.years, options.leak))
    if verdict.rows(state):
        print(f"the drill in {folder} has ended earlier; delete the folder to run it anew")
    else:
        run(folder, state, options.until)
        print(f"this part took {sum(os.times()[:4]) / 60:.1f} minutes of CPU time")
    if not verdict.rows(state):
        print(f"paused at {state.age():g} of {state.years:g} years; the table comes at the end")
        return
    chart.write(folder, state)
    (folder / "table.md").write_text(verdict.tables(state), encoding="utf-8")
    print(f"\n{verdict.tables(state)}\nall sums hold; the tables and the plot are in {folder}")
    if missed := verdict.misses(state):
        sys.exit("\n".join(f"FAILED: {miss}" for miss in missed))


if __name__ == "__main__":
    main()
