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
DEBIAN_12 = {"libgrpc++-dev": "1.51.1-3+b1", "librocksdb-dev": "7.8.3-2"}
UBUNTU_22_04 = {"libgrpc++-dev": "1.30.2-3build6", "librocksdb-dev": "6.11.4-3"}
COMPILER = shutil.which("g++")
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

    def run_script(self, *command, **variables):
        # No test gets as far as a node. The demo only has to find these ports unused.
        variables = {"PATH": f"{self.root}/stand-ins:{os.environ['PATH']}", "KVD_DEMO_PORT": "300",
                     "HOME": self.root / "home"} | variables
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
            for advice in ("libgrpc++-dev is 1.30.2, and kvd needs 1.51",
                           "librocksdb-dev is 6.11.4", "micromamba"):
                self.assertIn(advice, ran.stderr)
            self.assertFalse(self.has_installed())

    def test_debian_12_is_new_enough(self):
        self.offer(DEBIAN_12)
        self.assertEqual(self.run_script("deploy/install-packages", "build").returncode, 0)
        self.assertTrue(self.has_installed())


class ToolchainTest(ScriptTest):
    def compiler(self, path, macros):
        """The real preprocessor, with the macros of another compiler."""
        self.write(path, f'#!/bin/sh\nexec {COMPILER} -w -U__GNUC__ {macros} "$@"\n')

    def cmake(self, version, folder="stand-ins"):
        self.write(f"{folder}/cmake", f"#!/bin/sh\necho cmake version {version}\n")

    def check(self, **variables):
        return self.run_script("deploy/check-toolchain", **variables)

    def assert_refused(self, ran, *advice):
        self.assertEqual(ran.returncode, 1)
        for words in advice:
            self.assertIn(words, ran.stderr)

    def test_both_commands_stop_before_they_ask_apt(self):
        self.compiler("stand-ins/c++", "-D__GNUC__=12")
        self.cmake("3.25.1")
        for command in ("deploy/demo", "tests/run"):
            self.assert_refused(self.run_script(command), "c++ is GCC 12", "cmake is 3.25.1",
                                f"  {self.root}/deploy/install-toolchain\n")
            self.assertFalse((self.root / "apt.log").exists())

    def test_missing_tools_are_named(self):
        for name in ("c++", "cmake"):
            self.write(f"stand-ins/{name}", "#!/no/such/loader\n")
        self.assert_refused(self.check(), "c++ is missing", "cmake is missing")

    def test_cmake_must_be_4_4_or_later(self):
        for version, code in (("3.31.6", 1), ("4.3.9", 1), ("4.4.0", 0), ("4.10.1", 0), ("5.0", 0)):
            self.cmake(version)
            self.assertEqual(self.check().returncode, code, version)

    def test_cxx_names_the_compiler(self):
        self.compiler("stand-ins/c++", "-D__GNUC__=12")
        clang = "-D__GNUC__=4 -D__clang__ -D__clang_major__"
        for macros, problem in (("-D__GNUC__=15", "is GCC 15"), ("-D__GNUC__=16", None),
                                ("-D__GNUC__=17", None), (f"{clang}=21", "is clang 21"),
                                (f"{clang}=22", None), (f"{clang}=22 -nostdinc++", "libstdc++")):
            self.compiler("stand-ins/other", macros)
            ran = self.check(CXX="other -O2")
            if problem:
                self.assert_refused(ran, problem, "unset CC CXX")
            else:
                self.assertEqual((ran.returncode, ran.stderr), (0, ""))

    def test_an_installed_toolchain_precedes_the_systems(self):
        self.compiler("stand-ins/c++", "-D__GNUC__=12")
        self.cmake("3.25.1")
        self.compiler("home/.local/share/kvd/toolchain/bin/c++", "-D__GNUC__=16")
        self.cmake("4.4.4", "home/.local/share/kvd/toolchain/bin")
        self.assertEqual(self.check().returncode, 0)

    def test_an_old_environment_is_to_be_updated(self):
        self.cmake("4.1.0")
        for library in ("grpcpp", "rocksdb", "CLI", "prometheus"):
            self.write(f"conda/include/{library}", "")
        self.assert_refused(self.run_script("tests/run", CONDA_PREFIX=self.root / "conda"),
                            f"micromamba install --yes --prefix {self.root}/conda")

    def test_what_builds_nothing_needs_no_compiler(self):
        self.compiler("stand-ins/c++", "-D__GNUC__=12")
        for word, code in (("stop", 0), ("status", 3), ("clean", 0)):
            self.assertEqual(self.run_script("deploy/demo", word).returncode, code)
        self.assert_refused(self.run_script("deploy/demo", "--archive", "tests"), "has no bin/kvd")
        self.assertEqual(self.run_script("deploy/install-packages", "systems").returncode, 0)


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
