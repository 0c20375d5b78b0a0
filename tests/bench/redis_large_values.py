#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Measures what large values cost three nodes at the Redis port, with the default settings.

  bytes   CPU time per byte of SET and then GET at another node, for 16 MiB against 1 MiB
  bits    CPU time of SETBIT at random offsets, in a string of 16 MiB against one of 100 KiB
  memory  the most that a node grows while 50 of its clients each write 32 MiB

kvd is KVD_BIN, by default build/release/bin/kvd. The nodes keep their data in TMPDIR.
"""

import argparse
import os
import random
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from harness import Client, RespCluster

MIB = 1 << 20


def cpu_seconds_of(cluster: RespCluster, work: Callable[[], None]) -> float:
    """With the flushes and compactions that follow, until the nodes are about idle."""
    before = last = cluster.cpu_seconds()
    work()
    while (now := cluster.cpu_seconds()) - last > 0.03:
        last = now
        time.sleep(0.5)
    return now - before


def nanoseconds_per_byte(cluster: RespCluster, size: int) -> float:
    total, value = 256 * MIB, os.urandom(size)

    def work() -> None:
        with Client(cluster.resp("n1")) as writer, Client(cluster.resp("n2")) as reader:
            for key in range(total // size):
                assert writer("set", key, value) == "OK"
                assert reader("get", key) == value

    return cpu_seconds_of(cluster, work) / total * 1e9


def microseconds_per_bit(cluster: RespCluster, size: int) -> float:
    count = 2000
    with Client(cluster.resp("n1")) as client:
        def fill() -> None:
            assert client("set", "bits", os.urandom(size)) == "OK"

        def work() -> None:
            for _ in range(count):
                assert client("setbit", "bits", random.randrange(8 * size), 1) in (0, 1)

        cpu_seconds_of(cluster, fill)
        return cpu_seconds_of(cluster, work) / count * 1e6


def further_mebibytes(cluster: RespCluster, size: int) -> float:
    value, before = os.urandom(size), {node: cluster.peak_bytes(node) for node in cluster.nodes}

    def write(key: int) -> None:
        with Client(cluster.resp("n1")) as client:
            client.socket.settimeout(None)
            client.socket.sendall(b"*3\r\n$3\r\nset\r\n$2\r\n%02d\r\n$%d\r\n" % (key, size))
            client.socket.sendall(value)
            client.socket.sendall(b"\r\n")
            reply = client.read()
            assert reply == "OK", reply

    with ThreadPoolExecutor(50) as pool:
        list(pool.map(write, range(50)))
    return max(cluster.peak_bytes(node) - before[node] for node in cluster.nodes) / MIB


# For each: how to measure, the unit, and the sizes.
PARTS = {"bytes": (nanoseconds_per_byte, "ns/byte", (MIB, 16 * MIB)),
         "bits": (microseconds_per_bit, "us/SETBIT", (100 << 10, 16 * MIB)),
         "memory": (further_mebibytes, "MiB more", (32 * MIB,))}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=PARTS)
    only = parser.parse_args().only
    for name, (measure, unit, sizes) in PARTS.items():
        figures = []
        for size in sizes if only in (None, name) else ():
            with tempfile.TemporaryDirectory() as folder:
                cluster = RespCluster(Path(folder))
                cluster.start_all()
                try:
                    figures.append(measure(cluster, size))
                finally:
                    cluster.end()
            ratio = f"  ratio {figures[-1] / figures[0]:.2f}" * (len(figures) > 1)
            print(f"{name:7}{size >> 10:6} KiB {figures[-1]:7.1f} {unit}{ratio}", flush=True)


if __name__ == "__main__":
    main()
