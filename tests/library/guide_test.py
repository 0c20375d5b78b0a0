#!/usr/bin/env python3
"""The C++ recipes of client/README.md do what that page says, on a node of their own:

  tests/library/guide_test.py KVD KVCTL GUIDE_RECIPES

GUIDE_RECIPES is the program that the build makes of the recipes and guide_recipes.cc. The guide's
Python examples are run by client/python/tests/test_guide.py.
"""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

RECIPES, KVCTL, KVD = (Path(sys.argv.pop()).resolve() for _ in range(3))
# An address of loopback that is nobody else's, so that ports are as usual.
HOST = f"127.{os.getpid() // 250 % 250 + 1}.{os.getpid() % 250 + 1}.1"
CLUSTER_FILE = f"""\
version: 1
cluster: {{ name: guide, partitions: 16 }}
nodes:
  - {{ name: n1, address: "{HOST}:7400", http_listen: "" }}
"""


class GuideTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        (Path(folder.name) / "cluster.yaml").write_text(CLUSTER_FILE)
        node = subprocess.Popen([KVD, "--node", "n1", "--data-dir", "data"], cwd=folder.name,
                                stderr=subprocess.DEVNULL)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        self.environment = os.environ | {
            "PATH": f"{KVCTL.parent}:{os.environ['PATH']}", "XDG_CONFIG_HOME": folder.name,
            "KVCTL_ENDPOINTS": f"{HOST}:7400", "KVCTL_TIMEOUT": "60s"}
        self.succeeds(KVCTL, "wait", "--ready")

    def succeeds(self, *command: str | Path) -> None:
        ran = subprocess.run(command, env=self.environment, check=False, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, 0, ran.stdout)

    def test_the_functions_keep_their_promises(self) -> None:
        self.succeeds(RECIPES, f"{HOST}:7400")


if __name__ == "__main__":
    unittest.main()
