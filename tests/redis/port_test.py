#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""The Redis port on real processes: what deploy/manual/reference/redis.md promises."""

import contextlib
import functools
import itertools
import math
import os
import re
import select
import socket
import subprocess
import tempfile
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from harness import (KVD, PATIENCE, ROOT, Client, Error, Port, RespCluster, answers, await_that,
                     encode)
from harness.fixtures import (MIB, NOT_APPLIED, TLS_FILES, Caller, ClusterCase, code, issue, main,
                              meanwhile, run, users, with_any_lua)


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

    def test_a_grpc_port_that_others_can_reach_needs_mutual_tls(self):
        issue(self.folder, "node", "n1")
        files, user = TLS_FILES.format(self.folder), users(("u", "secret", "client"))
        for tls, is_refused in (("mode: server", True), ("mode: mutual", False),
                                ("mode: server, allow_insecure: true", False)):
            for more, flags in (("    listen: 0.0.0.0:7400\n", ()),
                                ("", ("--listen", "[::]:7400"))):
                for passwords, why in ((user, b"only the Redis port"), ("", b"without authent")):
                    with self.subTest(tls=tls, given=more or flags, passwords=passwords):
                        file = self.file(f"{more}{passwords}tls: {{ {tls}, {files} }}")
                        checked = run(KVD, "--check-config", "-c", file, "-n", "n1", *flags)
                        self.assertEqual(checked.returncode != 0, is_refused, checked.stderr)
                        self.assertEqual(why in checked.stderr, is_refused)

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


