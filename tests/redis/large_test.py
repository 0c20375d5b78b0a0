#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""When something goes wrong, a large collection is whole or gives an error. It is never partial."""

import contextlib
import json
import os
import subprocess

import due_jobs
from exports import TINY_PAGES, export, has_no_stray_part
from harness import KVCTL, Error, await_that
from harness.fixtures import MIB, ClusterCase, code, main, meanwhile, run

# For each type, which is also the key: how to add the element #, to read all, and to remove some.
TYPES = {"list": ("rpush list #", "lrange list 0 -1", "lpop list"),
         "set": ("sadd set #", "smembers set", "spop set"),
         "zset": ("zadd zset # #", "zrange zset 0 -1", "zpopmin zset"),
         "hash": ("hset hash # #", "hkeys hash", "hdel hash #"),
         "stream": ("xadd stream # f v", "xrange stream - +", "xdel stream #")}
NUMBERS = range(1, 201)


class LargeCase(ClusterCase):
    def setUp(self):
        self.client = self.connect()
        self.assertEqual(self.client("flushall"), "OK")

    def say(self, line, number=0):
        return self.client(*line.replace("#", str(number)).split())

    def say_each(self, line, numbers):
        return self.client.pipeline(*(line.replace("#", str(each)).split() for each in numbers))

    def restart(self, more_settings=""):
        """That also empties the cache of pages."""
        self.cluster.kill("n1")
        self.cluster.reload(f"{self.SETTINGS}\n{more_settings}")
        self.cluster.start_all()
        self.client = self.connect()

    def await_no_stray_part(self):
        await_that("no part is left over", lambda: has_no_stray_part(self.cluster))


class TinyPagesTest(LargeCase):
    SETTINGS = TINY_PAGES

    def setUp(self):
        super().setUp()
        for add, _, _ in TYPES.values():
            for reply in self.say_each(add, NUMBERS):
                self.assertNotIsInstance(reply, Error)

    def lengths(self):
        return {len(self.say(read)) for _, read, _ in TYPES.values()}

    def check_damage(self, spoil):
        """`spoil` gets the parts of a key, and returns those that it is to have."""
        stored, lines = export(self.cluster), []
        for key in TYPES:
            head, *parts = (line for line in stored if line["key"] == key)
            parts = spoil(parts)
            lines += [head | {"parts": len(parts)}, *parts]
        self.say("flushall")
        self.kvctl("import", "-", input="".join(f"{json.dumps(each)}\n" for each in lines).encode())
        self.restart()
        for key, (_, read, _) in TYPES.items():
            for line in (read, f"copy {key} copy"):
                self.assert_error(self.say(line), f"'{key}' is damaged")
            self.assertEqual([self.say("exists copy"), self.say(f"del {key}")], [0, 1])
        self.await_no_stray_part()

    def test_missing_pages_are_an_error_and_del_works(self):
        self.check_damage(lambda parts: [part for at, part in enumerate(parts) if at % 7 != 3])

    def test_pages_in_the_place_of_others_are_an_error_and_del_works(self):
        self.check_damage(lambda parts: [part | {"data": parts[at - (at % 7 == 3)]["data"]}
                                         for at, part in enumerate(parts)])

    def test_pages_that_are_cut_short_are_an_error_and_del_works(self):
        self.check_damage(lambda parts: [part | {"data": part["data"][:-4]} for part in parts])

    def test_a_full_disk_refuses_additions_and_takes_pops_trims_and_del(self):
        self.say("copy list spare")
        self.addCleanup(self.restart)
        self.restart("storage: { min_free: 1024GiB }")
        await_that("the disk is full", lambda: self.say("set plain 1") != "OK")
        for add, _, _ in TYPES.values():
            self.assert_error(self.say(add, 1000), "DISK_FULL")
        self.assertEqual(self.lengths(), {len(NUMBERS)})
        for left, numbers in ((50, NUMBERS[:-50]), *((50 - n, [150 + n]) for n in range(1, 51))):
            replies = [self.say_each(remove, numbers) for _, _, remove in TYPES.values()]
            self.assertEqual(self.lengths(), {left}, replies)
        self.assertEqual([self.say("ltrim spare 50 -50"), self.say("del spare")], ["OK", 1])
        self.await_no_stray_part()

    def test_a_full_disk_takes_the_copy_of_a_job_that_was_just_popped(self):
        job = b"j" * 5000
        self.client("rpush", "jobs", job)
        self.addCleanup(self.restart)
        self.restart("storage: { min_free: 1024GiB }")
        await_that("the disk is full", lambda: self.say("set plain 1") != "OK")
        self.assertEqual(self.client("brpop", "jobs", 1), [b"jobs", job])
        stored = self.connect().pipeline(("multi",), ("zadd", "unacked_index", 1, "tag"),
                                         ("hset", "unacked", "tag", job), ("exec",))
        self.assertEqual(stored[-1], [1, 1])
        self.assert_error(self.client("rpush", "jobs", job), "DISK_FULL")

    def test_an_element_above_its_limit_names_the_limit_and_changes_nothing(self):
        for add, _, _ in TYPES.values():
            words = add.replace("#", "1000").split()[:-1]
            self.assert_error(self.client(*words, b"v" * 33 * MIB), "max_value_bytes")
        self.assertEqual(self.lengths(), {len(NUMBERS)})

    def test_expiry_an_overwrite_and_a_trim_leave_no_part(self):
        await_that("the metrics show parts", lambda: self.cluster.stored_parts() > 0)
        for line in ("pexpire set 1", "set hash plain", "ltrim list 80 120", "rename stream zset"):
            self.assertIn(self.say(line), (1, "OK"))
        self.await_no_stray_part()


