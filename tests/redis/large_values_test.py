#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""Strings and elements of up to 32 MiB work with the default settings, and tools carry them."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from exports import has_no_stray_part
from harness import KVCTL, Client, RespCluster, await_that, encode
from harness.fixtures import MIB, ClusterCase, main

WRITES = (("set", "string"), ("hset", "hash", "f"), ("rpush", "list"), ("xadd", "stream", 1, "f"))
READS = (("get", "string"), ("hget", "hash", "f"), ("lindex", "list", 0),
         ("xrange", "stream", "-", "+"))


class LargeValuesTest(ClusterCase):
    SETTINGS = "resp: { script_time: 5s }"

    def setUp(self):
        self.client = self.connect()
        self.assertEqual(self.client("flushall"), "OK")

    def fill(self, size):
        value = os.urandom(size)
        self.assertEqual([self.client(*words, value) for words in WRITES], ["OK", 1, 1, b"1-0"])
        return value

    def assert_stored(self, value, cluster=None):
        with Client((cluster or self.cluster).resp("n1")) as client:
            found = [client(*words) for words in READS]
        self.assertTrue(found == [value, value, value, [[b"1-0", [b"f", value]]]],
                        [repr(reply)[:200] for reply in found])

    def run_kvctl(self, *words):
        return subprocess.run([KVCTL, "-e", self.cluster.endpoints(), "--timeout=60s", *words],
                              capture_output=True, check=False)

    def await_no_stray_part(self):
        await_that("no part is left over", lambda: has_no_stray_part(self.cluster))

    def test_the_largest_values_are_stored_and_moved(self):
        value = self.fill(32 * MIB)
        self.assert_stored(value)
        for words in (("lmove", "list", "other", "left", "left"), ("getset", "string", value),
                      ("eval", "redis.call('set', 's', ARGV[1]) return ARGV[1]", 0, value),
                      ("eval", "return redis.call('get', 's')", 0)):
            reply = self.client(*words)
            self.assertTrue(reply == value, repr(reply)[:200])

    def test_a_value_beyond_the_limit_gets_an_error_and_its_connection_stays(self):
        for size, limit in ((32 * MIB + 1, "resp.max_value_bytes"), (100 * MIB, "64 MiB")):
            self.assert_error(self.client("set", "string", bytes(size)), limit)
        self.assertEqual(self.client("exists", "string"), 0)

    def test_a_client_that_hangs_up_within_its_value_changes_nothing(self):
        value = self.fill(2 * MIB)
        with self.connect() as leaving:
            leaving.socket.sendall(encode("set", "string", bytes(20 * MIB))[:10 * MIB])
        self.await_metric("connections", 1)
        self.assert_stored(value)
        self.await_no_stray_part()

    def test_clients_with_more_than_the_ports_memory_take_turns(self):
        self.addCleanup(self.reload, self.SETTINGS)
        self.reload(f"{self.SETTINGS}\nlimits: {{ max_inflight_bytes: 48MiB }}")
        clients = [self.connect() for _ in range(12)]
        with ThreadPoolExecutor(len(clients)) as pool:
            replies = pool.map(lambda client: client("set", id(client), bytes(5 * MIB)), clients)
            self.assertEqual(set(replies), {"OK"})
            replies = pool.map(lambda client: client("get", id(client)), clients)
            self.assertEqual(set(map(len, replies)), {5 * MIB})

    def test_a_node_that_dies_within_a_write_keeps_a_whole_value(self):
        old, new = self.fill(2 * MIB), os.urandom(32 * MIB)
        self.client.socket.sendall(encode("set", "string", new))
        await_that("parts have arrived", lambda: self.cluster.stored_parts() > 600)
        with self.cluster.killed("n1"):
            pass
        self.client = self.connect()
        self.assertTrue(self.client("get", "string") in (old, new))
        self.cluster.wipe("n1")  # A draft would stay for ten minutes.
        self.cluster.start_all()

    def test_a_full_disk_keeps_the_old_value_and_takes_removals(self):
        value = self.fill(2 * MIB)
        self.client("rpush", "list", "last")
        self.addCleanup(self.restart, "")
        self.restart("storage: { min_free: 1024GiB }")
        await_that("the disk is full", lambda: self.client("set", "plain", 1) != "OK")
        for words in WRITES[:3]:
            self.assert_error(self.client(*words, bytes(6 * MIB)), "DISK_FULL")
        self.assert_stored(value)
        self.assertTrue(self.client("lpop", "list") == value)
        self.assertEqual(self.client("xdel", "stream", 1), 1)
        self.await_no_stray_part()

    def restart(self, settings):
        self.cluster.kill("n1")
        self.cluster.reload(f"resp: {{ script_time: 5s, allow_unfixed_lua: true }}\n{settings}")
        self.cluster.start_all()
        self.client = self.connect()

    def test_kvctl_prints_a_large_string(self):
        value = self.fill(5 * MIB)
        self.assertTrue(self.kvctl("get", "string") == value)
        self.assertTrue(self.kvctl("scan", "string", "-o", "raw") == b"string\t" + value + b"\n")
        listed = json.loads(self.kvctl("scan", "string", "-o", "json").splitlines()[0])
        self.assertEqual([listed["has_parts"], listed["type"], listed["bytes"]],
                         [True, "string", len(value)])

    def test_grpc_writes_do_not_take_a_large_string_for_an_empty_one(self):
        value = self.fill(2 * MIB)
        for words in (("incr", "string"), ("put", "string", "new", "--if-value", ""),
                      ("del", "string", "--if-value", ""), ("txn", "incr string", "put other 1")):
            ran = self.run_kvctl(*words)
            self.assertRegex(ran.stderr, b"not written|not deleted", words)
            self.assertNotEqual(ran.returncode, 0, words)
        self.assert_stored(value)

    def test_the_command_of_a_watch_gets_a_whole_string_or_does_not_run(self):
        value = self.fill(2 * MIB)
        file = self.folder / "mirrored"

        def watch(key, *options):
            """The command ends the watch with 77."""
            command = f'cat > "{file}"; echo "$KVCTL_WATCH_HAS_PARTS"; exit 77'
            ran = self.run_kvctl("watch", "--key", key, "--exec", command, *options)
            return ran.returncode, ran.stdout, file.read_bytes() == value

        self.assertEqual(watch("string"), (77, b"\n", True))
        self.assertEqual(watch("list"), (1, b"", True))
        for option in ("--accept-parts", "--keys-only"):
            self.assertEqual(watch("list", option), (77, b"1\n", False))

    def test_backups_exports_and_undo_bring_them_back(self):
        value = self.fill(5 * MIB)
        self.kvctl("verify")
        for save, load in ((("backup", "create", "-"), "restore"), (("export", "-"), "import")):
            saved = self.kvctl(*save)
            self.client("flushall")
            self.kvctl(load, "-", input=saved)
            self.assert_stored(value)
        record = str(self.folder / "undo")
        self.kvctl("del", "--prefix", "", "--confirm=demo", "--undo", "--undo-dir", record)
        self.assertEqual(self.client("exists", "string"), 0)
        self.kvctl("undo", "--undo-dir", record, "--yes")
        self.assert_stored(value)
        self.await_no_stray_part()

    def test_replicate_copies_them_and_their_changes(self):
        (self.folder / "target").mkdir()
        target = RespCluster(self.folder / "target", ("n1",))
        target.start_all()
        self.addCleanup(target.end)
        for _ in range(2):
            self.client("flushall")
            value = self.fill(5 * MIB)
            self.kvctl("replicate", "", "--confirm=demo", "--once", f"--to={target.endpoints()}",
                       f"--state={self.folder}/copy.json")
            self.assert_stored(value, target)


if __name__ == "__main__":
    main()
