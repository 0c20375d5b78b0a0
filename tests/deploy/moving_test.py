"""The commands of moving.md and import.md in deploy/manual, against a real etcd and Redis."""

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
from harness import ROOT, Cluster, Port, await_that
from harness.reference import find_valkey

KVD, KVCTL = (Path(argument) for argument in sys.argv[1:3])

ETCD = {b"app/text": "M\u00fcller\n".encode(), b"app/\xff": bytes(range(1, 256)), b"app/none": b""}
REDIS = {b"r:\n\xff": bytes(range(256)), b"r:none": b"", b"r:ends": b"7"}

EVERY_TYPE = """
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
    end"""

GROUPS = b"""xgroup create stream workers 0
    xgroup create stream "\\xff\\x00" 0
    xgroup create stream late $
    xgroup createconsumer stream workers idle
    xreadgroup group workers ann count 9 streams stream >
    xreadgroup group workers "" count 2500 streams stream >
    xreadgroup group "\\xff\\x00" ann count 6 streams stream >
    xack stream workers 4-1
    xclaim stream workers bob 0 7-1 idle 3600000 retrycount 5
    xtrim stream minid 3
    xgroup create unused workers $ mkstream
    """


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


class RedisCase(NodeCase):
    program = "redis-server"

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, HOME=str(self.folder),
                                          PATH=f"{ROOT}/deploy:{os.environ['PATH']}"))
        self.redis_ports = []
        self.redis = self.serve_redis()
        self.kvd = ("redis-cli", "-u", f"redis://{self.resp.address}")
        os.environ.update(REDIS_URL=self.redis[2], KVD_URL=self.kvd[2])

    def serve_redis(self, *options):
        self.redis_ports.append(port := Port())
        self.serve(self.program, "--bind", "127.0.0.1", "--port", str(port.number), "--save", "",
                   "--enable-debug-command", "yes", *options)
        cli = ("redis-cli", "-u", f"redis://{port.address}")
        self.await_answer(*cli, "ping")
        return cli

    def follow(self, heading, page="moving.md"):
        self.call(ROOT / "deploy/copy-manual", "kvd", self.folder)
        text = (self.folder / "manual" / page).read_text(encoding="utf-8")
        commands = readme.commands_of(text.split(f"\n## {heading}\n")[1].split("\n## ")[0])
        self.assertTrue(commands)
        self.assertIsNone(readme.run(commands, self.folder))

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


