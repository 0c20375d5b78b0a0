"""A cluster that follows recipes of the manual, and stands in for systemd and apt."""

import os
import re
from pathlib import Path
from typing import Callable
from unittest import mock

from harness import BIN, RespCluster
from harness.manual import on_one_machine
from harness.rolling import rolling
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

    def roll(self, recipe: str, kvctl: Path, before_each: Callable[[], None]) -> None:
        """Follows a recipe that prepares each host in a loop, and then runs `kvctl rolling`."""
        ((loop, restart),) = re.findall(
            r"\Afor host in .*?; do\n(.*)\ndone\nkvctl rolling -- (.*)$",
            on_one_machine(recipe).strip(), re.DOTALL)
        for node in self.nodes:
            self.follow("\n".join(map(str.strip, loop.splitlines())), node)

        def act(node: str) -> None:
            before_each()
            self.follow(restart.replace("{node}", node), node)

        rolled = rolling(kvctl, self.endpoints(), act, "--settle=0s")
        assert (rolled.code, sorted(rolled.turns)) == (0, list(self.nodes)), rolled.said

    def _defaults(self, node: str) -> Path:
        return self._folder / f"{node}.default"

    def _restart(self, node: str) -> None:
        if self.is_running(node):
            self.stop(node)
        lines = self._defaults(node).read_text(encoding="utf-8").splitlines()
        with mock.patch.dict(os.environ, dict(line.split("=", 1) for line in lines)):
            self.start(node, self._installed[node] / "kvd")
