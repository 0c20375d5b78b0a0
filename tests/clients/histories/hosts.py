"""Three nodes, each on a host of its own. kvctl is the referee, and no cut affects its host."""

import json
import os
import subprocess
from pathlib import Path

from expect import PATIENCE, eventually, expect
from harness import KVCTL
from harness.hosts import CLIENT_PORT, ClusterOnHosts, host_name
from history import Entry, Final
from nodes import FIRST_INDEX

NODES = ("n1", "n2", "n3")
_SETTINGS = """storage: { write_buffer: 1MiB, min_free: 64MiB }
topology: { handback_after: 0s }
tls: { allow_insecure: true }"""


def address_of(node: str) -> str:
    return f"{host_name(node)}:{CLIENT_PORT}"


class Hosts(ClusterOnHosts):
    def __init__(self, folder: Path) -> None:
        super().__init__(folder, NODES, "histories", 16, FIRST_INDEX, _SETTINGS)

    def _own_sections(self) -> list[str]:
        """A node that stops has the default delay."""
        return [f"defaults: {{ data_dir: '{self._folder}/${{node}}' }}"]

    def await_health(self) -> None:
        """Starts the nodes that were killed, and waits until any one node may fail."""
        for node in NODES:
            if not self.is_running(node):
                self.start(node)
            code = self._running[node].poll()
            expect(code is None, f"that {node} runs", f"the exit code {code}")
        eventually("all nodes are ready", self.is_ready, 2 * PATIENCE)

    def await_service(self, nodes: list[str]) -> None:
        """Returns when each of these nodes has read all partitions linearizably."""
        for node in nodes:
            self.kvctl([node], "keys", "none/")

    def final(self, prefix: str) -> Final:
        entries = map(json.loads, self.kvctl(list(NODES), "scan", prefix).splitlines())
        return {entry["key"].removeprefix(prefix): Entry(entry["value"], int(entry["version"]))
                for entry in entries if "key" in entry}

    def kvctl(self, nodes: list[str], *words: str) -> str:
        environment = {"KVCTL_ENDPOINTS": ",".join(map(address_of, nodes)), "KVCTL_OUTPUT": "json",
                       "KVCTL_TIMEOUT": f"{PATIENCE}s", "PATH": os.environ["PATH"]}
        ran = subprocess.run([KVCTL, "--insecure", *words], env=environment, text=True,
                             stdin=subprocess.DEVNULL, capture_output=True, check=False)
        expect(ran.returncode in (0, 3), f"success of kvctl {' '.join(words)}", ran.stderr)
        return ran.stdout
