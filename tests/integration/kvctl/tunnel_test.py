"""Every command of kvctl that opens further connections, at a cluster behind a tunnel.

The addresses that its nodes tell lead to another cluster with the same names, or are silent.
"""

import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import BIN, PATIENCE, Cluster, await_that, fetch

NODES = ("n1", "n2", "n3")

# Longer than a client waits for a handshake before it tries the learned addresses.
SLOW = 0.6

# A script, and a pattern for its output. `k` is kvctl through the tunnel, `far` goes directly to
# the same cluster, and `third` is a cluster to copy from and to. Each row has its own prefix $p
# with the keys 1 to 50, whose value is "far".
COMMANDS = {
    "get": ("k get ${p}1", "far"),
    "count": ("k count $p", "50"),
    "du": ("k du $p | grep -o 'in 50 keys'", "in 50 keys"),
    "scan": ("k scan big/ | grep -c far", "10001"),
    "export": ("k -q export out --prefix $p; grep -c far out", "50"),
    "export -": ("k export - --prefix $p | grep -c far", "50"),
    "import": ("records new | k -q import -; far scan $p | grep -c new", "50"),
    "del": ("k del --prefix $p --yes; far count $p", "deleted 50 keys\n0"),
    "backup": ("k -q backup create b --prefix $p; far -q del --prefix $p --yes; far -q restore b;"
               "far scan $p | grep -c far", "50"),
    "restore": ("far -q backup create b --prefix $p; records new | far -q import -;"
                "k -q restore b --overwrite --yes; far scan $p | grep -c far", "50"),
    "replicate from": ("k -q replicate --to $THIRD $p --once --yes; third scan $p | grep -c far",
                       "50"),
    "replicate to": ("records new | third -q import -;"
                     "third -q replicate --to $TUNNEL $p --once --yes; far scan $p | grep -c new",
                     "50"),
    "promote": ("third -q replicate --to $TUNNEL $p --standby --once --delete-target-keys;"
                "k -q promote $p; far -q put ${p}1 new; far get ${p}1", "new"),
    "compare from": ("records far | third -q import -; k compare --to $THIRD $p >/dev/null", ""),
    "compare to": ("records far | third -q import -; third compare --to $TUNNEL $p >/dev/null", ""),
    "watch": ("kvctl -e $TUNNEL watch $p >seen & until grep -qs ^put seen; do sleep 0.1; done;"
              "kill $!; grep -m1 ^put seen", "put.*far"),
    "wait --key": ("k wait --key ${p}1 --value far >/dev/null", ""),
    "wait --ready": ("k wait --ready --nodes 3 >/dev/null", ""),
    "lock": ("k lock ${p}lock -- kvctl -e $FAR exists ${p}lock", ""),
    "bench": ("k -q bench --prefix bench/$p --records 50 --duration 300ms --threads 2 --pipeline"
              " >/dev/null; far count bench/$p", "50"),
    "shell": ("seq 50 | sed \"s|.*|put $p& new|\" | k -q shell; far scan $p | grep -c new", "50"),
    "status": ("k status -o json", '.*"nodes_up":3.*'),
    "status --watch": ("{ k status --watch -o json || :; } | head -n1", '.*"nodes_up":3.*'),
    "nodes": ("k nodes -o json", ".*FAR_NODE.*"),
    "ring": ("k ring >/dev/null", ""),
    "doctor": ("k doctor || :", ".*not reached from here: n1 at.*"),
    "top": ("k top --count 1 >/dev/null", ""),
    "jobs": ("k jobs --watch >/dev/null", ""),
    "rebalance": ("k rebalance --wait --yes >/dev/null", ""),
    "replicas": ("k replicas 2 --plan -o json", '.*"plan":"replicas".*'),
    "maintenance": ("k -q maintenance n1; until far status | grep 'n1 is in'; do :; done; "
                    "k -q maintenance n1 --end", " *n1 is in maintenance for another .*"),
    "ping": ("k ping n1 -o json", ".*FAR_NODE.*"),
    "log-level": ("far -q log-level n1 info; k log-level n1 warn; far log-level n1 warn",
                  "n1 logs at warn now, before at info\nn1 logs at warn already"),
}

