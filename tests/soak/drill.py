"""Takes three large nodes through outages, a replacement, a backup and a restore.

  fill     random values are written. An interrupted fill continues
  hang     a node hangs for 5 s and goes on. Then it hangs, is killed and starts again
  away     a node is down for four minutes, and misses a tenth of the size
  rolling  all nodes restart in turn
  replace  a node loses its disk, and copies everything at a raised rate
  verify   the replicas are compared
  backup   they are backed up at full speed
  restore  the backup is restored into a second cluster
  budget   a node is down until storage.log_retention is used up. Another one is then killed and
           starts again
"""

import argparse
import contextlib
import os
import shutil
import signal
import sys
from pathlib import Path

from drill_data import blocks_of
from drill_parts import PARTS
from drill_run import Run
from drill_state import load_state
from harness import KVCTL, KVD, ROOT
from units import KIB, MIB, duration, size


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="drill", description=__doc__, epilog="KVD_BIN names kvd, which has kvctl beside it.",
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("size", type=size, help="of each node's values, such as 256MiB or 4GiB")
    parser.add_argument("parts", nargs="*", default=list(PARTS),
                        help=f"default: {' '.join(PARTS)}")
    parser.add_argument("--dir", type=Path, default=ROOT / "build/drill",
                        help="keeps the data, the logs and the report; default build/drill")
    parser.add_argument("--away", type=duration, default=240, help="of the part away; default 4m")
    parser.add_argument("--put-size", type=size, default=4 * KIB,
                        help="of the steady load's values; default 4KiB")
    parser.add_argument("--log-retention", type=size,
                        help="storage.log_retention; default half of the size")
    options = parser.parse_intermixed_args()
    if options.size < 16 * MIB or options.put_size > MIB:
        parser.error("the size must be at least 16MiB, and --put-size at most 1MiB")
    for part in options.parts:
        if part not in PARTS:
            parser.error(f"{part} is not one of the parts {', '.join(PARTS)}")
    for program in (str(KVD), str(KVCTL), "ss"):
        if not shutil.which(program):
            parser.error(f"{program} is missing; see tests/README.md")
    return options


def run_part(run: Run, name: str) -> None:
    run.report.part = name
    with contextlib.ExitStack() as around:
        around.callback(run.save)
        around.enter_context(run.report.timed("the whole part"))
        if name != "restore":  # It measures a cluster of its own.
            around.enter_context(run.peaks_of(run.nodes))
        if name not in ("fill", "restore"):
            around.enter_context(run.steady_load())
        PARTS[name](run)


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that the nodes end too.
    folder = options.dir.resolve()
    state = load_state(folder, options.size, options.put_size)
    if options.parts[0] != "fill" and state.filled_blocks < blocks_of(state.size):
        sys.exit(f"{folder} is not filled; run the part fill first")
    run = Run(folder, state, options.away, options.log_retention or options.size // 2)
    with run.nodes.running():
        for name in options.parts:
            run_part(run, name)
    print(f"{sum(os.times()[:4]):.0f} s of CPU time; the figures are in {run.report.file}")
    if run.report.failures:
        sys.exit("\n".join(["all sums hold, but", *run.report.failures]))
    print("all sums and bounds hold")


if __name__ == "__main__":
    main()
