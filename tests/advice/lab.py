"""A cluster whose nodes each have a host: a network and a mount namespace, on one bridge.

Clients reach n3 at 10.93.0.3:7400, and nodes reach it at peer-n3:7401, by the hosts file of their
own host. Commands run on a further host, the operator's. The lab stands in for systemd.
"""

import functools
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable

from harness import KVCTL, KVD, PATIENCE
from harness.disk import Disk
from harness.hosts import Host

OPERATOR = "operator"

# Seizes and interrupts a thread by ptrace, and holds it until its process is killed.
HOLD_THREAD = """import ctypes, os, sys
thread = int(sys.argv[1])
for request in (0x4206, 0x4207):
    assert ctypes.CDLL(None).ptrace(*map(ctypes.c_long, (request, thread, 0, 0))) == 0
while os.WIFSTOPPED(os.waitpid(thread, 0x40000000)[1]):
    pass
"""


def ip_of(node: str) -> str:
    return f"10.93.0.{node[1:]}"


def address_of(node: str) -> str:
    return f"{ip_of(node)}:7400"


def line_of(node: str) -> str:
    address = address_of(node)
    return f"  - {{ name: {node}, address: '{address}', peer_address: 'peer-{node}:7401' }}\n"


def eventually(check: Callable[[], Any]) -> Any:
    """Repeats `check` until no assertion of it fails, and returns its result."""
    end = time.monotonic() + PATIENCE
    while True:
        try:
            return check()
        except AssertionError:
            if time.monotonic() > end:
                raise
        time.sleep(0.5)


