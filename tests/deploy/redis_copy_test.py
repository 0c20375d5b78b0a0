"""kvd-redis-copy as it is installed, between a node and real servers.

Usage: redis_copy_test.py ARCHIVE|BUILD_FOLDER [TEST...]
OLD_REDIS_BIN replaces Redis 6.2. MEMORY_KEYS and COST_KEYS are the numbers of keys of the tests of
memory and of round trips, which print their figures. COPY_BIN lets them measure another version.
"""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from typing import NamedTuple
from unittest import mock

from harness import PATIENCE, ROOT, Client, Cluster, Error, Port, answers, await_that, encode
from harness.reference import find_valkey

MIB = 1 << 20

# Runs the tool. Its own peak is in /proc, because getrusage() begins with that of the parent.
MEASURE = r"""
import re, runpy, socket, sys, time
sends, sendall = [0], socket.socket.sendall
def counted(*arguments):
    sends[0] += 1
    sendall(*arguments)
socket.socket.sendall = counted
try:
    runpy.run_path(sys.argv.pop(1), run_name="__main__")
finally:
    peak = re.search(r"VmHWM:\s*(\d+)", open("/proc/self/status").read())[1]
    print(sends[0], round(time.process_time() * 1000), peak)
"""


class Cost(NamedTuple):
    round_trips: int
    cpu_ms: int
    peak_kib: int


def install(origin, folder):
    """Returns the prefix."""
    if origin.is_file():
        subprocess.run(["tar", "-xf", origin, "-C", folder], check=True)
        return next(folder.iterdir())
    subprocess.run(["cmake", "--install", origin, "--component", "programs", "--prefix", folder],
                   check=True, stdout=subprocess.DEVNULL)
    subprocess.run([ROOT / "deploy/copy-manual", "kvd", folder / "share/doc/kvd"], check=True)
    return folder


def find_old_redis():
    if "OLD_REDIS_BIN" in os.environ:
        return os.environ["OLD_REDIS_BIN"]
    program = ROOT / "build/contestants/redis-6.2/bin/redis-server"
    if not program.exists():
        if not shutil.which("micromamba"):
            raise unittest.SkipTest("Redis 6.2 needs micromamba, or OLD_REDIS_BIN")
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", program.parents[1],
                        "--channel", "conda-forge", "redis-server=6.2"], check=True)
    return program


def setUpModule():
    folder = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    Case.prefix, Case.valkey = install(Path(sys.argv[1]), folder), find_valkey()
    os.environ["PATH"] = f"{Case.prefix}/bin:{os.environ['PATH']}"
    cluster, Case.port = Cluster(folder, ("n1",), "demo", 16), Port()
    Case.endpoints = cluster.endpoints()
    unittest.addModuleCleanup(cluster.end)
    with mock.patch.dict(os.environ, KVD_RESP_LISTEN=Case.port.address):
        cluster.start("n1", Case.prefix / "bin/kvd")
    await_that("the node is ready", lambda: subprocess.call(
        ["kvctl", "--endpoints", cluster.endpoints(), "wait", "--ready"]) == 0)


