#!/usr/bin/env python3
"""Bad input at the Redis port gets a clear error, takes bounded memory, and harms nobody else."""

import contextlib
import os
import socket
import time
from collections import Counter

from cluster import await_that
from fixtures import MIB, ClusterCase, code, main, meanwhile
from wire import encode


class BadInputCase(ClusterCase):
    """While one client misbehaves, another one is served, and the node's memory is watched."""

    LIMITS = "limits: { max_inflight_bytes: 64MiB }\n"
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


class StrictBadInputTest(BadInputCase):
    SETTINGS = BadInputCase.LIMITS + "resp: { order: strict }"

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
    SETTINGS = BadInputCase.LIMITS + "resp: { order: per_key }"


if __name__ == "__main__":
    main()
