"""A deep Pipeline behind nginx, which refuses a stream after 1 MiB while the client writes."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KVCTL, PATIENCE, Cluster, Port, await_that
from proxy import NGINX, temp_paths


class ProxyTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = Port()
        self.log = folder / "nginx.txt"
        cluster = Cluster(folder, ("n1",), "proxied", partitions=16)
        cluster.write_file({"n1": self.port.address})
        self.addCleanup(cluster.end)
        cluster.start_all()
        (folder / "nginx.conf").write_text(
            f"daemon off; master_process off; pid '{folder}/nginx.pid'; events {{}}\n"
            f"http {{ access_log off; {temp_paths(folder)}"
            f"server {{ listen {self.port.address} http2;"
            f" location / {{ grpc_pass grpc://{cluster.endpoints()}; }} }} }}\n")
        assert NGINX
        nginx = self.enterContext(
            subprocess.Popen([NGINX, "-e", self.log, "-c", folder / "nginx.conf"]))
        self.addCleanup(nginx.kill)
        await_that("nginx answers", lambda: self.kvctl("put", "a", "b").returncode == 0)

    def kvctl(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([KVCTL, "-e", self.port.address, *arguments], text=True,
                              capture_output=True, timeout=PATIENCE, check=False)

    def test_a_pipeline_ends_although_its_streams_are_refused_during_writes(self) -> None:
        ran = self.kvctl("bench", "--pipeline", "--workload", "a", "--records", "100", "--threads",
                         "1000", "--value-size", "7KiB", "--duration", "2s", "--timeout", "30s")
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertIn("too large", self.log.read_text())


if __name__ == "__main__":
    unittest.main()
