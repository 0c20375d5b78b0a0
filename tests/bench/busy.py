"""Measures three nodes with mutual TLS on this machine, and two clients.

One client reads a million keys evenly. The other begins to read one key, with 5 % of the load, and
the time until kvctl top names that key and that client is measured.

Then one client floods the cluster with puts, and the other joins with 100 gets and puts a second.
Calls go to the first node, and a pipeline goes to all. The p99 is the worse of gets and puts.
"""

import argparse
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

from cluster import Cluster, await_that

PROGRAMS = Path(os.environ.get("KVD_BUILD", "build/release/bin")).resolve()
TLS = """tls:
  mode: mutual
  ca_file: CERTS/ca.pem
  cert_file: CERTS/node/${node}/tls/node.pem
  key_file: CERTS/node/${node}/tls/node.key"""
FLOODS = {"calls": "--threads=1024", "pipeline": "--threads=4096 --pipeline"}
ROW = "{:>9} {:>9} {:>8} {:>8} {:>7} {:>8} {:>13}"


class Stage:
    """A folder with the certificates and the context of a cluster."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def start(self, words: str) -> subprocess.Popen[str]:
        return subprocess.Popen([PROGRAMS / "kvctl", "-o", "json", *words.split()], text=True,
                                cwd=self._folder, env={"HOME": str(self._folder)},
                                stdout=subprocess.PIPE)

    @contextlib.contextmanager
    def bench(self, client: str, options: str) -> Iterator[subprocess.Popen[str]]:
        own = f"kvd-certs/client/{client}"
        with self.start(f"--cert={own}/cert.pem --key={own}/key.pem bench --no-load --keys=uniform "
                        f"--value-size=100B --prefix=bench/{client}/ {options}") as process:
            try:
                yield process
            finally:
                process.kill()


def result(process: subprocess.Popen[str]) -> Any:
    lines = process.communicate()[0].splitlines()
    return json.loads(lines[0]) if lines else sys.exit("kvctl has printed no result")


@contextlib.contextmanager
def running(kvd: Path) -> Iterator[Stage]:
    with tempfile.TemporaryDirectory(prefix="kvd-busy-") as folder:
        settings = TLS.replace("CERTS", f"{folder}/kvd-certs")
        cluster = Cluster(Path(folder), ("n1", "n2", "n3"), "busy", 256, settings=settings)
        stage = Stage(Path(folder))
        for words in ("init cluster.yaml", "issue client/heavy", "issue client/light"):
            result(stage.start(f"cert {words}"))
        try:
            for node in cluster.nodes:
                cluster.start(node, kvd)
            await_that(f"three nodes of {kvd} are ready", cluster.is_ready)
            stage.start("wait --ready --timeout=60s").communicate()
            yield stage
        finally:
            cluster.end()


def find_hot_key(stage: Stage, rate: int) -> None:
    def is_named() -> bool:
        first = result(stage.start("top --keys --count=1"))["keys"][0]
        return first["key"].startswith("bench/light/") and first["client"].endswith("/light")

    reads = "--mix=read=100 --pipeline --threads=64 --duration=5m"
    with stage.bench("heavy", f"{reads} --records=1000000 --rate={rate * 19 // 20}"):
        time.sleep(4)  # The sample is then full of other keys.
        with stage.bench("light", f"{reads} --records=1 --rate={rate // 20}"):
            await_that("top names the hot key and its client", is_named)
            await_that("after that, doctor does too",
                       lambda: "bench/light/" in stage.start("doctor").communicate()[0])


def errors_of(run: Any) -> int:
    return sum(kind["errors"] + kind["unknown"] for kind in run["operations"].values())


def flood(stage: Stage, heavy_as: str, light_as: str, seconds: int) -> None:
    light_options = f"--rate=100 --duration={seconds}s" + " --pipeline" * (light_as == "pipeline")
    with stage.bench("heavy", f"--mix=update=100 --duration=5m {FLOODS[heavy_as]}") as flooding:
        time.sleep(1)
        with stage.bench("light", light_options) as calling:
            light = result(calling)
        flooding.send_signal(signal.SIGINT)
        heavy = result(flooding)
    p50, p99 = (max(kind[name] for kind in light["operations"].values())
                for name in ("p50_ms", "p99_ms"))
    print(ROW.format(heavy_as, light_as, f"{p50:.1f}", f"{p99:.1f}", errors_of(light),
                     round(heavy["per_second"]), errors_of(heavy)), flush=True)


def compare_floods(stage: Stage, seconds: int) -> None:
    print(ROW.format("flood", "quiet", "p50 ms", "p99 ms", "errors", "flood/s", "flood errors"))
    for heavy_as, light_as in (("calls", "calls"), ("pipeline", "pipeline"), ("pipeline", "calls")):
        flood(stage, heavy_as, light_as, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/busy", description=__doc__)
    parser.add_argument("--against", type=Path, metavar="FOLDER", help="has another build of kvd")
    parser.add_argument("--seconds", type=int, default=15, help="of each flood; default 15")
    parser.add_argument("--rate", type=int, default=20_000,
                        help="all reads per second, with those of the hot key; default 20000")
    arguments = parser.parse_args()
    if not all((PROGRAMS / name).exists() for name in ("kvd", "kvctl")):
        parser.error(f"{PROGRAMS} lacks kvd or kvctl; ./tests/run builds them")
    # A background job ignores SIGINT, and the flood would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with running(PROGRAMS / "kvd") as stage:
        find_hot_key(stage, arguments.rate)
        compare_floods(stage, arguments.seconds)
    if arguments.against:
        with running(arguments.against / "kvd") as stage:
            compare_floods(stage, arguments.seconds)


if __name__ == "__main__":
    main()
