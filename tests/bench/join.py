"""Fills one node once. With each program, a second node then joins a copy of it."""

import argparse
import json
import shutil
import subprocess
import tempfile
import time
from collections import Counter
from pathlib import Path

from shapes import Nodes, Shape, Turn, describe

# A purge of the key index begins within a minute of the last snapshot, and that work counts too.
PURGE_AFTER_SECONDS = 62


class Pair(Nodes):
    def __init__(self, folder: Path, shape: Shape) -> None:
        super().__init__(folder, shape)
        self._head.insert(1, "rebalance: { max_bytes_per_second: 1GiB }")
        self._filled = folder / "filled"

    def _start_first(self, kvd: Path) -> None:
        self.write_file({"n1": ""})
        self.start("n1", kvd)
        self.kvctl("wait --ready")

    def fill_first(self, kvd: Path) -> None:
        self._start_first(kvd)
        self.kvctl(f"{self._bench} --no-run")
        self.stop("n1")
        self.data_dir("n1").rename(self._filled)

    def _await_storage(self) -> None:
        """Until compactions and the unnamed threads rest, however busy the machine is."""
        time.sleep(PURGE_AFTER_SECONDS)
        for _ in range(1000):
            before = self.cpu()
            time.sleep(3)
            spent = self.cpu() - before
            if spent["n2", "kvd"] + spent["n2", "rocksdb:low"] < 5e6:
                return
        raise SystemExit("the storage of the second node does not come to rest")

    def join(self, kvd: Path) -> Turn:
        """The keys that the second node has got, their rate, and its CPU time."""
        shutil.copytree(self._filled, self.data_dir("n1"))
        self._start_first(kvd)
        self.write_file({"n2": ""})
        began = time.monotonic()
        with open(self._folder / "n2.log", "ab") as log:
            self._running["n2"] = subprocess.Popen(
                [kvd, "--config", self._file, "--node", "n2",
                 "--join", self._ports["n1"][1].address], stdout=log, stderr=log)
        self.kvctl("wait --ready --nodes 2 --timeout 60m")
        seconds = time.monotonic() - began
        self._await_storage()
        cpu = Counter({where: spent for where, spent in self.cpu().items() if where[0] == "n2"})
        nodes = map(json.loads, self.kvctl("nodes -o json").splitlines())
        keys = next(node["keys"] for node in nodes if node["name"] == "n2")
        for node in self.nodes:
            self.wipe(node)
        return Turn(keys, keys / seconds, cpu)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/bench/join", description=__doc__)
    parser.add_argument("programs", metavar="KVD", nargs="+", type=Path, help="the oldest first")
    parser.add_argument("--records", type=int, default=2_000_000, help="of 100 bytes each")
    parser.add_argument("--partitions", type=int, default=256)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        pair = Pair(Path(folder), Shape(2, options.partitions, records=options.records))
        try:
            pair.fill_first(options.programs[0].resolve())
            for kvd in options.programs:
                turn = pair.join(kvd.resolve())
                print(f"{kvd}: {turn.operations} keys {describe([turn])}", flush=True)
        finally:
            pair.end()


if __name__ == "__main__":
    main()
