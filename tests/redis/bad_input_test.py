#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Bad input at the Redis port gets a clear error, takes bounded memory, and harms nobody else."""

import contextlib
import os
import resource
import socket
import time
from collections import Counter

from harness import Error, await_that, encode
from harness.fixtures import MIB, ClusterCase, code, main, meanwhile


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
    SETTINGS = BadInputCase.LIMITS + "resp: { order: strict, script_time: 20ms }"

    def test_wrong_lengths_and_nesting_get_an_error_and_end_the_connection(self):
        for request in (b"*1\r\n$-5\r\n", b"*1\r\n$9999999999\r\n", b"*9999999999\r\n",
                        b"*%d\r\n" % 2**64, b"*1\r\n$1\r\nabc\r\n", b"*1\r\n" * 10_000):
            with self.subTest(request=request[:20]):
                client = self.connect()
                client.socket.sendall(request + b"SET behind-nonsense 1\r\n")
                (reply,) = client.read_to_end()
                self.assert_error(reply, "^ERR Protocol error")
        self.assertIsNone(self.client("get", "behind-nonsense"))

    def test_a_line_without_end_is_cut_off(self):
        with self.assertRaises(ConnectionError):
            self.client.socket.sendall(b"GET " + b"a" * 100 * MIB)

    def test_a_request_without_end_is_refused_and_skipped(self):
        self.client.socket.sendall(b"*2000\r\n")
        for _ in range(100):
            self.client.socket.sendall(b"$%d\r\n%b\r\n" % (MIB, b"a" * MIB))
        self.assert_error(self.client.read(), "a request may have 32 MiB")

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

    def test_a_script_that_loops_or_allocates_fails_and_at_a_limit_has_written_nothing(self):
        for source in ("while true do end",
                       "while true do pcall(function() while true do end end) end",
                       "local function f() return 1 + f() end f()",
                       "local s = 'x' while true do s = s .. s end",
                       "local t = {} while true do t[#t + 1] = {} end",
                       "local t = {} t[1] = t return t",
                       "return string.rep('x', 2^30)",
                       "return {unpack({1, 2, 3}, 0, 2^31 - 1)}",
                       "return {unpack({1, 2, 3}, -2^31, 2^31 - 1)}",
                       "return string.find(string.rep('a', 99), string.rep('a*', 20) .. 'b')"):
            with self.subTest(source):
                reply = self.client("eval", f"redis.call('set', KEYS[1], 1) {source}", 1, "looped")
                self.assert_error(reply, "has written nothing|stack|too many results")
                is_at_limit = "has written nothing" in reply.line or "stack limit" in reply.line
                self.assertEqual(self.client("del", "looped"), 0 if is_at_limit else 1)
        await_that("repeating nothing ends in time",
                   lambda: self.client("eval", "return string.rep('', 2e9 - 2^32)", 0) == b"")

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
    SETTINGS = BadInputCase.LIMITS + "resp: { order: per_key, script_time: 20ms }"


