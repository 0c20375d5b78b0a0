#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""What deploy/manual/reference/redis-scripts.md promises about several nodes and several users."""

import itertools
import select

from harness import await_that, encode
from harness.fixtures import ClusterCase, code, main, users


class NodesTest(ClusterCase):
    NODES = ("n1", "n2", "n3")

    def setUp(self):
        await_that("all nodes are ready", self.cluster.is_ready)

    def test_a_loaded_script_outlives_its_node_and_ends_with_a_flush(self):
        digest = self.connect()("script", "load", "return 7")
        second = self.connect("n2")
        self.assertEqual(second.pipeline(("multi",), ("evalsha", digest, 0), ("exec",))[-1], [7])
        with self.cluster.killed("n1"):
            pass
        first = self.connect()
        await_that("n1 runs it again", lambda: first("evalsha", digest, 0) == 7)
        self.assertEqual(first("script", "flush"), "OK")
        await_that("n2 drops it", lambda: code(second("evalsha", digest, 0)) == "NOSCRIPT")

    def test_a_script_scans_in_steps_at_changing_nodes(self):
        clients = [self.connect(node) for node in self.NODES]
        keys = {b"{token}:%d" % number for number in range(1500)}
        self.assertEqual(clients[0]("mset", *(word for key in keys for word in (key, 1))), "OK")
        step = "return redis.call('scan', ARGV[1], 'match', '{token}:*', 'count', 200)"
        cursor, seen = b"0", set()
        for client in itertools.islice(itertools.cycle(clients), 50):
            cursor, page = client("eval", step, 0, cursor)
            self.assertLessEqual(len(page), 300)
            seen.update(page)
            if cursor == b"0":
                break
        self.assertEqual((cursor, seen), (b"0", keys))


class UsersTest(ClusterCase):
    SETTINGS = (users(("shop", "secret", "client"), ("reports", "secret", "client"))
                + "  script_time: 200ms\n")

    def user(self, name):
        client = self.connect()
        self.assertEqual(client("auth", name, "secret"), "OK")
        return client

    def test_a_slow_script_overtakes_the_looping_scripts_of_another_user(self):
        loop = ("eval_ro", "while true do end", 0)
        shop, loops = self.user("shop"), [self.user("reports").socket for _ in range(20)]
        before = self.metric("slow_passes_total")
        for connection in loops:
            connection.sendall(encode(*loop))
        await_that("all wait for the worker",
                   lambda: self.metric("slow_passes_total") >= before + len(loops))
        self.assert_error(shop(*loop), "resp.script_time")
        self.assertLess(len(select.select(loops, [], [], 0)[0]), len(loops))


if __name__ == "__main__":
    main()
