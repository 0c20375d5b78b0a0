"""The commands of deploy/moving.md, against a real etcd and a real Redis."""

import base64
import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import readme
from cluster import Cluster, Port, await_that

ROOT = Path(__file__).resolve().parents[2]
KVD, KVCTL = (Path(argument) for argument in sys.argv[1:3])

ETCD = {b"app/text": "M\u00fcller\n".encode(), b"app/\xff": bytes(range(1, 256)), b"app/none": b""}
REDIS = {b"r:\n\xff": bytes(range(256)), b"r:none": b"", b"r:ends": b"7"}


class MovingTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        (self.folder / "deploy").symlink_to(ROOT / "deploy")
        cluster = Cluster(self.folder, ("n1",), "demo", 16)
        self.addCleanup(cluster.end)
        cluster.start("n1", KVD)
        self.ports = etcd, peer, redis = Port(), Port(), Port()
        os.environ.update(PATH=f"{KVCTL.parent}:{os.environ['PATH']}",
                          KVCTL_ENDPOINTS=cluster.endpoints(), ETCDCTL_ENDPOINTS=etcd.address,
                          REDIS_URL=f"redis://{redis.address}")
        self.serve("etcd", "--listen-client-urls", f"http://{etcd.address}",
                   "--advertise-client-urls", f"http://{etcd.address}",
                   "--listen-peer-urls", f"http://{peer.address}")
        self.serve("redis-server", "--bind", "127.0.0.1", "--port", redis.address.split(":")[1])
        self.redis = ("redis-cli", "-u", os.environ["REDIS_URL"])
        for probe in (("etcdctl", "get", "x"), (*self.redis, "ping"), ("kvctl", "wait", "--ready")):
            await_that(f"{probe[0]} is answered",
                       lambda: subprocess.run(probe, capture_output=True).returncode == 0)

    def serve(self, *command):
        server = subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

    def call(self, *command, given=b""):
        return subprocess.run(command, input=given, stdout=subprocess.PIPE, check=True).stdout

    def test_every_key_arrives_with_its_bytes_and_its_end(self):
        for key, value in ETCD.items():
            self.call("etcdctl", "put", key, value)
        for key, value in REDIS.items():
            self.call(*self.redis, "-x", "set", key, given=value)
        self.call(*self.redis, "pexpireat", "r:ends", "4102444800000")
        many = {b"many:%d" % i: b"v" for i in range(1000)}  # Several pages.
        self.call(*self.redis, "mset", *(word for pair in many.items() for word in pair))

        page = (ROOT / "deploy/moving.md").read_text(encoding="utf-8")
        self.assertIsNone(readme.run(readme.commands_of(page), self.folder))

        lines = self.call("kvctl", "scan", "-o", "base64").splitlines()
        stored = dict(map(base64.b64decode, line.split(b"\t")) for line in lines)
        self.assertEqual(stored, ETCD | REDIS | many)
        end = json.loads(self.call("kvctl", "ttl", "r:ends", "-o", "json"))["expires_at_ms"]
        self.assertAlmostEqual(end, 4102444800000, delta=60_000)

    def test_what_is_left_out_of_redis_is_no_success(self):
        self.call(*self.redis, "lpush", "queue", "1")
        script = (ROOT / "deploy/from-redis", *self.redis[1:])
        left_out = subprocess.run(script, capture_output=True, text=True)
        self.assertEqual((left_out.returncode, left_out.stderr), (3, 'left out the list "queue"\n'))
        self.call(*self.redis, "config", "set", "requirepass", "secret")
        self.assertEqual(subprocess.run(script, capture_output=True).returncode, 1)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