class ManyBytesTest(LargeCase):
    def fill(self, mebibytes):
        jobs = [os.urandom(MIB // 4) for _ in range(4 * mebibytes)]
        for length, job in enumerate(jobs, 1):
            self.assertEqual(self.client("rpush", "jobs", job), length)
        return jobs

    def test_a_pop_or_a_copy_above_its_limit_names_the_limit_and_changes_nothing(self):
        jobs = self.fill(66)
        for line in ("lpop jobs 1000", "rename jobs other"):
            self.assert_error(self.say(line), "64 MiB")
        self.assertEqual([self.say("llen jobs"), self.say("exists other")], [len(jobs), 0])
        self.addCleanup(self.reload, "")
        self.reload("resp: { max_command_bytes: 128MiB }")
        await_that("the list is renamed", lambda: self.say("rename jobs other") == "OK")
        self.assertTrue(self.say("lpop other 8") == jobs[:8])

    def test_a_sorted_set_takes_long_members_that_differ_only_at_their_end(self):
        members = [b"x" * (MIB - 65) + bytes([last]) for last in range(8)]
        self.assertEqual([self.client("zadd", "z", 1, each) for each in members], [1] * 8)
        self.assertTrue([self.say("zpopmin z")[0] for _ in members] == members)

    def test_an_interrupted_restore_leaves_no_key_and_the_next_one_brings_it_whole(self):
        jobs = self.fill(24)
        backup = self.kvctl("backup", "create", "-")
        self.say("del jobs")
        restore = (KVCTL, "--endpoints", self.cluster.endpoints(), "restore", "-")
        with subprocess.Popen(restore, stdin=subprocess.PIPE) as killed:
            killed.stdin.write(backup[:20 * MIB])
            killed.stdin.flush()
            await_that("parts have arrived",
                       lambda: self.cluster.metric("n1", "kvd_storage_drafts") > 0)
            killed.kill()
        self.assertEqual(run(*restore, input=backup[:20 * MIB]).returncode, 11)
        self.assertEqual(self.say("exists jobs"), 0)
        self.kvctl("restore", "-", input=backup)
        self.assertTrue(self.say("lrange jobs 0 -1") == jobs)


class BusyQueueTest(LargeCase):
    NODES = ("n1", "n2", "n3")
    SETTINGS = "resp: { script_time: 5s }"

    @contextlib.contextmanager
    def producer(self):
        """Pushes at another node, and gives the lists of its successes and unknown outcomes."""
        other, pushed, unknown = self.connect("n2"), [], []

        def produce(stop):
            while not stop.wait(0.005):
                if code(reply := due_jobs.push(other)) == "UNKNOWN":
                    unknown.append(reply)
                elif code(reply) != "TRYAGAIN":
                    self.assertIsInstance(reply, int)
                    pushed.append(reply)

        with meanwhile(produce):
            await_that("the queue has pages", lambda: len(pushed) > 12)
            yield pushed, unknown

    def test_due_jobs_move_and_their_queue_is_renamed_beside_a_producer(self):
        jobs = due_jobs.new_jobs(1000, size=6000)
        due_jobs.delay(self.client, jobs)
        with self.producer() as (pushed, unknown):
            self.assertNotIsInstance(due_jobs.move_due(self.client), Error)
            self.assertEqual(self.say("rename queue taken"), "OK")
        taken = self.connect("n3")("lrange", "taken", 0, -1)
        self.assertTrue([job for job in taken if len(job) == 6000] == jobs)
        surplus = len(taken) + self.say("llen queue") - len(jobs) - len(pushed)
        self.assertIn(surplus, range(len(unknown) + 1))
        self.assertEqual(self.say("exists delayed"), 0)
        self.await_no_stray_part()


if __name__ == "__main__":
    main()
