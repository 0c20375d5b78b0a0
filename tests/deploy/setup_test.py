"""The set-up scripts, in a copy of the checkout and with a stand-in for apt; the copied manual."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import manual_pages
import text
import tree

ROOT = Path(__file__).resolve().parents[2]
DEBIAN_12 = {"g++": "4:12.2.0-3", "cmake": "3.25.1-1", "libgrpc++-dev": "1.51.1-3+b1",
             "librocksdb-dev": "7.8.3-2"}
UBUNTU_22_04 = {"g++": "4:11.2.0-1ubuntu1", "cmake": "3.22.1-1ubuntu1.22.04.2",
                "libgrpc++-dev": "1.30.2-3build6", "librocksdb-dev": "6.11.4-3"}
# Nothing is installed, and apt knows no package before its first update.
STAND_INS = {
    "dpkg-query": "exit 1",
    "sudo": 'exec "$@"',
    "apt-get": 'echo "$*" >>apt.log',
    "apt-cache": '[[ ! -f apt.log ]] || echo "  Candidate: $(<"${*: -1}.version")"',
}


class ScriptTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "deploy", self.root / "deploy")
        self.write("tests/run", (ROOT / "tests/run").read_text())
        for name, script in STAND_INS.items():
            self.write(f"stand-ins/{name}", f"#!/bin/bash\n{script}\n")

    def write(self, path, content):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(content)
        (self.root / path).chmod(0o755)

    def run_script(self, *command):
        # No test gets as far as a node. The demo only has to find these ports unused.
        variables = {"PATH": f"{self.root}/stand-ins:{os.environ['PATH']}", "KVD_DEMO_PORT": "300"}
        return subprocess.run(command, cwd=self.root, env=variables, text=True,
                              capture_output=True, check=False)


class OldSystemTest(ScriptTest):
    def offer(self, versions):
        for package, version in versions.items():
            self.write(f"{package}.version", version)

    def has_installed(self):
        return " install " in (self.root / "apt.log").read_text()

    def test_both_commands_install_nothing_and_name_the_way_that_works(self):
        self.offer(UBUNTU_22_04)
        for command in ("deploy/demo", "tests/run"):
            ran = self.run_script(command)
            self.assertEqual(ran.returncode, 1)
            for advice in ("cmake is 3.22.1, and kvd needs 3.25", "g++ is 11.2.0", "micromamba"):
                self.assertIn(advice, ran.stderr)
            self.assertFalse(self.has_installed())

    def test_debian_12_is_new_enough(self):
        self.offer(DEBIAN_12)
        self.assertEqual(self.run_script("deploy/install-packages", "build").returncode, 0)
        self.assertTrue(self.has_installed())


class DemoArchiveTest(ScriptTest):
    def test_a_wrong_archive_is_refused_with_its_reason(self):
        self.write("text.tar.gz", "no archive")
        self.write("foreign/bin/kvd", "#!/no/such/loader\n")
        for path, reason in (("", "does not exist"), ("text.tar.gz", "cannot be unpacked"),
                             ("tests", "has no bin/kvd"), ("foreign", "does not run")):
            ran = self.run_script("deploy/demo", "--archive", path)
            self.assertEqual(ran.returncode, 1)
            self.assertIn(reason, ran.stderr)
            self.assertFalse((self.root / ".kvd-demo").exists())


class ManualTest(unittest.TestCase):
    def test_a_package_has_its_pages_and_all_their_links_work(self):
        wanted = {"kvd": {"manual/README.md", "config/README.md", "client/kvctl/README.md"},
                  "libkvd-dev": {"README.md", "guide.md"}}
        for package, pages in wanted.items():
            folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
            subprocess.run([ROOT / "deploy/copy-manual", package, folder], check=True)
            texts = text.texts_of(folder)
            self.assertLessEqual(pages, set(texts))
            self.assertRegex(texts["README.md"], r"\]\((client/)?guide\.md")
            self.assertEqual(text.check_links(texts, set(tree.walk(folder))), [])

    def test_the_package_has_the_pages_that_messages_units_and_alerts_name(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([ROOT / "deploy/copy-manual", "kvd", folder], check=True)
        shown = {path: re.sub("//.*", "", source) for path, source in text.texts_of(ROOT).items()
                 if re.match(r".*\.cc$|deploy/(systemd|debian|prometheus|kvd-redis-copy)", path)}
        self.assertEqual(manual_pages.check_names(shown, set(tree.walk(folder))), [])


if __name__ == "__main__":
    unittest.main()
