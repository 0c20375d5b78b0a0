"""A context and the backup service outlive the only node that they name."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, PATIENCE, Cluster


class MembersTest(unittest.TestCase):
    def kvctl(self, *words, code=0, **variables):
        environment = {"HOME": str(self.folder), "KVCTL_TIMEOUT": f"{PATIENCE}s", **variables}
        ran = subprocess.run([KVCTL, *words], env=environment, cwd=self.folder, text=True,
                             stdin=subprocess.DEVNULL, capture_output=True, check=False)
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout + ran.stderr

    def back_up(self):
        self.kvctl("backup", "create", "backups", KVCTL_ENDPOINTS=self.first,
                   KVCTL_MEMBERS_FILE=str(self.folder / "service/members.json"))

    def test_every_original_node_is_replaced(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = Cluster(self.folder, ("n1", "n2"), "demo", partitions=16)
        self.addCleanup(cluster.end)
        self.first = cluster.endpoints("n1")
        cluster.write_file({"n1": ""})
        cluster.start("n1")
        self.kvctl("context", "add", "prod", "-e", self.first)
        self.kvctl("context", "use", "prod")
        saved = (self.folder / ".config/kvctl/contexts.json").read_text()
        self.kvctl("wait", "--ready")
        self.kvctl("put", "greeting", "hello")

        cluster.write_file({"n1": "", "n2": ""})
        cluster.start("n2")
        self.kvctl("join", "n2", "--yes", "--wait")
        self.back_up()
        self.kvctl("leave", "n1", "--yes", "--wait", "--accept-fewer-replicas")
        self.kvctl("wait", "--ready")
        cluster.kill("n1")
        self.back_up()

        # Another cluster takes over the only address that the user has saved.
        (self.folder / "other").mkdir()
        other = Cluster(self.folder / "other", ("n1",), "demo", partitions=16)
        self.addCleanup(other.end)
        other.file.write_text(other.file.read_text().replace(other.endpoints(), self.first))
        other.start("n1")
        self.kvctl("-e", self.first, "wait", "--ready")
        self.assertEqual(self.kvctl("get", "greeting"), "hello")
        self.back_up()
        self.assertEqual((self.folder / ".config/kvctl/contexts.json").read_text(), saved)

        cluster.kill("n2")
        said = self.kvctl("put", "greeting", "stray", "--timeout", "1s", code=5)
        self.assertIn("which has its former members", said)
        self.kvctl("-e", self.first, "get", "greeting", code=3)

        self.kvctl("context", "add", "prod", "-e", self.first)
        self.kvctl("put", "greeting", "meant")
        self.assertEqual(self.kvctl("-e", self.first, "get", "greeting"), "meant")


if __name__ == "__main__":
    unittest.main()