class Lab:
    def __init__(self, folder: Path, nodes: int, replication: int, shards: int,
                 settings: str) -> None:
        self.folder = folder
        self.nodes = [f"n{number}" for number in range(1, nodes + 1)]
        self.endpoints = list(map(address_of, self.nodes))
        self.environment = {"HOME": str(folder), "PATH": f"{folder}:{os.environ['PATH']}",
                            "KVCTL_TIMEOUT": f"{PATIENCE}s", "INSECURE": "--insecure"}
        (folder / "kvctl").write_text(f"#!/bin/sh\nexec '{KVCTL}' $INSECURE \"$@\"\n")
        (folder / "kvctl").chmod(0o755)
        self.node_environment: dict[str, dict[str, str]] = {node: {} for node in self.nodes}
        self.lost: set[str] = set()  # The nodes whose machines never come back.
        # What ends a fault, by its kind and its host. Only advice that names both may run it.
        self.repairs: dict[tuple[str, str], Callable[[], Any]] = {}
        self._hosts: dict[str, Host] = {}
        self._running: dict[str, subprocess.Popen] = {}
        listed = "".join(map(line_of, self.nodes))
        tls = "" if "tls:" in settings else "tls: { allow_insecure: true }"
        (folder / "cluster.yaml").write_text(f"""version: 1
cluster: {{ name: lab, partitions: 16, replication: {replication} }}
nodes:
{listed}defaults: {{ data_dir: '{folder}/${{node}}', http_listen: '', shards: {shards} }}
timeouts: {{ drain_delay: 0s }}
{tls}
{settings}
""", encoding="utf-8")

    @functools.cached_property
    def disk(self) -> Disk:
        """For the nodes that get its environment."""
        return Disk(self.folder)

    def build_hosts(self) -> None:
        self._add_host(OPERATOR)
        self.sh("ip link add bridge0 type bridge; ip link set bridge0 up;"
                "ip address add 10.93.0.254/24 dev bridge0")
        for node in self.nodes:
            self._connect(node)

    def _connect(self, node: str) -> None:
        pid = self._add_host(node)
        self.sh(f"ip link add to-{node} type veth peer name eth0 netns {pid};"
                f"ip link set to-{node} master bridge0 up")
        self.write_hosts_file(node, self.nodes)
        self.sh(f"ip address add {ip_of(node)}/24 dev eth0; ip link set eth0 up;"
                f"mount --bind {node}.hosts /etc/hosts", node)

    def add_node(self) -> str:
        """Gives a further node a host and a line in the cluster file. Returns its name."""
        node = f"n{len(self.nodes) + 1}"
        self.nodes.append(node)
        self.node_environment[node] = {}
        self._connect(node)
        for each in self.nodes:
            self.write_hosts_file(each, self.nodes)
        self.edit_cluster_file({"defaults:": line_of(node) + "defaults:"})
        return node

    def edit_cluster_file(self, replacements: dict[str, str]) -> None:
        """Replaces the file atomically, because a node that has just started may be reading it."""
        file, edited = self.folder / "cluster.yaml", self.folder / "cluster.yaml.new"
        text = file.read_text()
        for old, new in replacements.items():
            text = text.replace(old, new)
        edited.write_text(text)
        edited.replace(file)

    def _add_host(self, host: str) -> int:
        self._hosts[host] = Host(host, has_own_mounts=True)
        return self._hosts[host].pid

    def write_hosts_file(self, node: str, known: list[str]) -> None:
        lines = "".join(f"{ip_of(each)} peer-{each}\n" for each in known)
        (self.folder / f"{node}.hosts").write_text(lines, encoding="utf-8")

    def _on(self, host: str, script: str) -> list[str]:
        return [*self._hosts[host].prefix, "sh", "-ec", f"cd '{self.folder}'; {script}"]

    def run(self, script: str, host: str = OPERATOR) -> subprocess.CompletedProcess:
        environment = self.environment | {"KVCTL_ENDPOINTS": ",".join(self.endpoints)}
        return subprocess.run(self._on(host, script), env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)

    def sh(self, script: str, host: str = OPERATOR) -> str:
        """Like run(), for a script that must succeed. Returns its output."""
        ran = self.run(script, host)
        assert ran.returncode == 0, f"{script}: {ran.returncode}\n{ran.stdout}{ran.stderr}"
        return ran.stdout

    def keep_running(self, command: str) -> None:
        """Runs a command on the operator's host until the lab ends."""
        environment = self.environment | {"KVCTL_ENDPOINTS": ",".join(self.endpoints)}
        self._running[command] = subprocess.Popen(
            self._on(OPERATOR, f"exec {command}"), env=environment, stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL)

    def ask(self, words: str) -> list[Any]:
        """The objects that kvctl prints, whatever its exit code."""
        ran = self.run(f"kvctl -o json {words}")
        assert ran.stdout, f"{words}: {ran.stderr}"
        return [json.loads(line) for line in ran.stdout.splitlines()]

    def start(self, node: str) -> None:
        assert not self.runs(node), f"{node} runs already"
        variables = "".join(f"{name}='{value}' "
                            for name, value in self.node_environment[node].items())
        script = f"{variables}SYSTEMD_EXEC_PID=$$ exec '{KVD}' -c cluster.yaml -n {node}"
        with open(self.folder / f"{node}.log", "ab") as log:
            self._running[node] = subprocess.Popen(self._on(node, script), env=self.environment,
                                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start_at_new_address(self, node: str) -> None:
        """Other ports and an empty data directory stand for another host."""
        address = f"{ip_of(node)}:7410"
        self.edit_cluster_file({address_of(node): address,
                                f"peer-{node}:7401": f"peer-{node}:7411"})
        self.endpoints[self.endpoints.index(address_of(node))] = address
        shutil.rmtree(self.folder / node)
        self.start(node)

    def runs(self, node: str) -> bool:
        return node in self._running and self._running[node].poll() is None

    def kill(self, node: str) -> None:
        self._running[node].kill()
        self._running[node].wait()

    def stop(self, node: str) -> None:
        self._running[node].terminate()
        self._running[node].wait(PATIENCE)

    def signal(self, node: str, number: int) -> None:
        self._running[node].send_signal(number)

    def stop_thread(self, node: str, name: str) -> None:
        tasks = Path(f"/proc/{self._running[node].pid}/task").iterdir()
        thread = max(int(task.name) for task in tasks if (task / "comm").read_text() == name + "\n")
        self._running["tracer"] = subprocess.Popen([sys.executable, "-c", HOLD_THREAD, str(thread)])

    def restart(self, node: str, **environment: str) -> None:
        self.kill(node)
        self.node_environment[node] = environment
        self.start(node)

    def end(self) -> None:
        for process in self._running.values():
            with process:
                process.kill()
        for host in self._hosts.values():
            host.close()

    def logs(self) -> str:
        return "".join(f"---- {log.name}\n{log.read_text(errors='replace')[-3000:]}"
                       for log in sorted(self.folder.glob("*.log")))
