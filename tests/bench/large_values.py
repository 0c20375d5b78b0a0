"""Puts the same large random values into new clusters of three nodes, and compares their CPU time.

Each turn has a new cluster, because the work of compactions depends on how much is stored. It ends
when the nodes are idle again. Ratios are medians of the rounds, against the first program.
"""

import argparse
import os
import statistics
import time
from pathlib import Path

from shapes import Shape, Turn, by_thread, filled


def measure(kvd: Path, mib: int, value_kib: int) -> float:
    """Milliseconds for each MiB, of all nodes together."""
    with filled(Shape(records=1, kvd=kvd)) as nodes:
        nodes.await_idle()
        before, began = nodes.cpu(), time.monotonic()
        nodes.kvctl(f"bench --no-run --records {mib * 1024 // value_kib} "
                    f"--value-size {value_kib}KiB")
        rate = mib / (time.monotonic() - began)
        nodes.await_idle()
        times = by_thread([Turn(mib, rate, nodes.cpu() - before)])
    shown = ", ".join(f"{name} {us / 1000:.1f}" for name, us in times.items()
                      if us > times["all"] / 50)
    print(f"{kvd}: {rate:.0f} MiB/s, ms/MiB: {shown}", flush=True)
    return times["all"] / 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", type=Path, metavar="KVD")
    parser.add_argument("--mib", type=int, default=512, help="put in each turn; default 512")
    parser.add_argument("--value-kib", type=int, default=256, help="up to 1024; default 256")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    options = parser.parse_args()
    if min(options.mib, options.value_kib, options.rounds) <= 0 or options.value_kib > 1024:
        parser.error("all numbers must be above 0, and --value-kib at most 1024")
    for kvd in options.programs:
        if not kvd.is_file() or not os.access(kvd, os.X_OK):
            parser.error(f"{kvd} is not an executable file; name a kvd program")
    rounds = [[measure(kvd.resolve(), options.mib, options.value_kib) for kvd in options.programs]
              for _ in range(options.rounds)]
    for number, kvd in enumerate(options.programs):
        spent = statistics.median(turns[number] for turns in rounds)
        ratio = statistics.median(turns[number] / turns[0] for turns in rounds)
        print(f"{ratio:.2f}  {spent:.1f} ms/MiB  {kvd}")


if __name__ == "__main__":
    main()