class FoundingTest(unittest.TestCase):
    def start_first_of(self, *nodes):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = RespCluster(folder, nodes, settings=with_any_lua(""))
        self.addCleanup(cluster.end)
        cluster.start("n1", KVD)
        return cluster

    def test_a_node_without_a_cluster_tells_clients_to_try_again(self):
        address = self.start_first_of("n1", "n2", "n3").resp("n1")
        await_that("the port is open", lambda: answers(address))
        for line in ("set key value", "rpush jobs one", "publish news hello", "subscribe news",
                     "eval redis.call('publish','news','hello') 0"):
            with self.subTest(line), Client(address) as client:
                self.assertEqual(code(client(*line.split())), "TRYAGAIN")

    def ask_once_ready(self, cluster, *commands):
        give_up_at = time.monotonic() + PATIENCE
        while not cluster.is_ready():
            self.assertLess(time.monotonic(), give_up_at, cluster.log("n1"))
            time.sleep(0.001)  # await_that() would miss the first moments.
        with Client(cluster.resp("n1")) as client:
            return [client(*words) for words in commands]

    def test_a_node_has_lists_and_databases_from_the_moment_it_is_ready(self):
        push, select = ("rpush", "jobs", "one"), ("select", 1)
        cluster = self.start_first_of("n1")
        self.assertEqual(self.ask_once_ready(cluster, push, select, push), [1, "OK", 1])
        cluster.kill("n1")
        cluster.start("n1", KVD)
        self.assertEqual(self.ask_once_ready(cluster, select, push), ["OK", 2])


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

    def test_the_operator_sees_a_client_of_an_absent_database_which_cannot_flush(self):
        client = self.connect()
        self.assertEqual([code(client("select", 16)), client("set", "db", 1)], ["ERR", "OK"])
        self.await_metric("wrong_database_total", 1)
        await_that("it is logged", lambda: "asked for a database" in self.cluster.log("n1"))
        self.assertEqual([code(client("flushdb")), client("get", "db")], ["ERR", b"1"])

    def test_a_database_has_its_own_keys_which_kvctl_reaches_and_a_flush_spares_the_others(self):
        clients = [self.connect() for _ in range(3)]
        for database, client in zip((0, 1, 15), clients):
            client.pipeline(("select", database), ("set", "where", database))
        self.assertEqual(self.kvctl("--db", "15", "get", "where").strip(), b"15")
        self.assertEqual(clients[1].pipeline(("keys", "*"), ("flushdb",)), [[b"where"], "OK"])
        self.assertEqual([client("get", "where") for client in clients], [b"0", None, b"15"])

    def test_refusals_that_programs_read_begin_with_the_words_of_redis(self):
        client = self.connect()
        for words in (("cluster", "info"), ("CLUSTER", "SLOTS"), ("asking",)):
            self.assertEqual(client(*words).line, "ERR This instance has cluster support disabled")
        for words, beginning in (
                (("sentinel", "masters"), "unknown command 'sentinel'"),
                (("function", "list"), "unknown command 'function'"),
                (("client", "tracking", "on"), "unknown subcommand 'tracking'"),
                (("config", "set", "x", 1),
                 "Unknown option or number of arguments for CONFIG SET - 'x'"),
                (("config", "set"), "Unknown option or number of arguments"),
                (("eval", "return redis.call('x')", 0), "Unknown Redis command called from script"),
                (("auth", "x"), "AUTH <password> called without any password configured for the "
                 "default user. Are you sure your configuration is correct?")):
            self.assertRegex(client(*words).line, f"^ERR {re.escape(beginning)}")

    def test_a_refused_command_shows_in_the_log_the_metrics_and_info(self):
        client, counted = self.connect(), 'errors_total{code="NOSCRIPT"}'
        client.pipeline(("geopos", "visitors", "a"), *[("evalsha", "0" * 40, 0)] * 3)
        self.assertEqual(client.info()["errorstat_NOSCRIPT"], "count=3")
        self.await_metric(counted, 3)
        await_that("it is logged", lambda: "geopos" in self.cluster.log("n1").lower())

    def test_a_reload_turns_scripts_off_also_those_in_the_cache(self):
        client = self.connect()
        cached = client("script", "load", "return 1")
        self.addCleanup(self.reload, "")
        self.reload("resp: { scripts: false }")
        await_that("EVAL is refused", lambda: code(client("eval", "return 1", 0)) == "ERR")
        self.assert_error(client("evalsha", cached, 0), "turned off")

    def leave_a_flush(self, rest):
        client, old = self.connect(), [f"flushed:{i:05}" for i in range(20000)]
        for at in range(0, len(old), 1000):
            self.assertEqual(client("mset", *(word for key in old[at:at + 1000]
                                              for word in (key, "old"))), "OK")

        def begin_and_leave():
            """A slow node can refuse the flush, above all if its client has quit."""
            with Client(self.cluster.resp("n1")) as leaving:
                leaving.socket.sendall(encode("flushdb") + rest)
                await_that("the flush has begun, or is answered", lambda: client(
                    "exists", old[0]) == 0 or select.select([leaving.socket], [], [], 0)[0])
            return client("exists", old[0]) == 0

        await_that("a flush has begun", begin_and_leave)
        self.assertEqual(client("set", old[-1], "newer"), "OK")
        await_that("it has ended", lambda: client("exists", *old[-900:-1]) == 0)
        self.assertEqual(client("get", old[-1]), b"newer")

    def test_a_flush_whose_client_has_left_spares_newer_writes(self):
        self.leave_a_flush(b"")

    def test_a_flush_whose_client_has_quit_and_left_spares_newer_writes(self):
        self.leave_a_flush(encode("quit"))

    def test_a_flush_whose_client_has_left_a_pipeline_spares_newer_writes(self):
        self.leave_a_flush(b"PING\r\n" * 9000)

    def test_a_flush_deletes_a_key_with_a_tag_that_keeps_changing(self):
        client, writer = self.connect(), self.connect()
        with ThreadPoolExecutor(1) as pool:
            for _ in range(5):
                self.assertEqual(client("mset", "{queue}:id", 10**9, "{queue}:jobs", "old"), "OK")
                flushed = pool.submit(client, "flushall")
                while not flushed.done():
                    writer("incr", "{queue}:id")
                self.assertEqual([flushed.result(), client("exists", "{queue}:jobs")], ["OK", 0])
                self.assertLess(int(client("get", "{queue}:id") or 0), 10**9)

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
        page = (ROOT / "deploy/manual/reference/redis-commands.md").read_text().split("\n## ")[0]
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

    def test_pipelines_that_share_transactions_apply_each_write_once_and_in_order(self):
        """The connections of n1 share rounds, and those of the other nodes cause conflicts."""
        def count(number, client):
            counted = []
            for turn in range(10):
                keys = [f"shared:{(number * 97 + turn * 31 + i * 7) % 1500}" for i in range(8)]
                replies = client.pipeline(*[("hincrby", key, "n", 1) for key in keys * 2])
                for key, first, second in zip(keys, replies, replies[8:]):
                    applied = [reply for reply in (first, second) if not isinstance(reply, Error)]
                    self.assertEqual(applied, sorted(applied))
                    counted += [(key, reply) for reply in applied]
            return counted

        clients = [self.connect(node) for node in ["n1"] * 22 + ["n2", "n3"]]
        with ThreadPoolExecutor(len(clients)) as pool:
            counted = sorted(itertools.chain(*pool.map(count, range(len(clients)), clients)))
        self.assertTrue(counted)
        keys = sorted({key for key, _ in counted})
        totals = clients[0].pipeline(*[("hget", key, "n") for key in keys])
        self.assertEqual(counted, [(key, n + 1) for key, total in zip(keys, totals)
                                   for n in range(int(total))])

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

    def test_keys_and_dbsize_show_no_half_of_a_rename(self):
        writer, reader = self.connect("n1"), self.connect("n2")
        self.assertEqual([writer("select", 7), reader("select", 7)], ["OK"] * 2)
        self.assertEqual(writer("set", "a", ""), "OK")

        def rename(stop):
            while not stop.is_set():
                writer("rename", "a", "z")
                writer("rename", "z", "a")

        def read_patiently(*words: str) -> Any:
            give_up_at = time.monotonic() + PATIENCE
            while code(reply := reader(*words)) in NOT_APPLIED:
                self.assertLess(time.monotonic(), give_up_at, reply)
            return reply

        # The first size fits one page, and the second needs a snapshot.
        for size in (100, 11_000):
            filler = [word for i in range(size - 1) for word in (f"{{m}}{i}", "")]
            await_that("the keys are written", lambda words=filler: writer("mset", *words) == "OK")
            with self.subTest(size), meanwhile(rename):
                for _ in range(5):
                    self.assertEqual(read_patiently("dbsize"), size)
                    self.assertEqual(len(read_patiently("keys", "*")), size)

    def test_commands_on_one_key_take_effect_in_their_order(self):
        commands = [words for i in range(100) for words in (
            ("set", f"order{i % 7}", i), ("incr", f"order{i % 7}"), ("append", f"order{i % 7}", 0),
            ("getdel", f"order{i % 7}"))]
        self.assertEqual(self.connect().pipeline(*commands)[3::4],
                         [b"%d0" % (i + 1) for i in range(100)])

    def test_reads_of_several_keys_need_no_locks(self):
        client, keys = self.connect(), [f"unlocked{i}" for i in range(20)]
        pipelines = [[("mget", *keys)], [("sunionstore", "unlocked", *keys)]]
        if "strict" in self.SETTINGS:
            pipelines.append([("get", key) for key in keys])

        def is_served_without_locks(commands: list[tuple[str, ...]]) -> bool:
            before = self.cluster.metric("n1", "kvd_node_optimistic_reads_total")
            client.pipeline(*commands)
            return self.cluster.metric("n1", "kvd_node_optimistic_reads_total") > before

        for commands in pipelines:
            await_that(f"{commands[0][0]} takes no lock",
                       functools.partial(is_served_without_locks, commands))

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
                            if code(reply) not in NOT_APPLIED and "ERR not app" not in str(reply):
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

        def await_progress(when, frozen=None):
            goals = [(caller, caller.successes + 3) for caller in callers]
            await_that(f"all callers succeed {when}", lambda: stop.is_set() or all(
                caller.successes >= goal or caller.node == frozen for caller, goal in goals))

        with meanwhile(*map(Caller.repeating, callers, jobs)) as stop:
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
    main()
