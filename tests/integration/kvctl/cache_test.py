"""kvctl doctor at a node whose files outgrow its cache."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, RespCluster, await_that


class CacheTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = RespCluster(folder, ("n1",), settings="storage: { block_cache: 1MiB }")
        self.addCleanup(self.cluster.end)
        self.cluster.start_all()

    def kvctl(self, words: str) -> str:
        command = [str(KVCTL), "-e", self.cluster.endpoints(), "--timeout=60s", *words.split()]
        return subprocess.check_output(command, text=True)

    def restart(self) -> None:
        self.cluster.stop("n1")
        self.cluster.start_all()

    def test_doctor_names_a_size_that_ends_its_advice(self) -> None:
        self.assertNotIn("block_cache", self.kvctl("doctor"))
        # Long keys make the indexes of the files large, and a stop writes the files.
        self.kvctl(f"bench -q --prefix bench/{'k' * 900} --records 500 --value-size 4KiB --no-run")
        self.restart()
        await_that("doctor advises", lambda: "filters and indexes" in self.kvctl("doctor"))
        [setting] = re.findall(r"block_cache: \w+", self.kvctl("doctor"))
        self.cluster.reload(f"storage: {{ {setting} }}")
        self.assertIn(setting, self.kvctl("doctor"), "the setting needs a restart")
        self.restart()
        self.assertNotIn("block_cache", self.kvctl("doctor"))


if __name__ == "__main__":
    unittest.main()
