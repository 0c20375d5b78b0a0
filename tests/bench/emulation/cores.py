"""Loads clusters on emulated machines in turns; README.md explains the figures."""

import argparse
import contextlib
import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from emulator import MIN_SLOWDOWN, Emulator, build_library, compile_c
from harness import PATIENCE
from loads import LOADS, USUAL_LOADS
from nodes import NAMES, Machines, Nodes
from trial import FIRST_SLOWDOWN, HEADING, TURN_SECONDS, Trial


def parse_machines(word: str) -> Machines:
    folder, _, numbers = word.rpartition(":")
    if not re.fullmatch(r"[1-9]\d{0,2}((,[1-9]\d{0,2}){2})?", numbers):
        raise argparse.ArgumentTypeError(f"{word} must end like :16, or like :2,8,16")
    for program in (Path(folder, "kvd"), Path(folder, "kvctl")):
        if not os.access(program, os.X_OK):
            raise argparse.ArgumentTypeError(f"there is no program {program}")
    cores = map(int, numbers.split(",") * len(NAMES))
    return Machines(word, Path(folder).resolve(), dict(zip(NAMES, cores)))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="cores", description=__doc__)
    parser.add_argument("clusters", nargs="*", type=parse_machines, metavar="FOLDER:CORES",
                        help="where kvd and kvctl are, and the cores of all nodes (16) or of each "
                             "(2,8,16); gains are over the first cluster")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=USUAL_LOADS, metavar="LOAD",
                        help=f"of {', '.join(LOADS)}; by default the first {len(USUAL_LOADS)}")
    parser.add_argument("--runs", type=int, default=3, help="default 3")
    parser.add_argument("--seconds", type=int, default=4, help="real ones of a run; default 4")
    parser.add_argument("--slow", type=int, help="the slowdown; by default found for each load")
    parser.add_argument("--yaml", default="", metavar="TEXT",
                        help="more lines of the cluster files, such as 'defaults: {shards: 4}'")
    parser.add_argument("--controls", action="store_true", help="first check the emulation itself")
    options = parser.parse_intermixed_args()
    if not options.clusters and not options.controls:
        parser.error("name a cluster, such as build/release/bin:16, or give --controls")
    if min(options.runs, options.seconds) < 1:
        parser.error("--runs and --seconds must be at least 1")
    if options.slow is not None and options.slow < MIN_SLOWDOWN:
        parser.error(f"--slow must be at least {MIN_SLOWDOWN}")
    return options


def run_controls(folder: Path, library: Path, slowdown: int) -> None:
    program = compile_c(folder / "control", "control.c")
    with contextlib.closing(Emulator(folder, library)) as emulator, emulator.turn(slowdown):
        for kind, expected in (("mutex", 1), ("free", 8)):
            process = emulator.start(program, kind, stdout=subprocess.PIPE)
            cores = float(process.communicate(timeout=PATIENCE)[0] or 0)
            print(f"eight threads, {kind}: the work of {cores:.2f} cores", flush=True)
            if not 0.75 < cores / expected < 1.1:
                sys.exit(f"that should be about {expected}; use a quiet machine, or raise --slow")


def compare(clusters: list[Nodes], load: str, options: argparse.Namespace) -> None:
    width = max(len(name) for name in (*LOADS, *(nodes.machines.name for nodes in clusters)))
    print(f"\n{load:{width}}{HEADING}", flush=True)
    trials = [Trial(nodes, load, options.slow) for nodes in clusters]
    turns_of_a_run = round(options.seconds / TURN_SECONDS)
    for turn in range(options.runs * turns_of_a_run + 1):
        for trial in trials:
            trial.take_turn(then_read=turn % turns_of_a_run == 0)
    for trial in trials:
        trial.finish()
        print(f"{trial.nodes.machines.name:{width}}{trial.row(trials[0])}", flush=True)


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        library = build_library(Path(folder))
        if options.controls:
            run_controls(Path(folder), library, options.slow or FIRST_SLOWDOWN)
        clusters = [Nodes(Path(tempfile.mkdtemp(dir=folder)), library, machines, options.yaml)
                    for machines in options.clusters]
        for nodes in clusters:
            stack.callback(nodes.emulator.close)
            nodes.start_filled()
        for load in LOADS:
            if clusters and load in options.loads:
                compare(clusters, load, options)


if __name__ == "__main__":
    main()
