"""Starts the stores that a run needs, fills them alike, and measures what they use while idle."""

import contextlib
import time
from dataclasses import dataclass
from pathlib import Path

from catalog import KEYS
from harness import cpu_seconds
from loads import CURRENT, Load
from stores import KvdNodes, Store, await_idle, fill_kvd, start_etcd, start_nodes, start_valkey

LARGE_KEYS = 10


@dataclass
class Servers:
    kind: str  # "kvd", "etcd" or "valkey".
    pids: list[int]
    endpoints: str  # For the store's own clients.
    resp: str = ""  # For clients of Redis.
    idle_cores: float = 0


class _PatientNodes(KvdNodes):
    """Commands of Redis have no deadline. The default is too short for large ones under load."""

    def _own_sections(self) -> list[str]:
        return [section.replace("timeouts: {", "timeouts: { request: 25s,")
                for section in super()._own_sections()]


def _filled(kind: str, store: Store) -> Servers:
    with contextlib.closing(Load(CURRENT, "go", kind, store.address)) as load:
        load.run("fill", KEYS // 100, 50)
        load.run("put_100k", LARGE_KEYS, LARGE_KEYS)
    return Servers(kind, store.pids, store.address, store.address if kind == "valkey" else "")


def filled_kvd(stack: contextlib.ExitStack, program: Path) -> Servers:
    nodes = start_nodes(stack, program=program, kind=_PatientNodes)
    fill_kvd(nodes.endpoints(), [f"k/{number:05}" for number in range(KEYS)])
    fill_kvd(nodes.endpoints(), [f"big/{number}" for number in range(LARGE_KEYS)], 100_000)
    return Servers("kvd", nodes.pids(), nodes.endpoints(), nodes.resp("n1"))


def filled_etcd(stack: contextlib.ExitStack) -> Servers:
    return _filled("etcd", start_etcd(stack))


def filled_valkey(stack: contextlib.ExitStack) -> Servers:
    """The primary and its replicas never rewrite their logs, which would slow down a random row."""
    return _filled("valkey", start_valkey(stack, "--auto-aof-rewrite-percentage", "0"))


def measure_idling(stores: list[Servers], seconds: float) -> None:
    """Sets `idle_cores` of each, once the work of filling them is over."""
    await_idle(Store("all", "", [pid for servers in stores for pid in servers.pids]))
    time.sleep(seconds / 2)
    began, used = time.monotonic(), [cpu_seconds(*servers.pids) for servers in stores]
    time.sleep(seconds)
    for servers, before in zip(stores, used):
        servers.idle_cores = (cpu_seconds(*servers.pids) - before) / (time.monotonic() - began)
