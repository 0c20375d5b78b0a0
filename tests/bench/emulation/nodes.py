"""Three nodes on emulated machines."""

import json
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable, NamedTuple

from emulator import Emulator
from harness import KVD, PATIENCE, RespCluster, fetch

NAMES = ("n1", "n2", "n3")
RECORDS = 2000
VALUE_BYTES = 100
BENCH = f"bench --records {RECORDS} --value-size {VALUE_BYTES} --keys uniform"


class Machines(NamedTuple):
    name: str
    programs: Path
    cores: dict[str, int]  # By node.


class Nodes(RespCluster):
    def __init__(self, folder: Path, library: Path, machines: Machines, settings: str) -> None:
        super().__init__(folder, NAMES, 256, settings)
        self.machines = machines
        self.emulator = Emulator(folder, library)

    def _entry(self, node: str) -> dict[str, str]:
        return super()._entry(node) | {"data_dir": str(self.data_dir(node))}

    def _own_sections(self) -> list[str]:
        return []

    def start(self, node: str, kvd: Path = KVD) -> None:
        with open(self._folder / f"{node}.log", "ab") as log:
            self._running[node] = self.emulator.start(
                kvd, "--config", self.file, "--node", node, cpus=self.machines.cores[node],
                stdout=log, stderr=log)

    def start_filled(self) -> None:
        with self.emulator.turn():
            for node in self.nodes:
                self.start(node, self.machines.programs / "kvd")
            self.wait_until("all nodes are ready", self.is_ready)
            self.wait_until("all partitions have their preferred owners", self._is_balanced)
            self._kvctl(f"{BENCH} --no-run")

    def start_kvctl(self, node: str, words: str) -> subprocess.Popen[str]:
        return self.emulator.start(self.machines.programs / "kvctl", "-q", "-o", "json", "-e",
                                   self.endpoints(node), *words.split(), stdout=subprocess.PIPE)

    def wait_until(self, what: str, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE
        while not holds():
            self.check_alive()
            if time.monotonic() > deadline:
                sys.exit(f"{self.machines.name}: not so after {PATIENCE} s: {what}")
            time.sleep(0.1)

    def check_alive(self) -> None:
        for node, process in self._running.items():
            if process.poll() is not None:
                sys.exit(f"{self.machines.name}: {node} has ended with {process.returncode}:\n"
                         f"{self.log(node)[-5000:]}")

    def counted(self, node: str, prefix: str) -> float:
        """The sum of the metrics that begin so."""
        page = fetch(self.http(node), "/metrics")
        if page is None:
            self.check_alive()
            sys.exit(f"{self.machines.name}: {node} does not answer:\n{self.log(node)[-5000:]}")
        return sum(map(float, re.findall(rf"^{re.escape(prefix)}\S* (\S+)$", page, re.MULTILINE)))

    def elections(self) -> float:
        return sum(self.counted(node, "kvd_raft_elections_total") for node in self.nodes)

    def _kvctl(self, words: str) -> str:
        process = self.start_kvctl(NAMES[0], words)
        output, _ = process.communicate(timeout=PATIENCE)
        if process.returncode != 0:
            sys.exit(f"{self.machines.name}: kvctl {words} has failed:\n{output}")
        return output

    def _is_balanced(self) -> bool:
        partitions = map(json.loads, self._kvctl("ring").splitlines())
        return all(each["owner"] == each["replicas"][0] for each in partitions)
