#!/usr/bin/env python3
"""The port for Redis clients on real processes: what deploy/redis.md promises beyond commands.

  PYTHONPATH=tests/support KVD_BIN=build/release/bin/kvd tests/redis/port_test.py [CLASS...]

The tests of a class share one cluster, and each uses keys of its own.
"""

import contextlib
import hashlib
import itertools
import math
import os
import random
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from cluster import PATIENCE, Port, await_that
from wire import KVCTL, KVD, ROOT, Client, Error, RespCluster, encode

MIB = 1 << 20
NOT_APPLIED = ("TRYAGAIN", "CLUSTERDOWN")
TLS_FILES = "ca_file: '{0}/ca.pem', cert_file: '{0}/${{node}}.pem', key_file: '{0}/${{node}}.key'"


def run(*command, **options):
    return subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False, **options)


def code(reply):
    """That of an error; any other reply as it is."""
    return reply.code if isinstance(reply, Error) else reply


def users(*entries):
    """The section `resp:` for entries of name, password and role."""
    return "resp:\n  users:\n" + "".join(
        f"    - {{ name: {name}, role: {role}, "
        f"password_sha256: '{hashlib.sha256(password.encode()).hexdigest()}' }}\n"
        for name, password, role in entries)


def issue(folder, role, name):
    """NAME.pem and NAME.key, from the authority of the folder. The first call makes that."""
    new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
           "-nodes", "-days", "30")
    if not (folder / "ca.pem").exists():
        run(*new, "-subj", "/CN=ca", "-addext", "keyUsage=critical,keyCertSign", "-keyout",
            "ca.key", "-out", "ca.pem", cwd=folder).check_returncode()
    run(*new, "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", f"/CN={name}", "-addext",
        f"subjectAltName=URI:kvd://demo/{role}/{name},IP:127.0.0.1", "-addext",
        "basicConstraints=critical,CA:FALSE", "-keyout", f"{name}.key", "-out", f"{name}.pem",
        cwd=folder).check_returncode()


@contextlib.contextmanager
def meanwhile(*works):
    """Runs each work in a thread, with an event that tells it to end. Raises what they raise."""
    stop = threading.Event()

    def guarded(work):
        try:
            work(stop)
        finally:
            stop.set()

    with ThreadPoolExecutor(len(works)) as pool:
        running = [pool.submit(guarded, work) for work in works]
        try:
            yield stop
        finally:
            stop.set()
    for one in running:
        one.result()


class Step(NamedTuple):
    """A call on a register, whose values are all different."""

    began: float
    ended: float  # Infinite if the outcome is unknown.
    verb: str  # get, set, or swap, which is SET IFEQ.
    value: Any  # What was read, or was to be written.
    expected: Any = None
    has_written: bool = True

    def values_after(self, value):
        """What the register holds after this step: one value, or none if the step cannot be."""
        if self.verb == "get":
            return [value] if value == self.value else []
        writes = self.verb == "set" or value == self.expected
        return [self.value if writes else value] if writes == self.has_written else []


def is_linearizable(history):
    """Searches for an order of the steps that respects time. The register is absent at first."""
    known = sorted((step for step in history if step.ended < math.inf), key=lambda s: s.began)
    steps = known + [step for step in history if step.ended == math.inf]
    unknown = range(len(known), len(steps))
    to_try, seen = [(0, None)], set()  # The steps that were taken as bits, and the value.
    while to_try:
        taken, value = to_try.pop()
        first = (~taken & (taken + 1)).bit_length() - 1
        if first >= len(known):
            return True
        due, ready = math.inf, []
        for at in range(first, len(known)):
            if steps[at].began > due:
                break
            if not taken >> at & 1:
                due = min(due, steps[at].ended)
                ready.append(at)
        for at in (*unknown, *reversed(ready)):
            if taken >> at & 1 or steps[at].began > due:
                continue
            following = {(taken | 1 << at, after) for after in steps[at].values_after(value)}
            to_try.extend(following - seen)
            seen |= following
    return False


class CheckerTest(unittest.TestCase):
    FIRST = Step(0, 1, "set", "a")

    def accepts(self, *steps):
        return is_linearizable([self.FIRST, *steps])

    def test_a_read_during_a_write_may_see_either_value_but_not_go_back(self):
        write = Step(2, 9, "set", "b")
        self.assertTrue(self.accepts(write, Step(3, 4, "get", "a"), Step(5, 6, "get", "b")))
        self.assertFalse(self.accepts(write, Step(3, 4, "get", "b"), Step(5, 6, "get", "a")))

    def test_a_lost_write_and_a_value_from_nowhere_are_found(self):
        self.assertFalse(self.accepts(Step(2, 3, "get", None)))
        self.assertFalse(self.accepts(Step(2, 3, "get", "b")))

    def test_exactly_one_of_two_swaps_wins(self):
        for wins in itertools.product((True, False), repeat=2):
            swaps = [Step(2, 3, "swap", new, "a", won) for new, won in zip("bc", wins)]
            self.assertEqual(self.accepts(*swaps), sum(wins) == 1, wins)

    def test_an_unknown_write_happens_at_most_once(self):
        steps = [Step(2, math.inf, "set", "b"), Step(3, 4, "get", "a")]
        self.assertTrue(self.accepts(*steps))
        steps += [Step(5, 6, "get", "b"), Step(7, 8, "set", "c")]
        self.assertTrue(self.accepts(*steps))
        self.assertFalse(self.accepts(*steps, Step(9, 10, "get", "b")))


