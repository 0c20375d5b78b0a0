"""A released kvctl on a new cluster, which places keys by their tags.

A client that does not know tags takes the `base` of a request id from the wrong partition. Its
writes must still be applied at most once.
"""

import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Cluster, await_that
from release import PARTITIONS, ask, run

REMEMBERED = 1024  # Requests of one client, in one partition.


def value_of(kvctl: Path, cluster: Cluster, key: str) -> int:
    return int((ask(kvctl, cluster.endpoints(), "get", key) or {"value": 0})["value"])


def run_script(kvctl: Path, cluster: Cluster, lines: list[str]) -> None:
    ran = run(kvctl, cluster.endpoints(), "shell", stdin="\n".join(lines) + "\n")
    if ran.returncode != 0 or '"error"' in ran.stderr:
        sys.exit(f"{lines[0]} and the following lines: {ran.stderr[:1000]}")


def check_repetition(old: Path, new: Path, cluster: Cluster) -> None:
    """Makes the partition of {t} forget a request, whose base is that of a busier partition."""
    index = (ask(old, cluster.endpoints(), "put", "{t}:filler", "x") or {})["version"]
    repeated = ("incr", "{t}:once", "--request-id", f"a:1@{index + REMEMBERED // 2}")
    answers = [ask(old, cluster.endpoints(), *repeated) for _ in range(2)]
    run_script(new, cluster, [f"put {{t}}:filler x --request-id a:{2 + number}@0"
                              for number in range(REMEMBERED)])
    late = run(old, cluster.endpoints(), *repeated)
    if late.returncode == 0 or value_of(old, cluster, "{t}:once") != 1:
        sys.exit(f"a repeated increment: {answers}, and once it is forgotten: {late.stdout}")


def check_pipeline(old: Path, new: Path, cluster: Cluster) -> None:
    ran = run(old, cluster.endpoints(), "bench", "--pipeline", "--prefix", "bench/{t}", "--records",
              "120", "--threads", "4", "--duration", "500ms")
    if ran.returncode != 0:
        sys.exit(f"bench --pipeline: {ran.stdout}{ran.stderr}")
    run_script(old, cluster, [f"put {{t}}:bulk{number} x" for number in range(120)])
    for prefix in ("bench/{t}", "{t}:bulk"):
        if (counted := ask(new, cluster.endpoints(), "count", prefix)) != {"count": 120}:
            sys.exit(f"120 keys were put under {prefix}: {counted}")


def check_failover(old: Path, kvd: Path, cluster: Cluster, has_forgotten: bool) -> None:
    """Four clients increment a counter while its owner is killed.

    kvctl first sends each write with base 0, with or without tags. If that attempt has no answer
    and the partition has forgotten requests, the outcome stays unknown.
    """
    key = "{t}:counter"
    owner = (ask(old, cluster.endpoints(), "put", key, "0") or {})["owner"]
    ended = threading.Event()
    sums: list[int] = []
    errors: list[str] = []

    def increment() -> None:
        while not ended.is_set():
            ran = run(old, cluster.endpoints(), "shell", stdin=f"incr {key}\n" * 5)
            sums.extend([json.loads(line)["value"] for line in ran.stdout.splitlines()])
            errors.extend(ran.stderr.splitlines())

    with ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(increment) for _ in range(4)]

        def await_more(what: str) -> None:
            wanted = len(sums) + 20
            await_that(what, lambda: len(sums) >= wanted or any(each.done() for each in clients))

        try:
            await_more("a counter with a tag rises")
            cluster.kill(owner)
            await_more("it rises after its owner is killed")
        finally:
            ended.set()
    for each in clients:
        each.result()
    if failed := [each for each in errors if not has_forgotten or "OUTCOME_UNKNOWN" not in each]:
        sys.exit(f"{len(failed)} increments failed, the first: {failed[0]}")
    counted = value_of(old, cluster, key)
    print(f"{len(sums)} increments answered, {len(errors)} unknown, {counted} counted")
    if len(set(sums)) != len(sums) or not len(sums) <= counted <= len(sums) + len(errors):
        sys.exit("an increment is lost, or applied twice")
    cluster.start(owner, kvd)
    await_that("the owner is back", cluster.is_ready)


def check_key_tags(old: Path, new: Path, folder: Path) -> None:
    cluster = Cluster(folder, ("n1", "n2", "n3"), "tagged", PARTITIONS)
    try:
        for node in cluster.nodes:
            cluster.start(node, new / "kvd")
        await_that("a new cluster serves", cluster.is_ready)
        check_failover(old / "kvctl", new / "kvd", cluster, has_forgotten=False)
        check_repetition(old / "kvctl", new / "kvctl", cluster)
        check_pipeline(old / "kvctl", new / "kvctl", cluster)
        check_failover(old / "kvctl", new / "kvd", cluster, has_forgotten=True)
    except SystemExit:
        cluster.show_logs()
        raise
    finally:
        cluster.end()