class MovingTest(RedisCase):
    def test_every_key_arrives_with_its_bytes_and_its_end(self):
        self.serve_etcd()
        for key, value in ETCD.items():
            self.call("etcdctl", "put", key, value)
        lease = self.call("etcdctl", "lease", "grant", "3600").split()[1]
        self.call("etcdctl", "put", "lock", "holder", "--lease", lease)
        for key, value in REDIS.items():
            self.call(*self.redis, "-x", "set", key, given=value)
        self.call(*self.redis, "pexpireat", "r:ends", "4102444800000")
        self.call(*self.redis, "expire", "r:none", "9000000000")  # Beyond what kvd takes.
        many = {b"many:%d" % i: b"v" for i in range(1000)}  # Several pages.
        self.call(*self.redis, "mset", *(word for pair in many.items() for word in pair))

        self.follow("From Redis through a file")
        self.call("kvd-redis-copy", "--compare", self.redis[2], self.kvd[2])
        self.follow("From etcd", "import.md")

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

        for key in ("small", "large"):
            ours, theirs = (self.call(*cli, "--csv", "hgetall", key).strip().split(b",")
                            for cli in (self.kvd, self.redis))
            self.assertEqual(*(sorted(zip(words[0::2], words[1::2])) for words in (ours, theirs)))
        self.assertAlmostEqual(int(self.call(*self.kvd, "pexpiretime", "small")), 4102444800000,
                               delta=60_000)

    def test_every_type_and_database_arrives_and_can_be_changed(self):
        self.move_every_type()

    def test_collections_above_one_value_arrive_in_pages(self):
        self.move_every_type("--large-collections", "--max-value-bytes", "8192")

    def move_every_type(self, *options):
        self.lua(EVERY_TYPE)
        moved = self.from_redis(*options)
        self.assertEqual((moved.returncode, moved.stderr), (0, ""))
        self.call("kvctl", "import", "-", given=moved.stdout.encode())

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
                               for cli in (self.kvd, self.redis)))

    def test_long_members_that_differ_at_their_end_leave_the_root_small(self):
        self.lua("for i = 1, 5 do redis.call('zadd', 'z', 0, string.rep('m', 8100) .. i) end")
        moved = self.from_redis("--large-collections", "--max-value-bytes", "8192")
        self.assertEqual((moved.returncode, moved.stderr), (0, ""))
        self.call("kvctl", "import", "-", given=moved.stdout.encode())
        commands = b"zadd z 0 a\nzrange z 0 -1\n" + b"zpopmax z\n" * 7
        self.assertEqual(*(self.call(*cli, given=commands) for cli in (self.kvd, self.redis)))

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
        left_out = self.from_redis("--max-value-bytes=80")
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
        self.assertRegex(left_out.stderr, '"long".* use kvd-redis-copy')

        self.call(*self.redis, "config", "set", "requirepass", "secret")
        self.assertEqual(self.from_redis().returncode, 1)

    def test_a_table_is_imported_and_exported(self):
        self.follow("From and to files", "import.md")

    def test_a_dump_arrives(self):
        self.call(*self.redis, given=b"set k dumped\nsave\nset k later\n")
        self.follow("From a dump.rdb")
        self.assertEqual(self.call("kvctl", "get", "k"), b"dumped")

    def test_functions_are_named_and_hyperloglogs_are_moved(self):
        self.call(*self.redis, given=b"""pfadd visitors ann
            set text "HYLL is how this text begins"
            function load "#!lua name=billing\\nredis.register_function('f', function() end)"
            """)
        moved = self.from_redis()
        self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), (3, 2))
        self.assertEqual(re.findall(r'"(.*)"', moved.stderr), ["billing"])
        self.assertEqual(self.from_redis("-n", "1").returncode, 0)

    def test_one_shard_is_not_taken_for_a_whole_cluster(self):
        bus = Port()
        self.redis = self.serve_redis("--cluster-enabled", "yes", "--cluster-port", str(bus.number))
        for rights in ("+info", "-info"):
            self.call(*self.redis, "acl", "setuser", "default", rights)
            for options, code in (((), 0), (("-c",), 3)):
                moved = self.from_redis(*options)
                self.assertEqual(moved.returncode, code, moved)
                self.assertIn("for each primary", moved.stderr)

    def test_a_key_that_changes_between_two_steps_is_named(self):
        self.lua("for i = 1, 9000 do redis.call('rpush', 'jobs', i) redis.call('rpush', 'log', i) "
                 "redis.call('hset', 'counts', i, 0) redis.call('sadd', 'quiet', i) end")
        real, wrapper = shutil.which("redis-cli"), self.folder / "redis-cli"
        wrapper.write_text(f"""#!/bin/sh
            printf '%s\\n' 'lpop jobs' "rpush jobs $$" 'rpush log x' 'hincrby counts 1 1' |
              {real} -u $REDIS_URL >/dev/null
            exec {real} "$@"
            """)
        wrapper.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"):
            moved = self.from_redis()
        self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), (3, 3))
        self.assertCountEqual(re.findall(r'(left out|warning):? the key "(.*)"', moved.stderr),
                              [("left out", "jobs"), ("warning", "log"), ("warning", "counts")])
        self.assertIn("Redis was written to", moved.stderr)

    def test_a_write_during_the_run_is_no_success_unless_writes_are_ignored(self):
        real, wrapper = shutil.which("redis-cli"), self.folder / "redis-cli"
        wrapper.write_text(f'#!/bin/sh\n{real} -u $REDIS_URL incr n >/dev/null\nexec {real} "$@"\n')
        wrapper.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"):
            moved = self.from_redis()
            self.assertEqual(moved.returncode, 3, moved)
            self.assertIn("--ignore-writes", moved.stderr)
            self.assertEqual(self.from_redis("--ignore-writes").returncode, 0)

    def test_a_replica_without_its_master_is_refused(self):
        nobody = Port()
        self.call(*self.redis, "replicaof", "127.0.0.1", str(nobody.number))
        refused = self.from_redis()
        self.assertEqual((refused.returncode, refused.stdout), (1, ""), refused)

    def test_a_cursor_never_passes_to_another_server(self):
        other, wrapper = self.serve_redis(), self.folder / "redis-cli"
        for cli in (self.redis, other):
            self.call(*cli, "debug", "populate", "2000")
        balanced, failed_over = "% 2", "> 2"
        for rights, is_other, code in (("+info", balanced, 0), ("-info", balanced, 0),
                                       ("+info", failed_over, 1)):
            for cli in (self.redis, other):
                self.call(*cli, "acl", "setuser", "default", rights)
            (self.folder / "calls").write_text("")
            wrapper.write_text(f"""#!/bin/sh
                url=$2; shift 2; echo >>~/calls
                [ $(($(wc -l <~/calls) / 2 {is_other})) = 0 ] || url={other[2]}
                exec {shutil.which("redis-cli")} -u $url "$@"
                """)
            wrapper.chmod(0o755)
            with mock.patch.dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"):
                moved = self.from_redis("--only-this-database")
            self.assertEqual(moved.returncode, code, moved.stderr)
            self.assertEqual(len(set(moved.stdout.splitlines())) == 2000, code == 0)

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
            moved = self.from_redis("--user", "mover", "--pass", "pw", "--only-this-database")
            self.assertEqual((moved.returncode, len(moved.stdout.splitlines())), expected, moved)
            moved = self.from_redis("--user", "mover", "--pass", "pw")
            self.assertEqual(moved.returncode, 3, moved)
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


