"""kvctl rolling, and all that can go wrong with it. tests/released upgrades five nodes with it."""

import json
import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, PATIENCE, Cluster, await_that
from harness.rolling import Rolled, rolling

USAGE, NOT_FOUND, HELD, UNSAFE, DEGRADED, NO_PROGRAM, SSH_FAILED = 2, 3, 4, 10, 12, 127, 255


class RollingTest(unittest.TestCase):
    def start(self, *nodes: str) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = Cluster(self.folder, nodes, "demo", partitions=16)
        self.addCleanup(self.cluster.end)
        self.cluster.start_all()

    def kvctl(self, *words: str, code: int = 0) -> str:
        ran = subprocess.run([KVCTL, "-e", self.cluster.endpoints(), *words], text=True,
                             input="the rest of a script", stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=PATIENCE, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout)
        return ran.stdout

    def roll(self, act, *words: str, at: str = "n1") -> Rolled:
        return rolling(KVCTL, self.cluster.endpoints(at), act, *words)

    def restart(self, node: str) -> None:
        if self.cluster.is_running(node):
            self.cluster.stop(node)
        self.cluster.start(node)

    def in_maintenance(self) -> list[str]:
        said = subprocess.run([KVCTL, "-e", self.cluster.endpoints(), "status", "-o", "json"],
                              capture_output=True, check=False).stdout
        return [each["node"] for each in json.loads(said or "{}").get("maintenance", ())]

    def test_it_refuses_before_it_runs_anything(self) -> None:
        self.start("n1")
        touch = ("touch", str(self.folder / "ran"))
        self.kvctl("rolling", *touch, code=USAGE)
        self.kvctl("rolling", "n1", "--", code=USAGE)
        self.kvctl("rolling", "--continue", "--start-over", "--", *touch, code=USAGE)
        self.assertIn("the members are n1",
                      self.kvctl("rolling", "n1", "n9", "--", *touch, code=NOT_FOUND))
        self.assertIn("No command was run", self.kvctl("rolling", "--", *touch, code=UNSAFE))
        self.assertFalse((self.folder / "ran").exists())
        self.assertEqual(self.kvctl("keys"), "")

    def test_it_stops_at_each_failure_and_continues(self) -> None:
        self.start("n1", "n2", "n3")
        for step in (self.a_command_fails, self.a_repeated_run_skips_no_node,
                     self.a_run_continues_on_request, self.ssh_fails_with_or_without_a_reboot,
                     self.a_node_does_not_stay_up,
                     self.ctrl_c_ends_a_new_run, self.a_second_node_fails,
                     self.a_command_restarts_nothing, self.a_command_hangs):
            print(step.__name__, flush=True)
            step()

    def a_command_fails(self) -> None:
        """The run has only one endpoint, which it may restart."""
        def act(node: str) -> int | None:
            await_that(f"{node} is in maintenance", lambda: self.in_maintenance() == [node])
            if not restarted:
                restarted.append(node)
                self.restart(node)
                return None
            self.assertIn("under way", self.kvctl("rolling", "--", "true", code=HELD))
            return 42

        restarted: list[str] = []
        self.first = self.roll(act)
        self.assertEqual((self.first.code, len(self.first.turns)), (42, 2))
        self.assertIn(f"Done: {restarted[0]}. Left: ", self.first.said)

    def a_repeated_run_skips_no_node(self) -> None:
        done = self.first.turns[0]
        self.first = self.roll(lambda node: self.restart(node) if node == done else 42)
        self.assertEqual((self.first.code, self.first.turns[0]), (42, done))

    def a_run_continues_on_request(self) -> None:
        second = self.roll(self.restart, "--continue", at="n2")
        self.assertEqual(second.code, 0)
        self.assertCountEqual(self.first.turns[:1] + second.turns, self.cluster.nodes)
        self.assertEqual(self.kvctl("keys"), "")
        await_that("no maintenance is left", lambda: not self.in_maintenance())

    def ssh_fails_with_or_without_a_reboot(self) -> None:
        def act(node: str) -> int:
            if node == "n2":
                self.restart(node)
            return SSH_FAILED

        rolled = self.roll(act, "n2", "n3")
        self.assertEqual((rolled.code, rolled.turns), (SSH_FAILED, ["n2", "n3"]))
        self.kvctl("maintenance", "n3", "--end")

    def a_node_does_not_stay_up(self) -> None:
        def crash_when_settling(line: str) -> None:
            if "must stay up" in line:
                self.cluster.kill("n2")
                self.cluster.start("n2")

        rolled = rolling(KVCTL, self.cluster.endpoints("n1"), self.restart, "n2", "n3",
                         "--settle=1h", on_line=crash_when_settling)
        self.assertEqual((rolled.code, rolled.turns), (DEGRADED, ["n2"]))
        self.assertIn("n2 has restarted again", rolled.said)
        self.kvctl("maintenance", "n2", "--end")

    def ctrl_c_ends_a_new_run(self) -> None:
        with subprocess.Popen([KVCTL, "-e", self.cluster.endpoints(), "rolling", "--", "sh", "-c",
                               "echo running; exec sleep 999"], text=True, start_new_session=True,
                              preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            assert process.stdout and process.stderr
            self.assertEqual(process.stdout.readline(), "running\n")
            os.killpg(process.pid, signal.SIGINT)
            self.assertIn("Done: none. Left: n", process.stderr.read())
        self.assertEqual(process.returncode, -signal.SIGINT)
        self.kvctl("rolling", "--", "/no/such/program", code=NO_PROGRAM)  # The lock is free.

    def a_second_node_fails(self) -> None:
        """While n3 is down, n1 is needed. A run for all nodes begins with n3."""
        self.cluster.kill("n3")
        await_that("n3 is down", lambda: "down" in self.kvctl("nodes", "-t", "60s"))
        self.kvctl("put", "k", "v", "-t", "60s")
        needed = self.roll(self.restart, "n1", "--node-timeout=1s")
        self.assertEqual((needed.code, needed.turns), (DEGRADED, []))
        mended = self.roll(lambda node: self.restart(node) if node == "n3" else 1)
        self.assertEqual((mended.code, mended.turns[0], len(mended.turns)), (1, "n3", 2))

    def run_until_its_command(self, script: str) -> dict[str, str]:
        """With so short a timeout, a busy machine may fail the check before the command."""
        def is_run() -> bool:
            said = self.kvctl("rolling", "n1", "--node-timeout=1s", "-o", "json", "--", "sh", "-c",
                              script, code=DEGRADED)
            self.lines = said.splitlines()
            return len(self.lines) > 1

        await_that("the command is run", is_run)
        return json.loads(self.lines[-1])["error"]

    def a_command_restarts_nothing(self) -> None:
        error = self.run_until_its_command(
            'echo "$KVCTL_ROLLING_NODE $KVCTL_ROLLING_HOST $KVCTL_ROLLING_ADDRESS {host}$(cat)"')
        self.assertEqual(self.lines[0], f"n1 127.0.0.1 {self.cluster.endpoints('n1')} 127.0.0.1")
        self.assertEqual((error["reason"], error["nodes_left"]), ("NOT_RESTARTED", "n1"))

    def a_command_hangs(self) -> None:
        error = self.run_until_its_command("echo $$; exec sleep 999")
        self.assertEqual(error["reason"], "NOT_DONE")
        self.assertRaises(ProcessLookupError, os.kill, int(self.lines[0]), 0)


if __name__ == "__main__":
    unittest.main()