class Store(Client):
    def __init__(self, port):
        await_that("the server answers", lambda: answers(port.address))
        super().__init__(port.address)
        self.port, self.url = port, f"redis://{port.address}"

    def must(self, *commands):
        replies = self.pipeline(*(c.split() if isinstance(c, str) else c for c in commands))
        assert not (errors := [reply for reply in replies if isinstance(reply, Error)]), errors
        return replies

    def add_strings(self, count):
        self.must(("eval", f"for i = 1, {count} do redis.call('set', 'key:' .. i, i) end", 0))

    def add_every_type(self, tag):
        """Each collection is larger than a value may be."""
        words = [b"\xff\r\n%0900d" % i for i in range(1300)]
        pairs = [each for pair in enumerate(words) for each in pair]
        self.must(("rpush", f"{tag}list", *words), ("sadd", f"{tag}set", *words),
                  ("hset", f"{tag}hash", *pairs), ("zadd", f"{tag}zset", *pairs, "-inf", ""),
                  *(("xadd", f"{tag}log", f"1-{i}", "f", word) for i, word in enumerate(words)),
                  f"xgroup create {tag}log g 0",
                  f"xreadgroup group g c count 50 streams {tag}log >",
                  f"xdel {tag}log 1-7", f"xadd {tag}empty maxlen 0 7-7 f v", f"pfadd {tag}hll a b",
                  f"pexpireat {tag}hash 4102444800000", f"set {tag}far 1 ex 9000000000")

    def contents(self, tag):
        *ordered, members, fields = self.must(
            f"lrange {tag}list 0 -1", f"zrange {tag}zset 0 -1 withscores", f"xrange {tag}log - +",
            f"xpending {tag}log g", f"type {tag}empty", f"get {tag}hll", f"get {tag}far",
            f"smembers {tag}set", f"hgetall {tag}hash")
        return ordered, set(members), dict(zip(fields[0::2], fields[1::2]))


def as_resp(reply):
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(map(as_resp, reply))
    if isinstance(reply, Error):
        return f"-{reply.line}\r\n".encode()
    if isinstance(reply, int):
        return b":%d\r\n" % reply
    return b"$-1\r\n" if reply is None else encode(reply).removeprefix(b"*1\r\n")


