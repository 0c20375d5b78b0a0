"""A cluster that follows recipes of the manual, and stands in for systemd and apt."""

import os
import re
from pathlib import Path
from unittest import mock

from harness import BIN, RespCluster
from harness.manual import on_one_machine
from workload import follow


class Machines(RespCluster):
    """Each node has a release and an /etc/default/kvd of its own."""

    def __init__(self, folder: Path, installed: Path = BIN,
                 packages: dict[str, Path] | None = None, settings: str = "") -> None:
        """`packages` has the folder of the programs for each file that a recipe installs."""
        super().__init__(folder, settings=settings)
        self._installed = dict.fromkeys(self.nodes, installed)
        self._packages = packages or {}
        for node in self.nodes:
            self._defaults(node).touch()

    def follow(self, recipe: str, node: str) -> str:
        """Types it on the machine of `node`, whichever service it names. Returns the output."""
        printed = ""
        for line in on_one_machine(recipe).splitlines():
            if line.startswith("apt install "):
                self._installed[node] = self._packages[line.split()[-1]]
            elif re.fullmatch(r"systemctl (restart|enable --now) kvd@\w+", line):
                self._restart(node)
            else:
                printed += follow(line, {"/etc/default/kvd": self._defaults(node)},
                                  PATH=f"{self._installed[node]}:{os.environ['PATH']}",
                                  KVCTL_ENDPOINTS=self.endpoints())
        return printed

    def _defaults(self, node: str) -> Path:
        return self._folder / f"{node}.default"

    def _restart(self, node: str) -> None:
        if self.is_running(node):
            self.stop(node)
        lines = self._defaults(node).read_text(encoding="utf-8").splitlines()
        with mock.patch.dict(os.environ, dict(line.split("=", 1) for line in lines)):
            self.start(node, self._installed[node] / "kvd")
