"""The commands of kvctl that show or delete ranges at one moment, and its session, at a node."""

import itertools
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, PATIENCE, Client, RespCluster, await_that


class AtomicTest(unittest.TestCase):
    folder: Path
    cluster: RespCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = RespCluster(cls.folder, ("n1",))
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start_all()

    def start(self, *words: str) -> subprocess.Popen[str]:
        environment = {"HOME": str(self.folder), "KVCTL_TIMEOUT": "60s",
                       "KVCTL_ENDPOINTS": self.cluster.endpoints(),
                       "PATH": f"{KVCTL.parent}:{os.environ['PATH']}"}
        process = self.enterContext(subprocess.Popen(
            [KVCTL, *words], cwd=self.folder, env=environment, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def kvctl(self, *words: str, code: int = 0, says: str = "") -> str:
        process = self.start(*words)
        out, err = process.communicate(timeout=PATIENCE)
        self.assertEqual(process.returncode, code, err)
        self.assertIn(says, err)
        return out

    def read_line(self, process: subprocess.Popen[str]) -> str:
        assert process.stdout
        return process.stdout.readline()

    def test_a_scan_has_one_moment_in_all_its_pages(self) -> None:
        with Client(self.cluster.resp("n1")) as redis:
            for options in ((), ("--atomic",)):
                for key in range(10, 26):
                    redis("set", f"big/{key}", "v" * 500_000)
                scan = self.start("scan", "big/", *options)
                self.read_line(scan)  # The rest of the first page fills the pipe.
                self.kvctl("del", "big/24", "big/25")
                self.assertEqual(len(list(iter(lambda: self.read_line(scan), ""))), 15)
                self.assertEqual(self.kvctl("count", "big/", *options), "14\n")
        self.assertEqual(self.kvctl("keys", "big/", "--atomic", "--reverse", "--limit=1"),
                         "big/23\n")
        self.kvctl("keys", "--atomic", "--after=AAAA", code=2, says="another moment")
        self.kvctl("count", "--atomic", "--consistency=stale", code=2, says="stale")

    def test_an_export_has_its_large_collections_as_they_were_when_it_began(self) -> None:
        keys = [f"lists/{number}" for number in range(40)]
        with Client(self.cluster.resp("n1")) as redis:
            for key in keys:
                redis("rpush", key, *(os.urandom(1000) for _ in range(100)))
            before = self.kvctl("export", "--prefix", "lists/").splitlines(keepends=True)
            export = self.start("export", "--prefix", "lists/")
            first = self.read_line(export)  # The rest of that collection fills the pipe.
            self.assertEqual(redis("del", *keys), len(keys))
        during = [first, *iter(lambda: self.read_line(export), "")]
        self.assertEqual(export.wait(PATIENCE), 0)
        self.assertTrue(sorted(during) == sorted(before), (len(during), len(before)))

    def test_more_keys_and_values_than_fit_one_response_are_read_at_one_moment(self) -> None:
        large = [f"large/{number}" for number in range(10)]
        with Client(self.cluster.resp("n1")) as redis:
            for key in large:
                redis("set", key, "v" * 500_000)
        absent = [f"absent/{number}" for number in range(2000)]
        out = self.kvctl("get", "--atomic", "--default=", *large, *absent)
        self.assertEqual([len(line) for line in out.splitlines()], [500_000] * 10 + [0] * 2000)

    def test_a_transaction_can_require_an_empty_prefix(self) -> None:
        check = "check --prefix room/ --if-empty"
        self.assertEqual(json.loads(self.kvctl("txn", check, "-ojson")),
                         {"written": True, "items": 1})
        self.kvctl("txn", check, "put room/1 a")
        self.kvctl("txn", check, "put room/2 b", "-ojson", code=4, says='"failed_key":"room/"')
        self.kvctl("batch", check, "put room/2 b", code=2, says="kvctl txn")
        self.kvctl("txn", *[check] * 17, code=2, says="16")
        for bad in ("check --prefix room/", "check room/ --if-empty", check + " --if-absent"):
            self.kvctl("txn", bad, "put room/2 b", code=2, says="item 1")
        self.assertEqual(self.kvctl("keys", "room/"), "room/1\n")

    def test_a_prefix_is_deleted_whole_or_not_at_all_and_can_be_put_back(self) -> None:
        delete = ("del", "--atomic", "--prefix", "{t}")
        self.kvctl("batch", *(f"put {{t}}{key} v" for key in range(1000)))
        self.kvctl("put", "{t}last", "v")
        self.kvctl(*delete, "--yes", code=9, says="nothing was deleted")
        self.kvctl(*delete, "--dry-run", code=9, says="1000")
        self.kvctl("del", "{t}last")
        self.kvctl(*delete, code=2, says="--yes")
        self.kvctl("del", "--atomic", "--prefix", "", "--yes", code=2, says="--confirm")
        self.kvctl("del", "--atomic", "{t}1", code=2, says="--prefix")
        self.kvctl(*delete, "--dry-run")
        self.assertIn('"deleted":1000', self.kvctl(*delete, "--yes", "--undo", "-ojson"))
        self.assertEqual(self.kvctl(*delete, "--yes"), "deleted 0 keys\n")
        self.kvctl("undo", "--yes")
        self.assertEqual(self.kvctl("count", "{t}"), "1000\n")
        self.kvctl(*delete, "--yes")
        self.kvctl("undo", "--yes", code=3, says="saved nothing")

    def test_a_command_gets_a_whole_change_at_once_and_again_after_its_failure(self) -> None:
        def run_until_failure() -> list[str]:
            return sorted(self.kvctl("watch", "set/", "--atomic", "--keys-only", "--resume=token",
                                     "--exec=echo $KVCTL_WATCH_EVENT; cat; exit 42",
                                     code=42).splitlines())

        self.kvctl("txn", *(f"put set/{key} 1" for key in "abcd"))
        for _ in range(2):
            self.assertEqual(run_until_failure(),
                             [*(f"put\tset/{key}" for key in "abcd"), "update"])

    def test_a_watch_marks_the_ends_of_changes_and_can_leave_renewals_out(self) -> None:
        self.kvctl("put", "live/a", "1", "--ttl=1h")
        watch = self.start("watch", "live/", "--atomic", "--changes-only")
        self.assertEqual([self.read_line(watch) for _ in range(2)],
                         ["put\tlive/a\t1\n", "update\n"])
        self.kvctl("ttl", "live/a", "--set=2h")
        self.kvctl("txn", "put live/b 2", "put live/c 2")
        self.assertEqual(sorted(self.read_line(watch) for _ in range(2)),
                         ["put\tlive/b\t2\n", "put\tlive/c\t2\n"])
        self.assertEqual(self.read_line(watch), "update\n")

    def test_the_keys_of_a_session_live_as_long_as_its_command(self) -> None:
        out = self.kvctl("session", "job/a=1=2", "job/b=", "--", "sh", "-c",
                         "kvctl scan job/; exit 42", code=42)
        self.assertEqual(out, "job/a\t1=2\njob/b\t\n")
        self.kvctl("session", "job/a=1", "--", "/no/such/program", code=127)
        self.kvctl("session", "job/a=1", "./server", code=2, says="after --")
        self.kvctl("session", "job/a=1", "--ttl=1ms", code=2, says="100ms")
        self.kvctl("session", "--", "true", code=2, says="no key")
        self.assertEqual(self.kvctl("count", "job/"), "0\n")

    def test_a_session_without_a_command_ends_at_a_signal_or_with_its_last_key(self) -> None:
        first = self.start("session", "held/a=1", "--ttl=1h")
        second = self.start("session", "held/b=1", "--ttl=1s")
        await_that("the keys are there", lambda: self.kvctl("count", "held/") == "2\n")
        first.terminate()
        self.kvctl("put", "held/b", "other")
        self.assertEqual((first.wait(PATIENCE), second.wait(PATIENCE)), (-15, 12))
        self.assertEqual(self.kvctl("scan", "held/"), "held/b\tother\n")


class LargeReadTest(unittest.TestCase):
    def test_a_read_succeeds_although_one_owner_has_more_values_than_its_link_queues(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        names = ("n1", "n2", "n3")
        cluster = RespCluster(folder, names, settings="limits: { max_value_bytes: 4MiB }\n")
        self.addCleanup(cluster.end)
        cluster.start_all()

        def kvctl(node: str, *words: str, stdin: str = "") -> str:
            return subprocess.check_output(
                [KVCTL, "-e", cluster.endpoints(node), "--timeout=30s", *words],
                env={"HOME": str(folder)}, input=stdin, text=True)

        # One of the three nodes owns at least two of these, and a link queues 4 MiB.
        values = {f"k{number}": str(number) * 3_000_000 for number in range(4)}
        for key, value in values.items():
            kvctl("n1", "put", key, "-", stdin=value)
        for name, keys in itertools.product(names, itertools.combinations(values, 2)):
            out = kvctl(name, "get", *keys)
            self.assertTrue(all(values[key] in out for key in keys), (name, keys))


if __name__ == "__main__":
    unittest.main()