class Proxy:
    """Passes the commands of its first client to `store`, but the nth `command` to `divert`.
    With `is_lasting`, all later ones go there too."""

    def __init__(self, store, command, nth, divert, is_lasting=False):
        self.is_lasting = is_lasting
        self.store, self.command, self.left, self.divert = Store(store.port), command, nth, divert
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"redis://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        with self.listener.accept()[0] as peer, contextlib.suppress(OSError):
            self.listener.close()
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            lines = peer.makefile("rb")
            for head in lines:
                words = [lines.read(int(next(lines)[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                self.left -= words[0] == self.command
                is_due = words[0] == self.command and (
                    self.left <= 0 if self.is_lasting else self.left == 0)
                peer.sendall(as_resp(is_due and self.divert(self) or self.store(*words)))


class Case(unittest.TestCase):
    def setUp(self):
        self.kvd = self.enterContext(Store(self.port))
        self.kvd.must("flushall")

    def serve(self, *options, program=None):
        port, folder = Port(), self.enterContext(tempfile.TemporaryDirectory())
        server = self.enterContext(subprocess.Popen(
            [program or self.valkey, "--bind", "127.0.0.1", "--port", str(port.number),
             "--save", "", *options], cwd=folder, stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        return self.enterContext(Store(port))

    def copy(self, code, source, target, *options):
        ended = subprocess.run(["kvd-redis-copy", *options, source.url, target.url],
                               capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(ended.returncode, code, ended)
        self.assertNotIn("Traceback", ended.stderr)
        return ended.stdout + ended.stderr

    def cost_of_copy(self, source, target):
        tool = os.environ.get("COPY_BIN", self.prefix / "bin/kvd-redis-copy")
        said = subprocess.check_output([sys.executable, "-c", MEASURE, tool, source.url,
                                        target.url])
        print(f"{source('dbsize')} keys:", cost := Cost(*map(int, said.split()[-3:])))
        return cost


class RecipeTest(Case):
    def follow_first_recipe(self, source, *tags_at):
        for tag, store in tags_at:
            store.add_every_type(tag)
        page = (self.prefix / "share/doc/kvd/manual/moving.md").read_text(encoding="utf-8")
        subprocess.run(["sh", "-ec", re.search("```sh\n([^`]*)", page)[1]], check=True, cwd="/",
                       env=os.environ | {"REDIS_URL": source.url, "KVD_URL": self.kvd.url})
        for tag, store in tags_at:
            self.assertTrue(self.kvd.contents(tag) == store.contents(tag), tag)
            self.assertAlmostEqual(self.kvd("pexpiretime", f"{tag}hash"), 4102444800000, delta=2000)

    def go_there_and_back(self, program):
        source, back = self.serve(program=program), self.serve(program=program)
        source.must("select 15", ("set", "", "last"), "select 0")
        self.follow_first_recipe(source, ("", source))
        self.copy(0, self.kvd, back)
        self.assertTrue(back.contents("") == source.contents(""))
        source.must("pfcount hll")
        self.copy(0, source, back, "--compare")
        source.must("pfadd hll c")
        self.assertIn("different: 1", self.copy(3, source, back, "--compare"))

    def test_redis_6_moves_in_and_back(self):
        self.go_there_and_back(find_old_redis())

    def test_valkey_moves_in_and_back(self):
        self.go_there_and_back(self.valkey)

    def test_values_of_32_mib_move_in_and_back(self):
        source, back, text = self.serve(), self.serve(), os.urandom(32 * MIB)
        element = text[:-1024]
        source.must(("set", "text", text), ("hset", "hash", "large", element, "small", 1),
                    ("rpush", "list", "first", text[:9 * MIB], text[:2 * MIB], "last"),
                    ("xadd", "log", 1, "f", element))
        self.assertLess(self.cost_of_copy(source, self.kvd).peak_kib, 256 * 1024)
        self.copy(0, self.kvd, back)
        for read in ("get text", "hmget hash large small", "lrange list 0 -1", "xrange log - +"):
            self.assertTrue(back.must(read) == source.must(read), read)

    def test_all_shards_move_unless_slots_are_missing_or_moving(self):
        buses = [Port() for _ in range(3)]
        shards = [self.serve("--cluster-enabled", "yes", "--cluster-port", str(bus.number))
                  for bus in buses]
        for shard, slots in zip(shards, ("0 5000", "5001 10000", "10001 16383")):
            shard.must(f"cluster addslotsrange {slots}")
        self.assertIn("no shard for 11383", self.copy(1, shards[0], self.kvd))
        for at, (shard, bus) in enumerate(zip(shards, buses)):
            shards[at - 1].must(f"cluster meet 127.0.0.1 {shard.port.number} {bus.number}")
        await_that("the cluster is up",
                   lambda: all(b"state:ok" in shard("cluster", "info") for shard in shards))
        for shard in shards:  # Each refuses the keys of the others.
            shard.pipeline(*(("set", name % i, i) for i in range(20)
                             for name in ("%d", "{}{%d}", "a{%d", "}{{%d}}")))
        self.follow_first_recipe(shards[1], *zip(("{b}", "{c}", "{a}"), shards))
        self.assertEqual(self.kvd("dbsize"), sum(shard("dbsize") for shard in shards))

        self.kvd.must("flushall", "set extra 1")
        self.assertIn('"extra" of database 0 is only in the target',
                      self.copy(3, shards[0], self.kvd, "--compare"))
        move = "cluster", "setslot", 16000, "migrating", shards[0]("cluster", "myid")
        late = Proxy(self.kvd, b"TYPE", 1, lambda _: shards[2].must(move).clear())
        for target in (late, self.kvd):
            self.assertIn("slots are moving", self.copy(1, shards[0], target, "--compare"))

    def test_a_cluster_with_tls_moves_although_it_announces_addresses(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cert, key, secure, bus = folder / "cert.pem", folder / "key.pem", Port(), Port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=r",
                        "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", cert],
                       check=True, capture_output=True)
        shard = self.serve(
            "--tls-port", str(secure.number), "--tls-cert-file", cert, "--tls-key-file", key,
            "--tls-ca-cert-file", cert, "--tls-auth-clients", "no", "--tls-cluster", "yes",
            "--cluster-enabled", "yes", "--cluster-port", str(bus.number),
            "--cluster-announce-ip", "127.0.0.1", program="redis-server")
        shard.must("cluster addslotsrange 0 16383")
        await_that("the cluster is up", lambda: shard("set", "k", "v") == "OK")
        shard.url, trust = f"rediss://localhost:{secure.number}", ("--source-cacert", cert)
        self.copy(0, shard, self.kvd, *trust)
        self.assertEqual(self.kvd("get", "k"), b"v")
        shard.url = f"rediss://{secure.address}"
        for code, names in ((1, ()), (1, ("other",)), (0, ("other", "localhost"))):
            said = self.copy(code, shard, self.kvd, "--compare", *trust,
                             *(f"--source-tls-name={name}" for name in names))
            self.assertEqual("--source-tls-name" in said, code == 1)
        self.assertIn("cannot connect", self.copy(1, shard, self.kvd, *trust, "--source-tls-name="))

    def test_a_server_without_hello_time_or_info_moves_in_and_back(self):
        for lacking in (("HELLO", "TIME"), ("HELLO", "TIME", "INFO", "MEMORY")):
            options = [word for name in lacking for word in ("--rename-command", name, "")]
            source, back = self.serve(*options), self.serve(*options)
            self.kvd.must("flushall")
            self.follow_first_recipe(source, ("", source))
            self.copy(0, self.kvd, back)
            self.assertTrue(back.contents("") == source.contents(""))
            self.assertAlmostEqual(back("pexpiretime", "hash"), 4102444800000, delta=4000)

    def test_a_server_without_users_gets_only_the_password(self):
        source = self.serve()
        source.must("set k v")
        proxy = Proxy(source, b"AUTH", 1, lambda _: Error("ERR wrong number of arguments"))
        source.must("config set requirepass secret")
        with mock.patch.dict(os.environ, SOURCE_PASSWORD="secret"):
            self.copy(0, proxy, self.kvd)
        self.assertEqual(proxy.left, -1)


class CostTest(Case):
    def test_hashes_and_strings_share_round_trips(self):
        source, keys = self.serve(), int(os.environ.get("COST_KEYS", 5000))
        source.must(("eval", f"""for i = 1, {keys // 2} do
            redis.call('set', 'text:' .. i, string.rep('x', 100))
            redis.call('hset', 'hash:' .. i, 'id', i, 'name', 'n' .. i, 'mail', i .. '@example.org',
                       'age', i % 90, 'plan', 'free') end""", 0))
        self.assertLess(self.cost_of_copy(source, self.kvd).round_trips, 100 + keys / 25)

    def test_collections_of_every_type_share_round_trips(self):
        source = self.serve()
        source.must(("eval", """for key = 1, 200 do for i = 1, 20 do
            redis.call('rpush', 'list' .. key, i) redis.call('sadd', 'set' .. key, 'm' .. i)
            redis.call('zadd', 'zset' .. key, i / 10, i) redis.call('hset', 'hash' .. key, i, i)
            redis.call('xadd', 'log' .. key, i, 'f', i) end end""", 0))
        source("hexpire", "hash1", 9000, "fields", 1, "1")
        source.must("rename hash1 other", "move other 1")  # All hashes must now be asked.
        source.url, self.kvd.url = source.url + "/0", self.kvd.url + "/0"
        self.assertLess(self.cost_of_copy(source, self.kvd).round_trips, 150)

    def test_values_of_32_mib_move_one_at_a_time(self):
        source, target, large = self.serve(), self.serve(), os.urandom(32 * MIB)
        source.must(("set", "text", large), ("hset", "hash", "a", large, "b", ""))
        self.assertLess(self.cost_of_copy(source, target).peak_kib, 150 * 1024)
        self.assertTrue(target("get", "text") == large == target("hget", "hash", "a"))

    def test_a_page_that_is_larger_than_estimated_is_not_kept(self):
        source, target = self.serve(), self.serve()
        # Redis estimates the size of a list from its first elements.
        source.must(("rpush", "chat", *(b"%01000d" % i for i in range(200)), *[bytes(MIB)] * 64))
        self.assertLess(self.cost_of_copy(source, target).peak_kib, 64 * 1024)
        self.assertEqual(target("llen", "chat"), 264)

    def test_the_source_buffers_only_a_part_of_a_batch(self):
        source = self.serve("--client-output-buffer-limit", "normal", "16mb", "0", "0")
        source.must(*(f"setrange {key} 700000 x" for key in range(100)))
        self.copy(0, source, self.serve())


class MemoryTest(Case):
    def peak_kib(self, keys):
        source = self.serve()
        source.add_strings(keys)
        self.kvd.must("flushall")
        return self.cost_of_copy(source, self.kvd).peak_kib

    def test_memory_does_not_grow_with_the_keys(self):
        keys = int(os.environ.get("MEMORY_KEYS", 50_000))
        self.assertGreater(self.peak_kib(keys // 10) + 1024, self.peak_kib(keys))


class FaultTest(Case):
    def test_what_kvd_cannot_take_is_named_and_leaves_nothing(self):
        source, large = self.serve(), bytes(33 * MIB)
        bad = [("set", "k" * 5000, 1), ("set", "kvd-025eb52877d4:1:k", 1), ("set", "large", large),
               ("setrange", "huge", 65 * MIB, 1), ("sadd", "member", large[:2 * MIB]),
               ("set", "marked", b"\xff\0kvd:resp:hash\1"), ("rpush", "half", *range(99), large, 1)]
        source.must(*bad, ("sadd", "wide", *(b"%0900000d" % i for i in range(10))), "hset h f v")
        expiring = source("hexpire", "h", 9000, "fields", 1, "f") == [1]
        source.add_strings(100)
        said = self.copy(3, source, self.kvd)
        self.assertCountEqual(re.findall('left out the key "(.*?)"', said),
                              [command[1][:100] for command in bad] + ["h"] * expiring)
        self.assertEqual(self.kvd.must("dbsize", "scard wide"), [102 - expiring, 10])

    def test_a_request_that_would_end_the_connection_is_named(self):
        source, target = self.serve(), self.serve("--proto-max-bulk-len", "10mb")
        source.must(f"setrange fits {9 * MIB} x", f"setrange exceeds {11 * MIB} x", "set k v")
        self.assertRegex(self.copy(3, source, target), '"exceeds".* takes no request of')
        self.assertCountEqual(target("keys", "*"), [b"fits", b"k"])

    def test_a_request_moves_if_each_of_its_strings_fits(self):
        source, target = self.serve(), self.serve("--proto-max-bulk-len", "8mb")
        source.must(f"setrange exact {8 * MIB - 1} x",
                    ("xadd", "log", 1, "a", bytes(5 * MIB), "b", bytes(5 * MIB)),
                    "select 1", f"setrange exceeds {8 * MIB} x")
        self.assertEqual(re.findall('left out the key "(.*?)"', self.copy(3, source, target)),
                         ["exceeds"])
        self.assertCountEqual(target("keys", "*"), [b"exact", b"log"])

    def test_a_stream_moves_although_its_summary_is_too_large_for_kvd(self):
        self.kvd.must(*(("xadd", "log", i, "f", bytes(MIB // 2)) for i in (1, 2, 3)),
                      "xgroup create log g 2")
        refusing = Proxy(self.kvd, b"XINFO", 1, lambda _: Error("ERR the reply is too large"))
        target = self.serve()
        self.copy(0, self.kvd, target)
        self.copy(0, refusing, target, "--compare")

    def test_a_field_that_would_lose_its_expiry_is_named(self):
        source = self.serve()
        source.must("hset h stays 1 ends 2")
        if source("hexpire", "h", 9000, "fields", 1, "ends") != [1]:
            self.skipTest("this server has no expiry of fields")
        for rights in ("+info", "-info"):
            source.must(f"acl setuser default {rights}")
            self.assertRegex(self.copy(3, source, self.kvd), 'left out the key "h".*: "ends";')
        source.must("acl setuser default -hpttl")
        self.assertIn('"h" may lose an expiry time', self.copy(1, source, self.kvd))

    def test_a_hash_is_not_copied_if_the_rules_hide_whether_its_fields_expire(self):
        source = self.serve()
        source.must("hset h f 1")
        for code, error in ((1, "NOPERM no permissions"), (0, "ERR unsupported command")):
            proxy = Proxy(source, b"HPTTL", 1, lambda _: Error(error), is_lasting=True)
            source.must("acl setuser default -info")
            self.copy(code, proxy, self.kvd)

    def test_a_write_to_the_source_is_no_success_unless_writes_are_ignored(self):
        source, target = self.serve(), self.serve()
        for store in (source, self.kvd):
            store.must("set k v")
            target.must("flushall")
            self.assertNotIn("warning", self.copy(0, store, target))
        for store, commands, is_write in (
                (source, ["get k", "publish news 1", "del", "save"], False),
                (source, ["set k v"], True), (source, ["set k v", "save"], True),
                (self.kvd, ["publish news 1"], False)):
            for code, options in ((3 if is_write else 0, ()), (0, ("--ignore-writes",))):
                late = Proxy(target, b"GET", 1,
                             lambda _: store.pipeline(*map(str.split, commands)).clear())
                said = self.copy(code, store, late, "--compare", *options)
                self.assertEqual("--ignore-writes" in said, code == 3)
        source.must("acl setuser default -info")
        self.assertIn("does not tell", self.copy(0, source, target, "--compare"))

    def test_a_consumer_that_works_after_its_stream_was_compared_is_a_writer(self):
        for store in (self.serve(), self.kvd):
            store.must("xadd log 1 f v", "xgroup create log g 0", "xgroup createconsumer log g c",
                       "select 1", "set later v", "select 0")
            for command in ("xreadgroup group g c streams log >", "xack log g 1"):
                target = self.serve()
                self.copy(0, store, target)
                late = Proxy(target, b"GET", 1, lambda _: store.must(command).clear())
                said = self.copy(3, store, late, "--compare")
                self.assertIn("different: 0", said)

    def test_a_write_by_any_client_of_kvd_is_no_success(self):
        target, listener = self.serve(), self.enterContext(Store(self.port))
        self.kvd.must("set k v")
        self.copy(0, self.kvd, target)
        listener("psubscribe", "__keyevent@*__:set")

        def write(_):
            subprocess.run(["kvctl", "--endpoints", self.endpoints, "put", "k", "v"], check=True)
            listener.read()
        self.assertIn("may not hold",
                      self.copy(3, self.kvd, Proxy(target, b"GET", 1, write), "--compare"))

    def test_a_copy_within_one_server_is_no_write_to_the_source(self):
        for store in (self.serve(), self.kvd):
            store.must("set k v")
            source, target = (mock.Mock(url=f"{store.url}/{number}") for number in (0, 1))
            self.assertNotIn("warning", self.copy(0, source, target))

    def test_progress_is_shown(self):
        source = self.serve()
        source.add_strings(1000)
        said = self.copy(0, source, self.kvd, "--progress-every", "0")
        for verb in ("copied", "compared"):
            self.assertRegex(said, rf"{verb} \d+ keys of about 1000; \d+ s left")

    def interrupt_at(self, command, source):
        """Sends Ctrl-C while the tool waits for that command's reply, and returns its words."""
        is_waiting, has_ended = threading.Event(), threading.Event()
        self.addCleanup(has_ended.set)
        proxy = Proxy(self.kvd, command, 1,
                      lambda _: is_waiting.set() or has_ended.wait() and Error("ERR too late"))
        with subprocess.Popen(["kvd-redis-copy", source.url, proxy.url], text=True,
                              stderr=subprocess.PIPE) as tool:
            self.assertTrue(is_waiting.wait(PATIENCE))
            tool.send_signal(signal.SIGINT)
            said = tool.communicate(timeout=PATIENCE)[1]
        self.assertEqual(tool.returncode, -signal.SIGINT)
        return said

    def test_an_interrupted_or_repeated_copy_says_how_to_go_on(self):
        source, flush = self.serve(), "run FLUSHDB in database 0 of the target"
        source.must("set k v ex 9000")
        self.assertIn("Nothing was written", self.interrupt_at(b"SCAN", source))
        self.assertIn(flush, self.interrupt_at(b"PEXPIREAT", source))
        self.assertIn(flush, self.copy(1, source, self.kvd))
        self.kvd.must("flushdb")
        self.assertIn("again with --compare", self.interrupt_at(b"GET", source))
        self.copy(0, source, self.kvd, "--compare")

    def test_keys_that_rules_deny_are_named(self):
        source, target = self.serve(), self.serve()
        source.must("mset a 1 b 2 c 3",
                    "acl setuser default resetkeys ~a ~b -@all +@read +@connection +time +info")
        target.must("acl setuser default resetkeys ~a ~c")
        self.assertIn("keys left out: 2", self.copy(3, source, target))
        self.assertEqual(target("keys", "*"), [b"a"])

    def test_a_refused_write_is_neither_lost_nor_doubled(self):
        source = self.serve()
        source.must(("rpush", "jobs", *range(2500)))  # Three pages.
        for nth, error in ((2, "TRYAGAIN later"), (3, "CLUSTERDOWN later")):
            self.copy(0, source, proxy := Proxy(self.kvd, b"RPUSH", nth, lambda _: Error(error)))
            self.assertLess(proxy.left, 0)
            self.assertEqual(*(store("lrange", "jobs", 0, -1) for store in (source, self.kvd)))
            self.kvd.must("flushall")
        unknown = Proxy(self.kvd, b"RPUSH", 2, lambda _: Error("UNKNOWN outcome"))
        self.assertIn("The copy is incomplete", self.copy(1, source, unknown))

    def test_another_server_within_one_connection_is_noticed(self):
        first, second = self.serve(), self.serve()
        for rights in ("+info", "-info"):
            for store in (first, second):
                store.must("set k v", f"acl setuser default {rights}")
            for source in (first, self.kvd):
                proxy = Proxy(source, b"SCAN", 1, lambda it: setattr(it, "store", second))
                self.assertIn("is another server now", self.copy(1, proxy, self.serve()))

    def test_a_replica_without_its_master_is_refused(self):
        source, nobody = self.serve(), Port()
        demote = f"replicaof 127.0.0.1 {nobody.number}"
        proxy = Proxy(source, b"SCAN", 1, lambda _: source.must(demote).clear())
        self.assertIn("changed its role", self.copy(1, proxy, self.kvd))
        self.assertIn("not in sync", self.copy(1, source, self.kvd))

    def test_exchanged_addresses_after_a_copy_give_no_advice_to_flush_the_original(self):
        original = self.serve()
        original.add_strings(2000)
        self.copy(0, original, self.kvd)
        self.kvd.must(("del", original("scan", 0, "count", 9000)[1][-1]))  # As if left out.
        self.assertNotIn("FLUSHDB", self.copy(1, self.kvd, original))

    def test_the_advice_to_flush_spares_a_target_that_others_have_written(self):
        source = self.serve()
        source.must("set k v")
        early = Proxy(self.kvd, b"GET", 1, lambda _: self.kvd.must("set order 1").clear())
        self.assertRegex(self.copy(3, source, early), "FLUSHDB .* if it holds nothing but a copy")

    def test_exchanged_or_equal_addresses_destroy_nothing(self):
        source = self.serve()
        source.must("set k v")
        self.assertRegex(self.copy(1, self.kvd, source), "The source comes first$")  # No FLUSHDB.
        for store in (source, self.kvd):
            self.assertIn("the same server", self.copy(1, store, store, "--compare"))
        self.assertEqual(source("get", "k"), b"v")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
