"""The drill "Undo a mistake" of deploy/backup.md."""

import json
import re
import time

from cluster import await_that
from fixtures import ClusterCase, main
from manual import procedures
from workload import WAITING, Workload, follow

PAGE = procedures("deploy/backup.md")
UNDO, BESIDE = PAGE["Undo a mistake"]
(FREQUENT_DIR,) = re.findall(r"/var/backups/\S+", PAGE["Back up every five minutes"][0])


def next_second():
    """Waits for it, because times on a command line have whole seconds."""
    second = int(time.time()) + 1
    await_that("the next second has begun", lambda: time.time() > second)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))


class Undo(ClusterCase):
    NODES = ("n1", "n2", "n3")

    def setUp(self):
        self.backups = self.folder / self.id()
        self.client = self.connect()
        self.assertEqual(self.client("flushall"), "OK")

    def follow(self, recipe, before):
        examples = {FREQUENT_DIR: self.backups, "2030-01-31T14:05:00Z": before,
                    "--confirm prod": "--confirm demo"}
        return follow(recipe, examples, KVCTL_ENDPOINTS=self.cluster.endpoints())

    def test_a_flush_is_undone_in_three_commands(self):
        workload = Workload()
        ports = [self.cluster.resp(node) for node in self.NODES]
        with workload.running(*ports):
            workload.await_progress()
            saved = workload.acknowledged()
            self.kvctl("backup", "create", self.backups, "--frequent")
            workload.await_progress()
            before = next_second()
            self.assertEqual(self.client("flushall"), "OK")
            until_flush = workload.acknowledged()
            self.assertEqual(self.client("set", "app:later", 1), "OK")
            workload.await_progress()
            self.kvctl("backup", "create", self.backups, "--frequent")
        after_flush = workload.acknowledged() - until_flush

        self.assertLessEqual(len(UNDO.splitlines()), 3)
        said = self.follow(UNDO, before)
        self.assertIn("chose 000001-", said)
        self.assertRegex(said, r"different +\S*app:bank:ledger")
        self.assertEqual(self.client("exists", "app:later"), 0)
        workload.forget(workload.acknowledged() - saved)
        self.assertFalse(workload.check(ports[0]) & after_flush)
        await_that("the restore has an audit line", lambda: any(
            '"restore --exact"' in self.cluster.log(node) for node in self.NODES))

        with workload.running(*ports):
            workload.await_progress()
        workload.check(ports[0])

    def test_a_long_queue_is_merged_with_the_jobs_that_came_after_a_flush(self):
        jobs = [b"job %0100d" % number for number in range(300)]
        self.client("rpush", WAITING, *jobs)
        self.kvctl("backup", "create", self.backups)
        before = next_second()
        self.client.pipeline(("flushall",), ("rpush", WAITING, "later"))

        self.assertIn("restored 1 key ", self.follow(BESIDE, before))
        self.assertIn("kept 1 equal", self.follow(BESIDE, before))
        self.client.pipeline(*[("lmove", f"old:{WAITING}", WAITING, "right", "left")] * len(jobs))
        self.assertEqual(self.client("lrange", WAITING, 0, -1), [*jobs, b"later"])

    def test_one_changed_item_of_a_large_collection_is_a_difference(self):
        self.client("rpush", "long", *["a" * 100] * 300)
        self.kvctl("backup", "create", self.backups)
        exact = ("restore", self.backups, "--prefix", "long", "--exact", "--yes", "-o", "json")
        self.assertEqual(json.loads(self.kvctl(*exact))["restored"], 0)
        self.client("lset", "long", 150, "b" * 100)
        self.assertEqual(json.loads(self.kvctl(*exact))["restored"], 1)
        self.assertEqual(self.client("lindex", "long", 150), b"a" * 100)


if __name__ == "__main__":
    main()
