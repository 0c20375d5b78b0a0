"""What the clusters of the soak test and of the drill have in common."""

import abc
import subprocess

from harness import KVCTL, PATIENCE, Client, RespCluster, await_that


class BaseNodes(RespCluster, abc.ABC):
    @abc.abstractmethod
    def connect(self) -> Client:
        """Raises an OSError if no node accepts the connection."""

    @abc.abstractmethod
    def _kvctl_options(self) -> str:
        """How kvctl reaches the cluster from its folder."""

    def start_kvctl(self, words: str, stderr: int = subprocess.PIPE) -> subprocess.Popen[str]:
        return subprocess.Popen([KVCTL, *f"{self._kvctl_options()} {words}".split()],
                                cwd=self._folder, text=True, stdout=subprocess.PIPE, stderr=stderr)

    def kvctl(self, words: str) -> str:
        with self.start_kvctl(words) as process:
            try:
                output, errors = process.communicate()
            finally:
                process.kill()
        assert process.returncode == 0, f"kvctl {words}: rc {process.returncode}\n{output}{errors}"
        return output

    def await_health(self, what: str, timeout: float = PATIENCE) -> None:
        """Raises if a node has ended by itself."""
        await_that(what, self._is_ready_or_raises, timeout)
