"""A cluster with mutual TLS whose members, programs and wall clock change."""

import json
import os
import shutil
import ssl
import struct
import subprocess
from pathlib import Path
from typing import Any

import authority
import progress
from base_nodes import BaseNodes
from harness import KVCTL, KVD, PATIENCE, Client, Port
from harness.fixtures import TLS_FILES
from workshop import Workshop

STEADY = "n1"  # Only the upgrade restarts it, so its leaks add up.
VETERAN = "n2"  # It is restarted but never replaced, so it starts from an old directory.
USERS = ("admin", "client")
PARTITIONS = 256

# Small caches fill early, and hide little.
SETTINGS = """\
storage: { block_cache: 8MiB, write_buffer: 4MiB }
rebalance: { max_bytes_per_second: 1GiB, max_concurrent: 8 }
topology: { handback_after: 100ms }
timeouts: { drain_delay: 0s }
resp: { allow_unfixed_lua: true }
auth:
  rules:
    - { identity: 'kvd://demo/client/client', allow: [read, write] }
    - { identity: 'kvd://demo/admin/*', allow: [read, write, admin] }
"""


class Fleet(BaseNodes):
    def __init__(self, folder: Path, state: progress.State, workshop: Workshop) -> None:
        folder.mkdir(exist_ok=True)
        super().__init__(folder, ())
        self.folder, self.state, self.workshop = folder, state, workshop
        self.kvd_path, self.kvctl_path = KVD, KVCTL
        # Members take turns at four addresses, so that clients never need new settings.
        self._client_ports = [Port(number) for number in state.client_ports or [0] * 4]
        state.client_ports = [port.number for port in self._client_ports]
        for user in USERS:
            self.issue(user)
        for node, ports in list(state.members.items()):
            self._reserve(node, *ports)
        while len(state.members) < 3:
            self.add_member()
        self._list_members()

    def save(self) -> None:
        progress.save(self.folder, self.state)

    def issue(self, holder: str) -> int:
        role = holder if holder in USERS else "node"
        expiry = authority.issue(self.folder, role, holder, self.workshop.seconds_ahead)
        if holder == "client":
            tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
            tls.load_cert_chain(self.folder / "client.pem", self.folder / "client.key")
            tls.set_ecdh_curve("prime256v1")  # Handshakes are the drill's largest cost.
            self._tls = tls
        return expiry

    def add_member(self) -> str:
        """Lists a node with a new name and a new address for peers. Does not start it."""
        members = self.state.members
        node = f"n{max((int(name[1:]) for name in members), default=0) + 1}"
        taken = [client for client, _ in members.values()]
        self._reserve(node, next(port for port in self.state.client_ports if port not in taken), 0)
        self._list_members()
        return node

    def drop_member(self, node: str) -> None:
        if self.is_running(node):
            self.kill(node)
        del self.state.members[node]
        self._list_members()
        shutil.rmtree(self.data_dir(node), ignore_errors=True)

    def _reserve(self, node: str, client: int, peer: int) -> None:
        self._ports[node] = [Port(client), Port(peer), Port()]
        self._resp[node] = Port()
        self.state.members[node] = [client, self._ports[node][1].number]
        self.issue(node)

    def _list_members(self) -> None:
        self.nodes = tuple(self.state.members)
        nodes = [{"name": node, "address": self.endpoints(node), "http_listen": self.http(node),
                  "peer_address": self._ports[node][1].address, "resp_listen": self.resp(node),
                  "data_dir": str(self.data_dir(node))} for node in self.nodes]
        self.file.write_text(
            f"version: 1\ncluster: {{ name: demo, partitions: {PARTITIONS} }}\n"
            f"tls: {{ mode: mutual, {TLS_FILES.format(self.folder)} }}\n"
            f"nodes: {json.dumps(nodes)}\n{SETTINGS}", encoding="utf-8")
        self.save()

    def start(self, node: str, kvd: Path | None = None) -> None:
        environment = os.environ | self.workshop.node_environment(self.folder / f"{node}.heap")
        with open(self.folder / f"{node}.log", "ab") as log:
            self._running[node] = subprocess.Popen(
                [kvd or self.kvd_path, "--config", self.file, "--node", node], stdout=log,
                stderr=log, env=environment)
        if node == STEADY:
            self.state.steady_since = self.state.age()

    def log(self, node: str) -> str:
        """Only the end, because that goes into the message of a failure."""
        return super().log(node)[-5000:]

    def heap_bytes(self, node: str) -> int:
        return struct.unpack_from("N", (self.folder / f"{node}.heap").read_bytes())[0]

    def heap_statistics(self, node: str) -> str:
        text = (self.folder / f"{node}.heap").read_bytes()[struct.calcsize("N"):]
        return text.partition(b"\0")[0].decode()

    def connect(self) -> Client:
        return Client(self.resp(STEADY), self._tls)

    def client_options(self) -> dict[str, Any]:
        """For the request `open` of a driver."""
        return {"endpoints": [port.address for port in self._client_ports], "timeout_ms": 25_000,
                "ca_file": f"{self.folder}/ca.pem", "cert_file": f"{self.folder}/client.pem",
                "key_file": f"{self.folder}/client.key"}

    def _kvctl_options(self) -> str:
        return (f"-e {self.endpoints(STEADY)} --cacert ca.pem --cert admin.pem --key admin.key "
                f"-t {2 * PATIENCE}s")

    def start_kvctl(self, words: str, stderr: int = subprocess.PIPE) -> subprocess.Popen[str]:
        return subprocess.Popen([self.kvctl_path, *f"{self._kvctl_options()} {words}".split()],
                                cwd=self.folder, text=True, stdout=subprocess.PIPE, stderr=stderr,
                                env=os.environ | self.workshop.client_environment())

    def rows(self, words: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.kvctl(f"{words} -o json").splitlines()]
