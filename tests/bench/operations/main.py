"""Measures what each operation costs through each client, beside etcd and Valkey.

A figure is the CPU time of the client plus that of the servers, in microseconds for one call, key
or event. tests/bench/operations/README.md has the method. The server is KVD_BIN, by default
build/release/bin/kvd, with the kvctl beside it. The exit code is 1 if a row fails.
"""

import argparse
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import report
from catalog import CLIENTS, INTERFACES, Row, rows_of
from harness import KVCTL, KVD, ROOT
from loads import CPP_LOAD, CURRENT, LANGUAGES, Clients, LoadError, previous_clients
from servers import Servers, filled_etcd, filled_kvd, filled_valkey, measure_idling
from stores import is_etcd_leader
from turns import Column, Effort, measure


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="tests/bench/width", description=__doc__)
    parser.add_argument("--through", default=",".join(CLIENTS), metavar="LIST",
                        help=f"some of {','.join(INTERFACES)}, or all; default %(default)s")
    parser.add_argument("--only", default="", metavar="PATTERN",
                        help="a regular expression for names of rows such as 'python get/64'")
    parser.add_argument("--rounds", type=int, default=1,
                        help="turns of each column, of which the median counts; default 1")
    parser.add_argument("--scale", type=float, default=1,
                        help="a factor on the number of calls in a turn; default 1")
    parser.add_argument("--quick", action="store_true",
                        help="make so few calls that it only shows that every row runs")
    parser.add_argument("--valkey", action="store_true",
                        help="also run each language's Redis library, at Valkey and at kvd's port")
    parser.add_argument("--previous", metavar="CHECKOUT|COMMIT",
                        help="add the column `previous` with those clients for Python, Node and Go")
    parser.add_argument("--previous-kvd", type=Path, metavar="KVD",
                        help="give the column `previous` its own cluster of this program")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write all figures there")
    return parser


def parse_options() -> tuple[argparse.Namespace, list[Row]]:
    """Returns the options, and the rows that they choose."""
    parser = make_parser()
    options = parser.parse_args()
    wanted = set(INTERFACES if options.through == "all" else options.through.split(","))
    if not wanted <= set(INTERFACES):
        parser.error(f"--through takes some of {','.join(INTERFACES)}, or all")
    if not (options.rounds > 0 and 0 < options.scale < float("inf")):
        parser.error("--rounds and --scale must be above 0")
    try:
        pattern = re.compile(options.only)
    except re.error as error:
        parser.error(f"--only is not a regular expression: {error}")
    rows = [row for through in INTERFACES if through in wanted
            for row in rows_of(through) if pattern.search(row.name)]
    if not rows:
        parser.error(f"--only matches no row of --through {options.through}; rows have names such "
                     "as 'python get/64', and tests/bench/operations/catalog.py lists them")
    programs = [(KVD, "kvd"), (KVCTL, "kvctl")]
    programs += [(CPP_LOAD, "width_load")] * any(row.through == "cpp" for row in rows)
    for program, target in programs:
        if not program.exists():
            parser.error(f"{program} is missing; run cmake --build --preset release -t {target}")
    if options.previous_kvd:
        options.previous_kvd = options.previous_kvd.resolve()
        if not options.previous_kvd.is_file():
            parser.error(f"--previous-kvd {options.previous_kvd} is not a file; name the program")
    if options.json and (options.json.is_dir() or not options.json.parent.is_dir()):
        parser.error(f"--json {options.json} cannot be written; name a file in an existing folder")
    return options, rows


def prepare_loads(interfaces: set[str], previous: Clients | None) -> None:
    languages = {LANGUAGES[through] for through in interfaces if through in LANGUAGES}
    for language in sorted(languages | {"go"}):  # The Go load fills the stores.
        CURRENT.prepare(language)
    if previous:
        for language in sorted({LANGUAGES[through] for through in interfaces & set(CLIENTS)}):
            previous.prepare(language)


