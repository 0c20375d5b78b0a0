#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""A script or a transaction that lists keys and writes is atomic, within the documented limits."""

import itertools
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from threading import Event

from exports import TINY_PAGES
from harness import KVD, Client, RespCluster, await_that
from harness.fixtures import ClusterCase, main, meanwhile

TAKE_SEAT = ("if #redis.call('keys', ARGV[1]) > 0 then return 0 end "
             "redis.call('set', KEYS[1], 1) return 1")
TAKE_SEAT_BY_SCAN = ("local at = '0' repeat "
                     "local page = redis.call('scan', at, 'match', ARGV[1], 'count', 5000) "
                     "if #page[2] > 0 then return 0 end at = page[1] until at == '0' "
                     "redis.call('set', KEYS[1], 1) return 1")
TAKE_TICKET = ("local free = redis.call('keys', ARGV[1]) table.sort(free) "
               "if #free > 0 then redis.call('del', free[1]) end return free[1]")
STORE_COUNT = "local n = #redis.call('keys', ARGV[1]) redis.call('set', KEYS[1], n) return n"


class ListingCase(ClusterCase):
    NODES = ("n1", "n2", "n3")

    def setUp(self) -> None:
        await_that("all nodes are ready", self.cluster.is_ready)
        self.clients = [self.connect(node) for node in self.NODES]

    def total(self, metric: str) -> float:
        return sum(self.cluster.metric(node, f"kvd_resp_{metric}") for node in self.NODES)

    def unchecked(self, reason: str) -> float:
        return self.total(f'unchecked_listings_total{{reason="{reason}"}}')

    def race(self, pipelines: list[list[tuple]]) -> list:
        """Sends each client one of the pipelines at once, and returns their last replies."""
        with ThreadPoolExecutor(len(self.clients)) as pool:
            return list(pool.map(lambda client, commands: client.pipeline(*commands)[-1],
                                 self.clients, pipelines))

    def assert_each_seat_is_taken_once(self, name: str, script: str = TAKE_SEAT,
                                       pattern: str = "{}:*") -> None:
        for room in (f"{name}{number}" for number in range(5)):
            replies = self.race([[("eval", script, 1, f"{room}:{guest}", pattern.format(room))]
                                 for guest in range(len(self.clients))])
            self.assertCountEqual(replies, [1, 0, 0], room)

    def fill(self, client: Client, prefix: str, count: int) -> None:
        for start in range(0, count, 1000):
            keys = range(start, min(start + 1000, count))
            words = itertools.chain.from_iterable((f"{prefix}{key}", "1") for key in keys)
            self.assertEqual(client("mset", *words), "OK")


class ListingsTest(ListingCase):
    SETTINGS = TINY_PAGES

    def select(self, database: int) -> None:
        for client in self.clients:
            self.assertEqual(client("select", database), "OK")

    def test_one_client_gets_each_seat(self) -> None:
        self.assert_each_seat_is_taken_once("plain")
        self.assert_each_seat_is_taken_once("{tag}")

    def test_a_pattern_needs_no_prefix_in_any_database(self) -> None:
        for database in (1, 0):
            self.select(database)
            self.assert_each_seat_is_taken_once("any", pattern="*{}:?")

    def test_a_scan_of_several_pages_is_checked(self) -> None:
        self.select(2)
        self.fill(self.clients[0], "other:", 1200)
        self.assert_each_seat_is_taken_once("scan", TAKE_SEAT_BY_SCAN, "*{}:?")

    def test_transactions_count_and_list_the_keys_of_each_other(self) -> None:
        self.select(3)
        for first in range(0, 15, 3):
            replies = self.race([[("multi",), ("set", first + number, 1), ("dbsize",),
                                  ("keys", "*"), ("exec",)] for number in range(3)])
            self.assertCountEqual([(size, len(keys)) for _, size, keys in replies],
                                  [(size, size) for size in range(first + 1, first + 4)])

    def test_a_large_collection_is_one_key_and_an_expired_key_is_none(self) -> None:
        client = self.clients[0]
        self.assertEqual(client("rpush", "mixed:list", *range(500)), 500)
        self.assertEqual(client("set", "mixed:lasting", 1, "ex", 3600), "OK")
        self.assertEqual(client("set", "mixed:brief", 1, "px", 1), "OK")
        await_that("the key has expired", lambda: client("exists", "mixed:brief") == 0)
        conflicts = self.total("conflicts_total")
        push = "return redis.call('rpush', KEYS[1], #redis.call('keys', 'mixed:*'))"
        for length, each in enumerate(self.clients, 501):
            self.assertEqual(each("eval", push, 1, "mixed:list"), length)
        self.assertEqual(client("lrange", "mixed:list", 500, -1), [b"2"] * 3)
        self.assertEqual(self.total("conflicts_total"), conflicts)

    def test_no_ticket_is_given_twice(self) -> None:
        for show in range(5):
            self.fill(self.clients[0], f"show{show}:", 2)
            replies = self.race([[("eval", TAKE_TICKET, 0, f"show{show}:*")]] * 3)
            self.assertCountEqual(replies, [b"show%d:0" % show, b"show%d:1" % show, None])

    def test_beyond_10000_listed_keys_a_script_may_only_delete_all_that_match(self) -> None:
        self.select(4)
        client, before = self.clients[0], self.unchecked("size")
        self.fill(client, "many:", 10_001)
        self.assertIn("SCAN", str(client("eval", STORE_COUNT, 1, "count", "many:*")))
        self.assertEqual(client("exists", "count"), 0)
        self.assertEqual(client("eval_ro", "return #redis.call('keys', 'many:*')", 0), 10_001)
        delete = "return redis.call('del', unpack(redis.call('keys', 'many:*10000')))"
        self.assertEqual(client("eval", delete, 0), 1)
        self.assertEqual(client("eval", STORE_COUNT, 1, "count", "many:*"), 10_000)
        await_that("one commit is counted", lambda: self.unchecked("size") == before + 1)

    def test_steady_writers_of_the_range_do_not_starve_a_script(self) -> None:
        writes = [("incr", f"busy:{number}") for number in range(5)]
        self.clients[0].pipeline(*writes)
        before = self.unchecked("conflicts")

        def write(client: Client, stop: Event) -> None:
            while not stop.is_set():
                client.pipeline(*writes)

        writers = [self.connect(node) for node in self.NODES]
        with meanwhile(*(partial(write, writer) for writer in writers)):
            for key in ["count", "busy:1"] * 10:
                self.assertEqual(self.clients[0]("eval", STORE_COUNT, 1, key, "busy:*"), 5)
        self.assertEqual(self.unchecked("conflicts"), before)


class ClusterAtLevel10(RespCluster):
    def start(self, node: str, kvd: Path = KVD) -> None:
        self.environment[node] = {"KVD_MAX_FEATURE_LEVEL": "10"}
        super().start(node, kvd)


class Level10Test(ListingCase):
    CLUSTER = ClusterAtLevel10

    def test_the_check_needs_no_finished_upgrade(self) -> None:
        self.assert_each_seat_is_taken_once("held")


if __name__ == "__main__":
    main()