class StartTest(unittest.TestCase):
    """Each test starts its own kvd, or only has it check a file."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ports = [Port(), Port()]

    def file(self, more=""):
        path = self.folder / "cluster.yaml"
        path.write_text(
            "version: 1\ncluster: { name: demo, partitions: 16 }\ntimeouts: { drain_delay: 0s }\n"
            f"nodes:\n  - name: n1\n    address: {self.ports[0].address}\n"
            f"    peer_address: {self.ports[1].address}\n    http_listen: ''\n"
            f"    data_dir: {self.folder}/n1\n{more}\n")
        return path

    @contextlib.contextmanager
    def serving(self, *arguments, nodes=1, **variables):
        """Yields the addresses for Redis clients that the log names."""
        log = self.folder / "log"
        with log.open("wb") as out:
            kvd = subprocess.Popen([KVD, "--log-format=text", *arguments], stdout=out, stderr=out,
                                   env={**os.environ, "TMPDIR": str(self.folder), **variables})
        try:
            await_that("kvd serves", lambda: kvd.poll() is not None
                       or log.read_text().count(" boot=") >= nodes)
            self.assertIsNone(kvd.poll(), log.read_text())
            yield re.findall(r"resp_address=(\S+)", log.read_text())
        finally:
            kvd.terminate()
            kvd.wait(PATIENCE)
        self.assertEqual(kvd.returncode, 0, log.read_text())

    def test_the_port_is_off_by_default_and_the_flag_beats_the_variable_and_that_the_file(self):
        in_file, variable, flag = Port(), Port(), Port()
        setting = f"    resp_listen: {in_file.address}"
        for more, arguments, variables, expected in (
                ("", (), {}, []),
                (setting, (), {"KVD_RESP_LISTEN": variable.address}, [variable.address]),
                (setting, ("--resp-listen", flag.address), {"KVD_RESP_LISTEN": variable.address},
                 [flag.address]),
                (setting, ("--resp-listen", ""), {}, [])):
            with self.serving("-c", self.file(more), "-n", "n1", *arguments, **variables) as found:
                self.assertEqual(found, expected)
                for address in found:
                    self.assertEqual(self.enterContext(Client(address))("ping"), "PONG")

    def reserve(self, *offsets):
        """A port such that those at these offsets from it are this test's own."""
        while True:
            held = [self.enterContext(socket.socket()) for _ in range(1 + len(offsets))]
            held[0].bind(("127.0.0.1", 0))
            first = held[0].getsockname()[1]
            with contextlib.suppress(OSError, OverflowError):
                for one, offset in zip(held[1:], offsets):
                    one.bind(("127.0.0.1", first + offset))
                for one in held:
                    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                return first

    def test_dev_gives_each_node_a_port_ten_further(self):
        first = self.reserve(1, 2, 10, 11, 12)
        with self.serving("--dev", "--nodes", "2", "--listen", f"127.0.0.1:{first}",
                          "--resp-listen", f"127.0.0.1:{first + 2}", "--log-level", "info",
                          nodes=2) as found:
            self.assertCountEqual(found, [f"127.0.0.1:{first + 2}", f"127.0.0.1:{first + 12}"])
            with Client(found[0]) as one, Client(found[1]) as other:
                await_that("a write is taken", lambda: one("set", "k", "v") == "OK")
                await_that("the other node reads it", lambda: other("get", "k") == b"v")

    def test_off_loopback_the_port_needs_tls_and_authentication(self):
        issue(self.folder, "node", "n1")
        files, user = TLS_FILES.format(self.folder), users(("u", "secret", "client"))
        for settings, lack in (("", b"without TLS"),
                               (user, b"without TLS"),
                               (f"tls: {{ mode: server, {files} }}", b"without authentication"),
                               (f"{user}tls: {{ mode: server, {files} }}", None),
                               (f"tls: {{ mode: mutual, {files} }}", None),
                               ("tls: { allow_insecure: true }", None)):
            for more, flags, variables in (("    resp_listen: 0.0.0.0:7479\n", (), {}),
                                           ("", ("--resp-listen", "[::]:7479"), {}),
                                           ("", (), {"KVD_RESP_LISTEN": "192.0.2.1:7479"})):
                with self.subTest(settings=settings, given=more or flags or variables):
                    checked = run(KVD, "--check-config", "-c", self.file(more + settings), "-n",
                                  "n1", *flags, env={**os.environ, **variables})
                    self.assertEqual(checked.returncode == 0, lack is None, checked.stderr)
                    self.assertIn(lack or b"", checked.stderr)