def start_stores(stack: contextlib.ExitStack, options: argparse.Namespace,
                 interfaces: set[str]) -> dict[str, Servers]:
    stores = {"kvd": filled_kvd(stack, KVD)}
    if options.previous_kvd:
        stores["previous"] = filled_kvd(stack, options.previous_kvd)
    if interfaces & set(CLIENTS):
        subprocess.run([ROOT / "tests/bench/contestants", "etcd"], stdout=sys.stderr, check=True)
        os.environ["PATH"] = f"{ROOT}/build/contestants/bin:{os.environ['PATH']}"
        stores["etcd"] = filled_etcd(stack)
    if "redis" in interfaces or options.valkey:
        stores["Valkey"] = filled_valkey(stack)
    measure_idling(list(stores.values()), 0.2 if options.quick else 2)
    print("idle, ms/s:", *(f"{name} {1000 * each.idle_cores:.1f}" for name, each in stores.items()))
    return stores


def columns_of(stack: contextlib.ExitStack, through: str, stores: dict[str, Servers],
               previous: Clients | None, with_valkey: bool) -> dict[str, Column]:
    is_client, is_redis = through in CLIENTS, through == "redis"
    earlier = previous if is_client else None
    columns = {"kvd": Column(stack, CURRENT, through, stores["kvd"], is_redis)}
    if earlier or "previous" in stores:
        columns["previous"] = Column(stack, earlier or CURRENT, through,
                                     stores.get("previous", stores["kvd"]), is_redis)
    if is_client:
        columns["etcd"] = Column(stack, CURRENT, through, stores["etcd"])
    if is_redis or (is_client and with_valkey):
        columns["Valkey"] = Column(stack, CURRENT, through, stores["Valkey"], speaks_redis=True)
    if is_client and with_valkey:
        columns["port"] = Column(stack, CURRENT, through, stores["kvd"], speaks_redis=True)
    return columns


def measure_all(options: argparse.Namespace, rows: list[Row]) -> tuple[report.Results, list[str]]:
    """Returns the figures, and a message for each failure."""
    results: report.Results = []
    failed = []
    interfaces = dict.fromkeys(row.through for row in rows)
    effort = Effort(options.rounds, options.scale, options.quick)
    previous = previous_clients(options.previous) if options.previous else None
    prepare_loads(set(interfaces), previous)
    with contextlib.ExitStack() as running:
        with contextlib.redirect_stdout(sys.stderr):
            stores = start_stores(running, options, set(interfaces))
        print("A cell has the CPU time of client+servers in microseconds, for a call or a key.")
        for through in interfaces:
            with contextlib.ExitStack() as stack:
                columns = columns_of(stack, through, stores, previous, options.valkey)
                print(report.heading(through, list(columns)), flush=True)
                for row in (row for row in rows if row.through == through):
                    try:
                        figures = measure(row, columns, effort)
                    except LoadError as error:
                        failed.append(f"{row.name}: {error}")
                        print(f"FAILED {failed[-1]}", flush=True)
                        continue
                    results.append((row, figures))
                    print(report.line(row, list(columns), figures), flush=True)
        if "etcd" in stores and not is_etcd_leader(stores["etcd"].endpoints):
            failed.append("etcd has changed its leader, so its figures are too high; run this "
                          "again on an idle machine")
    return results, failed


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # Ends the stores.
    options, rows = parse_options()
    results, failed = measure_all(options, rows)
    if options.json:
        options.json.write_text(json.dumps(report.as_json(results, failed), indent=1) + "\n")
    for part in (report.clients_table, report.summary, report.worst_rows, report.redis_table):
        if lines := part(results):
            print("", *lines, sep="\n")
    if options.quick:
        print(f"\n{len(results)} of {len(rows)} rows have run. With --quick their figures mean "
              "nothing.")
    for message in failed:
        print(f"width: {message}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except LoadError as failure:
        sys.exit(f"width: while the stores were filled, {failure}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
