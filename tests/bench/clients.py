"""Each client against three nodes of kvd, beside its language's usual etcd client against three
members of etcd. Then the hand-overs of one lock in Go, beside etcd's mutex. Then the memory of each
client over a long scan, and over a watch with a slow consumer.

KVD_BIN and KVCTL_BIN name the programs, by default those in build/release/bin. Exit code 1 if a
figure misses what is required of it.
"""

import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import tempfile
import urllib.request
from base64 import b64encode
from pathlib import Path
from typing import Any

from harness import KVCTL, KVD, ROOT, Cluster, Port, await_that, fetch

LANGUAGES = ("python", "node", "go")
KEYS = [f"bench/{number}" for number in range(10_000)]
VALUE = "v" * 100
LEAST_RATIO = {1: 1.2, 64: 2.0}  # By the number of callers.
LOCK_CALLERS = 64
LOCK_CLIENTS = {"lock-shared": 1, "lock-separate": LOCK_CALLERS}
MOST_GROWTH = 1.25  # Of the peak memory, from the first half of a run to the second.

Run = dict[str, float]


def start_kvd(folder: Path, stack: contextlib.ExitStack) -> str:
    cluster = Cluster(folder, ("n1", "n2", "n3"), "bench", 256)
    stack.callback(cluster.end)
    for node in cluster.nodes:
        cluster.start(node, KVD)
    await_that("kvd is ready", cluster.is_ready)
    return cluster.endpoints()


def fill_kvd(endpoints: str, keys: list[str]) -> None:
    lines = "".join(f'{{"key":"{key}","value":"{VALUE}"}}\n' for key in keys)
    subprocess.run([KVCTL, "-e", endpoints, "-q", "import", "-"], input=lines, text=True,
                   check=True)


def ask_etcd(address: str, path: str, request: object) -> Any:
    with urllib.request.urlopen(f"http://{address}/v3/{path}", json.dumps(request).encode(),
                                timeout=30) as answer:
        return json.load(answer)


def is_etcd_leader(address: str) -> bool:
    status = ask_etcd(address, "maintenance/status", {})
    return bool(status.get("leader") == status["header"]["member_id"])


def start_etcd(folder: Path, stack: contextlib.ExitStack) -> str:
    """The leader comes first, because some clients use only one endpoint."""
    ports = {name: (Port(), Port()) for name in ("e1", "e2", "e3")}
    members = ",".join(f"{name}=http://{peer.address}" for name, (_, peer) in ports.items())
    for name, (client, peer) in ports.items():
        url, peer_url = f"http://{client.address}", f"http://{peer.address}"
        member = subprocess.Popen(
            ["etcd", "--name", name, "--data-dir", folder / name, "--initial-cluster", members,
             "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls",
             peer_url, "--initial-advertise-peer-urls", peer_url, "--logger", "zap",
             "--log-level", "error"], stdout=subprocess.DEVNULL)
        stack.enter_context(member)
        stack.callback(member.kill)
    addresses = [client.address for client, _ in ports.values()]
    await_that("etcd is ready", lambda: all(fetch(address, "/health") for address in addresses))
    return ",".join(sorted(addresses, key=is_etcd_leader, reverse=True))


def fill_etcd(endpoints: str, keys: list[str]) -> None:
    """In small transactions, because large ones slow down the later reads of etcd 3.4."""
    puts = [{"request_put": {"key": b64encode(key.encode()).decode(),
                             "value": b64encode(VALUE.encode()).decode()}} for key in keys]
    for first in range(0, len(puts), 10):
        ask_etcd(endpoints.split(",")[0], "kv/txn", {"success": puts[first:first + 10]})


def bench(language: str, *words: object) -> str:
    command = [str(word) for word in (ROOT / "tests/clients" / language / "bench", *words)]
    ran = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if ran.returncode != 0:
        sys.exit(f"{' '.join(command)} ended with {ran.returncode}")
    return ran.stdout


def take_turns(language: str, op: str, callers: int, stores: dict[str, str],
               options: argparse.Namespace) -> dict[str, list[Run]]:
    runs: dict[str, list[Run]] = {store: [] for store in stores}
    for _ in range(options.rounds):
        for store, endpoints in stores.items():
            output = bench(language, store, endpoints, op, callers, options.seconds)
            runs[store].append(json.loads(output))
    return runs


def median_rate(runs: list[Run]) -> float:
    return statistics.median(run["operations"] / run["seconds"] for run in runs)


def compare(language: str, op: str, callers: int, stores: dict[str, str],
            options: argparse.Namespace) -> bool:
    runs = take_turns(language, op, callers, stores, options)
    ours, theirs = median_rate(runs["kvd"]), median_rate(runs["etcd"])
    is_met = ours >= LEAST_RATIO[callers] * theirs
    print(f"{language:8}{op:4}{callers:7}{ours:9.0f}{theirs:9.0f}{ours / theirs:7.2f}"
          + ("" if is_met else f"   below {LEAST_RATIO[callers]}"), flush=True)
    return is_met


def measure_speed(stores: dict[str, str], options: argparse.Namespace) -> list[bool]:
    fill_kvd(stores["kvd"], KEYS)
    fill_etcd(stores["etcd"], KEYS)
    print(f"\n{'callers':>19}{'kvd/s':>9}{'etcd/s':>9}{'ratio':>7}")
    # Gets come first, because etcd 3.4 answers them more slowly after a burst of writes.
    return [compare(language, op, callers, stores, options) for op in ("get", "put")
            for callers in LEAST_RATIO for language in options.languages]


def compare_locks(op: str, stores: dict[str, str], options: argparse.Namespace) -> bool:
    runs = take_turns("go", op, LOCK_CALLERS, stores, options)
    ours, theirs = median_rate(runs["kvd"]), median_rate(runs["etcd"])
    spreads = [f"{min(run['fewest_turns'] for run in runs[store])} to "
               f"{max(run['most_turns'] for run in runs[store])}" for store in ("kvd", "etcd")]
    print(f"{LOCK_CLIENTS[op]:7}{ours:9.0f}{theirs:9.0f}{ours / theirs:7.2f}"
          f"{spreads[0]:>12}{spreads[1]:>12}" + "   below 1" * (ours < theirs), flush=True)
    return ours >= theirs


def measure_locks(stores: dict[str, str], options: argparse.Namespace) -> list[bool]:
    leader = next(filter(is_etcd_leader, stores["etcd"].split(",")))
    print(f"\nhand-overs of one lock among {LOCK_CALLERS} callers, and their turns in a round")
    print(f"clients{'kvd/s':>9}{'etcd/s':>9}{'ratio':>7}{'kvd turns':>12}{'etcd turns':>12}")
    return [compare_locks(op, stores | {"etcd": leader}, options) for op in LOCK_CLIENTS]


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
    parser.add_argument("--only", choices=("speed", "locks", "memory"))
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
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvd-bench-")))
        kvd = start_kvd(folder, stack)
        if options.only != "memory":
            with contextlib.ExitStack() as etcd:
                stores = {"kvd": kvd, "etcd": start_etcd(folder, etcd)}
                if options.only != "locks":
                    results += measure_speed(stores, options)
                if options.only != "speed" and "go" in options.languages:
                    results += measure_locks(stores, options)
        if options.only in (None, "memory"):
            results += measure_memory(kvd, options)
    return 0 if options.no_check or all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
