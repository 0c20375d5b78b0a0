"""Runs the commands of deploy/manual/redis.md on loopback. queues.md builds on its cluster.

    tests/python tests/deploy/queues_test.py KVD KVCTL
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import readme
from harness import ROOT, Port
from harness.manual import procedures

PAGE = "deploy/manual/redis.md"
KVD, KVCTL = (Path(argument).resolve() for argument in sys.argv[1:3])


def adjacent_ports():
    """`kvd --dev` listens for peers one port above that for clients."""
    while True:
        first = Port()
        with contextlib.suppress(OSError):
            return first, Port(first.number + 1)


class RedisGuideTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.ports = {}
        self.environment = {"PATH": f"{KVCTL.parent}:{os.environ['PATH']}", "HOME": folder.name,
                            "USER": "alice", "KVCTL_TIMEOUT": "60s"}

    def local(self, address):
        """The loopback address that stands for an address of the page."""
        if address not in self.ports:
            self.ports[address] = Port()
        return self.ports[address].address

    def type(self, commands):
        commands = re.sub(r"-h (\S+) -p (\d+)",
                          lambda m: "-h " + self.local(f"{m[1]}:{m[2]}").replace(":", " -p "),
                          commands)
        ended = subprocess.run(("sh", "-euc", commands), cwd=self.folder, env=self.environment,
                               capture_output=True, text=True, timeout=120)
        self.assertEqual(ended.returncode, 0, ended)
        return ended.stdout.split()

    def start_cluster(self):
        """As cluster.md says. Each node's folder of `cert init` stands for its /etc/kvd."""
        (text,) = re.findall(r"```yaml\n(.*?)```", (ROOT / PAGE).read_text(), re.DOTALL)
        (self.folder / "cluster.yaml").write_text(text)
        # Loopback needs no TLS or password, so check the file with its own addresses first.
        self.type(f"'{KVD}' --config cluster.yaml --check-config")
        text = re.sub(r'address: "(\S+):7400"', r'\g<0>, peer_address: "\1:7401"', text)
        text = re.sub(r'(?<=")\S+:\d+(?=")', lambda m: self.local(m[0]), text)
        text += "defaults: { http_listen: '' }\n"  # Its default port is not reserved.
        (self.folder / "cluster.yaml").write_text(text)
        self.type("kvctl cert init cluster.yaml")
        for etc in (self.folder / "kvd-certs/node").iterdir():
            file = etc / "cluster.yaml"
            file.write_text(file.read_text().replace("/etc/kvd", str(etc)))
            node = subprocess.Popen((KVD, "--config", file, "--node", etc.name,
                                     "--data-dir", etc / "data", "--log-level", "warn"),
                                    env=self.environment)
            self.addCleanup(node.wait)
            self.addCleanup(node.kill)
        self.type("kvctl wait --ready --nodes 3")

    def redis(self, host, command):
        return self.type(f"redis-cli --tls --cacert ca.pem -h {host} -p 6379 {command}")

    def test_a_temporary_node_serves_both_kinds_of_clients(self):
        resp, ports = Port(), adjacent_ports()
        self.environment.update(KVD_LISTEN=ports[0].address, KVCTL_ENDPOINTS=ports[0].address,
                                TMPDIR=str(self.folder))
        self.addCleanup(self.type, "kvd --dev --stop")
        text = (ROOT / PAGE).read_text().split("\n## Set up the cluster\n")[0]
        commands = readme.commands_of(text.replace("6379", str(resp.number)))
        self.assertTrue(commands)
        with mock.patch.dict(os.environ, self.environment, clear=True):
            self.assertIsNone(readme.run(commands, self.folder))

    def test_a_client_with_the_password_finds_a_master_and_passes_a_job(self):
        self.start_cluster()
        (commands,) = procedures(PAGE)["Set up the cluster"]
        *_, answer, password = self.type(commands + 'echo "$password"')
        self.assertEqual(answer, "PONG")
        self.assertIn("NOAUTH", self.redis("10.0.0.1", "lpush jobs spam"))

        self.environment["REDISCLI_AUTH"] = password
        hosts = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
        for host in hosts:
            self.assertIn(self.redis(host, "sentinel get-master-addr-by-name kvd"),
                          [self.local(f"{each}:6379").split(":") for each in hosts])
        self.assertEqual(self.redis("10.0.0.2", "lpush jobs mail"), ["1"])
        self.assertEqual(self.redis("10.0.0.3", "brpop jobs 60"), ["jobs", "mail"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], warnings="ignore")  # A Port is never closed.
