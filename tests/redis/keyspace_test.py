#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Keyspace events reach a subscriber at one node, wherever and however the key is changed."""

import time

from harness import PATIENCE, await_that
from harness.fixtures import NOT_APPLIED, ClusterCase, code, main


class KeyspaceTest(ClusterCase):
    NODES = ("n1", "n2", "n3")
    SETTINGS = "resp: { page_bytes: 64 }"

    def subscribe(self, command, name):
        client = self.connect()
        await_that("it has subscribed",
                   lambda: client(command, name) == [command.encode(), name.encode(), 1])
        return client

    def test_strings_and_large_collections_give_an_event_for_each_kind_of_change(self):
        subscriber, writer = self.subscribe("psubscribe", "__keyspace@2__:k*"), self.connect("n2")
        writer.pipeline(("set", "k", "in database 0"), ("select", 2), ("del", "k"))
        for words, event in ((("set", "k", 1), b"set"), (("del", "k"), b"del"),
                             (("rpush", "k", *range(500)), b"set"), (("lpop", "k"), b"set"),
                             (("expire", "k", 999), b"expire"), (("persist", "k"), b"persist"),
                             (("pexpire", "k", 2000), b"expire"), (("ping",), b"expired")):
            writer(*words)
            self.assertEqual(subscriber.read()[2:], [b"__keyspace@2__:k", event], words)

    def test_a_change_of_only_a_consumer_group_gives_no_event(self):
        subscriber, writer = self.subscribe("psubscribe", "__keyspace@4__:*"), self.connect("n2")
        writer("select", 4)
        for entries in (1, 2, 3, 4, 5, 30):  # In one value, in pages, and on the way there.
            key = f"s{entries}"
            for number in range(1, entries + 1):
                writer("xadd", key, number, "f", "v")
                self.assertEqual(subscriber.read()[3], b"set")
            writer("xgroup", "create", key, "g", 0)
            writer("xreadgroup", "group", "g", "ann", "streams", key, ">")
            writer("xclaim", key, "g", "bob", 0, 1)
            writer.pipeline(("multi",), ("xack", key, "g", 1), ("expire", key, 999), ("exec",))
            writer("xgroup", "destroy", key, "g")
            writer("xdel", key, 1)
            writer("del", key)
            self.assertEqual([subscriber.read()[3] for _ in range(3)], [b"expire", b"set", b"del"])

    def test_a_write_of_kvctl_gives_an_event(self):
        subscriber = self.subscribe("subscribe", "__keyspace@0__:route")
        self.kvctl("put", "route", "shop")
        self.assertEqual(subscriber.read(), [b"message", b"__keyspace@0__:route", b"set"])

    def test_no_event_is_lost_or_repeated_when_an_owner_is_killed(self):
        subscriber, writer = self.subscribe("subscribe", "__keyevent@3__:set"), self.connect("n2")
        writer("select", 3)

        def write(key):
            give_up_at = time.monotonic() + PATIENCE
            while code(reply := writer("set", key, 1)) in NOT_APPLIED:
                self.assertLess(time.monotonic(), give_up_at, reply)
                time.sleep(0.1)
            self.assertEqual(reply, "OK")

        def write_and_hear(stem):
            keys = [b"%b%d" % (stem, number) for number in range(40)]
            for key in keys:
                write(key)
            self.assertCountEqual([subscriber.read()[2] for _ in keys], keys)

        write_and_hear(b"before")
        with self.cluster.killed("n3"):
            write_and_hear(b"during")
        write_and_hear(b"after")

    def test_a_subscription_to_an_event_that_kvd_lacks_is_refused(self):
        self.assert_error(self.connect()("subscribe", "__keyevent@0__:hset"), "never sends")


if __name__ == "__main__":
    main()