class CollectionsBadInputTest(BadInputCase):
    SETTINGS = ("limits: { max_inflight_bytes: 64MiB, max_connections: 12000, "
                "large_collections: false }")
    # For each type, which is also the key: the words that add an element, and those that read all.
    TYPES = {"list": ("rpush list", "lrange list 0 -1"), "set": ("sadd set", "smembers set"),
             "zset": ("zadd zset 1", "zrange zset 0 -1"), "hash": ("hset hash f", "hgetall hash"),
             "stream": ("xadd stream * f", "xrange stream - +")}

    def setUp(self):
        super().setUp()
        self.client("del", *self.TYPES)
        self.client.pipeline(*((*add.split(), "a") for add, _ in self.TYPES.values()))
        self.before = self.read_all()

    def say(self, line, *more):
        return self.client(*line.split(), *more)

    def read_all(self):
        return [self.say(read) for _, read in self.TYPES.values()]

    def test_a_collection_beyond_its_limit_names_the_limit_and_stays_as_it_was(self):
        for add, _ in self.TYPES.values():
            self.assert_error(self.say(add, b"v" * (MIB - 10)), "max_value_bytes")
        self.assert_error(self.say("sadd set", *(b"%01000d" % i for i in range(2000))), "max_value")
        self.assertEqual(self.read_all(), self.before)

    def test_an_element_that_does_not_fit_its_destination_stays_at_its_source(self):
        for add, move, count in (("rpush", "brpoplpush from to 0", "llen"),
                                 ("sadd", "smove from to " + "f" * 600_000, "scard")):
            self.client.pipeline(("del", "from", "to"), (add, "from", "f" * 600_000),
                                 (add, "to", "t" * 600_000))
            self.assert_error(self.say(move), "max_value_bytes")
            self.assertEqual([self.say(count, "from"), self.say(count, "to")], [1, 1])

    def test_a_wrong_type_changes_nothing_and_does_not_wait(self):
        for line in ("blmove list set left left 0", "smove set zset a", "blpop hash 0",
                     "bzpopmin list 0", "xread block 0 streams set $", "append stream a",
                     "zunionstore zset 2 set list", "bitfield list set u8 0 1", "incr set"):
            self.assertEqual(code(self.say(line)), "WRONGTYPE", line)
        self.assertEqual(self.read_all(), self.before)

    def test_a_huge_count_or_range_gives_what_there_is(self):
        for line in ("lrange list -N N", "zrange zset -N N", "zrangebyscore zset 0 1 limit 0 N",
                     "srandmember set N", "zrandmember zset N", "hrandfield hash N",
                     "lpos list a count N maxlen N", "sort list alpha limit 0 N",
                     "xrange stream - + count N", "lpop list N", "spop set N"):
            self.assertEqual(len(self.say(line.replace("N", str(2**63 - 1)))), 1, line)

    def test_a_huge_count_that_would_need_memory_is_refused(self):
        for line in ("srandmember set -N", "zrandmember zset -N withscores", "hrandfield hash -N",
                     "zunion N zset", "lmpop N list left", "bitfield bits set u8 N 1"):
            for count in (10**9, 2**63 - 1, 2**63):
                self.assertEqual(code(self.say(line.replace("N", str(count)))), "ERR", line)

    def test_a_command_with_more_than_16000_keys_writes_none(self):
        words = [word for number in range(16_001) for word in (f"many{number}", "v")]
        self.assert_error(self.say("mset", *words), "16,?000")
        self.assertEqual(self.say("mget", *words[::20]), [None] * 1601)

    def test_deep_or_huge_json_and_messagepack_fail_the_script(self):
        for call, text in (("cjson.decode(ARGV[1])", b"[" * MIB),
                           ("cjson.decode(ARGV[1])", b'{"a":' * 100_000),
                           ("cmsgpack.unpack(ARGV[1])", b"\x91" * MIB),
                           ("cmsgpack.unpack(ARGV[1])", b"\xdd\xff\xff\xff\xff"),
                           ("cmsgpack.unpack(ARGV[1])", b"\xdb\x7f\xff\xff\xff"),
                           ("local t = {} t[1] = t cjson.encode(t)", b""),
                           ("local t = ARGV for i = 1, 14 do t = {t, t} end cjson.encode(t)",
                            b"a" * MIB),
                           ("local t = ARGV for i = 1, 14 do t = {t, t} end cmsgpack.pack(t)",
                            b"a" * MIB),
                           ("struct.unpack('c2000000000', ARGV[1])", b"a")):
            reply = self.client("eval", call, 0, text)
            self.assertEqual(code(reply), "ERR", call)
        self.assertEqual(self.read_all(), self.before)

    def test_a_collection_that_is_overwritten_with_garbage_is_an_error_and_can_be_deleted(self):
        for key, (add, read) in self.TYPES.items():
            value = self.kvctl("get", key)
            for garbage in (value[:-2], value[:22] + b"\xff" * 40):
                self.kvctl("put", key, "--file", "-", input=garbage)
                for reply in (self.say(read), self.say(add, "b")):
                    self.assert_error(reply, f"^WRONGTYPE .*{key}")
            self.assertEqual([self.say("del", key), self.say(read)], [1, []])

    def test_a_subscriber_that_does_not_read_is_closed_and_another_one_misses_nothing(self):
        deaf, reader, sent = self.connect(), self.connect(), []
        deaf("subscribe", "loud")
        deaf.pipeline(*(("psubscribe", "loud" + "*" * stars) for stars in range(7)))
        reader("subscribe", "loud")
        while self.say("pubsub numpat"):
            self.assertLess(len(sent), 100)
            sent.append(b"%0500000d" % len(sent))
            self.say("publish loud", sent[-1])
            self.assertEqual(reader.read()[-1], sent[-1])
        got = [reply[-1] for reply in deaf.read_to_end() if not isinstance(reply, Error)][::8]
        self.assertEqual(got, sent[:len(got)])

    def test_thousands_of_waiters_get_an_element_each_and_those_that_left_get_none(self):
        """10,000, or as many as the machine's limit of open files allows."""
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        count = min(10_000, int(self.client.info()["maxclients"]) * 7 // 8 - 10)
        waiters = [self.connect() for _ in range(count)]
        for number, waiter in enumerate(waiters):
            waiter.socket.sendall(encode("blpop", f"own{number}", "shared", 0))
        self.await_metric("blocked_clients", count)
        for waiter in waiters[:10]:
            waiter.close()
        self.await_metric("blocked_clients", count - 10)
        self.assertEqual(self.say("rpush shared", *range(count)), count)
        self.assertCountEqual([int(waiter.read()[1]) for waiter in waiters[10:]], range(count - 10))
        self.assertEqual(self.say("llen shared"), 10)


if __name__ == "__main__":
    main()