PRELUDE = """set -eo pipefail
k() { kvctl -e $TUNNEL "$@"; }
far() { kvctl -e $FAR "$@"; }
third() { kvctl -e $THIRD "$@"; }
records() { seq ${2:-50} | sed "s|.*|{\\"key\\":\\"$p&\\",\\"value\\":\\"$1\\"}|"; }
"""


class Forwarder:
    """Forwards a port to `target`, each connection after `delay`. Without a target it is silent."""

    def __init__(self, target: str | None = None, delay: float = 0) -> None:
        self.target = target
        self._delay = delay
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            client, _ = self._listener.accept()
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError):
            while self.target is None:
                if not client.recv(65536):
                    return
            time.sleep(self._delay)
            host, port = self.target.split(":")
            with socket.create_connection((host, int(port))) as server:
                threading.Thread(target=self._carry, args=(server, client), daemon=True).start()
                self._carry(client, server)

    @staticmethod
    def _carry(source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)


class TunnelTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.home = Path(folder.name)
        self.told = {node: Forwarder() for node in NODES}
        self.far = self.start("far", {node: self.told[node].address for node in NODES})
        self.local = self.start("local", {"n1": ""})
        self.third = self.start("third", {"n1": ""})
        for cluster in (self.far, self.local, self.third):
            await_that("ready", cluster.is_ready)

    def start(self, name: str, addresses: dict[str, str]) -> Cluster:
        (self.home / name).mkdir()
        cluster = Cluster(self.home / name, tuple(addresses), "demo", 16)
        cluster.write_file(addresses)
        self.addCleanup(cluster.end)
        for node in addresses:
            cluster.start(node, BIN / "kvd")
        return cluster

    def sh(self, script: str, prefix: str = "", tunnel: str = "") -> subprocess.CompletedProcess:
        home = tempfile.mkdtemp(dir=self.home)
        environment = {"HOME": home, "PATH": f"{BIN}:{os.environ['PATH']}", "p": prefix,
                       "TUNNEL": tunnel, "FAR": self.far.endpoints("n1"),
                       "THIRD": self.third.endpoints(), "KVCTL_TIMEOUT": "60s"}
        return subprocess.run(["bash", "-c", PRELUDE + script], env=environment, cwd=home,
                              capture_output=True, encoding="utf-8", timeout=PATIENCE, check=False)

    def run_all(self, tag: str, tunnel: Forwarder) -> None:
        uuid = json.loads(self.sh("far ping -o json").stdout)["uuid"]

        def run(name: str) -> subprocess.CompletedProcess:
            prefix = f"{tag}{list(COMMANDS).index(name)}/"
            return self.sh("records far | far -q import -\n" + COMMANDS[name][0], prefix,
                           tunnel.address)

        with ThreadPoolExecutor(6) as pool:
            results = list(pool.map(run, COMMANDS))
        for (name, (_, pattern)), done in zip(COMMANDS.items(), results):
            with self.subTest(command=name, learned=tag):
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertRegex(done.stdout.strip(),
                                 f"(?s)^{pattern.replace('FAR_NODE', uuid)}$")

    def test_commands_do_their_job_in_the_cluster_that_the_tunnel_leads_to(self) -> None:
        self.assertEqual(self.sh("records far 10001 | far import -", "big/").returncode, 0)
        self.run_all("silent", Forwarder(self.far.endpoints("n1")))

        for forwarder in self.told.values():
            forwarder.target = self.local.endpoints()
        self.run_all("foreign", Forwarder(self.far.endpoints("n1"), SLOW))

        metrics = fetch(self.local.http("n1"), "/metrics") or ""
        self.assertIn("kvd_node_watch_events_total 0", metrics)
        self.assertEqual(re.findall(r"^kvd_rpc_requests_total.* [1-9]\d*$", metrics, re.M), [])
        level = self.sh(f"kvctl -e {self.local.endpoints()} log-level n1 info")
        self.assertEqual(level.stdout, "n1 logs at info already\n")


if __name__ == "__main__":
    unittest.main()
