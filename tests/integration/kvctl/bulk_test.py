"""Counts the log entries of kvctl's commands on many keys, at one node with 256 partitions.

It prints the counts. KVD_BULK_KEYS is the number of keys.
"""

import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, RespCluster, await_that, fetch

KEYS = int(os.environ.get("KVD_BULK_KEYS", "10000"))


def line(key: int, value: str) -> str:
    return json.dumps({"key": f"k/{key}", "value": value}) + "\n"


class BulkTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.start("cluster")

    def start(self, name: str) -> RespCluster:
        (self.folder / name).mkdir()
        cluster = RespCluster(self.folder / name, ("n1",), partitions=256)
        self.addCleanup(cluster.end)
        cluster.start_all()
        return cluster

    def command(self, words: str) -> list[str]:
        return [str(KVCTL), "-e", self.cluster.endpoints(), "--timeout=600s", *words.split()]

    def kvctl(self, words: str) -> str:
        return subprocess.check_output(self.command(words), text=True, cwd=self.folder,
                                       env={"HOME": str(self.folder)}, stderr=subprocess.STDOUT)

    def entries_of(self, words: str, says: str, at: RespCluster | None = None) -> int:
        def count() -> int:
            metrics = fetch((at or self.cluster).http("n1"), "/metrics") or ""
            return int(re.findall(r"(?m)^kvd_raft_commit_seconds_count (\d+)", metrics)[0])

        before = count()
        self.assertIn(says, self.kvctl(words))
        await_that("the metrics show the writes", lambda: count() > before)
        entries = count() - before
        print(f"{entries:8} log entries: {words}")
        return entries

    def test_no_command_needs_more_than_twice_the_entries_of_an_import(self) -> None:
        (self.folder / "keys.jsonl").write_text("".join(line(key, "v") for key in range(KEYS)))
        (self.folder / "twice.jsonl").write_text(
            "".join(line(key, "first") * (key % 2) + line(key, "v") for key in range(KEYS)))
        imported = self.entries_of("import keys.jsonl", f"imported {KEYS} keys")
        self.assertLess(imported, KEYS / 4)
        target = self.start("target")
        for words, says, at in (
                ("del --prefix k/ --yes --undo", f"deleted {KEYS} keys", None),
                ("undo --yes", f"put back {KEYS} keys", None),
                (f"replicate k/ --once --to {target.endpoints()}", f"wrote {KEYS} keys", target),
                ("del --prefix k/ --yes", f"deleted {KEYS} keys", None),
                ("import twice.jsonl", f"imported {KEYS + KEYS // 2} keys", None)):
            with self.subTest(words):
                self.assertLessEqual(self.entries_of(words, says, at), 2 * imported)
        self.assertIn(f"equal: {KEYS} keys", self.kvctl(f"compare k/ --to {target.endpoints()}"))

    def test_a_pipe_that_pauses_gets_all_its_lines_written(self) -> None:
        self.kvctl("put {t}old kept")
        with subprocess.Popen(self.command("import - -q --if-absent --format jsonl"), text=True,
                              stdin=subprocess.PIPE) as importer:
            assert importer.stdin
            importer.stdin.write('{"key":"{t}old","value":"v"}\n{"key":"{t}new","value":"v"}\n')
            importer.stdin.flush()
            await_that("the rest of the batch is there", lambda: self.kvctl("count") == "2\n")


if __name__ == "__main__":
    unittest.main()
