"""Grow from one node with one replica to three, and kill the first. See workload.py."""

import re
import tempfile
import unittest
from pathlib import Path

from harness import await_that
from harness.manual import procedures
from machines import Machines
from workload import Workload


class GrowTest(unittest.TestCase):
    def test_the_first_node_can_be_lost_afterwards(self):
        start = "systemctl enable --now kvd@n1\n"
        (grow,) = procedures("deploy/manual/scale.md")["Change the number of replicas"]
        cluster = Machines(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(cluster.end)
        of_three = cluster.file.read_text().replace("name: demo,", "name: demo, replication: 1,")
        cluster.file.write_text(re.sub(r".*name: n[23],.*\n", "", of_three))
        cluster.follow(start + "kvctl wait --ready --timeout 0", "n1")
        self.assertIn("add nodes first", cluster.follow("! kvctl replicas 3 --yes", "n1"))

        workload = Workload()
        with workload.running(*map(cluster.resp, cluster.nodes)):
            workload.await_progress()
            cluster.file.write_text(of_three)
            for node in ("n2", "n3"):
                cluster.follow(start, node)
            cluster.follow(grow, "n1")
            cluster.kill("n1")
            workload.await_progress()
        workload.check(cluster.resp("n2"))

        cluster.follow(start, "n1")
        await_that("n1 is back, with the old number in its file", cluster.is_ready)
        self.assertIn("nothing to do", cluster.follow(grow, "n1"))

        cluster.follow("kvctl replicas 1 --accept-fewer-replicas --yes --wait", "n1")
        await_that("status warns of the single replica",
                   lambda: "kvctl replicas 3" in cluster.follow("kvctl status || :", "n1"))
        workload.check(cluster.resp("n1"))


if __name__ == "__main__":
    unittest.main()
