"""Runs five nodes under mixed load and faults, and checks that they stay right and steady."""

import argparse
import contextlib
import csv
import math
import os
import shutil
import signal
import sys
import tempfile
import threading
import time
from functools import partial
from pathlib import Path
from typing import Callable, Iterator

import loads
from harness import ROOT, await_that
from harness.fixtures import meanwhile
from harness.isolation import run_isolated
from nodes import STEADY, Nodes
from nodes_on_hosts import NodesOnHosts
from samples import Sample, describe_round_trips, plot, round_trip_ms, unsteady, usage
from schedule import Schedule, say
from units import duration

# In the second quarter of a shorter run, caches and logs are still filling.
JUDGED_FROM_SECONDS = 1800

# The rates of the other loads, as shares of --rate.
PROBES, EXPIRING_PUTS, TRANSFERS, JOBS = 0.4, 0.2, 0.08, 0.04


def measure(nodes: Nodes, options: argparse.Namespace, stop: threading.Event) -> list[Sample]:
    """The files show the run so far."""
    seconds = min(max(options.duration / 40, 0.5), 5)
    rate = math.ceil(PROBES * options.rate)
    samples = []
    began = time.monotonic()
    while time.monotonic() - began < options.duration and not stop.is_set():
        gets = loads.p99_ms(nodes, "read", options.records, rate, seconds)
        puts = loads.p99_ms(nodes, "update", min(options.records, 16), rate, seconds)
        samples.append(Sample(time.monotonic() - began,
                              *usage(nodes.pid(STEADY), nodes.data_dir(STEADY)), gets, puts,
                              round_trip_ms(nodes.http(STEADY))))
        with open(options.out / "soak.csv", "w", encoding="utf-8", newline="") as table:
            csv.writer(table).writerows([Sample._fields, *samples])
        (options.out / "soak.svg").write_text(plot(samples), encoding="utf-8")
    return samples


def check_sums(nodes: Nodes, transfers: loads.Repeated, watched: dict[str, int]) -> None:
    with nodes.connect() as client:
        loads.check_transfers(client, transfers)
        await_that("the watch has all balances", lambda: watched == loads.balances(client))


def announced(work: Callable[[threading.Event], None], stop: threading.Event) -> None:
    """Tells of a failure at once: others follow from it, and only one of them is raised."""
    try:
        work(stop)
    except BaseException as failure:
        say(f"failed: {type(failure).__name__}: {failure}")
        raise


def soak(nodes: Nodes, schedule: Schedule, options: argparse.Namespace) -> list[Sample]:
    nodes.start_all()
    say(f"{STEADY} has {len(os.listdir(f'/proc/{nodes.pid(STEADY)}/task'))} threads")
    nodes.kvctl(f"bench --records {options.records} --no-run -t 60s")
    transfers = loads.Repeated(nodes, loads.transfer, 1 / (TRANSFERS * options.rate))
    clients = [transfers, loads.Repeated(nodes, loads.produce, 1 / (JOBS * options.rate)),
               loads.Repeated(nodes, loads.consume, 0), loads.Repeated(nodes, loads.audit, 1)]
    on_records = (f"--records {options.records} --rate {options.rate} --threads 64 "
                  "--mix read=38,update=60,scan=2")
    with_expiry = ("--prefix bench/ttl/ --records 10000000 --mix update=100 --value-size 100 "
                   f"--ttl 20s --rate {math.ceil(EXPIRING_PUTS * options.rate)} --pipeline")
    works = [*clients, partial(loads.back_up, nodes, min(options.duration / 3, 180)), schedule,
             *(partial(loads.keep_up, nodes, words, options.duration)
               for words in (on_records, with_expiry))]
    with loads.watched_balances(nodes) as watched:
        with meanwhile(*(partial(announced, work) for work in works)) as stop:
            samples = measure(nodes, options, stop)
        print(*(f"{client}; longest pause {client.longest_pause:.1f} s" for client in clients),
              describe_round_trips(samples), sep="\n")
        assert all(client.done for client in clients), "a client has done nothing"
        nodes.await_health("all nodes are ready")
        check_sums(nodes, transfers, watched)
    counted = int(nodes.kvctl("count bench/0 -t 10m"))
    assert counted == options.records, f"{counted} of {options.records} records are left"
    nodes.kvctl("verify -t 10m")
    return samples


def judge(samples: list[Sample], schedule: Schedule, seconds: int) -> None:
    changed = unsteady(samples)
    if seconds < JUDGED_FROM_SECONDS:
        print("all sums hold; the run was too short to judge whether the node is steady")
    elif changed:
        sys.exit(f"all sums hold, but {STEADY} is not steady in {', '.join(changed)}")
    elif missing := schedule.without_effect():
        sys.exit(f"all sums hold, but these faults never took effect: {', '.join(missing)}")
    else:
        print(f"all sums hold, and {STEADY} is steady")


def run(folder: Path, options: argparse.Namespace) -> None:
    nodes = NodesOnHosts(folder) if options.hosts else Nodes(folder)
    pause = min(options.duration / 20, 45)
    schedule = Schedule(nodes, pause, options.outage or pause / 3)
    try:
        samples = soak(nodes, schedule, options)
    finally:
        nodes.end()
        print(schedule, flush=True)
    judge(samples, schedule, options.duration)


@contextlib.contextmanager
def cluster_folder(out: Path) -> Iterator[Path]:
    """A new one, which stays only after a failure. Its logs are copied in any case."""
    out.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix="cluster-", dir=out)).resolve()
    has_failed = False
    try:
        yield folder
    except (Exception, SystemExit):
        has_failed = True
        raise
    finally:
        for log in folder.glob("*.log"):
            shutil.copy(log, out)
        if has_failed:
            print(f"the data is kept in {folder}")
        else:
            shutil.rmtree(folder)
        print(f"the plot and the logs are in {out}")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("duration", type=duration, help="such as 90s, 10m or 1h")
    parser.add_argument("--records", type=int, default=200_000, help="of 1 KiB; default 200000")
    parser.add_argument("--rate", type=int, default=250,
                        help="operations on them, with all other loads in step; default 250/s")
    parser.add_argument("--hosts", action="store_true",
                        help="a host for each node, with cut links and hung files; needs root")
    parser.add_argument("--outage", type=duration,
                        help="the longest that a fault lasts; default 15s, less in a short run")
    parser.add_argument("--out", type=Path, default=ROOT / "build/soak",
                        help="for the plot, its table, the logs and the data; default build/soak")
    options = parser.parse_args()
    if options.rate < 1:
        parser.error(f"--rate is {options.rate}; give 1 or more operations a second")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with cluster_folder(options.out) as folder:
            if options.hosts:
                run_isolated(partial(run, folder, options))
            else:
                run(folder, options)
    except KeyboardInterrupt:
        sys.exit("interrupted")


if __name__ == "__main__":
    main()
