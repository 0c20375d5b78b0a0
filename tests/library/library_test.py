#!/usr/bin/env python3
"""The program of client/README.md, built outside the checkout in each way that the page has:

  tests/library/library_test.py BUILD

Each puts and gets a value on a node of its own. So does the page's fixture for GoogleTest.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv.pop()).resolve()
# An address of loopback that is nobody else's, so that ports are as usual.
HOST = f"127.{os.getpid() // 250 % 250 + 1}.{os.getpid() % 250 + 1}.1"
CLUSTER_FILE = f"""\
version: 1
cluster: {{ name: hello, partitions: 16 }}
nodes:
  - {{ name: n1, address: "{HOST}:7400", http_listen: "{HOST}:7480" }}
"""


def blocks(language: str) -> list[str]:
    """The page's blocks before its recipes, which guide_test.py runs."""
    page, _ = (CHECKOUT / "client/README.md").read_text().split("\n## Recipes\n")
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.DOTALL | re.MULTILINE)


class LibraryTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        program, _ = blocks("cpp")
        (self.folder / "hello.cc").write_text(program.replace("127.0.0.1", HOST))

    def run_in_folder(self, *command: str | Path, **environment: str) -> str:
        environment |= {"CCACHE_BASEDIR": str(self.folder)}  # Another one each time.
        ran = subprocess.run(command, cwd=self.folder, env=os.environ | environment, check=False,
                             text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, 0, ran.stdout)
        return ran.stdout

    def install(self) -> Path:
        prefix = self.folder / "usr"
        self.run_in_folder("cmake", "--install", BUILD, "--component", "library",
                           "--prefix", prefix)
        return prefix

    def build_with_cmake(self, lists: str, *options: str) -> None:
        (self.folder / "CMakeLists.txt").write_text(lists)
        self.run_in_folder("cmake", "-G", "Ninja", "-B", ".", *options)
        self.run_in_folder("ninja", "-j2", "hello")

    def check_program(self) -> None:
        (self.folder / "cluster.yaml").write_text(CLUSTER_FILE)
        node = subprocess.Popen([BUILD / "bin/kvd", "--node", "n1", "--data-dir", "data"],
                                cwd=self.folder, stderr=subprocess.DEVNULL)
        try:
            self.run_in_folder(BUILD / "bin/kvctl", "-e", f"{HOST}:7400", "wait", "--ready")
            self.assertEqual(self.run_in_folder("./hello"), "hello world\n")
        finally:
            node.kill()
            node.wait()

    def test_find_package_finds_what_is_installed(self):
        self.install()
        (self.folder / "lib").symlink_to("usr/lib")  # As in Debian, where CMake looks into both.
        self.build_with_cmake(blocks("cmake")[0], f"-DCMAKE_PREFIX_PATH={self.folder}")
        self.check_program()

    def test_pkg_config_finds_what_is_installed(self):
        command, _ = blocks("sh")
        self.run_in_folder("sh", "-c", command,
                           PKG_CONFIG_PATH=f"{self.install()}/lib/pkgconfig")
        self.check_program()

    def test_the_fixture_gives_each_test_an_empty_node(self):
        (self.folder / "greeting_test.cc").write_text(blocks("cpp")[1])
        self.run_in_folder("sh", "-c", blocks("sh")[1],
                           PKG_CONFIG_PATH=f"{self.install()}/lib/pkgconfig")
        output = self.run_in_folder("./greeting_test", "--gtest_repeat=2",
                                    PATH=f"{BUILD / 'bin'}:{os.environ['PATH']}")
        self.assertEqual(output.count("[  PASSED  ] 1 test."), 2, output)

    def test_fetch_content_builds_the_client_alone(self):
        self.build_with_cmake(
            blocks("cmake")[1], f"-DFETCHCONTENT_SOURCE_DIR_KVD={CHECKOUT}",
            # Only to save time: one compilation per target, unoptimized, and none the second time.
            "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
            "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=0",
            "-DCMAKE_CXX_COMPILER_LAUNCHER=ccache")
        self.check_program()


if __name__ == "__main__":
    unittest.main()
