"""Starts and fills the stores of the benchmarks: kvd, etcd and Valkey, on free ports of loopback.

Each store keeps its data in TMPDIR, and ends with the stack that it is given.
"""

import contextlib
import json
import os
import random
import subprocess
import tempfile
import time
import urllib.request
from base64 import b64encode
from pathlib import Path
from typing import Any, NamedTuple

from harness import KVCTL, KVD, Client, Port, RespCluster, await_that, fetch
from harness.reference import find_valkey


class Store(NamedTuple):
    name: str
    address: str  # One address, or several with commas between them.
    pids: list[int]
    waits: bool = False  # A write is on two disks only after WAIT 1.


class KvdNodes(RespCluster):
    def pids(self) -> list[int]:
        return [process.pid for process in self._running.values()]

    def prefer(self, node: str) -> None:
        output_of(KVD.with_name("kvctl"), "-e", self.endpoints(), "prefer", node)


def output_of(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def _new_folder(stack: contextlib.ExitStack) -> Path:
    return Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvd-bench-")))


def start_nodes(stack: contextlib.ExitStack, count: int = 3, program: Path = KVD,
                settings: str = "", kind: type[KvdNodes] = KvdNodes) -> KvdNodes:
    names = tuple(f"n{number + 1}" for number in range(count))
    nodes = kind(_new_folder(stack), names, partitions=256, settings=settings)
    stack.callback(nodes.end)
    nodes.start_all(program)
    return nodes


def fill_kvd(endpoints: str, keys: list[str], value_bytes: int = 100) -> None:
    lines = "".join(f'{{"key":"{key}","value":"{random.randbytes(value_bytes // 2).hex()}"}}\n'
                    for key in keys)
    subprocess.run([KVCTL, "-e", endpoints, "-q", "import", "-"], input=lines, text=True,
                   check=True)


def _ask_etcd(address: str, path: str, request: object) -> Any:
    with urllib.request.urlopen(f"http://{address}/v3/{path}", json.dumps(request).encode(),
                                timeout=30) as answer:
        return json.load(answer)


def is_etcd_leader(address: str) -> bool:
    status = _ask_etcd(address, "maintenance/status", {})
    return bool(status.get("leader") == status["header"]["member_id"])


def start_etcd(stack: contextlib.ExitStack) -> Store:
    """Starts three members. The store's address is that of the leader."""
    folder, pids = _new_folder(stack), []
    ports = {name: (Port(), Port()) for name in ("e1", "e2", "e3")}
    members = ",".join(f"{name}=http://{peer.address}" for name, (_, peer) in ports.items())
    for name, (client, peer) in ports.items():
        url, peer_url = f"http://{client.address}", f"http://{peer.address}"
        member = stack.enter_context(subprocess.Popen(
            ["etcd", "--name", name, "--data-dir", folder / name, "--initial-cluster", members,
             "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls",
             peer_url, "--initial-advertise-peer-urls", peer_url, "--logger", "zap",
             "--log-level", "error", "--log-outputs", folder / f"{name}.log"]))
        stack.callback(member.kill)
        pids.append(member.pid)
    addresses = [client.address for client, _ in ports.values()]
    await_that("etcd is ready", lambda: all(fetch(address, "/health") for address in addresses))
    return Store("etcd", next(filter(is_etcd_leader, addresses)), pids)


def fill_etcd(address: str, keys: list[str]) -> None:
    """Puts values of 100 bytes, in transactions of 100 keys."""
    puts = [{"request_put": {"key": b64encode(key.encode()).decode(),
                             "value": b64encode(random.randbytes(50).hex().encode()).decode()}}
            for key in keys]
    for first in range(0, len(puts), 100):
        _ask_etcd(address, "kv/txn", {"success": puts[first:first + 100]})


def start_valkey(stack: contextlib.ExitStack, *options: str) -> Store:
    """Starts a primary and two replicas. The store's address is that of the primary."""
    folder, server = _new_folder(stack), find_valkey()
    print(output_of(server, "--version"), end="")
    ports, pids = [Port() for _ in range(3)], []
    primary = ports[0].address
    for port in ports:
        host, number = port.address.split(":")
        (folder / number).mkdir()
        follows = [] if port is ports[0] else ["--replicaof", *primary.split(":")]
        process = stack.enter_context(subprocess.Popen(
            [server, "--bind", host, "--port", number, "--dir", folder / number, "--logfile", "log",
             "--appendonly", "yes", "--appendfsync", "always", "--save", "",
             "--repl-diskless-sync-delay", "0", *options, *follows]))
        stack.callback(process.kill)
        pids.append(process.pid)

    def both_follow() -> bool:
        with contextlib.suppress(ConnectionRefusedError), Client(primary) as client:
            return client.pipeline(("SET", "counter", 0), ("WAIT", 2, 100)) == ["OK", 2]
        return False

    await_that("both replicas of Valkey follow", both_follow)
    return Store("Valkey", primary, pids, waits=True)


def cpu_seconds(store: Store) -> float:
    """Of its servers, and of their children that have ended, such as rewrites of the AOF."""
    stats = [Path(f"/proc/{pid}/stat").read_text(encoding="utf-8") for pid in store.pids]
    ticks = sum(int(field) for stat in stats for field in stat.rsplit(")")[-1].split()[11:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def await_idle(store: Store) -> None:
    """Until it takes less than a fifth of a core, and for 20 s at most."""
    for _ in range(80):
        before = cpu_seconds(store)
        time.sleep(0.25)
        if cpu_seconds(store) - before < 0.05:
            return
