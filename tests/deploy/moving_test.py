"""The commands of deploy/moving.md, against a real etcd and a real Redis, and those of
deploy/backup.md that need restic."""

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import readme
from cluster import Cluster, Port, await_that
from manual import procedures

ROOT = Path(__file__).resolve().parents[2]
KVD, KVCTL = (Path(argument) for argument in sys.argv[1:3])

ETCD = {b"app/text": "M\u00fcller\n".encode(), b"app/\xff": bytes(range(1, 256)), b"app/none": b""}
REDIS = {b"r:\n\xff": bytes(range(256)), b"r:none": b"", b"r:ends": b"7"}


class NodeCase(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        cluster = Cluster(self.folder, ("n1",), "demo", 16)
        self.addCleanup(cluster.end)
        self.resp = Port()
        with mock.patch.dict(os.environ, KVD_RESP_LISTEN=self.resp.address):
            cluster.start("n1", KVD)
        os.environ.update(PATH=f"{KVCTL.parent}:{os.environ['PATH']}",
                          KVCTL_ENDPOINTS=cluster.endpoints())
        self.await_answer("kvctl", "wait", "--ready")

    def await_answer(self, *probe):
        await_that(f"{probe[0]} is answered",
                   lambda: subprocess.run(probe, capture_output=True).returncode == 0)

    def call(self, *command, given=b""):
        return subprocess.run(command, input=given, stdout=subprocess.PIPE, check=True).stdout


class EncryptedCopyTest(NodeCase):
    def type(self, commands, succeeds=True):
        below_folder = re.sub(r"(?<= )/(?=etc/|var/|restore/)", f"{self.folder}/", commands)
        ended = subprocess.run(("sh", "-c", below_folder), capture_output=True, text=True)
        self.assertEqual(ended.returncode == 0, succeeds, ended)

    def test_a_backup_comes_back_from_the_repository_which_shows_no_key(self):
        create, upload, download = procedures("deploy/backup.md")[
            "An encrypted copy in object storage"]
        repository = self.folder / "bucket"
        (self.folder / "etc/kvd").mkdir(parents=True)
        page = (ROOT / "deploy/backup.md").read_text(encoding="utf-8")
        password = re.search("^RESTIC_PASSWORD=.*", page, re.MULTILINE)[0].replace("...", "a$b c")
        (self.folder / "etc/kvd/restic.env").write_text(
            f"RESTIC_REPOSITORY={repository}\n{password}\nRESTIC_CACHE_DIR={self.folder}/cache\n")
        self.type('. /etc/kvd/restic.env; test "$RESTIC_PASSWORD" = \'a$b c\'')
        self.type(create)
        self.type(upload, succeeds=False)
        self.type("mkdir -p /var/backups/kvd")
        self.type(upload, succeeds=False)
        for value in ("first night", "second night"):
            self.type(f"kvctl put customer:7 '{value}'; kvctl backup create /var/backups/kvd")
            self.type(upload)
        for file in repository.rglob("*"):
            self.assertFalse(file.is_file() and b"customer:7" in file.read_bytes(), file)

        shutil.rmtree(self.folder / "var")
        shutil.rmtree(self.folder / "cache")
        self.type("kvctl del customer:7")
        self.type(download)
        self.type("kvctl restore /restore/kvd")
        self.assertEqual(self.call("kvctl", "get", "customer:7"), b"second night")


class MovingTest(NodeCase):
    def setUp(self):
        super().setUp()
        (self.folder / "deploy").symlink_to(ROOT / "deploy")
        self.port = Port()
        os.environ.update(REDIS_URL=f"redis://{self.port.address}")
        self.serve("redis-server", "--bind", "127.0.0.1", "--port", self.port.address.split(":")[1])
        self.redis = ("redis-cli", "-u", os.environ["REDIS_URL"])
        self.await_answer(*self.redis, "ping")

    def serve_etcd(self):
        self.ports = etcd, peer = Port(), Port()
        os.environ.update(ETCDCTL_ENDPOINTS=etcd.address)
        self.serve("etcd", "--listen-client-urls", f"http://{etcd.address}",
                   "--advertise-client-urls", f"http://{etcd.address}",
                   "--listen-peer-urls", f"http://{peer.address}")
        self.await_answer("etcdctl", "get", "x")

    def serve(self, *command):
        server = subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

    def lua(self, script):
        self.assertEqual(self.call(*self.redis, "eval", script, "0").strip(), b"")

    def from_redis(self, *options, given=""):
        return subprocess.run((ROOT / "deploy/from-redis", *self.redis[1:], *options),
                              input=given, capture_output=True, text=True)

    def test_every_key_arrives_with_its_bytes_and_its_end(self):
        self.serve_etcd()
        for key, value in ETCD.items():
            self.call("etcdctl", "put", key, value)
        for key, value in REDIS.items():
            self.call(*self.redis, "-x", "set", key, given=value)
        self.call(*self.redis, "pexpireat", "r:ends", "4102444800000")
        self.call(*self.redis, "expire", "r:none", "9000000000")  # Beyond what kvd takes.
        many = {b"many:%d" % i: b"v" for i in range(1000)}  # Several pages.
        self.call(*self.redis, "mset", *(word for pair in many.items() for word in pair))

        page = (ROOT / "deploy/moving.md").read_text(encoding="utf-8")
        self.assertIsNone(readme.run(readme.commands_of(page), self.folder))

        lines = self.call("kvctl", "scan", "-o", "base64").splitlines()
        stored = dict(map(base64.b64decode, line.split(b"\t")) for line in lines)
        self.assertEqual(stored, ETCD | REDIS | many)
        end = json.loads(self.call("kvctl", "ttl", "r:ends", "-o", "json"))["expires_at_ms"]
        self.assertAlmostEqual(end, 4102444800000, delta=60_000)

    def test_hashes_arrive_as_the_port_for_redis_reads_them(self):
        self.lua("redis.call('hset', 'small', 'b', '', '\\255\\0', '\\r\\n', '', '1:2')"
                 "redis.call('pexpireat', 'small', '4102444800000')"
                 "for i = 1, 30000 do redis.call('hset', 'large', 'field' .. i, i) end")
        moved = self.from_redis()
        self.assertEqual((moved.returncode, moved.stderr), (0, ""))
        self.call("kvctl", "import", "-", given=moved.stdout.encode())

        kvd = ("redis-cli", "-u", f"redis://{self.resp.address}")
        for key in ("small", "large"):
            ours, theirs = (self.call(*cli, "--csv", "hgetall", key).strip().split(b",")
                            for cli in (kvd, self.redis))
            self.assertEqual(*(sorted(zip(words[0::2], words[1::2])) for words in (ours, theirs)))
        self.assertAlmostEqual(int(self.call(*kvd, "pexpiretime", "small")), 4102444800000,
                               delta=60_000)

    def test_every_type_and_database_arrives_and_can_be_changed(self):
        self.move_every_type()

    def test_collections_above_one_value_arrive_in_pages(self):
        self.move_every_type("--large-collections", "--max-value-bytes", "8192")

    def move_every_type(self, *options):
        self.lua("""
            for database, count in pairs({[0] = 5000, [15] = 20}) do
              redis.call('select', database)
              for i = 1, count do
                redis.call('rpush', 'list', i % 7 == 0 and '' or '\\0\\255' .. i % 100)
                redis.call('sadd', 'set', i)
                redis.call('hset', 'hash', i, -i)
                redis.call('zadd', 'zset', i % 9 / 4 - 1, 'm' .. i)
                redis.call('xadd', 'stream', i .. '-1', 'f', i, 'f', '')
              end
              redis.call('zadd', 'zset', '-inf', '', 'inf', 'last')
              redis.call('xadd', 'emptied', 'maxlen', 0, '7-7', 'f', 'v')
              redis.call('set', '', database)
            end""")
        moved = self.from_redis(*options)
        self.assertEqual((moved.returncode, moved.stderr), (0, ""))
        self.call("kvctl", "import", "-", given=moved.stdout.encode())

        kvd = ("redis-cli", "-u", f"redis://{self.resp.address}")
        commands = b"""dbsize
            get ""
            rpush list more
            lrange list 0 -1
            sadd set 7 0
            sort set
            hmget hash 1 17 4321 none
            zincrby zset 2 m3
            zrange zset 0 -1 withscores
            xrange stream - +
            xadd emptied 7-* f v
            """
        for database in ("0", "15"):
            self.assertEqual(*(self.call(*cli, "-n", database, "--csv", given=commands)
                               for cli in (kvd, self.redis)))

    def test_no_step_keeps_redis_busy_for_long(self):
        self.lua("for i = 1, 40 do redis.call('set', i, string.rep('x', 500000)) end "
                 "for i = 1, 200000 do redis.call('hset', 'many', i, i) end "
                 "redis.call('setrange', 'huge', 50000000, 'x')")
        self.call(*self.redis, "config", "resetstat")
        moved = self.from_redis()
        self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), (3, 40))
        # Times depend on the machine, so this counts what one script does on average.
        info = self.call(*self.redis, "info", "everything").decode()
        scripts, sent = (int(re.findall(name + r"(\d+)", info)[0])
                         for name in ("cmdstat_eval:calls=", "total_net_output_bytes:"))
        self.assertLess(sent, 22_000_000)
        self.assertLess(sent / scripts, 1 << 20)

    def test_what_is_left_out_of_redis_is_no_success(self):
        self.call(*self.redis, "xgroup", "create", "queue", "workers", "$", "mkstream")
        left_out = self.from_redis()
        self.assertEqual((left_out.returncode, len(left_out.stdout.splitlines())), (3, 1))
        self.assertRegex(left_out.stderr, '^left out the consumer groups of the stream "queue"')

        self.lua("redis.call('del', 'queue') redis.call('set', 'kvd-025eb52877d4:1:k', 1)"
                 "redis.call('sadd', 'set', 1, 2, 3, 4)"
                 "redis.call('set', 'marked\\27', '\\255\\0kvd:resp:hash\\1')"
                 "redis.call('set', 'long', string.rep('x', 101))"
                 "redis.call('hset', 'wide', 'f', string.rep('x', 76))"
                 "redis.call('hset', 'fits', 'f', string.rep('x', 75))")
        left_out = self.from_redis("--max-value-bytes", "100")
        self.assertEqual((left_out.returncode, len(left_out.stdout.splitlines())), (3, 1))
        self.assertCountEqual(re.findall(r'"(.*)"', left_out.stderr),
                              ["kvd-025eb52877d4:1:k", "set", "marked\\x1b", "long", "wide"])

        self.call(*self.redis, "config", "set", "requirepass", "secret")
        self.assertEqual(self.from_redis().returncode, 1)

    def test_the_password_is_asked_for_once(self):
        self.call(*self.redis, "set", "k", "v")
        self.call(*self.redis, "config", "set", "requirepass", "se cret")
        moved = self.from_redis("--askpass", given="se cret\n")
        self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), (0, 1), moved)
        self.assertEqual(self.from_redis("--askpass").returncode, 2)

    def test_a_user_with_few_commands_moves_what_it_may_read(self):
        self.lua("redis.call('set', 'k', 'v') redis.call('hset', 'h', 'f', 'v')")
        for rights, expected in (("+eval +scan +time +type +pttl +get", (3, 1)),
                                 ("+eval +scan +time +type +pttl +get +hscan", (0, 2)),
                                 ("+@read +eval +time +@connection", (0, 2))):
            self.call(*self.redis, *f"acl setuser mover reset on >pw ~* {rights}".split())
            moved = self.from_redis("--user", "mover", "--pass", "pw")
            self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), expected, moved)
            self.assertIn("other databases could not be looked at", moved.stderr)

    def test_options_that_would_mislead_redis_cli_are_refused(self):
        self.call(*self.redis, "set", "k", "v")
        for options in (("-n",), ("-n", ""), ("-n", "--only-this-database"), ("-a",), ("-r", "2")):
            refused = self.from_redis(*options)
            self.assertEqual((refused.returncode, refused.stdout), (2, ""), options)
            self.assertRegex(refused.stderr, f"^from-redis: {options[0]} ")

    def test_other_databases_are_named_and_never_taken_for_the_one_asked_for(self):
        self.call(*self.redis, "set", "zero", "0")
        self.call(*self.redis, "-n", "2", "set", "two", "2")
        for options, other in ((("-n", "0"), 2), (("-u", self.redis[2] + "/2"), 0)):
            left_out = self.from_redis(*options)
            self.assertEqual(left_out.returncode, 0)
            self.assertIn(base64.b64decode(json.loads(left_out.stdout)["key"]), (b"zero", b"two"))
            self.assertRegex(left_out.stderr, f"warning: the database {other}, which has 1 key,")
        self.assertEqual(self.from_redis("--only-this-database").returncode, 0)
        absent = self.from_redis("-n", "99")
        self.assertEqual((absent.returncode, absent.stdout), (1, ""))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