class ClusterCase(unittest.TestCase):
    NODES: tuple[str, ...] = ("n1",)
    SETTINGS = ""

    @classmethod
    def prepare(cls):
        """Returns the settings that the cluster starts with."""
        return cls.SETTINGS

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = RespCluster(cls.folder, cls.NODES, settings=cls.prepare())
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start_all()

    def connect(self, node="n1", tls=None):
        return self.enterContext(Client(self.cluster.resp(node), tls))

    def metric(self, name):
        return self.cluster.metric("n1", f"kvd_resp_{name}")

    def await_metric(self, name, value):
        await_that(f"{name} is {value}", lambda: self.metric(name) == value)

    def reload(self, settings):
        before = self.cluster.log("n1").count("configuration reloaded")
        self.cluster.reload(settings)
        await_that("the file is read again",
                   lambda: self.cluster.log("n1").count("configuration reloaded") > before)

    @contextlib.contextmanager
    def frozen(self, node):
        self.cluster.signal(node, signal.SIGSTOP)
        try:
            yield
        finally:
            self.cluster.signal(node, signal.SIGCONT)

    def kvctl(self, *arguments, **options):
        done = run(KVCTL, "--endpoints", self.cluster.endpoints(), *arguments, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout


class OneNodeTest(ClusterCase):
    def test_kvctl_and_the_port_see_the_same_keys(self):
        client, value = self.connect(), bytes(range(256))
        self.assertEqual(client("set", "ours", value), "OK")
        self.assertEqual(self.kvctl("get", "ours").removesuffix(b"\n"), value)
        self.kvctl("put", "theirs", "41", "--ttl", "1h")
        self.assertEqual(client("incr", "theirs"), 42)
        self.assertIn(client("ttl", "theirs"), range(3000, 3602))
        self.assertEqual(self.kvctl("incr", "theirs").strip(), b"43")
        self.kvctl("del", "ours")
        self.assertEqual(client("mget", "ours", "theirs"), [None, b"43"])

    def test_the_operator_sees_a_client_of_another_database_which_cannot_flush(self):
        client = self.connect()
        self.assertEqual([code(client("select", 1)), client("set", "db", 1)], ["ERR", "OK"])
        self.await_metric("wrong_database_total", 1)
        await_that("it is logged", lambda: "asked for a database" in self.cluster.log("n1"))
        self.assertEqual([code(client("flushdb")), client("get", "db")], ["ERR", b"1"])

    def leave_a_flush(self, rest):
        client, old = self.connect(), [f"flushed:{i:05}" for i in range(20000)]
        for at in range(0, len(old), 1000):
            self.assertEqual(client("mset", *(word for key in old[at:at + 1000]
                                              for word in (key, "old"))), "OK")
        with Client(self.cluster.resp("n1")) as leaving:
            leaving.socket.sendall(encode("flushdb") + rest)
            await_that("the flush has begun", lambda: client("exists", old[0]) == 0)
        self.assertEqual(client("set", old[-1], "newer"), "OK")
        await_that("it has ended", lambda: client("exists", *old[-900:-1]) == 0)
        self.assertEqual(client("get", old[-1]), b"newer")

    def test_a_flush_whose_client_has_left_spares_newer_writes(self):
        self.leave_a_flush(b"")

    def test_a_flush_whose_client_has_quit_and_left_spares_newer_writes(self):
        self.leave_a_flush(encode("quit"))

    def test_a_flush_whose_client_has_left_a_pipeline_spares_newer_writes(self):
        self.leave_a_flush(b"PING\r\n" * 9000)

    def test_a_client_that_has_only_ended_its_writing_gets_all_replies(self):
        client = self.connect()
        client.socket.sendall(encode("dbsize") + b"PING\r\n" * 9000 + encode("quit"))
        client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([client.read() for _ in range(9002)][1:], ["PONG"] * 9000 + ["OK"])

    def test_watch_notices_a_write_of_kvctl(self):
        client = self.connect()
        self.assertEqual(client("watch", "watched"), "OK")
        self.kvctl("put", "watched", "theirs")
        self.assertIsNone(client.pipeline(("multi",), ("set", "watched", "ours"), ("exec",))[2])
        self.assertEqual(client("get", "watched"), b"theirs")

    def test_the_page_lists_exactly_the_commands_of_the_port(self):
        page = (ROOT / "deploy/redis.md").read_text().split("\n## Commands\n")[1].split("\n## ")[0]
        rows = re.findall(r"^\| [a-z ]+ \| (.*) \|$", re.sub(r" \(.*?\)", "", page), re.MULTILINE)
        self.assertCountEqual(", ".join(rows).split(", "),
                              [name.decode().upper() for name in self.connect()("command", "list")])

    def test_an_http_request_runs_nothing(self):
        for head in (b"POST / HTTP/1.1\r\nHost: a", b"GET /page HTTP/1.0",
                     b"SET by-http HTTP/1.1", b"POST /%b HTTP/1.1" % (b"a" * 70_000)):
            client = self.connect()
            client.socket.sendall(head + b"\r\n\r\nSET by-http 1\r\n" + encode("set", "by-http", 2))
            self.assertIn([code(reply) for reply in client.read_to_end()], ([], ["ERR"]))
        self.assertIsNone(self.connect()("get", "by-http"))
        await_that("the log says why", lambda: "it speaks HTTP" in self.cluster.log("n1"))

    def test_connections_beyond_the_limit_are_refused_until_one_ends(self):
        self.await_metric("connections", 0)
        first, second = self.connect(), self.connect()
        self.assertEqual([first("ping"), second("ping")], ["PONG"] * 2)
        self.addCleanup(self.reload, "")
        self.reload("limits: { max_connections: 2 }")
        self.assertEqual(first("ping"), "PONG")
        dropped = self.metric("dropped_connections_total")
        self.assertEqual(self.connect().read_to_end(), [Error("ERR max number of clients reached")])
        self.await_metric("dropped_connections_total", dropped + 1)
        second.close()
        self.await_metric("connections", 1)
        self.assertEqual([first("ping"), self.connect()("ping")], ["PONG"] * 2)

    def test_metrics_count_connections_commands_and_memory(self):
        self.await_metric("connections", 0)
        commands, client = self.metric("commands_total"), self.connect()
        client.pipeline(*[("get", "counted")] * 7)
        self.await_metric("commands_total", commands + 7)
        self.assertEqual(self.metric("connections"), 1)
        client.socket.sendall(encode("set", "counted", b"v" * MIB)[:-2])
        await_that("half a request is counted", lambda: self.metric("held_bytes") >= MIB)
        client.close()
        self.await_metric("held_bytes", 0)

    def test_a_node_that_has_just_started_counts_all_keys_or_refuses(self):
        client = self.connect()
        for part in range(3):
            client("mset", *(word for i in range(500) for word in (f"many/{part}/{i}", "")))
        keys = client("dbsize")
        self.assertGreaterEqual(keys, 1500)
        self.cluster.kill("n1")
        self.cluster.start("n1", KVD)
        reply, give_up_at = Error("TRYAGAIN"), time.monotonic() + PATIENCE
        while code(reply) in NOT_APPLIED and time.monotonic() < give_up_at:
            with contextlib.suppress(ConnectionError), Client(self.cluster.resp("n1")) as early:
                reply = early("dbsize")
            time.sleep(0.002)  # await_that() would miss the first moments.
        self.assertEqual(reply, keys)

    def test_at_sigterm_a_client_that_reads_late_and_keeps_sending_gets_all_replies(self):
        client, other, replies = self.connect(), self.connect(), []
        self.assertEqual(client("set", "ballast", b"v" * 20_000), "OK")
        client.socket.sendall((encode("incr", "late") + encode("get", "ballast")) * 300)
        await_that("all is applied", lambda: other("get", "late") == b"300")
        self.addCleanup(self.cluster.start_all)
        with meanwhile(lambda _: self.cluster.stop("n1")):
            self.assertEqual(other.read_to_end(), [])
            other.close()
            with client, contextlib.suppress(ConnectionError):
                while True:
                    replies.append(client.read())
                    with contextlib.suppress(ConnectionError):
                        client.socket.sendall(encode("ping"))
                    time.sleep(0.001)  # It is a slow reader.
        self.assertEqual(replies[:600:2], list(range(1, 301)))


class StrictBadInputTest(ClusterCase):
    """While one client misbehaves, another one is served, and the node's memory is watched."""

    LIMITS = "limits: { max_inflight_bytes: 64MiB }\n"
    SETTINGS = LIMITS + "resp: { order: strict }"
    MOST_MEMORY = 640 * MIB  # The tests of memory ask for more than twice as much.

    def setUp(self):
        self.served = 0
        self.enterContext(self.other_client())
        self.client = self.connect()

    @contextlib.contextmanager
    def other_client(self):
        client = self.connect()

        def work(stop):
            is_last = False
            while not is_last:
                is_last = stop.wait(0.005)
                began = time.monotonic()
                self.assertIsNone(client("get", "absent"))
                self.assertLess(time.monotonic() - began, 10)
                self.served += 1

        with meanwhile(work):
            yield
        if "KVD_SANITIZED" not in os.environ:  # A sanitizer multiplies the memory.
            self.assertLess(self.cluster.peak_bytes("n1"), self.MOST_MEMORY)

    def assert_error(self, reply, part):
        self.assertIsInstance(reply, Error)
        self.assertRegex(reply.line, part)

    def test_wrong_lengths_and_nesting_get_an_error_and_end_the_connection(self):
        for request in (b"*1\r\n$-5\r\n", b"*1\r\n$9999999999\r\n", b"*9999999999\r\n",
                        b"*%d\r\n" % 2**64, b"*1\r\n$1\r\nabc\r\n", b"*1\r\n" * 10_000):
            with self.subTest(request=request[:20]):
                client = self.connect()
                client.socket.sendall(request + b"SET behind-nonsense 1\r\n")
                (reply,) = client.read_to_end()
                self.assert_error(reply, "^ERR Protocol error")
        self.assertIsNone(self.client("get", "behind-nonsense"))

    def test_a_line_or_a_request_without_end_is_cut_off(self):
        for head, piece in ((b"GET ", b"a" * MIB),
                            (b"*2000\r\n", b"$%d\r\n%b\r\n" % (MIB, b"a" * MIB))):
            client = self.connect()
            client.socket.sendall(head)
            with self.assertRaises(ConnectionError):
                for _ in range(100):
                    client.socket.sendall(piece)

    def test_lengths_that_are_only_announced_take_no_memory(self):
        for _ in range(200):
            client = self.connect()
            client.socket.sendall(b"PING\r\n*2\r\n$4\r\nECHO\r\n$8000000\r\n")
            self.assertEqual(client.read(), "PONG")
        self.assertGreaterEqual(self.metric("connections"), 200)

    def test_a_multi_without_end_is_refused_and_applies_nothing(self):
        self.assertEqual(self.client("multi"), "OK")
        replies = [self.client("set", "endless", b"v" * MIB) for _ in range(80)]
        self.assertEqual(Counter(map(code, replies)), {"QUEUED": 79, "ERR": 1})
        self.assertEqual(code(self.client("exec")), "EXECABORT")
        self.assertEqual(self.client("exists", "endless"), 0)

    def test_a_script_that_loops_or_allocates_fails_and_has_written_nothing(self):
        for source in ("while true do end",
                       "while true do pcall(function() while true do end end) end",
                       "local function f() return 1 + f() end f()",
                       "local s = 'x' while true do s = s .. s end",
                       "local t = {} while true do t[#t + 1] = {} end",
                       "local t = {} t[1] = t return t",
                       "return string.rep('x', 2^30)",
                       "return string.rep('', 2e9 - 2^32)",
                       "return {unpack({1, 2, 3}, 0, 2^31 - 1)}",
                       "return {unpack({1, 2, 3}, -2^31, 2^31 - 1)}",
                       "return string.find(string.rep('a', 99), string.rep('a*', 20) .. 'b')"):
            with self.subTest(source):
                reply = self.client("eval", f"redis.call('set', KEYS[1], 1) {source}", 1, "looped")
                self.assert_error(reply, "has written nothing")
        self.assertEqual(self.client("exists", "looped"), 0)

    def test_a_pipeline_of_scripts_that_loop_leaves_turns_to_others(self):
        before = self.served
        replies = self.client.pipeline(*[("eval", "while true do end", 0)] * 48)
        self.assertEqual({code(reply) for reply in replies}, {"ERR"})
        self.assertGreaterEqual(self.served - before, 6)

    def test_a_client_that_does_not_read_is_not_answered_without_bound(self):
        self.assertEqual(self.client("set", "large", b"v" * MIB), "OK")
        self.client.socket.sendall(encode("get", "large") * 2000)
        await_that("replies wait", lambda: self.metric("held_bytes") > 16 * MIB)
        for _ in range(50):
            self.assertEqual(len(self.client.read()), MIB)

    def test_clients_that_ask_for_much_and_do_not_read_are_closed(self):
        self.assertEqual(self.client("set", "large", b"v" * MIB), "OK")
        dropped = self.metric("dropped_connections_total")
        clients = [self.connect() for _ in range(40)]
        self.assertEqual({client("ping") for client in clients}, {"PONG"})
        with self.frozen("n1"):  # So that all requests arrive at once.
            for client in clients:
                client.socket.sendall(encode("mget", *["large"] * 40))

        def is_refused(client):  # A slow node refuses some reads, whose replies hold no memory.
            with contextlib.suppress(ConnectionError):
                return client.socket.recv(1, socket.MSG_PEEK) == b"-"
            return False

        served = len(clients) - sum(map(is_refused, clients))
        await_that("all but a few are closed",
                   lambda: self.metric("dropped_connections_total") >= dropped + max(served - 4, 1))

    def test_a_pattern_that_would_backtrack_is_answered(self):
        key, pattern = b"a" * 4000, "*a" * 100
        self.assertEqual(self.client("hset", key, key, 1), 1)
        self.assertEqual(self.client("keys", pattern + "*b"), [])
        self.assertEqual(self.client("scan", 0, "match", pattern), [b"0", [key]])
        self.assertEqual(self.client("hscan", key, 0, "match", pattern + "*b"), [b"0", []])


class PerKeyBadInputTest(StrictBadInputTest):
    SETTINGS = StrictBadInputTest.LIMITS + "resp: { order: per_key }"


class TlsCase(ClusterCase):
    MODE = ""

    @classmethod
    def settings(cls, more):
        return f"tls: {{ mode: {cls.MODE}, {TLS_FILES.format(cls.folder)} }}\n{more}"

    @classmethod
    def prepare(cls):
        for role, name in (("node", "n1"), ("client", "billing"), ("admin", "alice")):
            issue(cls.folder, role, name)
        return cls.settings(cls.SETTINGS)

    def change(self, more):
        """Until the end of the test."""
        self.addCleanup(self.reload, self.settings(self.SETTINGS))
        self.reload(self.settings(more))

    def secure(self, name=None, folder=None):
        """A connection, with the certificate of that name if there is one."""
        tls = ssl.create_default_context(cafile=self.folder / "ca.pem")
        if name:
            folder = folder or self.folder
            tls.load_cert_chain(folder / f"{name}.pem", folder / f"{name}.key")
        return self.connect(tls=tls)

    def logged_in(self, *words):
        client = self.secure()
        self.assertEqual(client("auth", *words), "OK")
        return client


class PasswordTest(TlsCase):
    MODE = "server"
    KEPT = (("default", "first", "client"), ("root", "second", "admin"))
    SETTINGS = users(*KEPT, ("billing", "third", "client"))

    def test_nothing_runs_without_a_password_or_without_tls(self):
        stranger = self.secure("alice")
        for words in (("set", "unasked", 1), ("keys", "*"), ("eval", "return 1", 0), ("hello", 2)):
            self.assertEqual(code(stranger(*words)), "NOAUTH")
        plain = self.connect()
        plain.socket.sendall(encode("auth", "first") + encode("set", "unasked", 1))
        self.assertEqual(plain.read_to_end(), [])
        self.assertIsNone(self.logged_in("first")("get", "unasked"))

    def test_three_wrong_passwords_end_the_connection(self):
        client = self.secure()
        guesses = [("billing", "first"), ("nobody", "third"), ("third",), ("billing", "third")]
        client.socket.sendall(b"".join(encode("auth", *guess) for guess in guesses))
        self.assertEqual([code(reply) for reply in client.read_to_end()], ["WRONGPASS"] * 3)

    def test_only_an_admin_deletes_all_keys(self):
        client = self.secure()
        self.assertIn(b"proto", client("hello", 2, "auth", "billing", "third"))
        self.assertEqual(client("set", "kept", 1), "OK")
        self.assertEqual([code(client("flushdb")), client("exists", "kept")], ["NOPERM", 1])
        self.assertEqual(self.logged_in("root", "second")("flushdb"), "OK")
        self.assertEqual(client("exists", "kept"), 0)

    def test_a_reload_takes_a_password_from_open_connections_and_logs_no_hash(self):
        old, other = self.logged_in("billing", "third"), self.logged_in("first")
        self.change(users(*self.KEPT, ("billing", "fourth", "client")))
        await_that("the old password is void", lambda: code(old("get", "k")) == "NOAUTH")
        self.assertEqual(code(old("auth", "billing", "third")), "WRONGPASS")
        new = self.logged_in("billing", "fourth")
        self.reload(self.settings(users(*self.KEPT)))
        await_that("the user is gone", lambda: code(new("get", "k")) == "NOAUTH")
        self.assertIsNone(other("get", "k"))
        for password in (b"third", b"fourth"):
            self.assertNotIn(hashlib.sha256(password).hexdigest(), self.cluster.log("n1"))


class CertificateTest(TlsCase):
    MODE = "mutual"
    USERS = users(("reader", "first", "client"), ("writer", "second", "client"))
    RULES = """auth:
  rules:
    - { identity: "kvd://demo/client/billing", allow: [%s], prefix: "billing/" }
    - { identity: "kvd://demo/client/reader", allow: [read] }
    - { identity: "kvd://demo/client/writer", allow: [write] }
    - { identity: "kvd://demo/admin/*", allow: [read, write, admin] }
"""
    SETTINGS = USERS + RULES % "read, write"

    def assert_denied(self, client, *commands):
        for command in commands:
            self.assertEqual(code(client(*command.split())), "NOPERM", command)

    def test_only_a_client_certificate_of_the_authority_gives_rights(self):
        self.assertEqual(code(self.secure()("set", "billing/foreign", 1)), "NOAUTH")
        self.assert_denied(self.secure("n1"), "set billing/foreign 1")
        elsewhere = Path(self.enterContext(tempfile.TemporaryDirectory()))
        issue(elsewhere, "admin", "alice")
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.secure("alice", elsewhere)("set", "billing/foreign", 1)
        self.assertIsNone(self.secure("billing")("get", "billing/foreign"))

    def test_rules_judge_every_key_of_a_command(self):
        admin, client = self.secure("alice"), self.secure("billing")
        self.assertEqual([admin("set", "secret", "s"), client("set", "billing/a", 1)], ["OK"] * 2)
        self.assert_denied(client, "get secret", "mget billing/a secret", "del billing/a secret",
                           "mset billing/a 2 secret 2", "copy secret billing/b", "keys *",
                           "rename billing/a secret", "bitop or billing/b secret", "scan 0",
                           "eval return 1 secret", "dbsize", "randomkey", "flushall",
                           "watch secret")
        self.assertEqual(client("unwatch"), "OK")
        self.assertEqual(code(client("eval", "return redis.call('get', 'secret')", 0)), "ERR")
        replies = client.pipeline(("multi",), ("incr", "billing/a"), ("del", "secret"), ("exec",))
        self.assertEqual([code(reply) for reply in replies[2:]], ["NOPERM", "EXECABORT"])
        replies = client.pipeline(("multi",), ("incr", "billing/a"), ("dbsize",), ("exec",))
        self.assertRegex(replies[-1].line, "^EXECABORT .* NOPERM ")
        self.assertEqual(client("keys", "billing/a*"), [b"billing/a"])
        self.assertEqual(admin("mget", "secret", "billing/a", "billing/b"), [b"s", b"1", None])

    def test_a_writer_learns_no_value_and_a_reader_changes_none(self):
        reader, writer = self.logged_in("reader", "first"), self.logged_in("writer", "second")
        self.assertEqual([writer("set", "n", 1), writer("expire", "n", 1000)], ["OK", 1])
        both = ("incr n", "getset n 2", "set n 2 get", "set n 2 ifeq 1", "append n 2", "getdel n",
                "getex n persist", "setbit n 0 1", "hset n f v", "eval return 1 n", "delifeq n 1")
        self.assert_denied(writer, "get n", "strlen n", "keys n*", *both)
        self.assert_denied(reader, "set n 2", "del n", "persist n", *both)
        self.assertEqual(code(reader("eval_ro", "return redis.call('del', 'n')", 1, "n")), "ERR")
        self.assertEqual(reader("get", "n"), b"1")

    def test_new_rules_hold_for_open_connections_and_open_transactions(self):
        client, queuing = self.secure("billing"), self.secure("billing")
        self.assertEqual(queuing.pipeline(("multi",), ("set", "billing/late", 1)), ["OK", "QUEUED"])
        self.change(self.USERS + self.RULES % "read")
        self.assert_denied(client, "set billing/late 1")
        self.assertIn(code(queuing("exec")), ("NOPERM", "EXECABORT"))
        self.assertIsNone(client("get", "billing/late"))

    def test_a_renewed_certificate_is_for_new_connections_and_open_ones_go_on(self):
        old = self.secure("billing")
        issue(self.folder, "node", "n1")
        renewed = ssl.PEM_cert_to_DER_cert((self.folder / "n1.pem").read_text())
        self.reload(self.settings(self.SETTINGS))
        await_that("the new certificate is shown",
                   lambda: self.secure("billing").socket.getpeercert(True) == renewed)
        self.assertEqual([old("ping"), self.secure("billing")("ping")], ["PONG"] * 2)


class Caller:
    """Goes to the next node when its connection ends, and repeats nothing."""

    def __init__(self, cluster, number):
        self.random = random.Random(number)
        self.name = f"caller{number}"
        self.successes = 0
        self._cluster = cluster
        self._client = None
        self._nodes = itertools.islice(itertools.cycle(cluster.nodes), number, None)
        self.node = next(self._nodes)

    def __call__(self, *commands):
        """The last reply, which may be an error that says that nothing was applied, or UNKNOWN."""
        while self._client is None:
            try:
                self._client = Client(self._cluster.resp(self.node))
            except ConnectionError:
                self.node = next(self._nodes)
        try:
            reply = self._client.pipeline(*commands)[-1]
        except ConnectionError:
            reply = Error("UNKNOWN")
        if code(reply) == "UNKNOWN":
            self.close()
        elif isinstance(reply, Error) and reply.code not in NOT_APPLIED:
            raise AssertionError(f"{commands}: {reply}")
        return reply

    def close(self):
        if self._client:
            self._client.close()
        self._client = None


class Bank:
    """Each transfer also counts itself, so that one that is lost or repeated shows."""

    ACCOUNTS = [f"account{i}" for i in range(30)]
    TOTAL = 3000
    SCRIPT = """redis.call('set', KEYS[1], redis.call('get', KEYS[1]) - ARGV[1])
                redis.call('set', KEYS[2], redis.call('get', KEYS[2]) + ARGV[1])
                return redis.call('incr', KEYS[3])"""

    def __init__(self, client):
        share = self.TOTAL // len(self.ACCOUNTS)
        client("mset", *(word for account in self.ACCOUNTS for word in (account, share)))
        self.sums = set()
        self.unknown = Counter()

    def _note(self, caller, reply):
        self.unknown[caller.name] += code(reply) == "UNKNOWN"
        caller.successes += reply is not None and not isinstance(reply, Error)

    def transfer_by_script(self, caller):
        keys = (*caller.random.sample(self.ACCOUNTS, 2), caller.name)
        self._note(caller, caller(("eval", self.SCRIPT, 3, *keys, caller.random.randint(1, 9))))

    def transfer_by_watch(self, caller):
        one, other = caller.random.sample(self.ACCOUNTS, 2)
        balances = caller(("unwatch",), ("watch", one, other), ("mget", one, other))
        if isinstance(balances, Error):
            return
        amount = caller.random.randint(1, 9)
        self._note(caller, caller(("multi",), ("set", one, int(balances[0]) - amount),
                                  ("set", other, int(balances[1]) + amount),
                                  ("incr", caller.name), ("exec",)))

    def audit(self, caller):
        balances = caller(("mget", *self.ACCOUNTS))
        if not isinstance(balances, Error):
            self.sums.add(sum(map(int, balances)))
            caller.successes += 1


class Register:
    KEY = "register"

    def __init__(self):
        self.history = []
        self._values = itertools.count()
        self._last_seen = b"none"

    def use(self, caller):
        verb = caller.random.choice(("get", "get", "set", "swap"))
        value, expected = b"%d" % next(self._values), self._last_seen
        words = {"get": ("get", self.KEY), "set": ("set", self.KEY, value),
                 "swap": ("set", self.KEY, value, "ifeq", expected)}[verb]
        began = time.monotonic()
        reply = caller(words)
        if not isinstance(reply, Error):
            value = reply if verb == "get" else value
            self.history.append(Step(began, time.monotonic(), verb, value, expected, reply == "OK"))
            self._last_seen = value if reply else self._last_seen
            caller.successes += 1
        elif reply.code == "UNKNOWN" and verb != "get":
            self.history.append(Step(began, math.inf, verb, value, expected))


class StrictClusterTest(ClusterCase):
    NODES = ("n1", "n2", "n3")
    SETTINGS = "resp: { order: strict }"

    def setUp(self):
        await_that("all nodes are ready", self.cluster.is_ready)

    def test_a_hundred_callers_on_one_key_all_succeed(self):
        clients = [self.connect(self.NODES[i % 3]) for i in range(100)]
        script = "local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) " \
                 "return n"
        for words in (("incr", "hot"), ("hincrby", "hot-hash", "field", 1),
                      ("eval", script, 1, "hot-script")):
            with self.subTest(words[0]), ThreadPoolExecutor(len(clients)) as pool:
                replies = pool.map(lambda client: [client(*words) for _ in range(10)], clients)
                self.assertCountEqual(itertools.chain(*replies), range(1, 1001))
        await_that("conflicts are counted", lambda: any(
            self.cluster.metric(node, "kvd_resp_conflicts_total") for node in self.NODES))

    def test_a_hundred_callers_that_share_one_of_their_keys_all_succeed(self):
        clients = [self.connect(self.NODES[i % 3]) for i in range(100)]

        def call(number):
            both = ("incr", f"own{number}"), ("incr", "shared")
            piped = clients[number].pipeline(*both)
            queued = clients[number].pipeline(("multi",), *both, ("exec",))[-1]
            self.assertIsInstance(queued, list)
            self.assertEqual([piped[0], queued[0]], [1, 2])
            return piped[1], queued[1]

        with ThreadPoolExecutor(len(clients)) as pool:
            self.assertCountEqual(itertools.chain(*pool.map(call, range(100))), range(1, 201))

    def test_commands_on_one_key_take_effect_in_their_order(self):
        commands = [words for i in range(100) for words in (
            ("set", f"order{i % 7}", i), ("incr", f"order{i % 7}"), ("append", f"order{i % 7}", 0),
            ("getdel", f"order{i % 7}"))]
        self.assertEqual(self.connect().pipeline(*commands)[3::4],
                         [b"%d0" % (i + 1) for i in range(100)])

    def test_only_the_strict_order_holds_between_keys(self):
        writer, reader = self.connect("n1"), self.connect("n2")
        keys, numbers = [f"chain{i}" for i in range(8)], itertools.count(1)
        seen = set()

        def write(stop):
            while not stop.is_set():
                number = next(numbers)
                # The later keys need no read, so they are quicker where they may overtake.
                writer.pipeline(("getset", keys[0], number),
                                *(("set", key, number) for key in keys[1:]))

        def is_broken():
            return any(list(values) != sorted(values, reverse=True) for values in seen)

        is_strict, give_up_at = "strict" in self.SETTINGS, time.monotonic() + PATIENCE
        with meanwhile(write):
            while not (is_broken() or is_strict and len(seen) >= 40):
                self.assertLess(time.monotonic(), give_up_at)
                seen.add(tuple(int(value or 0) for value in reader("mget", *keys)))
        self.assertEqual(is_broken(), not is_strict)

    def test_after_an_unknown_outcome_the_connection_ends_and_nothing_further_runs(self):
        for attempt in range(20):  # A slow test lets n1 notice the silence, and refuse.
            await_that("all nodes are ready", self.cluster.is_ready)
            client, key = self.connect("n1"), f"unknown{attempt}"
            with self.frozen("n2"), self.frozen("n3"):
                client.socket.sendall(encode("incr", key) + encode("wait", 0, 0)
                                      + encode("set", key, "further"))
                if code(client.read()) == "UNKNOWN":
                    break
        else:
            self.fail("no outcome was unknown")
        self.assertNotIn("OK", client.read_to_end())
        client = self.connect("n2")
        await_that("the key can be read", lambda: code(client("get", key)) not in NOT_APPLIED)
        self.assertIn(client("get", key), (None, b"1"))

    def test_at_sigterm_every_write_is_answered_or_not_applied(self):
        answered = Counter()

        def writer(name):
            client, keys = self.connect("n1"), [f"{name}/{i}" for i in range(4)]
            batch = b"".join(encode("incr", key) for key in keys)

            def write(_):
                with contextlib.suppress(ConnectionError):
                    client.socket.sendall(batch * 3)  # It stays so far ahead of its replies.
                    while True:
                        with contextlib.suppress(ConnectionError):
                            client.socket.sendall(batch)
                        for key in keys:
                            reply = client.read()
                            if code(reply) not in NOT_APPLIED:
                                self.assertEqual(reply, answered[key] + 1)
                                answered[key] = reply
            return write

        idle = self.connect("n1")
        with meanwhile(*(writer(f"drained{i}") for i in range(6))):
            try:
                await_that("all write", lambda: len(answered) == 24)
            finally:
                self.cluster.stop("n1")
        self.cluster.start("n1", KVD)
        self.assertEqual(idle.read_to_end(), [])
        self.assertEqual([int(value) for value in self.connect("n2")("mget", *answered)],
                         list(answered.values()))

    def test_a_bank_and_a_register_stay_right_while_nodes_are_killed_and_frozen(self):
        bank, register = Bank(self.connect()), Register()
        jobs = [job for job in (bank.transfer_by_watch, bank.transfer_by_script, bank.audit,
                                register.use, register.use) for _ in self.NODES]
        callers = [Caller(self.cluster, number) for number in range(len(jobs))]

        def repeat(job, caller):
            def work(stop):
                with contextlib.closing(caller):
                    while not stop.wait(0.005):
                        job(caller)
            return work

        def await_progress(when, frozen=None):
            goals = [(caller, caller.successes + 3) for caller in callers]
            await_that(f"all callers succeed {when}", lambda: stop.is_set() or all(
                caller.successes >= goal or caller.node == frozen for caller, goal in goals))

        with meanwhile(*map(repeat, jobs, callers)) as stop:
            await_progress("at first")
            for frozen in self.NODES[1:]:
                late = self.connect(frozen)
                self.assertEqual(late("ping"), "PONG")
                with self.frozen(frozen):
                    await_progress(f"while {frozen} is frozen", frozen)
                    began = time.monotonic()  # The node wakes to this read with an old value.
                    late.socket.sendall(encode("get", register.KEY))
                if code(reply := late.read()) not in NOT_APPLIED:
                    register.history.append(Step(began, time.monotonic(), "get", reply))
                await_progress(f"after {frozen} has woken")
            for killed in self.NODES[:2]:
                await_that("all nodes are ready", self.cluster.is_ready)
                self.cluster.kill(killed)
                await_progress(f"without {killed}")
                self.cluster.start(killed, KVD)
            await_that("all nodes are ready", self.cluster.is_ready)

        client = self.connect()
        self.assertEqual(bank.sums | {sum(map(int, client("mget", *bank.ACCOUNTS)))}, {bank.TOTAL})
        for caller in callers[:2 * len(self.NODES)]:
            self.assertIn(int(client("get", caller.name)) - caller.successes,
                          range(bank.unknown[caller.name] + 1))
        history = sorted(register.history, key=lambda step: step.began)
        self.assertTrue(is_linearizable(history), history)
        self.assertEqual({step.has_written for step in history if step.verb == "swap"},
                         {True, False})

        # The control: the same history fails if a read returns a value that was overwritten.
        sets = [step for step in history if step.verb == "set" and step.ended < math.inf]
        newer = next(step for step in sets if step.began > sets[0].ended)
        read = next(step for step in history if step.verb == "get" and step.began > newer.ended)
        history[history.index(read)] = read._replace(value=sets[0].value)
        self.assertFalse(is_linearizable(history))


class PerKeyClusterTest(StrictClusterTest):
    SETTINGS = "resp: { order: per_key }"


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # A reserved port is closed only by the collector.
