"""Expiry, scans and key tags in a cluster that is upgraded."""

import sys
from pathlib import Path
from typing import Any

from harness import Cluster, await_that
from release import ask, run

BRACED = tuple(f"{{user}}:{number}" for number in range(8))
EXPIRING = ("expiring", "{user}:expiring")
WRITES = (("put", "new", "1", "--ttl", "1h"), ("incr", "new", "--ttl-if-new", "1h"),
          ("ttl", "new", "--set", "2h"), ("batch", "put new 3 --ttl 1h"), ("import", "-"),
          ("lock", "new-lock", "--", "true"))
SCANS = (("keys", "new"), ("count",))
IMPORTED = '{"key":"new","value":"4","ttl_ms":3600000}\n'


def put_braced(kvctl: Path, cluster: Cluster) -> None:
    for key in BRACED:
        ask(kvctl, cluster.endpoints(), "put", key, key)


def put_expiring(kvctl: Path, cluster: Cluster) -> None:
    for key in EXPIRING:
        ask(kvctl, cluster.endpoints(), "put", key, key, "--ttl", "24h")
        if not (ask(kvctl, cluster.endpoints(), "get", key) or {}).get("expires_at_ms"):
            sys.exit(f"{key} was put with a TTL, and has no end")


def read_kept(kvctl: Path, endpoints: str, *more: str) -> dict[str, list[Any]]:
    """The value, the end and `more` fields of the keys that were put before the upgrade."""
    return {key: [found.get(field) for field in ("value", "expires_at_ms", *more)]
            for key in BRACED + EXPIRING if (found := ask(kvctl, endpoints, "get", key))}


def check_served(kvctl: Path, cluster: Cluster) -> None:
    for words in WRITES + SCANS:
        ran = run(kvctl, cluster.endpoints(), *words, stdin=IMPORTED)
        if ran.returncode != 0:
            sys.exit(f"{' '.join(words)}: {ran.stderr}")
    if ask(kvctl, cluster.endpoints(), "ttl", "new", "--set", "50ms") is None:
        sys.exit("a key with a TTL of an hour is gone")
    await_that("a key expires", lambda: ask(kvctl, cluster.endpoints(), "get", "new") is None)


def check_key_tags(kvctl: Path, cluster: Cluster, has_tags: bool) -> None:
    """A cluster places keys as the release that founded it did."""
    put_braced(kvctl, cluster)
    (check_with_tags if has_tags else check_without_tags)(kvctl, cluster)


def check_with_tags(kvctl: Path, cluster: Cluster) -> None:
    """A batch needs all its keys in one partition."""
    ask(kvctl, cluster.endpoints(), "batch", "put {user}:batch 1",
        *(f"check {key} --if-value {key}" for key in BRACED))


def check_without_tags(kvctl: Path, cluster: Cluster) -> None:
    """Keys with braces stay spread over the partitions, where gets and scans find them."""
    found = [ask(kvctl, cluster.endpoints(), "get", key) or {} for key in BRACED]
    if tuple(each.get("value") for each in found) != BRACED:
        sys.exit(f"keys with braces are lost: {found}")
    if len({each["partition"] for each in found}) == 1:
        sys.exit("the upgraded cluster places keys by their tags")
    listed = run(kvctl, cluster.endpoints(), "keys", "{user}").stdout.splitlines()
    counted = ask(kvctl, cluster.endpoints(), "count", "{user}")
    if len(listed) != len(BRACED) or counted != {"count": len(BRACED)}:
        sys.exit(f"scans miss keys with braces: {listed}, {counted}")
