"""An aged cluster, and the faults that scenarios cause in it.

Each node tells clients the address of a relay, so no client gets around a fault of the network.
kvctl is the referee, and calls the nodes directly.
"""

import json
import os
import signal
import subprocess
from pathlib import Path
from typing import Any

from expect import PATIENCE, eventually, expect
from harness import KVCTL, KVD, Cluster
from relay import ANSWERS, Loss, Relay


# The highest that a cluster takes. A partition treats request ids of before it as forgotten.
FIRST_INDEX = 2**52
_SETTINGS = """storage: { write_buffer: 1MiB, min_free: 64MiB }
limits: { max_value_bytes: 4MiB }
topology: { handback_after: 500ms }
"""


class Nodes:
    def __init__(self, folder: Path, names: tuple[str, ...], settings: str = "",
                 kvctl_options: tuple[str, ...] = ()) -> None:
        self.names = names
        self.cluster = Cluster(folder, names, "demo", 16, FIRST_INDEX, _SETTINGS + settings)
        self._relays = {name: Relay(self.cluster.endpoints(name)) for name in names}
        self._folder = folder
        self._kvctl_options = kvctl_options
        self._frozen: set[str] = set()

    def found(self) -> None:
        """The first node founds the cluster, and the others join. Then logs are truncated."""
        for listed in (self.names[:1], self.names):
            self.cluster.write_file({name: self._relays[name].address for name in listed})
            for name in listed:
                self._start(name)
            eventually(f"a cluster of {listed}", lambda: self._run(
                "wait", "--ready", "--nodes", str(len(listed))).returncode == 0)
        self.churn(mebibytes=14)

    def churn(self, mebibytes: int) -> None:
        """Writes and deletes so much, in all partitions. Each MiB makes the nodes flush."""
        value = self._folder / "value"
        value.write_bytes(b"v" * (256 << 10))
        self.kvctl("shell", stdin="".join(f"put old/{number} --file '{value}'\ndel old/{number}\n"
                                          for number in range(4 * mebibytes)))

    def endpoints(self, first: str = "n1") -> list[str]:
        return [self._relays[name].address for name in sorted(self.names, key=first.__ne__)]

    def kvctl(self, *words: str, stdin: str = "") -> str:
        ran = self._run(*words, stdin=stdin)
        expect(ran.returncode in (0, 3), f"success of kvctl {' '.join(words)}", ran.stderr)
        return ran.stdout

    def value_of(self, key: str) -> str | None:
        found = self.kvctl("get", key)
        return json.loads(found)["value"] if found else None

    def owner_of(self, key: str) -> str:
        answer: dict[str, Any] = json.loads(self.kvctl("exists", key))
        return str(answer["owner"])

    def lose(self, loss: Loss, new_connections_too: bool = True) -> None:
        for relay in self._relays.values():
            relay.lose(loss, new_connections_too)

    def mute(self, name: str) -> None:
        self._relays[name].lose(ANSWERS)

    def hide(self) -> None:
        """The nodes go on, and refuse the connections of clients."""
        for relay in self._relays.values():
            relay.close()

    def kill(self, name: str) -> None:
        self.cluster.kill(name)
        self._relays[name].close()

    def stop(self, name: str) -> None:
        self.cluster.stop(name)
        self._relays[name].close()

    def freeze(self, name: str) -> None:
        self.cluster.send_signal(name, signal.SIGSTOP)
        self._frozen.add(name)

    def heal(self) -> None:
        """Ends all faults, and waits until any one node may fail."""
        while self._frozen:
            self.cluster.send_signal(self._frozen.pop(), signal.SIGCONT)
        for name in self.names:
            self._start(name)
            self._relays[name].heal()
        eventually("all nodes are ready", self.cluster.is_ready)

    def restart_unobserved(self, key: str) -> None:
        """Kills all nodes, and admits clients only when each has replayed the key's partition.

        This writes the key. A node is ready before it has applied its whole log.
        """
        for name in filter(self.cluster.is_running, self.names):
            self.kill(name)
        for name in self.names:
            self._start(name)
        eventually("all nodes are ready", self.cluster.is_ready)
        self.kvctl("put", key, "")
        eventually("all nodes have the key", lambda: all(
            self.has_applied(name, key) for name in self.names))
        self.heal()

    def has_applied(self, name: str, key: str) -> bool:
        """The answer to a stale read names the node that has served it as its owner."""
        found = self.kvctl("get", key, "--consistency", "stale", "-e", self.cluster.endpoints(name))
        return bool(found) and json.loads(found)["owner"] == name

    def _start(self, name: str) -> None:
        if not self.cluster.is_running(name):
            self.cluster.start(name, KVD)

    def _run(self, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        environment = {"KVCTL_ENDPOINTS": self.cluster.endpoints(), "KVCTL_OUTPUT": "json",
                       "KVCTL_TIMEOUT": f"{PATIENCE}s", "PATH": os.environ["PATH"]}
        return subprocess.run([KVCTL, *self._kvctl_options, *words], input=stdin, env=environment,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
