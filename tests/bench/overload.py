"""Measures the puts per second of three nodes on this machine, at their best and under overload.

The callers of one client are multiplied by 4 until that gains less than a tenth. The number before
that step saturates the cluster. The best of these short steps is the peak. It is run again for the
best lasting rate, because write buffers absorb a short burst. Then ten times the saturating callers
put for equally long, each with a timeout of 5 s. The share compares these two runs.
"""

import argparse
import json
import math
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from cluster import Cluster

PROGRAMS = Path(os.environ.get("KVD_BUILD", "build/release/bin")).resolve()
MOST_CALLERS = 4096  # Of one kvctl bench.
STEP_SECONDS = 1
RUN_SECONDS = 7  # Longer than the timeout.
ROW = "{:>7} {:>9} {:>8} {:>8} {:>8} {:>9} {:>10} {:>6} {:>8} {:>12}"


@dataclass(frozen=True)
class Outcome:
    per_second: float
    unknown: int
    not_written: int


def put(command: list[str], clients: int, callers: int, seconds: int) -> Outcome:
    """Runs `clients` processes, which share the callers."""
    command = [*command, f"--threads={math.ceil(callers / clients)}", f"--duration={seconds}s"]
    began = time.monotonic()
    running = [subprocess.Popen([*command, f"--seed={seed + 1}"], text=True, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE) for seed in range(clients)]
    outputs = [process.communicate() for process in running]
    took = time.monotonic() - began
    for output, errors in outputs:
        if '"operations"' not in output:
            sys.exit(f"kvctl bench has printed no figures: {output}{errors}")
    puts = [json.loads(output.splitlines()[0])["operations"]["update"] for output, _ in outputs]
    answered, unknown, failed = (sum(each[field] for each in puts)
                                 for field in ("answered", "unknown", "errors"))
    # Several clients do not begin together, so the sum of their own rates would be too high.
    return Outcome(puts[0]["per_second"] if clients == 1 else answered / took, unknown, failed)


def saturate(command: list[str]) -> tuple[int, dict[int, float]]:
    """Returns the callers that saturate the cluster, and the rate of each step by its callers."""
    rates: dict[int, float] = {}
    for callers in (16, 64, 256, 1024, MOST_CALLERS):
        rates[callers] = put(command, 1, callers, STEP_SECONDS).per_second
        if rates[callers] < 1.1 * rates.get(callers // 4, 0):
            return callers // 4, rates
    return MOST_CALLERS, rates


def measure(cluster: Cluster, size: str, is_pipelined: bool, clients: int) -> None:
    command = [str(PROGRAMS / "kvctl"), "--endpoints", cluster.endpoints(), "-o", "json", "bench",
               "--no-load", "--records=1000", "--mix=update=100", "--keys=uniform", "--timeout=5s",
               f"--value-size={size}", *(["--pipeline"] if is_pipelined else [])]
    put(command, 1, 64, STEP_SECONDS)  # Empty write buffers would favour the first step.
    callers, rates = saturate(command)
    peak, best_callers = max((rate, number) for number, rate in rates.items())
    best = put(command, 1, best_callers, RUN_SECONDS).per_second
    clients = max(clients, math.ceil(10 * callers / MOST_CALLERS))
    over = put(command, clients, 10 * callers, RUN_SECONDS)
    share = f"{over.per_second / max(best, 1):.2f}"
    print(ROW.format(size, "pipeline" if is_pipelined else "calls", callers, round(peak),
                     round(best), 10 * callers, round(over.per_second), share, over.unknown,
                     over.not_written), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/overload", description=__doc__)
    parser.add_argument("--clients", type=int, default=1, metavar="N",
                        help="spread the overload over at least N processes; default 1")
    parser.add_argument("--sizes", default="100B,256KiB", help="of values; default 100B,256KiB")
    arguments = parser.parse_args()
    if not all((PROGRAMS / name).exists() for name in ("kvd", "kvctl")):
        parser.error(f"{PROGRAMS} lacks kvd or kvctl; ./tests/run builds them")
    with tempfile.TemporaryDirectory(prefix="kvd-overload-") as folder:
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "overload", 256)
        try:
            cluster.start_and_wait(PROGRAMS / "kvd")
            print(ROW.format("value", "sent as", "callers", "peak/s", "best/s", "overload",
                             "in time/s", "share", "unknown", "not written"))
            for size in arguments.sizes.split(","):
                for is_pipelined in (False, True):
                    measure(cluster, size, is_pipelined, arguments.clients)
        finally:
            cluster.end()


if __name__ == "__main__":
    main()
