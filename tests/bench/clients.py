"""Measures the hand-overs of one lock in Go, beside etcd's mutex. Then it measures the memory of
each client over a long scan, and over a watch with a slow consumer.

KVD_BIN and KVCTL_BIN name the programs, by default those in build/release/bin. Exit code 1 if a
figure misses what is required of it.
"""

import argparse
import contextlib
import json
import statistics
import subprocess
import sys

from harness import KVD, ROOT
from stores import fill_kvd, start_etcd, start_nodes

LANGUAGES = ("python", "node", "go")
LOCK_CALLERS = 64
LOCK_CLIENTS = {"lock-shared": 1, "lock-separate": LOCK_CALLERS}
MOST_GROWTH = 1.25  # Of the peak memory, from the first half of a run to the second.

Run = dict[str, float]


def bench(language: str, *words: object) -> str:
    command = [str(word) for word in (ROOT / "tests/clients" / language / "bench", *words)]
    ran = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if ran.returncode != 0:
        sys.exit(f"{' '.join(command)} ended with {ran.returncode}")
    return ran.stdout


def take_turns(op: str, stores: dict[str, str],
               options: argparse.Namespace) -> dict[str, list[Run]]:
    runs: dict[str, list[Run]] = {store: [] for store in stores}
    for _ in range(options.rounds):
        for store, endpoints in stores.items():
            output = bench("go", store, endpoints, op, LOCK_CALLERS, options.seconds)
            runs[store].append(json.loads(output))
    return runs


def median_rate(runs: list[Run]) -> float:
    return statistics.median(run["operations"] / run["seconds"] for run in runs)


def compare_locks(op: str, stores: dict[str, str], options: argparse.Namespace) -> bool:
    runs = take_turns(op, stores, options)
    ours, theirs = median_rate(runs["kvd"]), median_rate(runs["etcd"])
    spreads = [f"{min(run['fewest_turns'] for run in runs[store])} to "
               f"{max(run['most_turns'] for run in runs[store])}" for store in ("kvd", "etcd")]
    print(f"{LOCK_CLIENTS[op]:7}{ours:9.0f}{theirs:9.0f}{ours / theirs:7.2f}"
          f"{spreads[0]:>12}{spreads[1]:>12}" + "   below 1" * (ours < theirs), flush=True)
    return ours >= theirs


def measure_locks(stores: dict[str, str], options: argparse.Namespace) -> list[bool]:
    print(f"\nhand-overs of one lock among {LOCK_CALLERS} callers, and their turns in a round")
    print(f"clients{'kvd/s':>9}{'etcd/s':>9}{'ratio':>7}{'kvd turns':>12}{'etcd turns':>12}")
    return [compare_locks(op, stores, options) for op in LOCK_CLIENTS]


def is_flat(language: str, kind: str, kvd: str, options: argparse.Namespace) -> bool:
    seconds = 600 if kind == "scan" else 3 * options.seconds  # A scan ends with its keys.
    run = json.loads(bench(language, "memory", kind, kvd, "many/", seconds))
    samples = run["rss_mib"]
    half = len(samples) // 2
    is_short = run["items"] != options.keys if kind == "scan" else run["items"] == 0
    grows = max(samples[half:]) > MOST_GROWTH * max(samples[:half])
    print(f"{language:8}{kind:6}{run['items']:8}  " + "".join(f"{mib:5.0f}" for mib in samples)
          + "   keys are missing" * is_short + "   grows" * grows, flush=True)
    return not is_short and not grows


def measure_memory(kvd: str, options: argparse.Namespace) -> list[bool]:
    fill_kvd(kvd, [f"many/{number}" for number in range(options.keys)])
    print(f"\n{'items':>22}    resident MiB after each tenth of the run")
    return [is_flat(language, kind, kvd, options)
            for kind in ("scan", "watch") for language in options.languages]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/bench/clients", description=__doc__)
    parser.add_argument("languages", nargs="*", metavar="LANGUAGE", default=LANGUAGES,
                        help=f"{', '.join(LANGUAGES)}; by default all")
    parser.add_argument("--only", choices=("locks", "memory"))
    parser.add_argument("--seconds", type=float, default=3, help="of one turn; default 3")
    parser.add_argument("--rounds", type=int, default=3, help="default 3")
    parser.add_argument("--keys", type=int, default=1_000_000, help="to scan; default a million")
    parser.add_argument("--no-check", action="store_true",
                        help="exit with 0 even if a figure misses what is required of it")
    options = parser.parse_args()
    if not set(options.languages) <= set(LANGUAGES):
        parser.error(f"the languages are {', '.join(LANGUAGES)}")
    if options.only == "locks":
        if "go" not in options.languages:
            parser.error("locks are measured only in go")
        options.languages = ["go"]
    if min(options.seconds, options.rounds, options.keys) <= 0:
        parser.error("--seconds, --rounds and --keys are above 0")
    if not KVD.exists():
        parser.error(f"{KVD} is missing; ./tests/run builds it")
    return options


def main() -> int:
    options = parse_options()
    for language in options.languages:
        bench(language, "prepare")
    results = []
    with contextlib.ExitStack() as stack:
        kvd = start_nodes(stack).endpoints()
        if options.only != "memory" and "go" in options.languages:
            with contextlib.ExitStack() as etcd:
                results += measure_locks({"kvd": kvd, "etcd": start_etcd(etcd).address}, options)
        if options.only in (None, "memory"):
            results += measure_memory(kvd, options)
    return 0 if options.no_check or all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
