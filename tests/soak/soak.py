"""Runs five nodes under mixed load and faults, and checks that they stay right and steady."""

import argparse
import csv
import shutil
import sys
import tempfile
import threading
import time
from functools import partial
from pathlib import Path

import loads
from cluster import await_that
from fixtures import meanwhile
from nodes import STEADY, Nodes
from samples import Sample, plot, unsteady, usage
from units import duration
from wire import ROOT

# In the second quarter of a shorter run, caches and logs are still filling.
JUDGED_FROM_SECONDS = 1800

WITH_EXPIRY = ("--prefix bench/ttl/ --records 10000000 --mix update=100 --value-size 100 "
               "--ttl 20s --rate 50 --pipeline")


def measure(nodes: Nodes, options: argparse.Namespace, stop: threading.Event) -> list[Sample]:
    """The files show the run so far."""
    seconds = min(max(options.duration / 40, 0.5), 5)
    samples = []
    began = time.monotonic()
    while time.monotonic() - began < options.duration and not stop.is_set():
        gets = loads.p99_ms(nodes, "read", options.records, seconds)
        puts = loads.p99_ms(nodes, "update", min(options.records, 16), seconds)
        samples.append(Sample(time.monotonic() - began,
                              *usage(nodes.pid(STEADY), nodes.data_dir(STEADY)), gets, puts))
        with open(options.out / "soak.csv", "w", encoding="utf-8", newline="") as table:
            csv.writer(table).writerows([Sample._fields, *samples])
        (options.out / "soak.svg").write_text(plot(samples), encoding="utf-8")
    return samples


def check_sums(nodes: Nodes, transfers: loads.Repeated, watched: dict[str, int]) -> None:
    with nodes.connect() as client:
        loads.check_transfers(client, transfers)
        await_that("the watch has all balances", lambda: watched == loads.balances(client))


def soak(nodes: Nodes, options: argparse.Namespace) -> list[Sample]:
    nodes.start_all()
    nodes.kvctl(f"bench --records {options.records} --no-run -t 60s")
    transfers = loads.Repeated(nodes, loads.transfer, 0.05)
    clients = [transfers, loads.Repeated(nodes, loads.produce, 0.1),
               loads.Repeated(nodes, loads.consume, 0), loads.Repeated(nodes, loads.audit, 1)]
    on_records = (f"--records {options.records} --rate {options.rate} --threads 64 "
                  "--mix read=38,update=60,scan=2")
    with loads.watched_balances(nodes) as watched:
        with meanwhile(*clients, partial(loads.back_up, nodes, min(options.duration / 3, 180)),
                       partial(nodes.disturb, min(options.duration / 20, 45)),
                       *(partial(loads.keep_up, nodes, words, options.duration)
                         for words in (on_records, WITH_EXPIRY))) as stop:
            samples = measure(nodes, options, stop)
        print(*clients, sep="\n")
        assert all(client.done for client in clients), "a client has done nothing"
        nodes.await_health("all nodes are ready")
        check_sums(nodes, transfers, watched)
    counted = int(nodes.kvctl("count bench/0 -t 10m"))
    assert counted == options.records, f"{counted} of {options.records} records are left"
    nodes.kvctl("verify -t 10m")
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("duration", type=duration, help="such as 90s, 10m or 1h")
    parser.add_argument("--records", type=int, default=200_000, help="of 1 KiB; default 200000")
    parser.add_argument("--rate", type=int, default=250, help="operations on them; default 250/s")
    parser.add_argument("--out", type=Path, default=ROOT / "build/soak",
                        help="for the plot, its table and the logs; default build/soak")
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        nodes = Nodes(Path(folder))
        try:
            samples = soak(nodes, options)
        finally:
            nodes.end()
            for log in Path(folder).glob("*.log"):
                shutil.copy(log, options.out)
            print(f"the plot and the logs are in {options.out}")
    changed = unsteady(samples)
    if options.duration < JUDGED_FROM_SECONDS:
        print("all sums hold; the run was too short to judge whether the node is steady")
    elif changed:
        sys.exit(f"all sums hold, but {STEADY} is not steady in {', '.join(changed)}")
    else:
        print(f"all sums hold, and {STEADY} is steady")


if __name__ == "__main__":
    main()