class WayBackTest(RedisCase):
    @classmethod
    def setUpClass(cls):
        cls.program = find_valkey()

    def setUp(self):
        super().setUp()
        self.target = self.serve_redis()
        os.environ.update(NEW_REDIS_URL=self.target[2])

    def to_redis(self, code, *arguments):
        ended = subprocess.run(("kvd-redis-copy", *arguments), capture_output=True, text=True)
        self.assertEqual(ended.returncode, code, ended)
        self.assertNotIn("Traceback", ended.stderr)
        return ended.stdout + ended.stderr

    def go_there_and_back(self, *options):
        moved = self.from_redis(*options)
        self.assertEqual((moved.returncode, moved.stderr), (0, ""))
        self.call("kvctl", "import", "-", given=moved.stdout.encode())
        self.follow("Back to Redis or Valkey")
        self.to_redis(0, "--compare", self.redis[2], self.target[2])
        before, after = (self.call(*cli, "debug", "digest") for cli in (self.redis, self.target))
        self.assertRegex(before, b"^[0-9a-f]{40}")
        self.assertEqual(before, after)

    def test_a_round_trip_is_equal(self):
        self.lua(EVERY_TYPE)
        self.lua("for i = 1, 1200 do redis.call('set', '\\255\\r\\n' .. i, i, 'ex', 9000 + i) end "
                 "for i = 1, 5 do redis.call('rpush', 'list', string.rep(i, 900000)) end "
                 "redis.call('zadd', 'zset', '0.1', 'inexact', '1e300', 'vast')"
                 "redis.call('pexpireat', 'hash', '4102444800000')")
        self.go_there_and_back("--large-collections")
        self.assertEqual(*(self.call(*cli, "pexpiretime", "hash")
                           for cli in (self.kvd, self.target)))

    def test_consumer_groups_go_on_after_a_round_trip(self):
        self.lua(EVERY_TYPE)
        self.call(*self.redis, given=GROUPS + b"select 15\n" + GROUPS + b"xdel stream 5-1 20-1\n")
        self.lua("redis.call('copy', 'stream', 'only pending')"
                 "redis.call('xtrim', 'only pending', 'maxlen', 0)")
        self.go_there_and_back("--large-collections", "--max-value-bytes", "8192")
        work = b"""xpending stream workers
            xreadgroup group workers ann streams stream 0
            xclaim stream workers cy 3000000 6-1 7-1 8-1
            xreadgroup group workers cy count 2 streams stream >
            xack stream workers 1-1 4-1 5-1 7-1
            xgroup delconsumer stream workers ""
            xgroup createconsumer stream workers idle
            xgroup create stream new 0
            xpending stream new
            xpending stream "\\xff\\x00"
            xpending stream workers
            """
        for database in ("0", "15"):
            expected, *others = (self.call(*cli, "-n", database, "--csv", given=work)
                                 for cli in (self.redis, self.kvd, self.target))
            self.assertEqual(others, [expected, expected])

    def test_the_comparison_finds_each_kind_of_difference(self):
        stream = ("xadd K 1 f v\nxadd K 2 f v\nxgroup create K g 0\n"
                  "xreadgroup group g c streams K >")
        cases = [("set K 1", change) for change in
                 ("del K", "set K 2", "expire K 900", "del K\nsadd K 1")]
        cases += [(stream, change) for change in
                  ("xdel K 1", "xsetid K 3", "xgroup setid K g 1", "xgroup createconsumer K g d",
                   "xack K g 2", "xclaim K g c 0 2")]
        cases += [("set K 1 ex 900", "expire K 800"), ("hset K f 1", "hset K f 2"),
                  ("hset K f 1", "hset K g 1"), ("sadd K 1 2", "srem K 1\nsadd K 3"),
                  ("zadd K 1 m", "zadd K 1.0000000001 m"), ("rpush K" + " x" * 99, "lset K -1 y"),
                  ("ping", "select 9\nset K 1")]
        fill, change = ("".join(text.replace("K", f"k{i}") + "\n" for i, text in enumerate(texts))
                        for texts in zip(*cases))
        self.call(*self.redis, given=f"set same 1\n{fill}".encode())
        self.to_redis(0, self.redis[2], self.target[2])
        self.call(*self.target, given=change.encode())
        said = self.to_redis(3, "--compare", self.redis[2], self.target[2])
        self.assertCountEqual(re.findall(r'the key "(\w+)"', said),
                              [f"k{i}" for i in range(len(cases))])

    def test_the_keys_of_a_target_are_never_overwritten(self):
        self.call(*self.kvd, given=b"set k zero\nselect 3\nset k ours\n")
        self.call(*self.target, "-n", "3", "set", "k", "theirs")
        self.assertIn("has keys in database 3", self.to_redis(1, self.kvd[2], self.target[2]))
        self.to_redis(1, self.kvd[2] + "/3", self.target[2] + "/16")
        self.to_redis(2, self.kvd[2] + "/3", self.target[2])
        self.to_redis(2, self.kvd[2], "")
        self.to_redis(0, self.kvd[2] + "/3", self.target[2] + "/4")
        found = [self.call(*self.target, "-n", number, "get", "k") for number in "034"]
        self.assertEqual(found, [b"\n", b"theirs\n", b"ours\n"])

    def test_a_target_that_runs_out_of_memory_is_no_success(self):
        self.call(*self.kvd, given=b"".join(b"setrange %d 200000 x\n" % i for i in range(30)))
        for policy in ("noeviction", "allkeys-lru"):
            small = self.serve_redis("--maxmemory", "4mb", "--maxmemory-policy", policy)
            self.assertIn("raise its maxmemory. The copy is incomplete",
                          self.to_redis(1, self.kvd[2], small[2]))

    def test_a_password_comes_from_the_url_or_the_environment(self):
        self.call(*self.target, "config", "set", "requirepass", "se@cret")
        self.assertIn("NOAUTH", self.to_redis(1, self.kvd[2], self.target[2]))
        self.to_redis(0, self.kvd[2], self.target[2].replace("//", "//:se%40cret@"))
        with mock.patch.dict(os.environ, TARGET_PASSWORD="se@cret"):
            self.to_redis(0, self.kvd[2], self.target[2])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
