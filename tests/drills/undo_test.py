"""The guide deploy/manual/undo.md, while a job queue and a bank run."""

import json
import re
import time

from harness import Client, RespCluster, await_that
from harness.fixtures import ClusterCase, main, with_any_lua
from harness.manual import procedures
from workload import WAITING, Workload, follow, own_state_folder, take_back

UNSAFE = 10
PAGE = procedures("deploy/manual/backup.md", "deploy/manual/undo.md")
(UNDO,) = PAGE["Go back in time"]
BESIDE = PAGE["Keep the later writes"][1].replace("billing/", "app:jobs:")
(FREQUENT_DIR,) = re.findall(r"/var/backups/\S+", PAGE["Back up every five minutes"][0])


def next_second():
    """Waits for it, because times on a command line have whole seconds."""
    second = int(time.time()) + 1
    await_that("the next second has begun", lambda: time.time() > second)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))


class Undo(ClusterCase):
    NODES = ("n1", "n2", "n3")

    def setUp(self):
        self.enterContext(own_state_folder())
        self.backups = self.folder / self.id()
        self.client = self.connect()
        self.assertEqual(self.client("flushall"), "OK")

    def follow(self, recipe, before, exit_code=0):
        examples = {FREQUENT_DIR: self.backups, "2030-01-31T14:05:00Z": before,
                    "--confirm prod": "--confirm demo"}
        return follow(recipe, examples, exit_code, KVCTL_ENDPOINTS=self.cluster.endpoints())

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

    def write_for_a_while(self):
        workload = Workload()
        with workload.running(self.cluster.resp("n1")):
            workload.await_progress()
        return workload

    def test_the_folder_of_another_cluster_is_refused_and_a_forced_restore_is_taken_back(self):
        (self.folder / "staging").mkdir()
        staging = RespCluster(self.folder / "staging", ("n1",), settings=with_any_lua(""))
        self.addCleanup(staging.end)
        staging.start_all()
        with Client(staging.resp("n1")) as client:
            client("rpush", WAITING, "a job of staging")
        follow(f"kvctl backup create {self.backups} -e {staging.endpoints()}", {})
        workload = self.write_for_a_while()

        before = next_second()
        said = self.follow(UNDO, before, UNSAFE)
        self.assertEqual(said.count("the backup is of another cluster"), 2, said)
        workload.check(self.cluster.resp("n1"))
        overrides = " ".join(set(re.findall(r"all the same, add (.*)", said)))
        said = self.follow(UNDO.replace("--exact", f"--exact {overrides}"), before)
        self.assertEqual(self.client("lrange", WAITING, 0, -1), [b"a job of staging"])
        take_back(said, KVCTL_ENDPOINTS=self.cluster.endpoints())
        workload.check(self.cluster.resp("n1"))

    def test_a_backup_from_the_middle_of_a_deletion_points_to_the_one_before(self):
        workload = self.write_for_a_while()
        self.client("mset", *(word for number in range(200) for word in (f"user:{number}", 1)))
        self.kvctl("backup", "create", self.backups, "--frequent", "--no-cut")
        self.kvctl("del", "--prefix", "app:", "--yes")  # As far as a flush has come.
        self.kvctl("backup", "create", self.backups, "--frequent", "--no-cut")
        self.assertEqual(self.client("flushall"), "OK")
        its_end = next_second()
        self.kvctl("backup", "create", self.backups, "--frequent", "--no-cut")

        said = self.follow(UNDO, its_end, UNSAFE)
        self.assertIn("chose 000002-", said)
        advice = re.search(r"to take that one, replace --before by (--backup \S*\w)", said)
        self.assertTrue(advice, said)
        self.follow(UNDO.replace("--before 2030-01-31T14:05:00Z", advice[1]), "")
        workload.check(self.cluster.resp("n1"))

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
