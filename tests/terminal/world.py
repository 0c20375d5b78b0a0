"""What the tests of this folder share: an empty home, the programs in PATH, and one node."""

import os
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any, Callable

from harness import BIN, PATIENCE, Cluster
from harness.terminal import Terminal


class HomeTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.home = Path(folder.name)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.home)
        self.environment = {"HOME": folder.name, "TMPDIR": folder.name, "TERM": "xterm",
                            "PATH": f"{BIN}:{os.environ['PATH']}"}

    def sh(self, script: str) -> subprocess.CompletedProcess:
        return subprocess.run(["bash", "-c", script], env=self.environment, capture_output=True,
                              encoding="utf-8", timeout=PATIENCE, check=False)

    def out(self, script: str) -> str:
        done = self.sh(script)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def start(self, *command: str, **options: Any) -> subprocess.Popen:
        """In a session of its own, as under cron."""
        process = subprocess.Popen(command, env=self.environment, start_new_session=True, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def terminal(self, *command: str) -> Terminal:
        terminal = Terminal(list(command), self.environment)
        self.addCleanup(terminal.close)
        return terminal

    def eventually(self, holds: Callable[[], Any]) -> None:
        deadline = time.monotonic() + PATIENCE
        while not holds():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.01)

    def await_file(self, name: str) -> str:
        """Until it holds a line."""
        path = self.home / name
        self.eventually(lambda: path.exists() and path.read_text().endswith("\n"))
        return path.read_text()

    def needs_namespaces(self) -> None:
        if self.sh("unshare -rpfm --mount-proc true").returncode != 0:
            self.skipTest("this machine allows no namespaces")


class NodeTest(HomeTest):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = Cluster(self.home, ("n1",), "demo", 16)
        self.addCleanup(self.cluster.end)
        self.cluster.start("n1", BIN / "kvd")
        self.environment["KVCTL_ENDPOINTS"] = self.cluster.endpoints()
        self.out("kvctl wait --ready --timeout 2m")
